package simtest_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

// eventLog is the log of events of a run, with their virtual times. When a check fails it is printed for people.
type eventLog struct {
	mu       sync.Mutex
	begin    time.Time
	lines    []eventLine
	dropped  int // lines beyond linesMax
	failures []string
	closed   bool // the simulation shuts down: what fails from here on is no failure
}

type eventLine struct {
	at    time.Duration
	who   string
	text  string
	about string // the id of the payment or request
}

const (
	linesMax        = 60_000 // lines that are kept in memory
	recentLinesMax  = 400    // lines that are printed of the time before the end
	relatedLinesMax = 120    // lines that are printed about the payments that failed
	failuresMax     = 25
)

func newEventLog() *eventLog { return &eventLog{begin: time.Now()} }

// addEvent adds an event.
func (s *eventLog) addEvent(who, about, format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) >= linesMax {
		s.dropped++
		return
	}
	s.lines = append(s.lines, eventLine{time.Since(s.begin), who, fmt.Sprintf(format, args...), about})
}

// reportFailure adds a failure of a check.
func (s *eventLog) reportFailure(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.mu.Lock()
	ended := s.closed
	s.mu.Unlock()
	if ended {
		return
	}
	s.addEvent("CHECK", "", "%s", text)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.failures) < failuresMax && !slices.Contains(s.failures, text) {
		s.failures = append(s.failures, text)
	}
}

// stopReporting is called before the simulation shuts down.
func (s *eventLog) stopReporting() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// listFailures are the failures so far.
func (s *eventLog) listFailures() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.failures)
}

// formatReport returns the failures, the events about the payments that they name, and the last events.
func (s *eventLog) formatReport(arguments string, all bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var b strings.Builder
	for _, w := range s.failures {
		fmt.Fprintf(&b, "wrong: %s\n", w)
	}
	b.WriteString("\nwhat happened around it:\n")
	told := 0
	for _, l := range s.lines {
		if (all || s.concernsFailure(l)) && (all || told < relatedLinesMax) {
			fmt.Fprintf(&b, "%s\n", l)
			told++
		}
	}
	if !all {
		b.WriteString("\nthe steps, the faults and the last events:\n")
		kept := slices.DeleteFunc(slices.Clone(s.lines), func(l eventLine) bool {
			return l.who != "FAULT" && l.who != "STEP" && l.who != "CHECK"
		})
		for _, l := range kept[max(0, len(kept)-recentLinesMax):] {
			fmt.Fprintf(&b, "%s\n", l)
		}
		for _, l := range s.lines[max(0, len(s.lines)-recentLinesMax/10):] {
			fmt.Fprintf(&b, "%s\n", l)
		}
	}
	if s.dropped > 0 {
		fmt.Fprintf(&b, "(%d more lines were not kept)\n", s.dropped)
	}
	fmt.Fprintf(&b, "\nTo repeat this run: go test ./gateway/internal/simtest %s\n", arguments)
	return b.String()
}

// concernsFailure reports whether a line is about a payment or request that a failure names.
func (s *eventLog) concernsFailure(l eventLine) bool {
	if l.about == "" {
		return false
	}
	for _, w := range s.failures {
		if strings.Contains(w, l.about) || (strings.HasPrefix(l.about, "p-") && strings.Contains(w, l.about[1:])) {
			return true
		}
	}
	return false
}

func (l eventLine) String() string {
	return fmt.Sprintf("%10.3fs  %-9s %s", l.at.Seconds(), l.who, l.text)
}

// eventLogHandler adds what the nodes log to the events.
type eventLogHandler struct {
	s     *eventLog
	who   string
	attrs []slog.Attr
	quiet func() bool
	audit func(attrs map[string]string) // gets the node's audit lines; may be nil
}

var _ slog.Handler = (*eventLogHandler)(nil)

func (h *eventLogHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

func (h *eventLogHandler) Handle(_ context.Context, r slog.Record) error {
	if h.quiet() {
		return nil
	}
	var b strings.Builder
	b.WriteString(r.Level.String() + " " + r.Message)
	for _, a := range h.attrs {
		fmt.Fprintf(&b, " %s=%v", a.Key, a.Value)
	}
	attrs := map[string]string{}
	r.Attrs(func(a slog.Attr) bool {
		fmt.Fprintf(&b, " %s=%v", a.Key, a.Value)
		attrs[a.Key] = a.Value.String()
		return true
	})
	h.s.addEvent(h.who, "", "%s", b.String())
	if r.Message == "audit" && h.audit != nil {
		h.audit(attrs)
	}
	return nil
}

func (h *eventLogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	kept := slices.Clone(h.attrs)
	for _, a := range attrs {
		if a.Key != "region" && a.Key != "node" {
			kept = append(kept, a)
		}
	}
	return &eventLogHandler{h.s, h.who, kept, h.quiet, h.audit}
}

func (h *eventLogHandler) WithGroup(string) slog.Handler { return h }
