package node

// This file connects the rules of the log, and traces.

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/version"
	"gongji/internal/bilingual"
)

type nodeTelemetry struct {
	lines  *telemetry.LogHandler
	recent telemetry.RecentLines
	tracer *telemetry.Tracer // nil while traces are off
}

// openTelemetry comes before all that takes the logger.
func (n *Node) openTelemetry() error {
	n.telemetry.lines = telemetry.NewLogHandler(n.telemetry.recent.Wrap(n.deps.Logger.Handler()), "region", "node")
	n.deps.Logger = slog.New(n.telemetry.lines)
	n.watchFiles()
	c := n.cfg.Traces
	if c.Endpoint == "" {
		return nil
	}
	d := telemetry.TracerDeps{
		Endpoint: c.Endpoint, Percent: c.Percent, Region: n.cfg.Region, Node: n.cfg.NodeID, Version: version.String(),
		Now: n.deps.Clock, Logger: n.deps.Logger,
	}
	roots, err := n.watchAuthorities("traces.ca_file", c.CAFile)
	if err != nil {
		return bilingual.Errorf("node: %s: %w: name a readable PEM file", "请指定可读的 PEM 证书文件", "traces.ca_file", err)
	}
	d.Roots = roots.Get
	n.telemetry.tracer = telemetry.NewTracer(d)
	return nil
}

// startTelemetry runs until the function that it returns is called, so that the last spans and counts are written.
func (n *Node) startTelemetry(ctx context.Context) func() {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	var work sync.WaitGroup
	work.Go(func() { n.telemetry.lines.Run(ctx) })
	work.Go(func() { n.telemetry.tracer.Run(ctx) })
	return func() {
		stop()
		work.Wait()
	}
}

// logMilestone writes a line that no log level hides, like that of the start.
func (n *Node) logMilestone(ctx context.Context, level slog.Level, message string, attrs ...slog.Attr) {
	line := slog.NewRecord(time.Now(), level, message, 0)
	line.AddAttrs(attrs...)
	_ = n.telemetry.lines.Handle(ctx, line) // there is nowhere to say it
}
