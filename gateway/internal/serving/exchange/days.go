package exchange

// This file carries the queries of package reconcile. They travel inside a LinkAsk.

import (
	"context"

	"gongji/federation"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/settlement/reconcile"
)

// Reconciler returns what compares this region's days.
func (s *Exchange) Reconciler() *reconcile.Reconciler {
	return &reconcile.Reconciler{
		Self: s.Self, Log: s.Log, Ledger: s.Ledger, Sealer: s.Sealer, Core: s.Core, Ask: s.askDay, Now: s.Now,
		Audit: s.Audit, Logger: s.Logger, Chains: &s.chains, FindGap: s.Repairer().FindGap,
		ListLostPremiums: s.Repairer().ListLostPremiums,
	}
}

func (s *Exchange) askDay(ctx context.Context, peer federation.Region, ask []byte) ([]byte, []byte, error) {
	if !s.maySign(peer) {
		return nil, nil, errRecovering
	}
	request := append([]byte(peer), ask...)
	var answer []byte
	var err error
	if s.isLeader() {
		answer = s.RelayDay(ctx, request)
	} else if answer, err = leader.RouteDay.Call(ctx, s.Log, request); err != nil {
		return nil, nil, err
	}
	proof, err := federation.DecodeProof(answer)
	if err != nil {
		return nil, nil, ErrUnreachable
	}
	body, err := wire.Decode(proof.Body)
	return body.GetLinkTell().GetDay(), answer, err
}

// RelayDay handles leader.RouteDay. The request is a peer's region code followed by a query. RelayDay sends the query
// to that peer and returns the proof of its response, or nothing if the peer did not respond.
func (s *Exchange) RelayDay(ctx context.Context, request []byte) []byte {
	const regionLength = len("110000")
	if len(request) < regionLength {
		return nil
	}
	ask := &wirepb.Body{Kind: &wirepb.Body_LinkAsk{LinkAsk: &wirepb.LinkAsk{Day: request[regionLength:]}}}
	a, _ := s.Ask(ctx, federation.Region(request[:regionLength]), ask, person.Person{})
	return a.Proof
}

func (t *term) answerLink(ctx context.Context, from federation.Region, ask *wirepb.LinkAsk) (*wirepb.LinkTell, error) {
	if len(ask.GetDay()) == 0 {
		return t.describeLink(from, ask)
	}
	day, err := t.s.answerBooks(ctx, from, ask.GetDay())
	return &wirepb.LinkTell{Day: day}, err
}
