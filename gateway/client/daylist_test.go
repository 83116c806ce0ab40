package client_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
)

// TestThreeDigits: a time has three digits of a second, and is cut, so that no deadline is shown later than it is.
func TestThreeDigits(t *testing.T) {
	t.Parallel()
	for nanos, want := range map[int]string{0: "000", 120_000_000: "120", 999_999_000: "999"} {
		got := client.FormatTime(time.Date(2026, 11, 20, 2, 0, 0, nanos, time.UTC))
		if got != "2026-11-20T10:00:00."+want+"+08:00" {
			t.Error(got)
		}
	}
}
