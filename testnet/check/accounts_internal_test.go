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

// TestRefundReturnsTheExcessFirst (R-16, I-7): a hold keeps its money of an earlier year until its excess is refunded.
func TestRefundReturnsTheExcessFirst(t *testing.T) {
	t.Parallel()
	h := &client.AuditHold{Amount: 9238, CarriedOver: 466, Excess: 2586}
	for used, want := range map[int64]int64{9238: 8772, 7222: 6756, 6652: 6186, 6300: 6186, 100: 100, 0: 0} {
		if got := countInYear(h, used); got != want {
			t.Errorf("%d of %d fen count in the year, want %d", got, used, want)
		}
	}
}
