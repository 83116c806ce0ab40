package exchange

// This file has both sides of the query by which a beneficiary's home learns what grants can pay.

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// SummaryGrantsMax is the most grants in one summary. Their states fit into one message.
	SummaryGrantsMax = grant.OrderMax
	// summaryCoreCalls is how many payers one query looks up in an external core system at the same time.
	summaryCoreCalls = 4
)

var errSummary = errors.New("exchange: the peer's summary is incomplete or invalid")

// AskSummary returns the state of each of a beneficiary's grants in a payers' region, by grant ID. It returns the
// errors of Ask, or another error if the response is not valid.
func (s *Exchange) AskSummary(
	ctx context.Context, to federation.Region, grants []string, who person.Person,
) (map[string]*wirepb.GrantState, error) {
	if to != s.Self && !s.Ledger.InForce().PairListed(s.Now(), to) {
		return nil, ErrUnreachable // the peer would reject the query
	}
	ask := &wirepb.Body{Kind: &wirepb.Body_SummaryAsk{SummaryAsk: &wirepb.SummaryAsk{Grants: grants}}}
	got, err := s.Ask(ctx, to, ask, who)
	if err != nil {
		return nil, err
	}
	states := got.Body.GetSummaryAnswer().GetGrants()
	if len(states) != len(grants) {
		return nil, errSummary
	}
	out := make(map[string]*wirepb.GrantState, len(grants))
	for i, state := range states {
		if state.GetGrantId() != grants[i] || !isValidGrantState(state) {
			return nil, errSummary
		}
		out[grants[i]] = state
	}
	return out, nil
}

// isValidGrantState checks what a peer says about a grant. A code that names the payer's quota is not passed on.
func isValidGrantState(g *wirepb.GrantState) bool {
	limitedBy, status := code.Code(g.GetLimitedBy()), grant.Status(g.GetStatus())
	statuses := []grant.Status{
		"", grant.StatusPending, grant.StatusActive, grant.StatusSuspended, grant.StatusRevoked, grant.StatusEnded,
	}
	switch {
	case g.GetAvailable() < 0 || g.GetAvailable() > g.GetLeft() || g.GetLeft() > money.Max.Fen():
		return false
	case !slices.Contains(statuses, status), g.GetUsable() && status != grant.StatusActive:
		return false
	case limitedBy == "":
		return g.GetUsable()
	}
	return slices.Contains(code.Declines(), limitedBy) && limitedBy != code.AnnualQuota && limitedBy != code.RetainedFloor
}

// answerSummary responds to the beneficiary's home. Any other region gets an empty response, and so does everyone
// while a recovery may still change the amounts.
func (t *term) answerSummary(
	ctx context.Context, from federation.Region, ask *wirepb.SummaryAsk, who person.Person,
) (*wirepb.SummaryAnswer, error) {
	answer, in := &wirepb.SummaryAnswer{}, t.s.Ledger.InForce()
	if who.Region != string(from) || len(ask.GetGrants()) > SummaryGrantsMax || in.History.InRecovery() {
		return answer, nil
	}
	var states []ledger.GrantState
	err := t.s.Vault.WithTokens(who, func(tokens ledger.Tokens) error {
		return t.s.readState(ctx, func(v ledger.View) error {
			var failed error
			states, failed = v.GrantStates(t.s.Now(), tokens, string(from), ask.GetGrants(), in)
			return failed
		})
	})
	if err != nil {
		return nil, err
	}
	if t.s.Core != nil {
		t.checkPayersAtCore(ctx, states)
	}
	for _, x := range states {
		answer.Grants = append(answer.Grants, &wirepb.GrantState{
			GrantId: x.ID, Status: string(x.Status), Usable: x.Usable, Left: x.Left.Fen(), Available: x.Available.Fen(),
			LimitedBy: string(x.LimitedBy),
		})
	}
	return answer, nil
}

// checkPayersAtCore marks grants as unusable if the external core system would not let the payer pay now. It uses
// half of a query's time, so that the remaining amounts are reported even if the core system does not respond.
func (t *term) checkPayersAtCore(ctx context.Context, states []ledger.GrantState) {
	ctx, cancel := context.WithTimeout(ctx, t.s.Timing.Query/2)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(summaryCoreCalls)
	for i := range states {
		if state := &states[i]; state.Usable {
			g.Go(func() error {
				if facts, err := t.s.PayerFacts(ctx, state.ID); errors.Is(err, crypto.ErrAway) {
					state.Refuse(code.RegionUnreachable)
				} else if err != nil {
					state.Refuse(code.CoreUnavailable)
				} else {
					state.CheckPayer(facts)
				}
				return nil
			})
		}
	}
	_ = g.Wait() // the functions return no error
}
