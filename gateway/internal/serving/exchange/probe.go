package exchange

// This file asks peers whether they would take this region's bills. The leader asks only while an operator
// looks. A probe is an empty search, so a peer of 0.6.0 responds too, although it names no obstacle.

import (
	"context"
	"slices"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
)

const (
	probeEvery      = 10 * time.Second // for one peer
	probesPerSecond = 20               // for all peers together, so a round of 400 peers takes 20 seconds
	// firstProbeWait is how long an operator waits for peers of which nothing recent is known.
	firstProbeWait = 1500 * time.Millisecond
)

// probeState is what the probes of one peer have found. The peer's mu guards it.
type probeState struct {
	started  time.Time
	ended    chan struct{} // is closed when the last probe has ended
	answered time.Time
	obstacle string
}

// isRecent reports whether the last response still counts.
func (s *probeState) isRecent(now time.Time) bool {
	return now.Sub(s.answered).Abs() < admin.EvidenceLasts
}

// prober keeps the probes within their budget. Safe for concurrent use.
type prober struct {
	mu        sync.Mutex
	lastRound time.Time
}

// ProbePeers probes the peers that are due, and briefly waits for those without a recent response. It does nothing on
// a node that does not lead.
func (s *Exchange) ProbePeers(ctx context.Context) {
	t := s.term.Load()
	if t == nil {
		return
	}
	// Greetings already probe an unreachable peer.
	peers := slices.DeleteFunc(t.allPeers(), func(p *peer) bool { return !s.IsReachable(p.region) })
	t.startProbes(context.WithoutCancel(ctx), peers) // other operators wait for the same probes
	ctx, cancel := context.WithTimeout(ctx, firstProbeWait)
	defer cancel()
	for _, p := range peers {
		if state := p.copyProbeState(); state.ended != nil && !state.isRecent(s.Now()) {
			select {
			case <-state.ended:
			case <-ctx.Done():
			}
		}
	}
}

func (p *peer) copyProbeState() probeState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.probe
}

// startProbes begins at most one round in a second, with the peers that have waited longest.
func (t *term) startProbes(ctx context.Context, peers []*peer) {
	t.prober.mu.Lock()
	defer t.prober.mu.Unlock()
	now := t.s.Now()
	due := slices.DeleteFunc(slices.Clone(peers), func(p *peer) bool {
		return now.Sub(p.copyProbeState().started).Abs() < probeEvery
	})
	if len(due) == 0 || now.Sub(t.prober.lastRound).Abs() < time.Second {
		return
	}
	t.prober.lastRound = now
	slices.SortFunc(due, func(a, b *peer) int { return a.copyProbeState().started.Compare(b.copyProbeState().started) })
	for _, p := range due[:min(len(due), probesPerSecond)] {
		ended := make(chan struct{})
		p.mu.Lock()
		p.probe.started, p.probe.ended = now, ended
		p.mu.Unlock()
		go func() { // Ask ends with the term
			defer close(ended)
			t.probePeer(ctx, p)
		}()
	}
}

func (t *term) probePeer(ctx context.Context, p *peer) {
	ask := &wirepb.Body{Kind: &wirepb.Body_TraceAsk{TraceAsk: &wirepb.TraceAsk{Search: &wirepb.Search{}}}}
	got, err := t.s.Ask(ctx, p.region, ask, person.Person{})
	if err != nil {
		return // the peer is about to count as unreachable
	}
	obstacle := got.Body.GetTraceAnswer().GetObstacle()
	if obstacle != admin.ObstacleNone && !admin.StopsBills(obstacle) {
		obstacle = admin.ObstacleUnstated
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.probe.answered, p.probe.obstacle = t.s.Now(), obstacle
}

// answerProbe says why this region would decline a peer's bills.
func (t *term) answerProbe(from federation.Region) (*wirepb.TraceAnswer, error) {
	link, err := t.s.readLink(from)
	obstacle := admin.ObstacleNone
	switch in := t.s.Ledger.InForce(); {
	case in.IsPaused(from):
		obstacle = admin.ObstaclePaused
	case in.History.InRecovery(), link.IsRecovering():
		obstacle = admin.ObstacleRecovery
	case stopReason(&link) != "":
		obstacle = admin.ObstacleStopped
	case !in.PairOpen(t.s.Now(), from):
		obstacle = admin.ObstacleClosed
	case t.s.declinesHolds():
		obstacle = admin.ObstacleDisk
	case t.s.HasCoreFault != nil && t.s.HasCoreFault():
		obstacle = admin.ObstacleCore
	}
	return &wirepb.TraceAnswer{Obstacle: obstacle}, err
}
