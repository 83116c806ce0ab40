package large

// This file runs the processes of the nodes, and reads their CPU time, memory and metrics.

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gongji/internal/bilingual"
	"gongji/testnet/poll"
)

const (
	pageMax        = 8 << 20 // bytes of a node's response
	ticksPerSecond = 100     // of the CPU times in /proc
)

// process is a running program of gateway/testdata/region.
type process struct {
	pid    int
	input  io.Writer
	output *bufio.Reader
	kill   func() // waits for the exit, and may be called again
}

// start starts the program in a role. If it exits before it is killed, the run ends.
func (s *side) start(ctx context.Context, role string) (*process, error) {
	ctx, cancel := context.WithCancel(ctx)
	cmd, exited := s.command(ctx, role), make(chan struct{})
	var said strings.Builder
	cmd.Stderr = &said
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		cancel()
		return nil, err
	}
	go func() {
		defer close(exited)
		if err := cmd.Wait(); ctx.Err() == nil {
			problem := bilingual.Parenthesized.Errorf("the process %q has exited", "进程已退出", role)
			s.abort(fmt.Errorf("%w: %w: %s", problem, err, &said))
		}
	}()
	return &process{pid: cmd.Process.Pid, input: input, output: bufio.NewReader(output), kill: func() {
		cancel()
		<-exited
	}}, nil
}

// send gives the process a line of input, and waits for its response.
func (p *process) send(line string) error {
	_, err := fmt.Fprintln(p.input, line)
	if err == nil {
		_, err = p.output.ReadString('\n')
	}
	return err
}

// profile starts ("profile") or saves ("save") the large node's profiles of a phase.
func (s *side) profile(verb, phase string) error {
	if s.Profiles == "" {
		return nil
	}
	return s.home.send(verb + " " + filepath.Join(s.Profiles, s.name+"-"+strings.ReplaceAll(phase, " ", "-")))
}

// readCPU returns the CPU seconds of a process and its children, including those that have exited.
func readCPU(pid int) float64 {
	const parent, firstTime, times = 1, 11, 4 // fields after the name
	ticks, id := 0, strconv.Itoa(pid)
	paths, _ := filepath.Glob("/proc/[0-9]*/stat") // The pattern is valid.
	for _, path := range paths {
		raw, _ := os.ReadFile(path) // A process may have exited meanwhile.
		fields := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+1:]))
		if len(fields) < firstTime+times || fields[parent] != id && path != "/proc/"+id+"/stat" {
			continue
		}
		for _, field := range fields[firstTime:][:times] {
			ticks += int(findNumber([]byte(field), ""))
		}
	}
	return float64(ticks) / ticksPerSecond
}

// recordMemory records the highest resident memory that the large node has had since its start.
func (s *side) recordMemory(phase string) {
	if raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.home.pid)); err == nil {
		s.record(phase, "peak memory of the node, MiB", findNumber(raw, "VmHWM:")/1024)
	}
}

// findNumber returns the number that follows a label, or 0.
func findNumber(text []byte, label string) float64 {
	var n float64
	_, rest, _ := bytes.Cut(text, []byte(label))
	_, _ = fmt.Fscan(bytes.NewReader(rest), &n) // A metric is absent until it has a value.
	return n
}

func readPage(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, stallMax)
	defer cancel()
	body, err := poll.Get(ctx, http.DefaultClient, url)
	if err != nil {
		return nil, err
	}
	page, err := io.ReadAll(io.LimitReader(body, pageMax))
	return page, errors.Join(err, body.Close())
}
