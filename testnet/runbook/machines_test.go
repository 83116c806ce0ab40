//go:build integration && linux

package runbook_test

// This file gives a test its own network, with a network namespace and a folder for each machine, and one clock for
// all.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/rpc"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gongji/federation/federationtest/realkafka"
	"gongji/gateway/command"
	"gongji/testnet/topology"
)

const (
	isolatedEnv = "GONGJI_TEST_ISOLATED"
	clockEnv    = "GONGJI_TEST_CLOCK" // the folder with the clock's file
	testnetEnv  = "GONGJI_TEST_TESTNET"
	personEnv   = "GONGJI_TEST_PERSON" // is set if somebody answers each question when it appears
)

// isolate repeats the test in a process with its own network and mounts, and reports whether this is that process.
func isolate(t *testing.T) bool {
	t.Helper()
	if os.Getenv(isolatedEnv) != "" {
		return true
	}
	used := takePlace(t)
	libs, err := realkafka.Libs(t.Context())
	must(t, err)
	programs.Testnet(t)
	inner := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=30m",
		fmt.Sprint("-rewrite=", *rewrite))
	inner.Env = append(os.Environ(), isolatedEnv+"=1", realkafka.LibsEnv+"="+libs,
		"GONGJI_PROGRAMS="+filepath.Dir(programs.Gateway(t)))
	inner.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS}
	inner.Stdout, inner.Stderr, inner.WaitDelay = t.Output(), t.Output(), time.Second
	defer used.addExited(inner)
	must(t, inner.Run())
	return false
}

// runAsGateway is the program gateway with the test's clock, which the real one cannot be given. Once a node's setup is
// complete, the process becomes "testnet node".
func runAsGateway() {
	clock, err := topology.ReadClock(os.Getenv(clockEnv))
	p := command.Program{
		Stdout: os.Stdout, Stderr: os.Stderr, Now: clock.Now, LookupEnv: os.LookupEnv,
		Ask: command.AskTerminal, Secret: command.AskSecret,
		Serve: func(_ context.Context, file string) error {
			return syscall.Exec(os.Getenv(testnetEnv), []string{"testnet", "node", "--config", file}, os.Environ())
		},
	}
	if os.Getenv(personEnv) != "" {
		p.Terminal = command.TerminalInput()
	}
	if len(os.Args) > 1 && os.Args[1] == "--config" {
		p.Stdout = os.Stderr // the test controls the node over standard output
	}
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		err = p.Run(ctx, os.Args[1:])
		stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "gateway:", err)
	}
	os.Exit(command.Status(err))
}

// network is a bridge with machines.
type network struct {
	*shell

	binaries string // the value of PATH
	testnet  string
	ahead    atomic.Int64
	machines []*machine
}

// machine is a person's computer or a server. Only servers have a namespace of their own.
type machine struct {
	net       *network
	name, dir string
	isServer  bool
	keyFlags  string // name its key module during a setup
	// useConsole is what the person does while gateway console runs.
	useConsole func(link string)

	process *exec.Cmd
	control *rpc.Client
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	n := &network{
		shell: &shell{t: t, dir: t.TempDir(), used: new(cpuTime)}, binaries: searchPath(t), testnet: programs.Testnet(t),
	}
	n.write("hosts", "127.0.0.1 localhost\n192.0.2.1 kafka-1.example\n")
	n.run("", `mount -t tmpfs none /run; mount --bind hosts /etc/hosts; ip link set lo up
		ip link add bridge0 type bridge; ip address add 192.0.2.1/24 dev bridge0; ip link set bridge0 up`)
	return n
}

func (n *network) clock() topology.Clock { return topology.Clock{Ahead: time.Duration(n.ahead.Load())} }

func (n *network) now() time.Time { return n.clock().Now() }

func (n *network) today() string { return n.clock().Today() }

func (n *network) newComputer(name string) *machine {
	m := &machine{net: n, name: name, dir: n.path("machines", name)}
	must(n.t, os.MkdirAll(m.dir, 0o700))
	n.machines = append(n.machines, m)
	return m
}

func (n *network) newServer(name string) *machine {
	m := n.newComputer(name)
	m.isServer = true
	n.run("", fmt.Sprintf(`ip netns add %[1]s; ip link add %[1]s type veth peer name eth0 netns %[1]s
		ip link set %[1]s master bridge0 up; ip -n %[1]s address add %[2]s/24 dev eth0
		ip -n %[1]s link set eth0 up; ip -n %[1]s link set lo up; echo %[2]s %[1]s.example >> hosts`,
		name, fmt.Sprint("192.0.2.", 10+len(n.machines))))
	n.t.Cleanup(func() {
		m.stop()
		if log, err := os.ReadFile(m.path("gateway.log")); err == nil && n.t.Failed() {
			lines := regexp.MustCompile(`(?m)^(.*"(WARN|ERROR)"|[^{\n]).*$`).FindAllString(string(log), -1)
			n.t.Logf("%s:\n%s", name, strings.Join(lines[max(0, len(lines)-8):], "\n"))
		}
	})
	return m
}

