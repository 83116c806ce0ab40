//go:build integration

package scenario_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// versionsMax is how many directories are published in turn; the last one revokes a region's keys. The number is odd,
// so that the region is not paused at the end.
const versionsMax = 11

// TestRevocationReachesEverybody: every node of every region uses a new directory, and nobody accepts
// messages of a revoked region. TestRevocationOfProcesses measures with processes and a real broker how long that
// takes.
func TestRevocationReachesEverybody(t *testing.T) {
	f := startInProcess(t)
	o := newOffice(t, f.dir, f.session.Kafka...)
	states := []federation.MemberState{federation.MemberPaused, federation.MemberOpen}
	var took []time.Duration
	for n := range versionsMax {
		version, began := o.publishDirectory(t, func(d *federation.DirectoryData) error {
			if n == versionsMax-1 {
				return root.Revoke(d, "350100", "")
			}
			return root.SetState(d, "350100", states[n%2])
		})
		took = append(took, f.awaitVersion(t, version).Sub(began))
	}
	// Fuzhou's own nodes know it too and sign nothing any more, so a request to it gets no response.
	pair := f.pairs[slices.IndexFunc(f.pairs, func(p topology.Pair) bool { return p.Beneficiary.Region == "350100" })]
	pair.Visit = "110000"
	awaitCondition(t, "nobody hears Fuzhou", func(ctx context.Context) bool {
		asking, cancel := context.WithTimeout(ctx, time.Second) // the client would retry for more than a minute
		defer cancel()
		if p, err := f.payToEnd(asking, pair, "1.00"); err == nil && p.Status != client.PaymentDeclined {
			t.Errorf("a payment for a person of Fuzhou is %s", p.Status)
		}
		return f.sumMetric(ctx, "110000", `gongji_peer_unreachable{peer="350100"}`) > 0
	})
	printDurations(t, "versions of the directory, one process, embedded broker", took)
}

// printDurations prints measured durations as JSON.
func printDurations(t *testing.T, what string, took []time.Duration) {
	t.Helper()
	slices.Sort(took)
	t.Logf(`{"what": %q, "count": %d, "p50_ms": %d, "p99_ms": %d, "max_ms": %d, "goal_p99_ms": 5000}`, what, len(took),
		took[len(took)/2].Milliseconds(), took[len(took)*99/100].Milliseconds(), took[len(took)-1].Milliseconds())
}
