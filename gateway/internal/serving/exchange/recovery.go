package exchange

// This file carries the queries of package recovery, the same way as those about days.

import (
	"bytes"
	"context"
	"errors"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/cluster/recovery"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// recoveryMark begins a ledger.RecoveryAsk and its response. No ledger.DayAsk begins so: its day would be negative.
const recoveryMark = "\x01recovery"

var errRecovering = bilingual.Parenthesized.Errorf(
	"exchange: the region signs nothing until it has recovered: see gateway recovery show",
	"恢复完成前不签署对账或清算，请查看 gateway recovery show")

// isPending reports whether this region has been restored and has not rebuilt its records from a source yet.
func (s *Exchange) isPending(source federation.Region) bool {
	return s.Ledger.InForce().History.IsPending(source)
}

// maySign reports whether this region knows all of its days and rounds with a peer.
func (s *Exchange) maySign(peer federation.Region) bool {
	history := s.Ledger.InForce().History
	return !history.InRecovery() && !history.IsUnsettled(peer)
}

func (s *Exchange) makeRebuilder() *recovery.Rebuilder {
	r := &recovery.Rebuilder{
		Self: s.Self, Log: s.Log, Ledger: s.Ledger, Sealer: s.Sealer, Core: s.Core, Ask: s.askRecovery, Now: s.Now,
		NewEpoch: s.NewEpoch, CoreCall: s.Timing.CoreCall, Logger: s.Logger, Leftovers: s.listLeftovers,
		Archives: s.Archives, CheckCore: s.CheckCore, FindAccount: s.findAccount, CoreCalls: s.CoreCalls,
	}
	if s.watchesCore {
		r.FindMissing = s.Repairer().FindMissing
	}
	return r
}

// findAccount implements recovery.Rebuilder.FindAccount.
func (s *Exchange) findAccount(ctx context.Context, sealed []byte) (ledger.Facts, error) {
	who, err := s.Vault.Open(sealed)
	if errors.Is(err, crypto.ErrAway) {
		return ledger.Facts{}, err
	}
	if err != nil {
		return ledger.Facts{}, nil //nolint:nilerr // no hold can be placed for this payer either
	}
	f, _, err := s.storedFacts(ctx, who)
	return f, err
}

// askRecovery implements recovery.Rebuilder.Ask.
func (s *Exchange) askRecovery(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
	ask := &wirepb.LinkAsk{Day: append([]byte(recoveryMark), query...)}
	a, err := s.Ask(ctx, peer, &wirepb.Body{Kind: &wirepb.Body_LinkAsk{LinkAsk: ask}}, person.Person{})
	answer, ok := bytes.CutPrefix(a.Body.GetLinkTell().GetDay(), []byte(recoveryMark))
	if !ok && err == nil {
		return nil, ErrUnreachable // The recovery waits for a valid response.
	}
	return answer, err
}

// checkAnnouncement looks at a response that nobody here has asked for. It may be meant for the cluster that has
// replaced this one.
func (t *term) checkAnnouncement(ctx context.Context, p *peer, body *wirepb.Body) {
	if tell, ok := bytes.CutPrefix(body.GetLinkTell().GetDay(), []byte(recoveryMark)); ok {
		p.budget.spend(t.s.Now(), costSignature)
		t.s.makeRebuilder().StopIfReplaced(ctx, p.region, tell)
	}
}