// useTestClock makes "gateway" the program of runAsGateway.
func (n *network) useTestClock() {
	self, err := os.Executable()
	must(n.t, errors.Join(err, os.Mkdir(n.path("bin"), 0o700), os.Symlink(self, n.path("bin", "gateway"))))
	n.binaries = n.path("bin") + ":" + n.binaries
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(name, text string) {
	m.net.t.Helper()
	m.net.write(filepath.Join("machines", m.name, name), text)
}

// receive copies public files from another machine, as mail would.
func (m *machine) receive(from *machine, names ...string) {
	m.net.t.Helper()
	for _, name := range names {
		m.write(filepath.Base(name), readFile(m.net.t, from.path(name)))
	}
}

func (m *machine) command(ctx context.Context, args ...string) *exec.Cmd {
	if m.isServer {
		args = append([]string{"ip", "netns", "exec", m.name}, args...)
	}
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Dir, c.WaitDelay = m.dir, time.Second
	c.Env = append(os.Environ(), "PATH="+m.net.binaries, "XDG_CONFIG_HOME="+m.path(".config"), "SHELL=/bin/bash",
		"LC_ALL=C", clockEnv+"="+m.net.dir, testnetEnv+"="+m.net.testnet)
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c
}

// try runs a script, and returns all its output. With answers, it runs in a terminal, and they are typed at its
// prompts.
func (m *machine) try(script string, answers ...string) (string, error) {
	ctx, cancel := context.WithTimeout(m.net.t.Context(), 2*patience)
	defer cancel()
	script = "set -euo pipefail\n" + m.net.definitions + script
	c := m.command(ctx, "bash", "-c", script)
	if len(answers) > 0 {
		c = m.command(ctx, "script", "-qec", script, "/dev/null")
		c.Stdin = strings.NewReader(strings.Join(answers, "\n") + "\n")
	}
	out, err := c.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("on %s:\n%s\n%w:\n%s", m.name, script, err, out)
	}
	return strings.ReplaceAll(string(out), "\r", ""), err
}

func (m *machine) run(script string, answers ...string) string {
	m.net.t.Helper()
	out, err := m.try(script, answers...)
	must(m.net.t, err)
	return out
}

// retry runs a script until it succeeds.
func (m *machine) retry(script string) string {
	m.net.t.Helper()
	var out string
	await(m.net.t, "a command", func() error {
		var err error
		out, err = m.try(script)
		return err
	})
	return out
}

// find returns the last group of a pattern in a command's output.
func find(t *testing.T, pattern, out string) string {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if m == nil {
		t.Fatalf("no %s in:\n%s", pattern, out)
	}
	return m[len(m)-1]
}

// start starts the service.
func (m *machine) start() {
	t := m.net.t
	t.Helper()
	log, err := os.OpenFile(m.path("gateway.log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(t, err)
	defer func() { _ = log.Close() }()
	m.process = m.command(t.Context(), "env", "gateway", "--config", m.path("gateway.yaml"))
	m.process.Stdout, m.process.Stderr = log, log
	if m.keyFlags == "" { // The login to a key module hashes its PIN.
		m.process.Env = append(m.process.Env, oneProcessor)
	}
	if strings.HasPrefix(m.net.binaries, m.net.dir) {
		m.process.Stdout = nil
		in, failed := m.process.StdinPipe()
		out, unread := m.process.StdoutPipe()
		must(t, errors.Join(failed, unread))
		m.control = rpc.NewClient(struct {
			io.Reader
			io.WriteCloser
		}{out, in})
	}
	must(t, m.process.Start())
}

// stop ends the service as a power cut would.
func (m *machine) stop() {
	if m.process != nil {
		_, _ = m.process.Process.Kill(), m.process.Wait()
	}
	m.process, m.control = nil, nil
}

// callNodes calls the testnet's control of all running nodes, and returns how many have returned true.
func (n *network) callNodes(method string) (int, error) {
	var calling sync.WaitGroup
	results, errs := make([]bool, len(n.machines)), make([]error, len(n.machines))
	for i, m := range n.machines {
		if m.control != nil {
			calling.Go(func() {
				if err := m.control.Call("node."+method, n.clock(), &results[i]); err != nil {
					errs[i] = fmt.Errorf("%s: %w", m.name, err)
				}
			})
		}
	}
	calling.Wait()
	count := 0
	for _, result := range results {
		if result {
			count++
		}
	}
	return count, errors.Join(errs...)
}

// moveClock moves the clock of all machines.
func (n *network) moveClock(by time.Duration) {
	n.t.Helper()
	n.ahead.Add(int64(by))
	must(n.t, n.clock().Write(n.dir))
	for _, method := range []string{"Freeze", "SetClock"} {
		_, err := n.callNodes(method)
		must(n.t, err)
	}
}

// advance moves the clock, and waits until both regions have done the work that became due.
func (n *network) advance(by time.Duration) {
	n.t.Helper()
	n.moveClock(by)
	watch(n.t, "the work of "+n.today(), func() error {
		leaders, err := n.callNodes("CatchUp")
		if err == nil && leaders != 2 {
			err = fmt.Errorf("%d regions have a leader", leaders)
		}
		return err
	})
}
