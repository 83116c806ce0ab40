package exchange

// This file carries the queries of package clearing, the same way as those about days.

import (
	"bytes"
	"context"

	"gongji/federation"
	"gongji/gateway/internal/settlement/clearing"
)

// clearingMark begins a ledger.ClearingAsk. No ledger.DayAsk begins so: its day would be negative.
const clearingMark = "\x01clearing"

// Clearer returns what clears this region's months.
func (s *Exchange) Clearer() *clearing.Clearer {
	return &clearing.Clearer{
		Self: s.Self, Log: s.Log, Ledger: s.Ledger, Sealer: s.Sealer, Now: s.Now, Audit: s.Audit, Logger: s.Logger,
		Memory: &s.settled,
		Ask: func(ctx context.Context, peer federation.Region, ask []byte) ([]byte, error) {
			answer, _, err := s.askDay(ctx, peer, append([]byte(clearingMark), ask...))
			return answer, err
		},
	}
}

func (s *Exchange) answerBooks(ctx context.Context, from federation.Region, query []byte) ([]byte, error) {
	if ask, ok := bytes.CutPrefix(query, []byte(recoveryMark)); ok {
		tell, err := s.makeRebuilder().Answer(ctx, from, ask)
		return append([]byte(recoveryMark), tell...), err
	}
	if !s.maySign(from) {
		return nil, errRecovering
	}
	if ask, ok := bytes.CutPrefix(query, []byte(clearingMark)); ok {
		return s.Clearer().Answer(ctx, from, ask)
	}
	return s.Reconciler().Answer(ctx, from, query)
}
