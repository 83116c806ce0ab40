package telemetry_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/support/telemetry"
)

// checkLog runs write in virtual time, and counts texts in the log.
func checkLog(t *testing.T, level slog.Level, want map[string]int, write func(context.Context, *slog.Logger)) {
	t.Helper()
	var out strings.Builder
	synctest.Test(t, func(t *testing.T) {
		h := telemetry.NewLogHandler(slog.NewJSONHandler(&out, &slog.HandlerOptions{Level: level}), "node")
		ctx, stop := context.WithCancel(t.Context())
		var run sync.WaitGroup
		run.Go(func() { h.Run(ctx) })
		write(ctx, slog.New(h))
		stop()
		run.Wait()
	})
	for text, count := range want {
		if got := strings.Count(out.String(), text); got != count {
			t.Errorf("%q stands %d times, want %d:\n%.2000s", text, got, count, out.String())
		}
	}
}

func TestOutageIsWrittenOnce(t *testing.T) {
	t.Parallel()
	want := map[string]int{"\n": 3, `"repeats":8999,"repeats_since"`: 1, `"repeats"`: 1}
	checkLog(t, slog.LevelInfo, want, func(ctx context.Context, l *slog.Logger) {
		for port := range 9000 {
			l.ErrorContext(ctx, "away", slog.String("error", fmt.Sprint("port ", port)), slog.Int("attempt", port))
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(2 * time.Minute)
		l.ErrorContext(ctx, "away", slog.String("error", "port 1")) // the next outage
	})
}

func TestLongOutageReminds(t *testing.T) {
	t.Parallel()
	checkLog(t, slog.LevelInfo, map[string]int{"\n": 4, `"repeats"`: 3}, func(ctx context.Context, l *slog.Logger) {
		for range 40 * 60 {
			l.WarnContext(ctx, "away")
			time.Sleep(time.Second)
		}
	})
}

func TestNewsIsWritten(t *testing.T) {
	t.Parallel()
	checkLog(t, slog.LevelInfo, map[string]int{"\n": 10, "repeats": 0}, func(ctx context.Context, l *slog.Logger) {
		for _, word := range []string{"a", "b"} {
			l.WarnContext(ctx, "away", slog.String("peer", word))
			l.With(slog.String("platform", word)).WarnContext(ctx, "away")
			l.ErrorContext(ctx, "away", slog.String("error", word))
			l.WarnContext(ctx, "audit")
			l.InfoContext(ctx, "request")
		}
	})
	checkLog(t, slog.LevelDebug, map[string]int{"\n": 2, "repeats": 0}, func(ctx context.Context, l *slog.Logger) {
		l.WarnContext(ctx, "away")
		l.WarnContext(ctx, "away")
	})
}

func TestKeysAndUnits(t *testing.T) {
	t.Parallel()
	want := map[string]int{`"peer":1,"other_peer":2,"other_node":3,"other_time":4,"took_seconds":1.5}`: 1}
	checkLog(t, slog.LevelInfo, want, func(ctx context.Context, l *slog.Logger) {
		l.With(slog.Int("peer", 1)).InfoContext(ctx, "line", slog.Int("peer", 2), slog.Int("node", 3), slog.Int("time", 4),
			slog.Duration("took", 1500*time.Millisecond))
	})
}
