package telemetry

// This file keeps a node's newest log lines in memory, for the support bundle.

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
)

const (
	recentLinesMax = 2000
	recentTextMax  = 512  // bytes of a text value
	recentLineMax  = 2000 // bytes of a line, which is cut there
)

// recentKeys are the attributes whose text a bundle may have. Any other text could name a person or a payment.
var recentKeys = []string{
	"addr", "call", "cause", "code", "day", "error", "file", "files", "fix", "folder", "go_version", "key", "keys", "kind",
	"leader", "member", "operation", "other_node", "other_region", "part", "peer", "platform", "result", "server",
	"source", "stack", "stage", "state", "topic", "use", "version",
}

// RecentLines has the newest lines of the handlers that Wrap returns. The zero value is ready, and safe for concurrent
// use.
type RecentLines struct {
	mu    sync.Mutex
	lines [recentLinesMax][]byte
	next  int
}

// Wrap returns a handler that also keeps what it passes on. It omits debug lines and successful requests, which would
// displace all others, and audit events, which only auditors may read.
func (r *RecentLines) Wrap(next slog.Handler) slog.Handler {
	return &recentHandler{next: next, kept: slog.NewJSONHandler(r, &slog.HandlerOptions{ReplaceAttr: withholdText})}
}

func withholdText(_ []string, a slog.Attr) slog.Attr {
	switch kind := a.Value.Kind(); {
	case kind != slog.KindString && kind != slog.KindAny, a.Key == slog.LevelKey, a.Key == slog.MessageKey:
		return a
	case !slices.Contains(recentKeys, a.Key):
		return slog.Attr{}
	}
	text := a.Value.String()
	return slog.String(a.Key, strings.ToValidUTF8(text[:min(len(text), recentTextMax)], ""))
}

// Write keeps one line.
func (r *RecentLines) Write(line []byte) (int, error) {
	kept := bytes.Clone(line[:min(len(line), recentLineMax)])
	if len(kept) < len(line) {
		kept[len(kept)-1] = '\n'
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines[r.next], r.next = kept, (r.next+1)%recentLinesMax
	return len(line), nil
}

// Bytes returns the lines as JSON, the oldest first.
func (r *RecentLines) Bytes() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Join(slices.Concat(r.lines[r.next:], r.lines[:r.next]), nil)
}

type recentHandler struct{ next, kept slog.Handler }

// Enabled asks the handler behind.
func (h *recentHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.next.Enabled(ctx, level)
}

// WithAttrs returns a handler that keeps its lines in the same place.
func (h *recentHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &recentHandler{h.next.WithAttrs(attrs), h.kept.WithAttrs(attrs)}
}

// WithGroup returns a handler that keeps its lines in the same place.
func (h *recentHandler) WithGroup(name string) slog.Handler {
	return &recentHandler{h.next.WithGroup(name), h.kept.WithGroup(name)}
}

// Handle keeps a line, and passes it on.
func (h *recentHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo && r.Message != "audit" && (r.Message != "request" || r.Level > slog.LevelInfo) {
		_ = h.kept.Handle(ctx, r) // Write does not fail
	}
	return h.next.Handle(ctx, r)
}
