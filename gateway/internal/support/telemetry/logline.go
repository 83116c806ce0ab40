package telemetry

import (
	"context"
	"log/slog"
	"slices"
)

// FreeText is what a person has typed, and may name someone. A process log gets a placeholder instead. The audit log
// gets the text, because it reads the value without resolving it.
type FreeText string

// LogValue implements slog.LogValuer.
func (FreeText) LogValue() slog.Value { return slog.StringValue("(withheld)") }

// LogHandler passes lines on to another one. Safe for concurrent use.
type LogHandler struct {
	next    slog.Handler
	keys    []string // that every line has already
	subject string   // see describeSubject; of the attributes that next has
	repeats *repeats
}

// NewLogHandler wraps a handler that adds the keys itself. Counts of repeats are written while Run runs.
func NewLogHandler(next slog.Handler, keys ...string) *LogHandler {
	return &LogHandler{
		next: next, keys: append([]string{slog.TimeKey, slog.LevelKey, slog.MessageKey}, keys...),
		repeats: &repeats{troubles: map[string]*trouble{}},
	}
}

// Enabled asks the handler behind.
func (h *LogHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.next.Enabled(ctx, level)
}

// WithAttrs returns a handler that shares the counts of this one.
func (h *LogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := *h
	with.keys, attrs = slices.Clone(h.keys), slices.Clone(attrs)
	for i := range attrs {
		attrs[i] = tidyAttr(attrs[i], with.keys)
		with.keys = append(with.keys, attrs[i].Key)
		with.subject += describeSubject(attrs[i], slog.LevelWarn)
	}
	with.next = h.next.WithAttrs(attrs)
	return &with
}

// WithGroup returns a handler that shares the counts of this one.
func (h *LogHandler) WithGroup(name string) slog.Handler {
	if name == "" {
		return h
	}
	return &LogHandler{next: h.next.WithGroup(name), subject: h.subject + name, repeats: h.repeats}
}

// keysUsual is enough for most lines, and a constant size stays on the stack.
const keysUsual = 24

// Handle writes a line or counts it. Lines of the audit log are all written, and so is everything at level debug.
func (h *LogHandler) Handle(ctx context.Context, r slog.Record) error {
	line, keys := slog.NewRecord(r.Time, r.Level, r.Message, r.PC), append(make([]string, 0, keysUsual), h.keys...)
	for a := range r.Attrs {
		a = tidyAttr(a, keys)
		keys = append(keys, a.Key)
		line.AddAttrs(a)
	}
	if r.Level >= slog.LevelWarn && r.Message != "audit" && !h.Enabled(ctx, slog.LevelDebug) && h.countRepeat(line) {
		return nil
	}
	return h.next.Handle(ctx, line)
}

func tidyAttr(a slog.Attr, taken []string) slog.Attr {
	if a.Value.Kind() == slog.KindDuration {
		a = slog.Float64(a.Key+"_seconds", a.Value.Duration().Seconds())
	}
	for a.Key != "" && slices.Contains(taken, a.Key) {
		a.Key = "other_" + a.Key
	}
	return a
}
