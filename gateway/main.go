// Command gateway runs one node of a region's gateway: `go run ./gateway --config FILE`. `gateway help` lists its other
// commands. docs/gateway.example.yaml shows every configuration key, and docs/operations explains how to run a region.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/internal/daemon"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	program := command.Program{
		Stdout: os.Stdout, Stderr: os.Stderr, MoveOffline: node.MoveOffline,
		Ask: command.AskTerminal, Secret: command.AskSecret, Backup: node.Backup, Restore: node.Restore,
		LookupEnv: os.LookupEnv, Terminal: command.TerminalInput(), Protect: command.NoCoreDumps,
	}
	program.Serve = func(ctx context.Context, path string) error {
		return runService(func(log io.Writer) error { return serve(ctx, path, log) })
	}
	program.Host = func(ctx context.Context, c config.Host) error {
		return runService(func(log io.Writer) error { return serveHost(ctx, c, log, program.SetUpHosted) })
	}
	err := program.Run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "gateway:", err)
		os.Exit(command.Status(err))
	}
}

// runService keeps a reader of standard output or error that hangs from blocking the process, or its exit.
func runService(run func(stdout io.Writer) error) error {
	err := daemon.WithOutput(os.Stdout, run)
	time.AfterFunc(time.Second, func() { os.Exit(command.Status(err)) }) // in case main cannot print the error
	return err
}
