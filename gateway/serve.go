package main

// This file sets up the process for one node, or for a host of many.

import (
	"context"
	"io"
	"log/slog"
	"runtime/debug"
	"sync"

	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/gateway/node/host"
	"gongji/gateway/version"
	"gongji/internal/daemon"
)

func serve(ctx context.Context, path string, stdout io.Writer) error {
	daemon.IgnoreHangup()
	c, err := config.Load(path)
	if err != nil {
		return err
	}
	version.LogStart(stdout, c.Region, c.NodeID)
	if !c.CoreDumps {
		if err = command.NoCoreDumps(); err != nil {
			return err
		}
	}
	if c.Tuning.MemoryLimit > 0 {
		debug.SetMemoryLimit(int64(c.Tuning.MemoryLimit))
	}
	var level slog.Level
	if err = level.UnmarshalText([]byte(c.Log.Level)); err != nil {
		return err
	}
	logger := slog.New(slog.NewJSONHandler(stdout, &slog.HandlerOptions{Level: level}))
	n, err := node.New(c, node.Deps{Logger: logger, Output: stdout, ConfigFile: path})
	if err != nil {
		return err
	}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	running, stop := context.WithCancel(ctx)
	defer stop()
	tasks.Go(func() { daemon.TuneCollector(running, c.Tuning.GCPercent) })
	if daemon.IsAwaited() {
		tasks.Go(func() {
			n.AwaitStart(running)
			daemon.ReportStarted(running, logger)
		})
	}
	return n.RunGracefully(ctx)
}

func serveHost(ctx context.Context, c config.Host, stdout io.Writer, setUp host.Setup) error {
	daemon.IgnoreHangup()
	version.LogStart(stdout, "", "")
	if err := command.NoCoreDumps(); err != nil {
		return err
	}
	debug.SetGCPercent(c.GCPercent)
	if c.MemoryLimitMiB > 0 {
		debug.SetMemoryLimit(int64(c.MemoryLimitMiB) << 20)
	}
	return host.RunWithSetup(ctx, c, stdout, setUp)
}
