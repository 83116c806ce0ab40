package cores

// This file runs the reference server that keeps Shanghai's accounts, and reads its book.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/testnet/check"
	"gongji/testnet/topology"
)

// serverSource is the source of the reference server, from the top of the repository.
const serverSource = "examples/core/java/Core.java"

// findSource returns the path of the reference server's source.
func findSource() (string, error) {
	for _, root := range []string{".", ".."} {
		path := filepath.Join(root, serverSource)
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("cores: %s was not found: start the testnet in the root of the repository", serverSource)
}

// compileServer returns the command line of the reference server, without its sub-command. Running the source directly
// would compile it again for each restart and each check, which takes seconds.
func compileServer(ctx context.Context, l topology.Layout) ([]string, error) {
	source, err := findSource()
	if err != nil {
		return nil, err
	}
	classes, err := filepath.Abs(filepath.Join(l.Cores(), "classes"))
	if err != nil {
		return nil, fmt.Errorf("cores: %w", err)
	}
	// Java's optimizing compiler would cost more than it gains in the time that these programs run.
	const quickCompiler, smallCollector = "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"
	compile := exec.CommandContext(ctx, "java", quickCompiler, smallCollector, //nolint:gosec // the repository's example
		"--module", "jdk.compiler/com.sun.tools.javac.Main", "-encoding", "UTF-8", "-d", classes, source)
	if out, err := compile.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("cores: failed to compile %s, which needs JDK 17 or later: %w\n%s", serverSource, err, out)
	}
	return []string{"java", quickCompiler, smallCollector, "-cp", classes, "Core"}, nil
}

// server is the running reference server.
type server struct {
	command []string // command line without the sub-command
	address string   // on which it listens
	cmd     *exec.Cmd
	stdin   io.Closer // the server's input: the server ends when it is closed, also by the end of this process
}

const stopWait = 10 * time.Second

// superviseScript is a shell script between this process and the server. It starts the server again when it dies,
// writes its process id to a file, and ends it when this process has ended, so that a killed testnet leaves no process
// on the port.
const superviseScript = `pid=$0
trap 'kill -9 $! $(cat "$pid") 2>/dev/null' EXIT
trap exit INT TERM HUP
(while :; do "$@" <&- & echo $! >"$pid"; wait $!; sleep 1; done) &
cat >/dev/null`

// startServer starts the reference server.
func startServer(ctx context.Context, l topology.Layout, plan topology.Plan) (*server, error) {
	run, err := compileServer(ctx, l)
	if err != nil {
		return nil, err
	}
	return runServer(l, run, plan.CoreAddress())
}

// runServer starts a compiled reference server with the files of a layout.
func runServer(l topology.Layout, run []string, address string) (*server, error) {
	args := append([]string{"-c", superviseScript, l.CorePID(), run[0], "-Dclock.file=" + l.ClockFile()}, run[1:]...)
	args = append(args, "serve", "--accounts", l.CoreAccounts(), "--data", l.CoreBook(), "--listen", address)
	s := &server{command: run, cmd: exec.Command("sh", args...)} //nolint:gosec,noctx // the reference server; stop ends it
	log, err := os.OpenFile(filepath.Join(l.Cores(), "server.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cores: %w", err)
	}
	defer func() { _ = log.Close() }()
	s.cmd.Stderr, s.cmd.WaitDelay = log, stopWait
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("cores: %w", err)
	}
	if s.stdin, err = s.cmd.StdinPipe(); err != nil {
		return nil, fmt.Errorf("cores: %w", err)
	}
	if err = s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cores: %w", err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	_, url, listens := strings.Cut(line, "http://")
	if s.address, _, _ = strings.Cut(url, "/"); err != nil || !listens {
		return nil, errors.Join(fmt.Errorf("cores: the reference server failed to start; see %s", log.Name()), s.stop())
	}
	return s, nil
}

func (s *server) stop() error {
	err := s.stdin.Close()
	if ended, ok := errors.AsType[*exec.ExitError](s.cmd.Wait()); ok && ended.ExitCode() > 0 && err == nil {
		return nil // stop has ended it
	}
	return err
}

// parseFen reads yuan with two places.
func parseFen(yuan string) int64 {
	n, err := strconv.ParseInt(strings.Replace(yuan, ".", "", 1), 10, 64)
	if err != nil {
		return -1 // no account of the testnet has -1, so the check reports it
	}
	return n
}

// readServer runs the reference server's command that prints its book.
func readServer(ctx context.Context, c topology.SessionCore) (*check.CoreBook, error) {
	cmd := exec.CommandContext(ctx, c.Book[0], c.Book[1:]...) //nolint:gosec // of this program's own session file
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("cores: read the reference server's accounts: %w", err)
	}
	var printed struct {
		Accounts []struct {
			Account, Balance, Held, Opening string
			Year                            int
		}
		Movements []struct {
			Account, Time, Kind, Ref, Amount, Balance, Held string
		}
	}
	if err = json.Unmarshal(out, &printed); err != nil {
		return nil, fmt.Errorf("cores: read the reference server's accounts: %w", err)
	}
	opened := map[string]int64{}
	for _, m := range printed.Movements {
		if m.Kind == openingKind && m.Ref == openingRef {
			opened[m.Account] = parseFen(m.Amount)
		}
	}
	owners := map[string]topology.CoreAccount{}
	list, err := topology.ReadCoreAccounts(c.Accounts)
	if err != nil {
		return nil, err
	}
	for _, a := range list {
		owners[a.Account] = a
	}
	b := check.NewCoreBook()
	for _, a := range printed.Accounts {
		b.AddAccount(check.CoreAccount{
			Name: a.Account, IDNumber: owners[a.Account].IDNumber, Opening: opened[a.Account], Balance: parseFen(a.Balance),
			Held: parseFen(a.Held), YearOpening: parseFen(a.Opening), Year: a.Year,
		})
	}
	for _, m := range printed.Movements {
		if m.Kind == openingKind && m.Ref == openingRef {
			continue
		}
		at, err := time.Parse(time.RFC3339, m.Time)
		if err != nil {
			return nil, fmt.Errorf("cores: read the reference server's accounts: %w", err)
		}
		err = b.AddMovement(check.CoreMovement{
			Account: m.Account, At: at, Kind: m.Kind, Ref: m.Ref, Amount: parseFen(m.Amount), Balance: parseFen(m.Balance),
			Held: parseFen(m.Held),
		})
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}
