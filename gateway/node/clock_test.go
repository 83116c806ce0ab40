//go:build integration

package node_test

import (
	"net/http"
	"slices"
	"testing"
	"time"
)

// TestStartWithClocksAhead: without a witness, the log's time stays while operators log in. The region
// starts when its clocks are corrected, or when an operator confirms them on any node. Clocks that are then behind the
// log fail the status until they are set.
func TestStartWithClocksAhead(t *testing.T) {
	t.Parallel()
	const ahead = 4 * 24 * time.Hour
	f := newTestbed(t, shanghai)
	var clock movableClock
	nodes := f.newNodes(shanghai, 3)
	for _, p := range nodes {
		p.deps.Clock = clock.now
	}
	people := f.startWithStaff(nodes, "li", "olga")
	li := people["li"]
	restart := func(by time.Duration) {
		for _, p := range nodes {
			p.stop()
		}
		clock.by.Store(int64(by))
		for _, p := range nodes {
			p.start()
		}
	}
	logInAtFollower := func() *testNode {
		at := -1
		until(t, "the leader waits", func() bool {
			at = slices.IndexFunc(nodes, func(p *testNode) bool {
				return p.readReadiness().hasWarning("waits for an operator")
			})
			return at >= 0
		})
		p := nodes[(at+1)%len(nodes)]
		p.logIn(li)
		p.awaitStatus(li, 1, "not ready")
		if stamp := p.node.Log().Status().LastStamp; stamp.After(time.Now()) {
			t.Fatalf("the log's time has moved to %s", stamp)
		}
		return p
	}
	awaitHealth := func() {
		until(t, "the region is ready", func() bool { return nodes[0].readReadiness().Ready })
		nodes[0].logIn(li)
		nodes[0].awaitStatus(li, 0, "ready")
	}

	restart(ahead)
	logInAtFollower()
	clock.by.Store(0)
	awaitHealth()

	restart(ahead)
	p := logInAtFollower()
	p.want(people["olga"], http.MethodPost, "/admin/v1/clock/acknowledge", "", http.StatusForbidden)
	p.want(li, http.MethodPost, "/admin/v1/clock/acknowledge", "", http.StatusNoContent)
	awaitHealth()

	restart(0)
	p.awaitStatus(li, 1, "the log's time is in the future")
	clock.by.Store(int64(ahead))
	awaitHealth()
}
