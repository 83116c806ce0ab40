package kv

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
)

// pebbleLogger passes Pebble's messages to slog.
type pebbleLogger struct{ l *slog.Logger }

var _ pebble.Logger = pebbleLogger{}

func (p pebbleLogger) Infof(format string, args ...any) {
	if p.l.Enabled(context.Background(), slog.LevelDebug) {
		p.l.Debug("pebble", slog.String("event", fmt.Sprintf(format, args...)))
	}
}

func (p pebbleLogger) Errorf(format string, args ...any) {
	p.l.Error("pebble", slog.String("event", fmt.Sprintf(format, args...)))
}

// Fatalf must not return: Pebble calls it where its files and its memory no longer agree.
func (p pebbleLogger) Fatalf(format string, args ...any) {
	panic(fmt.Sprintf("raftlog: state store: "+format, args...))
}
