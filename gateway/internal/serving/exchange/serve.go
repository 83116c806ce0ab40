package exchange

// This file answers the queries of peers, a bounded number at the same time.

import (
	"context"
	"log/slog"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
)

// answerSlots has room for a bounded number of queries that are being answered. Those that need a core system outside
// have room of their own, so that a core that hangs does not hold up what the state alone can answer.
type answerSlots struct{ state, core chan struct{} }

func newAnswerSlots(most int) answerSlots {
	return answerSlots{state: make(chan struct{}, most), core: make(chan struct{}, most)}
}

// asksCore reports whether the answer to a query needs the core outside, where the region has one.
func (t *term) asksCore(ask *wirepb.Body) bool {
	switch ask.GetKind().(type) {
	case *wirepb.Body_LookUp, *wirepb.Body_Quote, *wirepb.Body_CheckPerson, *wirepb.Body_SummaryAsk:
		return t.s.Core != nil
	}
	return false
}

// peerQuery is a query of a peer, and what it asks.
type peerQuery struct {
	message *federation.Message
	ask     *wirepb.Body
}

// serveQueries has the queries of one parcel answered. Look-ups that the state alone answers are taken together: they
// need one slot, and one proof that this node still leads.
func (t *term) serveQueries(ctx context.Context, p *peer, queries []peerQuery) {
	var lookUps []peerQuery
	for _, q := range queries {
		if q.ask.GetLookUp() != nil && !t.asksCore(q.ask) {
			lookUps = append(lookUps, q)
		} else {
			t.startAnswers(ctx, p, q)
		}
	}
	if len(lookUps) > 0 {
		t.startAnswers(ctx, p, lookUps...)
	}
}

// startAnswers answers queries of one kind in a goroutine of their own: at most answersMax of those run at the same
// time, and answersPeerMax for one peer. Beyond that the queries are dropped, and the peer asks again.
func (t *term) startAnswers(ctx context.Context, p *peer, queries ...peerQuery) {
	of, all := p.slots.state, t.slots.state
	if t.asksCore(queries[0].ask) {
		of, all = p.slots.core, t.slots.core
	}
	if !takeSlots(of, all) {
		for range queries {
			t.s.Metrics.countDroppedQuery(p.region)
		}
		return
	}
	t.spawn(func(context.Context) error {
		defer func() { <-all; <-of }()
		within, cancel := context.WithTimeout(leader.ShareReads(ctx), t.s.Timing.Query)
		defer cancel()
		t.sendAnswer(within, p, queries[0].message, queries[0].ask) // The others share its proof of leadership.
		rest := queries[1:]
		_ = t.s.Vault.ForEach(len(rest), func(i int) error {
			if within.Err() == nil {
				t.sendAnswer(within, p, rest[i].message, rest[i].ask)
			}
			return nil
		})
		p.sender.wake() // only now, so that the answers share one parcel and one signature
		return nil
	})
}

// takeSlots takes a place in both channels or in none.
func takeSlots(first, second chan struct{}) bool {
	if !trySend(first, struct{}{}) {
		return false
	}
	if !trySend(second, struct{}{}) {
		<-first
		return false
	}
	return true
}

// sendAnswer makes the answer to a query and queues it. The caller wakes the sender. If that fails, nothing is sent,
// and the peer asks again or gives up.
func (t *term) sendAnswer(ctx context.Context, p *peer, m *federation.Message, ask *wirepb.Body) {
	began := t.s.Now()
	body, who, err := t.answerPeer(ctx, p.region, ask, m)
	t.recordAnswer(p, peerQuery{m, ask}, body, began, err)
	if err != nil {
		if ctx.Err() == nil {
			t.s.Logger.WarnContext(ctx, "failed to respond to a peer's query",
				slog.String("peer", string(p.region)), slog.String("error", err.Error()))
		}
		return
	}
	if reason, id := t.auditReason(p.region, ask, body, m); reason != "" {
		t.refuseMessage(p, reason, id)
		p.budget.spend(t.s.Now(), costQuery)
	}
	t.auditRead(ctx, p.region, peerQuery{m, ask}, body)
	a := federation.Message{Class: federation.Answer, ID: m.ID, Body: wire.Encode(body)}
	t.s.Random(a.Salt[:])
	if who != nil {
		t.s.addPerson(&a, *who)
	}
	if !p.queries.push(a, 0) {
		t.s.Metrics.countDroppedQuery(p.region)
	}
}
