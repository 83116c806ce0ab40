package telemetry_test

import (
	"log/slog"
	"strings"
	"testing"

	"gongji/gateway/internal/support/telemetry"
)

// TestRecentLinesAreBoundedAndNameNobody.
func TestRecentLinesAreBoundedAndNameNobody(t *testing.T) {
	t.Parallel()
	var recent telemetry.RecentLines
	log := slog.New(recent.Wrap(slog.NewJSONHandler(new(strings.Builder), nil))).With(slog.String("operator", "private"))
	for i := range 2001 {
		log.Warn("slow", slog.Int("n", i), slog.String("peer", "310000"), slog.Any("person", []string{"private"}))
	}
	log.Warn("audit", slog.String("code", "private"))
	log.Info("request", slog.String("code", "private"))
	got := string(recent.Bytes())
	if strings.Count(got, "\n") != 2000 || strings.Contains(got, "private") || strings.Contains(got, `"n":0,`) ||
		!strings.HasSuffix(got, `"level":"WARN","msg":"slow","n":2000,"peer":"310000"}`+"\n") {
		t.Error(got[max(len(got)-300, 0):])
	}
}
