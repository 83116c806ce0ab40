// Package realkafka runs Apache Kafka for integration tests and the testnet's scenarios. One process is both broker and
// controller (KRaft). It needs Java 17, and downloads the jars from Maven once. A test can kill the process, restart
// it, and delete its data.
//
// The package only kills the process that it started.
package realkafka

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/internal/freeport"
)

// Version is the Apache Kafka that is run.
const Version = "4.1.0"

// Times: how long each step may take on a slow machine. listenEvery is the pause between two looks.
const (
	formatMax   = 2 * time.Minute
	listenMax   = 2 * time.Minute
	listenEvery = 20 * time.Millisecond
)

// ErrKafka: Kafka could not be fetched, formatted or started.
var ErrKafka = errors.New("realkafka: no broker")

// Broker is one Apache Kafka. Not safe for concurrent use.
type Broker struct {
	libs, dir        string
	port, controller int
	jmx              int
	replace          []string // settings instead of the default ones
	options          []string // further options of Java
	guard            *Guard   // nil: open to all
	cluster          string
	id, joined       int   // the node id, and the number of brokers that have joined this one
	line             *line // to the controller, if that is another process
	process          *exec.Cmd
	exited           chan struct{}
}

// Start fetches Kafka if needed, makes its folder under dir and runs it. It returns when the broker
// listens. Settings (name=value) are put in place of the default ones. Error: ErrKafka.
func Start(ctx context.Context, dir string, settings ...string) (*Broker, error) {
	b, err := newBroker(ctx, dir)
	if err != nil {
		return nil, err
	}
	b.replace = settings
	return b, b.formatAndRun(ctx)
}

// newBroker finds what a broker needs, and its ports.
func newBroker(ctx context.Context, dir string) (*Broker, error) {
	libs, err := Libs(ctx)
	if err != nil {
		return nil, err
	}
	return newBrokerWithLibs(ctx, libs, dir)
}

func newBrokerWithLibs(ctx context.Context, libs, dir string) (*Broker, error) {
	b := &Broker{libs: libs, dir: dir, id: 1}
	for _, port := range []*int{&b.port, &b.controller, &b.jmx} {
		var err error
		if *port, err = freeport.Port(ctx); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrKafka, err)
		}
	}
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKafka, err)
	}
	id[0] = 'a' // Kafka refuses an id that begins like an option
	b.cluster = base64.RawURLEncoding.EncodeToString(id[:])
	return b, nil
}

// formatAndRun makes the broker's folder and runs it.
func (b *Broker) formatAndRun(ctx context.Context) error {
	if err := os.MkdirAll(b.dir, 0o750); err != nil {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	if err := os.WriteFile(b.filePath("server.properties"), b.properties(), 0o600); err != nil {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	if err := b.formatStorage(ctx); err != nil {
		return err
	}
	return b.Restart(ctx)
}

// Addr is where the broker listens.
func (b *Broker) Addr() string { return fmt.Sprintf("127.0.0.1:%d", b.port) }

// Log is the path of what the broker printed.
func (b *Broker) Log() string { return b.filePath("kafka.log") }

// Kill ends the broker as a power cut would (SIGKILL) and returns when it is gone.
func (b *Broker) Kill() error {
	if b.process == nil {
		return nil
	}
	err := b.process.Process.Kill()
	<-b.exited
	b.process = nil
	if err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("realkafka: kill: %w", err)
	}
	return nil
}

// Restart runs the broker on the data that it has, and returns when it listens. Error: ErrKafka.
func (b *Broker) Restart(ctx context.Context) error {
	if b.process != nil {
		return fmt.Errorf("%w: it runs", ErrKafka)
	}
	out, err := os.OpenFile(b.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	defer func() { _ = out.Close() }()
	args := []string{"kafka.Kafka", b.filePath("server.properties")}
	if b.guard != nil {
		args = append(b.jmxOptions(), args...)
	}
	// The process outlives ctx: Kill ends it.
	cmd := b.javaCommand(context.WithoutCancel(ctx), args...)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("%w: start: %w", ErrKafka, err)
	}
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // killed, mostly
		close(exited)
	}()
	b.process, b.exited = cmd, exited
	if err := b.awaitListening(ctx); err != nil {
		return errors.Join(err, b.Kill())
	}
	return nil
}

