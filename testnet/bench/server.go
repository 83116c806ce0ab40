package bench

// This file builds one side of the benchmark, and runs it as a separate process.

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/internal/bilingual"
	"gongji/testnet/load"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

const (
	waitMax = 5 * time.Minute // for a start, a stop, or the work that follows a step of the clock
	// productionHeap is the soft limit of Go's heap with production's sizes, which leaves room for nine nodes.
	productionHeap = 2 << 30
)

// side is one of the two programs that are compared.
type side struct {
	name, program string
	title         string // in the report
	source        string // a folder with the gateway's source, or a git revision
	seed          string // a folder with the grants and no payments, from which each run starts
	core          string // the region that has a core system outside, or ""
	kafka         string // the address of a real broker, or ""
	production    bool   // The nodes have production's memory sizes.
}

// build compiles the program of a side.
func (b *benchmark) build(ctx context.Context, s *side) error {
	source := s.source
	s.program = filepath.Join(b.dir, s.name)
	main := filepath.Join(b.root, "testnet", "bench", "testdata", "federation", "main.go")
	args := []string{"bash", filepath.Join(b.root, ".ci", "releases", "build"), source, s.program, main}
	if _, err := os.Stat(filepath.Join(source, "go.mod")); err == nil {
		args = []string{"go", "build", "-C", source, "-buildvcs=false", "-ldflags=-s -w", "-o", s.program, main}
	}
	if err := runCommand(ctx, args...); err != nil {
		problem := bilingual.Parenthesized.Errorf("bench: failed to build %s; --against needs a source folder or a "+
			"revision in the git history, so try git fetch --unshallow", "构建失败：--against 应为源码目录或 git 历史中的版本",
			source)
		return fmt.Errorf("%w: %w", problem, err)
	}
	return nil
}

func runCommand(ctx context.Context, args ...string) error {
	//nolint:gosec // The user has chosen the source.
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

// federation is the running process of a side.
type federation struct {
	load   load.Options
	nodes  []topology.Node
	pid    int
	ahead  time.Duration // of its clock
	input  io.WriteCloser
	output *bufio.Scanner
}

// use starts a side on the data folder, calls work, and stops the side.
func (b *benchmark) use(ctx context.Context, s side, ahead time.Duration, work func(*federation) error) error {
	heap := runner.HeapLimit
	if s.production {
		heap = productionHeap
	}
	running, kill := context.WithCancel(ctx)
	defer kill()
	//nolint:gosec // The benchmark has built this program.
	cmd := exec.CommandContext(running, s.program, "run", b.dataDir(), ahead.String(), strconv.Itoa(heap),
		"-core", s.core, "-kafka", s.kafka)
	var said strings.Builder
	cmd.Stderr = &said
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	f := &federation{
		nodes: b.plan().Nodes(), pid: cmd.Process.Pid, ahead: ahead, input: input, output: bufio.NewScanner(output),
	}
	limit := time.AfterFunc(waitMax, kill)
	err := f.awaitReady(ctx)
	limit.Stop()
	if err == nil {
		var done func()
		if f.load, done, err = b.Connect(b.dataDir()); err == nil {
			err = work(f)
			done()
		}
	}
	defer time.AfterFunc(waitMax, kill).Stop()
	if err = errors.Join(err, input.Close(), cmd.Wait()); err != nil {
		return fmt.Errorf("bench: %s: %w\n%s", s.name, err, &said)
	}
	return nil
}

func (f *federation) awaitReady(ctx context.Context) error {
	if _, err := f.advance(0); err != nil {
		problem := bilingual.Parenthesized.Errorf(
			"the federation did not start; if its ports are in use, choose others with --base-port",
			"联盟未能启动；如端口被占用，请用 --base-port 另选")
		return fmt.Errorf("%w: %w", problem, err)
	}
	return await(ctx, "the regions to connect", func() (bool, error) {
		deaf := slices.DeleteFunc(slices.Clone(f.nodes), func(n topology.Node) bool { return runner.HearsAll(ctx, n) })
		return len(f.nodes)-len(deaf) >= len(topology.Regions()), nil // Only leaders hear other regions.
	})
}

// advance moves the federation's clock forward, and returns the number of log entries that its nodes have applied.
func (f *federation) advance(step time.Duration) (int, error) {
	f.ahead += step
	return f.send(step.String())
}

// send gives the federation's program a line of input, and returns its response.
func (f *federation) send(line string) (int, error) {
	if _, err := fmt.Fprintln(f.input, line); err != nil {
		return 0, err
	}
	if !f.output.Scan() {
		return 0, io.ErrUnexpectedEOF
	}
	return strconv.Atoi(f.output.Text())
}

// await polls until done returns true or an error.
func await(ctx context.Context, what string, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if !poll.Pause(ctx, time.Second/2) {
			problem := bilingual.Parenthesized.Errorf("stopped waiting for %s", "等待中止", what)
			return fmt.Errorf("%w: %w", problem, ctx.Err())
		}
	}
}
