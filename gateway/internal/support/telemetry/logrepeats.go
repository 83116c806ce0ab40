package telemetry

// This file counts lines that repeat, and writes the counts.

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	overAfter   = time.Minute      // without a repeat, a trouble is over
	remindEvery = 15 * time.Minute // while it lasts, so that the end of the log shows it
	lookEvery   = 10 * time.Second
	troublesMax = 4096 // beyond them lines are written as they come
)

// subjectKeys tell two troubles with one message apart. The others, such as ids of requests, differ within one.
var subjectKeys = []string{
	"call", "code", "detail", "event", "file", "folder", "id", "key", "operation", "peer", "platform", "reason", "refused",
	"stage", "to", "writes_wait",
}

type repeats struct {
	mu       sync.Mutex
	troubles map[string]*trouble
}

type trouble struct {
	next           slog.Handler
	last           slog.Record
	since, written time.Time
	count          int // of lines that were not written
}

// describeSubject returns what an attribute adds to the name of a trouble. An ERROR with another cause is news; ports
// and indexes in its text are not.
func describeSubject(a slog.Attr, level slog.Level) string {
	switch {
	case slices.Contains(subjectKeys, a.Key):
		return "\x00" + a.String()
	case a.Key == "error" && level >= slog.LevelError:
		return "\x00" + strings.Join(strings.FieldsFunc(a.String(), unicode.IsDigit), "")
	}
	return ""
}

// countRepeat returns false if the line is to be written.
func (h *LogHandler) countRepeat(line slog.Record) bool {
	parts := []string{line.Level.String(), line.Message, h.subject}
	for a := range line.Attrs {
		parts = append(parts, describeSubject(a, line.Level))
	}
	r, name := h.repeats, strings.Join(parts, "")
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.troubles[name]; t != nil {
		t.last = line
		t.count++
		return true
	}
	if len(r.troubles) < troublesMax {
		r.troubles[name] = &trouble{next: h.next, last: line, since: line.Time, written: line.Time}
	}
	return false
}

// Run writes the counts that are due, and all others when ctx ends.
func (h *LogHandler) Run(ctx context.Context) {
	for ticks, ends := time.Tick(lookEvery), false; !ends; {
		select {
		case <-ticks:
		case <-ctx.Done():
			ends = true
		}
		for _, t := range h.repeats.takeDue(ends) {
			line := t.last.Clone()
			line.AddAttrs(slog.Int("repeats", t.count), slog.Time("repeats_since", t.since))
			_ = t.next.Handle(ctx, line) // as slog.Logger does: there is nowhere to say it
		}
	}
}

func (r *repeats) takeDue(all bool) []trouble {
	r.mu.Lock()
	defer r.mu.Unlock()
	var due []trouble
	for name, t := range r.troubles {
		over := all || time.Since(t.last.Time) >= overAfter
		if t.count > 0 && (over || time.Since(t.written) >= remindEvery) {
			due = append(due, *t)
			t.count, t.written = 0, time.Now()
		}
		if over {
			delete(r.troubles, name)
		}
	}
	slices.SortFunc(due, func(a, b trouble) int { return a.last.Time.Compare(b.last.Time) })
	return due
}
