package exchange

// This file carries the queries of package reconcile. They travel inside a LinkAsk, which a region of an older version
// answers without them and without taking offence.

import (
	"bytes"
	"context"

	"gongji/federation"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/settlement/reconcile"
)

// relayedDay begins a query that a node hands to its leader, and the answer. The peer's code follows it in a query.
const relayedDay = "\x00gongji day\x00"

// Reconciler returns what compares this region's days.
func (s *Exchange) Reconciler() *reconcile.Reconciler {
	return &reconcile.Reconciler{
		Self: s.Self, Log: s.Log, Ledger: s.Ledger, Sealer: s.Sealer, Core: s.Core, Ask: s.askDay, Now: s.Now,
		Audit: s.Audit, Logger: s.Logger, Chains: &s.chains,
	}
}

func (s *Exchange) askDay(ctx context.Context, peer federation.Region, ask []byte) ([]byte, []byte, error) {
	if !s.maySign(peer) {
		return nil, nil, errRecovering
	}
	request := append([]byte(relayedDay+peer), ask...)
	var answer []byte
	var err error
	if s.isLeader() {
		answer = s.RelayDay(ctx, request)
	} else if answer, err = s.Log.Ask(ctx, request); err != nil {
		return nil, nil, err
	}
	answer = bytes.TrimPrefix(answer, []byte(relayedDay))
	proof, err := federation.DecodeProof(answer)
	if err != nil {
		return nil, nil, ErrUnreachable
	}
	body, err := wire.Decode(proof.Body)
	return body.GetLinkTell().GetDay(), answer, err
}

// RelayDay asks a peer for a fellow node, and returns the proof of its answer; nil for a request of another kind.
func (s *Exchange) RelayDay(ctx context.Context, request []byte) []byte {
	const code = len("110000")
	rest, ok := bytes.CutPrefix(request, []byte(relayedDay))
	if !ok || len(rest) < code {
		return nil
	}
	ask := &wirepb.Body{Kind: &wirepb.Body_LinkAsk{LinkAsk: &wirepb.LinkAsk{Day: rest[code:]}}}
	a, _ := s.Ask(ctx, federation.Region(rest[:code]), ask, person.Person{}) // no proof says that no answer came
	return append([]byte(relayedDay), a.Proof...)
}

func (t *term) answerLink(ctx context.Context, from federation.Region, ask *wirepb.LinkAsk) (*wirepb.LinkTell, error) {
	if len(ask.GetDay()) == 0 {
		return t.describeLink(from, ask)
	}
	day, err := t.s.answerBooks(ctx, from, ask.GetDay())
	return &wirepb.LinkTell{Day: day}, err
}
