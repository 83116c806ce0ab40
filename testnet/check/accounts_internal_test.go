package check

import (
	"strings"
	"testing"

	"gongji/gateway/client"
)

// TestOnlyAReplacementIsHeldTwice (R-29, I-7): each story has holds of 100 fen, and asks about its third movement.
func TestOnlyAReplacementIsHeldTwice(t *testing.T) {
	t.Parallel()
	for story, want := range map[string]int64{
		"hold a/v1, hold a/v2, hold b/v1, release a/v1":            100,
		"hold a/v1, hold a/v2, hold b/v1":                          0,
		"hold a/v1, hold a/v2, hold b/v1, release a/v2":            0,
		"hold a/v1, hold a/v2, hold b/v1, hold a/v3, release a/v1": 0,
		"hold a/v1, hold a/v2, hold h-1, release a/v1":             0,
		"hold a/v1, hold a/v2, hold a/v3, release a/v1":            0,
	} {
		var movements []*client.AuditMovement
		for step := range strings.SplitSeq(story, ", ") {
			kind, ref, _ := strings.Cut(step, " ")
			movements = append(movements, &client.AuditMovement{Kind: kind, Ref: ref, Amount: 100})
		}
		if got := sumHeldTwice(movements, 2); got != want {
			t.Errorf("%s: %d fen are held twice, want %d", story, got, want)
		}
	}
}