// Wipe takes all data of a killed broker away, as a lost disk would, and formats an empty folder
// for it. Error: ErrKafka.
func (b *Broker) Wipe(ctx context.Context) error {
	if b.process != nil {
		return fmt.Errorf("%w: it runs", ErrKafka)
	}
	if err := os.RemoveAll(b.filePath("data")); err != nil {
		return fmt.Errorf("%w: %w", ErrKafka, err)
	}
	return b.formatStorage(ctx)
}

func (b *Broker) filePath(name string) string { return filepath.Join(b.dir, name) }

func (b *Broker) javaCommand(ctx context.Context, args ...string) *exec.Cmd {
	all := slices.Concat([]string{"-Xmx400m", "-Xms400m"}, javaOptions(b.libs), b.options, args)
	cmd := exec.CommandContext(ctx, "java", all...) //nolint:gosec // the arguments are this package's
	cmd.Dir = b.dir
	return cmd
}

// formatStorage prepares the data folder. Kafka's tool costs seconds of CPU time, and is needed only to add users.
// Without its bootstrap file, a controller starts with the newest production features.
func (b *Broker) formatStorage(ctx context.Context) error {
	if b.guard == nil {
		meta := fmt.Appendf(nil, "version=1\ncluster.id=%s\nnode.id=%d\n", b.cluster, b.id)
		err := os.MkdirAll(b.filePath("data"), 0o750)
		if err = errors.Join(err, os.WriteFile(b.filePath("data/meta.properties"), meta, 0o600)); err != nil {
			return fmt.Errorf("%w: format: %w", ErrKafka, err)
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, formatMax)
	defer cancel()
	args := []string{"kafka.tools.StorageTool", "format", "-t", b.cluster, "-c", b.filePath("server.properties")}
	cmd := b.javaCommand(ctx, append(args, b.guard.users()...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: format: %w: %s", ErrKafka, err, out)
	}
	return nil
}

func (b *Broker) properties() []byte {
	lines := []string{
		"process.roles=broker,controller",
		"node.id=1",
		fmt.Sprintf("controller.quorum.voters=1@127.0.0.1:%d", b.controller),
		fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d", b.port, b.controller),
		fmt.Sprintf("advertised.listeners=PLAINTEXT://127.0.0.1:%d", b.port),
		"controller.listener.names=CONTROLLER",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"log.dirs=" + b.filePath("data"),
		"offsets.topic.replication.factor=1",
		"transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1",
		"share.coordinator.state.topic.replication.factor=1",
		"share.coordinator.state.topic.min.isr=1",
		"auto.create.topics.enable=false",
		"log.cleaner.dedupe.buffer.size=4194304", // The default takes a third of the heap.
		"metadata.max.idle.interval.ms=0",        // By default, an idle controller writes two empty records a second.
	}
	if b.guard != nil {
		lines = replaceSettings(lines, b.guard.properties(b.port, b.controller))
	}
	lines = replaceSettings(lines, b.replace)
	return []byte(strings.Join(lines, "\n") + "\n")
}

// awaitListening dials until somebody answers.
func (b *Broker) awaitListening(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listenMax)
	defer cancel()
	tick := time.NewTicker(listenEvery)
	defer tick.Stop()
	for {
		c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", b.Addr())
		if err == nil {
			return c.Close() //nolint:wrapcheck // nothing was said on it
		}
		select {
		case <-tick.C:
		case <-b.exited:
			return fmt.Errorf("%w: it ended: %s", ErrKafka, b.logTail())
		case <-ctx.Done():
			return fmt.Errorf("%w: it does not listen: %w: %s", ErrKafka, ctx.Err(), b.logTail())
		}
	}
}

// logTail is the end of the broker's output, for an error.
func (b *Broker) logTail() string {
	out, err := os.ReadFile(b.Log())
	if err != nil {
		return err.Error()
	}
	return string(out[max(0, len(out)-2000):])
}
