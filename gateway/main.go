// Command gateway runs one node of one region's gateway: `go run ./gateway --config FILE`; --help lists its other
// commands. docs/gateway.example.yaml shows every field of the configuration; docs/operations says how to run a region.
package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/gateway/node/host"
	"gongji/gateway/version"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	program := command.Program{
		Stdout: os.Stdout, Stderr: os.Stderr, MoveOffline: node.MoveOffline,
		Serve: func(ctx context.Context, path string) error { return serve(ctx, path, os.Stdout) },
		Host:  func(ctx context.Context, c config.Host) error { return serveHost(ctx, c, os.Stdout) },
		Ask:   command.AskTerminal, Secret: command.AskSecret, Backup: node.Backup, Restore: node.Restore,
	}
	err := program.Run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "gateway:", err)
		os.Exit(command.Status(err))
	}
}

func serve(ctx context.Context, path string, stdout io.Writer) error {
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
	debug.SetGCPercent(c.Tuning.GCPercent)
	if c.Tuning.MemoryLimit > 0 {
		debug.SetMemoryLimit(int64(c.Tuning.MemoryLimit))
	}
	var level slog.Level
	if err = level.UnmarshalText([]byte(c.Log.Level)); err != nil {
		return err
	}
	n, err := node.New(c, node.Deps{Logger: slog.New(slog.NewJSONHandler(stdout, &slog.HandlerOptions{Level: level}))})
	if err != nil {
		return err
	}
	return n.RunGracefully(ctx)
}

func serveHost(ctx context.Context, c config.Host, stdout io.Writer) error {
	version.LogStart(stdout, "", "")
	if err := command.NoCoreDumps(); err != nil {
		return err
	}
	debug.SetGCPercent(c.GCPercent)
	if c.MemoryLimitMiB > 0 {
		debug.SetMemoryLimit(int64(c.MemoryLimitMiB) << 20)
	}
	return host.Run(ctx, c, stdout)
}
