package exchange

// This file counts, for the operators' alarms, what is not finished yet.

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/ledger"
)

// Bounds of the look at what is open.
const (
	gaugesEvery  = 15 * time.Second
	openItemsMax = 100_000 // counted in one round; beyond it the gauges show too few
)

// openKey is what is counted together: payments, holds, refunds or returns in one state.
type openKey struct{ kind, state string }

// openCount is how many there are, and how long the oldest is past its decide_by; of refunds and
// returns, how long it has waited.
type openCount struct {
	number  int
	overdue time.Duration
}

// updateGauges counts the payments, holds, refunds and returns in every state that is not final, every gaugesEvery.
func (t *term) updateGauges(ctx context.Context) error {
	ticks, alarms := time.Tick(gaugesEvery), map[string]int{}
	defer func() { // the next leader counts anew
		t.s.Metrics.setOpenItems(nil)
		t.s.Metrics.setOpenAlarms(nil)
		t.s.Metrics.setPeers(nil)
		t.s.Metrics.expires.Set(0)
	}()
	for {
		open, err := t.countOpenItems()
		if err != nil {
			return err
		}
		peers, err := t.s.Peers()
		if err != nil {
			return err
		}
		if err = t.countOpenAlarms(alarms); err != nil {
			return err
		}
		t.s.Metrics.setOpenAlarms(alarms)
		t.s.Metrics.setOpenItems(open)
		t.s.Metrics.setPeers(peers)
		if dir := t.s.Ledger.InForce().Directory; dir != nil {
			t.s.Metrics.expires.Set(float64(dir.Expires().Unix()))
		}
		if !awaitTick(ctx, ticks) {
			return nil
		}
	}
}

// countOpenItems counts payments, holds, refunds and returns that are not over, by state. States without any are there
// too, with zero, so that no alarm lacks its series.
func (t *term) countOpenItems() (map[openKey]openCount, error) {
	open := map[openKey]openCount{}
	for _, s := range payment.States() {
		if !s.Final() {
			open[openKey{"payment", s.String()}] = openCount{}
		}
	}
	for _, s := range hold.States() {
		if !s.Final() {
			open[openKey{"hold", s.String()}] = openCount{}
		}
	}
	open[openKey{"refund", refund.Requested.String()}] = openCount{}
	for _, s := range refund.ReturnStates() {
		if !s.Final() {
			open[openKey{"return", s.String()}] = openCount{}
		}
	}
	now, seen := t.s.Now(), 0
	add := func(kind, state string, by time.Time) bool {
		k := openKey{kind, state}
		c := open[k]
		c.number++
		c.overdue = max(c.overdue, now.Sub(by))
		open[k] = c
		seen++
		return seen < openItemsMax
	}
	err := t.s.readOwnState(func(v ledger.View) error {
		return v.VisitOpen(ledger.OpenVisitors{
			Payments: func(p *ledger.PaymentRecord) bool { return add("payment", p.State.String(), p.DecideBy) },
			Holds:    func(h *ledger.HoldRecord) bool { return add("hold", h.State.String(), h.DecideBy) },
			Refunds:  func(r *ledger.RefundRecord) bool { return add("refund", r.State().String(), r.Created) },
			Returns:  func(r *ledger.ReturnRecord) bool { return add("return", r.State.String(), r.Asked) },
		})
	})
	return open, err
}

// countOpenAlarms updates the number of open alarms of each kind.
func (t *term) countOpenAlarms(counts map[string]int) error {
	for _, what := range slices.AppendSeq(alarmkind.Names(), maps.Keys(counts)) {
		if alarmkind.Find(what).Money {
			counts[what] = 0
		}
	}
	return t.s.readOwnState(func(v ledger.View) error {
		seen := 0
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			counts[a.What]++
			seen++
			return seen < openItemsMax
		})
		return nil
	})
}

// reportAlarms counts and audits what has ended otherwise than was decided.
func (s *Exchange) reportAlarms(list []ledger.Alarm) {
	for _, a := range list {
		s.Metrics.alarms.WithLabelValues(a.What).Inc()
		s.Audit("alarm", slog.String("what", a.What), slog.String("id", a.ID))
	}
}

// reportUntrusted counts and audits parcels whose key was revoked before their entry was applied.
func (s *Exchange) reportUntrusted(list []ledger.UntrustedParcel) {
	for _, l := range list {
		s.Metrics.countRefused(l.Peer, l.Why)
		s.Audit("parcel_lost", slog.String("peer", string(l.Peer)), slog.String("reason", string(l.Why)))
	}
}
