package exchange

// This file bounds the time that a peer may cost this region for nothing, so that a hostile one cannot stop it.

import (
	"context"
	"math"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
)

// What a peer may cost this region for nothing: refused parcels and messages, repeats, and messages that the log has
// written for nothing (ledger.PeerCost). One goroutine opens a peer's parcels, so a flood never takes more than one
// processor. Once the budget is used up, they are opened more slowly. Only that peer can tag a record for its queue,
// so nobody else is delayed. Messages that have an effect are never counted.
const (
	budgetBurst   = 500 * time.Millisecond // of one processor, at once: the resends after an outage, see resendWindow
	budgetDivisor = 50                     // and after that, one part in so many of one processor
	delayMax      = time.Second            // the longest wait before one record
)

// Approximate costs, measured on one machine. Only their relation to each other matters.
const (
	costRecord    = 20 * time.Microsecond // to fetch a record and to read its head
	costKilobyte  = time.Microsecond      // of what is fetched
	costSignature = 120 * time.Microsecond
	costUnwrap    = 100 * time.Microsecond
	costRepeat    = costRecord + costSignature + costUnwrap
	costMessage   = 20 * time.Microsecond
	costQuery     = 200 * time.Microsecond // to look up what was asked, and to answer with nothing
	costEntry     = 200 * time.Microsecond // a message in the log of three nodes
)

// costOf is what a refused parcel has cost, by how far it came.
func costOf(why federation.Refusal, size int) time.Duration {
	cost := costRecord + time.Duration(size)*costKilobyte/1024
	switch why { //nolint:exhaustive // the others stand before the signature
	case federation.RefusedSignature, federation.RefusedDisagreement, federation.RefusedRecipient, federation.RefusedEpoch:
		return cost + costSignature
	case federation.RefusedSeal, federation.RefusedRoot:
		return cost + costSignature + costUnwrap
	}
	return cost
}

// budget is time that a peer may spend. One part in divisor of the time that passes comes back. Safe for concurrent
// use.
type budget struct {
	divisor int64

	mu    sync.Mutex
	spent time.Duration
	at    time.Time
}

// spendUpTo spends some time, unless more than most would then be spent. It returns what is spent, and whether this is.
func (b *budget) spendUpTo(now time.Time, cost, most time.Duration) (time.Duration, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.at.IsZero() || now.Before(b.at) {
		b.at = now
	}
	b.spent = max(b.spent-now.Sub(b.at)/time.Duration(b.divisor), 0)
	b.at = now
	if b.spent+cost > most {
		return b.spent, false
	}
	b.spent += cost
	return b.spent, true
}

func (b *budget) spend(now time.Time, cost time.Duration) { b.spendUpTo(now, cost, math.MaxInt64) }

// delay is how long the reader has to wait until the budget is no longer overdrawn.
func (b *budget) delay(now time.Time) time.Duration {
	spent, _ := b.spendUpTo(now, 0, math.MaxInt64)
	return min(max(spent-budgetBurst, 0)*time.Duration(b.divisor), delayMax)
}

// An honest peer repeats messages and decisions while this region is slow or away, and its answers come late. Delaying
// it for that would prolong the backlog. So each message that has an effect pays for two repeats, and each query pays
// for one late answer.
const (
	repeatCredit = 2 * costEntry
	creditMax    = 4 * time.Second // of one processor: the repeats of 10,000 messages
)

// credit is time that a peer has earned. Safe for concurrent use.
type credit struct {
	mu   sync.Mutex
	left time.Duration
}

func (c *credit) earn(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left = min(c.left+d, creditMax)
}

// use takes a cost from the credit, and returns the part that is not covered.
func (c *credit) use(cost time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	covered := min(cost, c.left)
	c.left -= covered
	return cost - covered
}

// chargeRepeat charges the budget with a cost that an honest peer can cause too, as far as its credit does not cover
// it.
func (p *peer) chargeRepeat(now time.Time, cost time.Duration) {
	p.budget.spend(now, p.repeats.use(cost))
}

// waitForBudget waits before a record is read, if the peer has used up its budget. It reports false if ctx ends, or if
// the budget is still used up at the deadline.
func (t *term) waitForBudget(ctx context.Context, p *peer, deadline time.Time) bool {
	for ctx.Err() == nil {
		d := p.budget.delay(t.s.Now())
		if d == 0 {
			return true
		}
		if !t.s.Now().Before(deadline) {
			return false
		}
		t.s.Metrics.delays.WithLabelValues(string(p.region)).Inc()
		t.s.Metrics.delaySeconds.WithLabelValues(string(p.region)).Add(d.Seconds())
		leader.Pause(ctx, d)
	}
	return false
}

// Bounds of the queries of one peer, as time: each takes queryTime, and so many at once queryBurst.
const (
	queryTime  = time.Second / 2000
	queryBurst = 4000 * queryTime
)
