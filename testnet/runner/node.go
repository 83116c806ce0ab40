package runner

// This file runs gateway nodes, in this process or in a process of their own.

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"

	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/gateway/version"
	"gongji/internal/daemon"
	"gongji/testnet/topology"
)

// Memory settings for a process with all nodes: rare garbage collections, and a soft limit on its memory
// that leaves the process below 1 GB.
const (
	gcPercent   = 400
	memoryLimit = 896<<20 - memoryOutside
)

// CountThreads is how many goroutines may run at once in a process with all nodes. One that waits in fsync keeps its
// place until Go notices, so on two cores two such waits would stop all nine nodes.
func CountThreads() int { return max(runtime.GOMAXPROCS(0), 4) }

// runHere runs the node in this process, with a log file of its own.
func (f *Federation) runHere(ctx context.Context, n topology.Node) error {
	layout := topology.Layout{Dir: f.o.Dir}
	control, err := newNodeControl(f.o.Dir)
	if err != nil {
		return err
	}
	detach := f.attachControl(n.ID, control.connect())
	defer detach()
	log, err := openLog(layout.Log(n.ID))
	if err != nil {
		return err
	}
	run := (*node.Node).Run
	if f.hasProxy(n) {
		control.api, run = n.InnerAPI(), runBehindProxy(f.network, n)
	}
	err = control.openAndRun(ctx, layout.Config(n.ID), log, node.Deps{Core: f.coreOf(n)}, run)
	return errors.Join(err, log.Close())
}

// shareMemory sets the memory limits and threads of a process with all nodes. The result restores the old ones.
func (f *Federation) shareMemory() func() {
	if f.o.Processes {
		return func() {}
	}
	oldPercent, oldLimit := debug.SetGCPercent(gcPercent), debug.SetMemoryLimit(memoryLimit)
	oldThreads := runtime.GOMAXPROCS(CountThreads())
	return func() {
		debug.SetGCPercent(oldPercent)
		debug.SetMemoryLimit(oldLimit)
		runtime.GOMAXPROCS(oldThreads)
	}
}

// RunNode runs one node in its own process until ctx or standard input ends. The input ends with the testnet, so a
// killed testnet leaves no nodes behind.
func RunNode(ctx context.Context, path string, log io.Writer) error {
	control, err := newNodeControl(folderOf(path))
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() { // ends with the process, since a read of standard input cannot be cancelled
		control.serve(pipes{os.Stdin, os.Stdout})
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	c, err := config.Load(path)
	if err != nil {
		return err
	}
	go daemon.TuneCollector(ctx, c.Tuning.GCPercent) // ends with ctx
	return control.openAndRun(ctx, path, log, node.Deps{}, (*node.Node).RunGracefully)
}

// RunNodeWithHooks is RunNode for a node that takes disturbances from its standard input.
func RunNodeWithHooks(ctx context.Context, path string, log io.Writer) error {
	c, err := config.Load(path)
	if err != nil {
		return err
	}
	control, err := newNodeControl(folderOf(path))
	if err != nil {
		return err
	}
	h := newHooks(log)
	deps, err := h.installFor(c.Listen.Peer, control.now)
	if err != nil {
		return err
	}
	deps.Dial = h.delayBetweenSites(c, deps.Dial)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() { // ends with the process, as in RunNode
		h.followInput(os.Stdin)
		stop()
	}()
	go daemon.TuneCollector(ctx, c.Tuning.GCPercent) // ends with ctx
	return control.openAndRun(ctx, path, log, deps, (*node.Node).Run)
}

// folderOf returns the data folder that has a node's configuration file.
func folderOf(path string) string { return filepath.Join(filepath.Dir(path), "..", "..") }

func (c *nodeControl) openAndRun(
	ctx context.Context, path string, log io.Writer, deps node.Deps, run func(*node.Node, context.Context) error,
) error {
	cfg, err := config.Load(path)
	if err != nil {
		return err
	}
	cfg.Listen.API = cmp.Or(c.api, cfg.Listen.API)
	var level slog.Level
	err = level.UnmarshalText([]byte(cfg.Log.Level))
	if err != nil {
		return err
	}
	version.LogStart(log, cfg.Region, cfg.NodeID)
	deps.Logger = slog.New(slog.NewJSONHandler(log, &slog.HandlerOptions{Level: level}))
	deps.ConfirmedClock, deps.ConfigFile = c.now, path
	if deps.Clock == nil { // the jumps of a fault drill must still be detected
		deps.Clock, deps.ClockJumps = c.now, true
	}
	n, err := node.New(cfg, deps)
	if err != nil {
		return err
	}
	return c.runNode(ctx, n, run)
}
