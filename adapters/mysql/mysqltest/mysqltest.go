// Package mysqltest starts a private MySQL or MariaDB server for tests and for the testnet. The server listens on a
// Unix socket in its directory, and opens no TCP port unless a setting says so.
package mysqltest

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"

	"gongji/internal/bilingual"
)

// User is the server's administrator, who needs no password.
const User = "root"

// Flavor is a kind of server.
type Flavor string

// The flavors.
const (
	MySQL   Flavor = "mysql"
	MariaDB Flavor = "mariadb"
)

// ErrMissing means that the server is not installed on this machine.
var ErrMissing = bilingual.Errorf(
	"mysqltest: the server was not found: put mysqld or mariadbd on the PATH, or run .ci/integration install",
	"未找到数据库服务器：请将 mysqld 或 mariadbd 加入 PATH")

// Server is a running server.
type Server struct {
	dir  string
	cmd  *exec.Cmd
	done chan error
}

// Find returns the path of a flavor's server, or ErrMissing.
func Find(flavor Flavor) (string, error) {
	candidates := []string{"mariadbd", "/usr/sbin/mariadbd"} // Debian's place is only in the PATH of root
	if flavor == MySQL {
		cache, _ := os.UserCacheDir() // without one, only the other places are tried
		candidates = []string{filepath.Join(cache, "gongji-mysql", "bin", "mysqld"), "mysqld", "/usr/sbin/mysqld"}
	}
	for _, name := range candidates {
		path, err := exec.LookPath(name)
		if err == nil {
			path, err = filepath.EvalSymlinks(path) // MariaDB's mysqld is a link
		}
		if err == nil && filepath.Base(path) == filepath.Base(name) {
			return path, nil
		}
	}
	return "", fmt.Errorf("%w (%s)", ErrMissing, flavor)
}

// Start creates a server in dir, or continues with the one that an earlier Start left there. dir is an absolute path of
// at most 80 bytes, because the name of a socket must be short. The settings are the server's options, as name=value.
func Start(ctx context.Context, flavor Flavor, dir string, settings ...string) (*Server, error) {
	const longest = 80
	if !filepath.IsAbs(dir) || len(dir) > longest {
		return nil, fmt.Errorf("mysqltest: %s: not absolute, or longer than %d bytes", dir, longest)
	}
	program, err := Find(flavor)
	if err == nil {
		err = Create(ctx, flavor, dir)
	}
	if err != nil {
		return nil, err
	}
	args := dataOptions(flavor, dir)
	s := &Server{dir: dir, done: make(chan error, 1)}
	args = append(args, "--socket="+s.Socket(), "--pid-file="+filepath.Join(dir, "pid"), "--tmpdir="+dir,
		"--skip-networking", "--bind-address=127.0.0.1", "--max-connections=300", "--performance-schema=off",
		"--character-set-server=utf8mb4", "--sync-binlog=1", "--loose-mysqlx=off")
	for _, setting := range settings {
		args = append(args, "--"+setting)
	}
	s.cmd = exec.CommandContext(context.WithoutCancel(ctx), program, args...) //nolint:gosec // the server's own program
	return s, s.awaitReady(ctx)
}

func dataOptions(flavor Flavor, dir string) []string {
	args := []string{"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--innodb-buffer-pool-size=32M"}
	if os.Getuid() == 0 {
		args = append(args, "--user=root")
	}
	if flavor == MariaDB {
		return append(args, "--innodb-log-file-size=8M")
	}
	return append(args, "--loose-innodb-redo-log-capacity=16M")
}

// Create initializes a server's data in dir, unless it exists. Start also accepts a copy of dir, which saves time.
func Create(ctx context.Context, flavor Flavor, dir string) error {
	program, err := Find(flavor)
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if _, missing := os.Stat(filepath.Join(dir, "data", "mysql")); err != nil || missing == nil {
		return err
	}
	args := append(dataOptions(flavor, dir), "--tmpdir="+dir)
	more := []string{"--initialize-insecure", "--innodb-flush-method=nosync", "--innodb-doublewrite=off"}
	if flavor == MariaDB {
		program, more = "mariadb-install-db", []string{"--auth-root-authentication-method=normal", "--skip-test-db"}
	}
	cmd := exec.CommandContext(ctx, program, slices.Concat(args, more)...) //nolint:gosec // the server's own program
	output, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("mysqltest: creating the data folder: %w: %s", err, output)
	}
	return os.RemoveAll(filepath.Join(dir, "data", "auto.cnf")) // so that each copy gets its own server UUID
}

// awaitReady starts the server and waits until it reports that it accepts connections.
func (s *Server) awaitReady(ctx context.Context) error {
	out, err := s.cmd.StderrPipe()
	if err == nil {
		err = s.cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("mysqltest: %w", err)
	}
	ready := make(chan struct{})
	var output strings.Builder
	go func() {
		lines := bufio.NewScanner(out)
		for waiting := true; lines.Scan(); {
			if waiting {
				output.WriteString(lines.Text() + "\n")
			}
			if waiting && strings.Contains(lines.Text(), "d: ready for connections") {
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
		return fmt.Errorf("mysqltest: the server ended: %w: %s", err, output.String())
	case <-ctx.Done():
		return errors.Join(ctx.Err(), s.Kill())
	}
}

// Socket is the path of the server's Unix socket.
func (s *Server) Socket() string { return filepath.Join(s.dir, "socket") }

// Connection is the connection string of a user without a password. The database may be empty.
func (s *Server) Connection(user, database string) string {
	return fmt.Sprintf("%s@unix(%s)/%s", user, s.Socket(), database)
}

// stopMax is how long a server may take to end.
const stopMax = 20 * time.Second

// Stop shuts the server down.
func (s *Server) Stop() error {
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case err := <-s.done:
		return err
	case <-time.After(stopMax):
		return errors.Join(errors.New("mysqltest: the server did not end"), s.Kill())
	}
}

// Kill ends the server as a crash does. What was committed stays in its folder.
func (s *Server) Kill() error {
	err := s.cmd.Process.Kill()
	if err == nil {
		<-s.done //nolint:errcheck // it only says that the server was killed
	}
	return err
}

// Open returns a pool that accepts several statements in one text.
func Open(connection string) (*sql.DB, error) {
	cfg, err := mysql.ParseDSN(connection)
	if err != nil {
		return nil, fmt.Errorf("mysqltest: %w", err)
	}
	cfg.MultiStatements, cfg.InterpolateParams, cfg.ParseTime, cfg.Logger = true, true, true, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, fmt.Errorf("mysqltest: %w", err)
	}
	return sql.OpenDB(connector), nil
}

// Exec runs statements, as the client mysql would run a file.
func Exec(ctx context.Context, connection, statements string) error {
	db, err := Open(connection)
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, statements)
	return errors.Join(err, db.Close())
}
