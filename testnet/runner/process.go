package runner

// This file runs nodes as processes of their own, and starts them again when they die.

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"gongji/gateway/usage"
	"gongji/testnet/topology"
)

// When a process that has ended is started again.
const (
	restartPause = 2 * time.Second
	quickDeath   = 5 * time.Second // a process that ends earlier counts as one that cannot start
	quickMax     = 5               // after so many in a row the whole federation is stopped
)

// supervise runs a node's process until ctx ends, and starts it again when it ends by itself. If it cannot even start,
// the federation ends.
func (f *Federation) supervise(ctx context.Context, n topology.Node) error {
	for quick := 0; quick < quickMax; {
		began := time.Now()
		err := f.runProcess(ctx, n)
		f.setProcess(n.ID, 0, io.Discard)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // it was told to end
		}
		if time.Since(began) < quickDeath {
			quick++
		} else {
			quick = 0
		}
		err = f.printProgress("Node %s exited (%v). Restarting it.", n.ID, err)
		if err != nil {
			return err
		}
		if !f.awaitRestart(ctx, n.ID) {
			return nil
		}
	}
	return usage.Errorf("runner: node %s keeps exiting; see %s", n.ID, topology.Layout{Dir: f.o.Dir}.Log(n.ID))
}

// runProcess runs the node's process once. It ends with its standard input, so a killed testnet leaves no process
// behind.
func (f *Federation) runProcess(ctx context.Context, n topology.Node) error {
	layout := topology.Layout{Dir: f.o.Dir}
	log, err := openLog(layout.Log(n.ID))
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, f.o.Self, "node", "--config", layout.Config(n.ID)) //nolint:gosec // this program
	if f.o.Hooks {
		cmd.Args = append(cmd.Args, "--hooks")
	}
	cmd.Stderr = log
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = stopWait
	life, err := cmd.StdinPipe()
	results, noPipe := cmd.StdoutPipe()
	if err = errors.Join(err, noPipe); err != nil {
		return errors.Join(err, log.Close())
	}
	err = cmd.Start()
	if err != nil {
		return errors.Join(err, life.Close(), log.Close())
	}
	detach := f.attachControl(n.ID, pipes{results, life})
	defer detach()
	f.setProcess(n.ID, cmd.Process.Pid, life)
	err = f.updateSession()
	return errors.Join(err, cmd.Wait(), log.Close())
}

func (f *Federation) setProcess(node string, pid int, input io.Writer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pids[node], f.inputs[node] = pid, input
}

// updateSession writes the new process id into session.json, if the federation is ready.
func (f *Federation) updateSession() error {
	select {
	case <-f.ready:
		return f.writeSession()
	default:
		return nil
	}
}

func openLog(path string) (*os.File, error) {
	return os.OpenFile(filepath.Clean(path), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
}
