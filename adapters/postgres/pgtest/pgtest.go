// Package pgtest starts a private PostgreSQL server for tests and for the testnet. The server runs as an unprivileged
// user. It listens on a Unix socket in its directory and opens no TCP port.
package pgtest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// User is the server's superuser; nobody needs a password.
const User = "gongji"

// Server is a running PostgreSQL, or a pooler in front of one.
type Server struct {
	dir  string
	cmd  *exec.Cmd
	done chan error
}

// ErrMissing: PostgreSQL is not installed on this machine.
var ErrMissing = errors.New("pgtest: no PostgreSQL found: install it, as .ci/integration does")

// Start makes a database in dir, or takes up the one that an earlier Start left there. dir is an absolute path of at
// most 80 bytes, since a socket's name has to be short; it is made if it is missing, and handed to another user if this
// process is root. Settings are of the server, as name=value.
func Start(ctx context.Context, dir string, settings ...string) (*Server, error) {
	const longest = 80
	if !filepath.IsAbs(dir) || len(dir) > longest {
		return nil, fmt.Errorf("pgtest: %s: not absolute, or longer than %d bytes", dir, longest)
	}
	bin, err := findPrograms()
	if err != nil {
		return nil, err
	}
	if err = makeFolder(dir); err != nil {
		return nil, err
	}
	data := filepath.Join(dir, "data")
	if _, err = os.Stat(filepath.Join(data, "PG_VERSION")); errors.Is(err, os.ErrNotExist) {
		initdb := newCommand(ctx, dir, filepath.Join(bin, "initdb"), "-D", data, "-U", User, "-A", "trust", "-E", "UTF8",
			"--locale=C", "--no-sync")
		if said, err := initdb.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("pgtest: initdb: %w: %s", err, said)
		}
	}
	s := &Server{dir: dir, done: make(chan error, 1)}
	// Processes are killed here, never the machine: without fsync nothing is lost by that.
	args := []string{"-D", data, "-k", dir}
	for _, setting := range append([]string{"listen_addresses=", "fsync=off", "max_connections=200"}, settings...) {
		args = append(args, "-c", setting)
	}
	s.cmd = newCommand(context.WithoutCancel(ctx), dir, filepath.Join(bin, "postgres"), args...)
	return s, s.awaitReady(ctx, "system is ready to accept")
}

// StartStandby copies a running server into dir and starts the copy as its streaming standby, with the name "standby".
// Start starts it again after a Stop. The arguments are those of Start.
func (s *Server) StartStandby(ctx context.Context, dir string, settings ...string) (*Server, error) {
	bin, err := findPrograms()
	if err == nil {
		err = makeFolder(dir)
	}
	if err != nil {
		return nil, err
	}
	backup := newCommand(ctx, dir, filepath.Join(bin, "pg_basebackup"), "-D", filepath.Join(dir, "data"), "-R",
		"--checkpoint=fast", "--no-sync", "--no-manifest", "-d", s.Connection(User, "postgres")+" application_name=standby")
	if said, failed := backup.CombinedOutput(); failed != nil {
		return nil, fmt.Errorf("pgtest: pg_basebackup: %w: %s", failed, said)
	}
	return Start(ctx, dir, settings...)
}

// StartPooler starts PgBouncer in transaction mode in front of a running server, for User. It has two connections to
// each database and uses them in turn. dir is as for Start.
func (s *Server) StartPooler(ctx context.Context, dir string) (*Server, error) {
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer" // Debian's place is only in the PATH of root
	}
	if err = makeFolder(dir); err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "pgbouncer.ini")
	settings := fmt.Sprintf("[databases]\n* = host=%s user=%s\n[pgbouncer]\nunix_socket_dir = %s\nlisten_port = 5432\n"+
		"auth_type = any\npool_mode = transaction\ndefault_pool_size = 2\nserver_round_robin = 1\n", s.dir, User, dir)
	if err = errors.Join(os.WriteFile(file, []byte(settings), 0o600), handOver(file)); err != nil {
		return nil, err
	}
	pooler := &Server{dir: dir, done: make(chan error, 1), cmd: newCommand(context.WithoutCancel(ctx), dir, program, file)}
	return pooler, pooler.awaitReady(ctx, "process up")
}

func makeFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return handOver(dir)
}

// awaitReady starts the program and waits for the words with which it reports that it accepts connections.
func (s *Server) awaitReady(ctx context.Context, words string) error {
	out, err := s.cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err = s.cmd.Start(); err != nil {
		return fmt.Errorf("pgtest: %w", err)
	}
	ready := make(chan struct{})
	var said strings.Builder
	go func() {
		lines := bufio.NewScanner(out)
		for waiting := true; lines.Scan(); {
			if waiting {
				said.WriteString(lines.Text() + "\n")
			}
			if waiting && strings.Contains(lines.Text(), words) {
				waiting = false
				close(ready)
			}
		}
		s.done <- s.cmd.Wait()
	}()
	select {
	case <-ready:
		return nil
	case err = <-s.done:
		return fmt.Errorf("pgtest: PostgreSQL ended: %w: %s", err, said.String())
	case <-ctx.Done():
		return errors.Join(ctx.Err(), s.Stop())
	}
}

// Connection is the connection string of a user and a database; a new server has User and postgres.
func (s *Server) Connection(user, database string) string {
	return fmt.Sprintf("host=%s user=%s dbname=%s", s.dir, user, database)
}

// stopMax is how long a server may take to end.
const stopMax = 10 * time.Second

// Stop ends the server without waiting for its connections. What was committed stays in its folder.
func (s *Server) Stop() error {
	if err := interrupt(s.cmd.Process); err != nil {
		return err
	}
	select {
	case err := <-s.done:
		return err
	case <-time.After(stopMax):
		return errors.Join(errors.New("pgtest: PostgreSQL did not end"), s.cmd.Process.Kill())
	}
}

// findPrograms finds the folder of the newest PostgreSQL.
func findPrograms() (string, error) {
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if err != nil {
		return "", err
	}
	if len(found) > 0 {
		slices.Sort(found)
		return filepath.Dir(found[len(found)-1]), nil
	}
	path, err := exec.LookPath("postgres")
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrMissing, err)
	}
	return filepath.Dir(path), nil
}

func newCommand(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...) //nolint:gosec // PostgreSQL's own programs
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "LC_ALL=C", "TZ=UTC")
	withoutRights(cmd)
	return cmd
}

// Exec runs statements, as psql would run a file.
func Exec(ctx context.Context, connection, sql string) error {
	conn, err := pgx.Connect(ctx, connection)
	if err != nil {
		return fmt.Errorf("pgtest: %w", err)
	}
	_, err = conn.Exec(ctx, sql)
	return errors.Join(err, conn.Close(context.WithoutCancel(ctx)))
}
