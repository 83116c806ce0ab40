package command_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/internal/support/threshold"
)

// TestStatusWarnsAtTheThresholds: gateway status judges a backup and a follower as the console does.
func TestStatusWarnsAtTheThresholds(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.write("session", "token")
	now := time.Now()
	for excess, verdict := range []string{"ok", "warn"} {
		state := now.Add(30*time.Minute - threshold.BackupAge - time.Duration(excess)*time.Hour)
		address := serveStatus(t, fmt.Sprintf(`{"leader":"a","core":{"kind":"rest","state":"answers"},
			"health":{"others":[{"log":{"id":"b","state":"follower"}}]},
			"log":{"id":"a","state":"leader","peers":["a","b"],"lag":{"b":%[3]d}},"backup":{"at":%[1]q,"state_at":%[2]q}}`,
			now.Format(time.RFC3339), state.Format(time.RFC3339), threshold.FollowerLag+excess))
		r.must("status --session @session --admin "+address, verdict+` +node .*b, follower.*lag(?s:.*)`+verdict+" +backup")
	}
}
