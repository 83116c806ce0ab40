package raftlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
)

// hclogAdapter passes the log lines of hashicorp's libraries to slog. Their errors become
// warnings: they log an error when another member is down, which this node can bear. Errors
// that end the node are returned by Run.
type hclogAdapter struct{ logger *slog.Logger }

var _ hclog.SinkAdapter = (*hclogAdapter)(nil)

// newLogger returns an hclog.Logger with a name that writes to a.
func (a *hclogAdapter) newLogger(name string) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: name, Level: hclog.Off, Output: io.Discard})
	l.RegisterSink(a)
	return l
}

// Accept takes one line.
func (a *hclogAdapter) Accept(name string, level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	if level >= hclog.Warn && !slices.ContainsFunc(args, isOwnClose) {
		to = slog.LevelWarn
	}
	if !a.logger.Enabled(context.Background(), to) {
		return
	}
	attrs := []slog.Attr{slog.String("part", name), slog.String("event", msg)}
	snakeCase := strings.NewReplacer("-", "_", " ", "_")
	for i := 0; i+1 < len(args); i += 2 {
		key := snakeCase.Replace(fmt.Sprint(args[i]))
		if d, ok := args[i+1].(time.Duration); ok {
			attrs = append(attrs, slog.Float64(key+"_seconds", d.Seconds()))
		} else {
			attrs = append(attrs, slog.String(key, renderValue(args[i+1])))
		}
	}
	a.logger.LogAttrs(context.Background(), to, "raft library", attrs...)
}

// isOwnClose reports whether a value is the error of a connection that this node has closed, as it does at each stop.
func isOwnClose(v any) bool {
	err, ok := v.(error)
	return ok && errors.Is(err, net.ErrClosed)
}

// renderValue renders hclog's values, some of which are a format with arguments.
func renderValue(v any) string {
	if f, ok := v.(hclog.Format); ok && len(f) > 0 {
		return fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
	}
	return fmt.Sprint(v)
}
