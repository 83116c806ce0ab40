package service

// This file tells a beneficiary which grants can pay and what is left in each wallet.

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/support/lists"
)

// summaryWait is how long a summary waits for the payers' regions. The margin keeps the whole request within the
// timeout of one leg.
const summaryWait = payment.LegWait - 500*time.Millisecond

// summarySource is the query to one payers' region, and its result.
type summarySource struct {
	grants []string
	got    map[string]*wirepb.GrantState
	err    error
}

// Summary lists a beneficiary's grants that have not ended, in the order of use. It queries all payers' regions in
// parallel. The grants of a region that does not respond are listed with the data of this region's index.
func (s *Service) Summary(ctx context.Context, who person.Person) (client.Summary, error) {
	wait, cancel := context.WithTimeout(ctx, summaryWait)
	defer cancel()
	known, err := s.knownGrants(ctx, who)
	if err != nil {
		return client.Summary{}, err
	}
	out := client.Summary{Grants: []client.GrantSummary{}, More: len(known) > exchange.SummaryGrantsMax}
	known = known[:min(len(known), exchange.SummaryGrantsMax)]
	var refused code.Code
	var wg sync.WaitGroup
	if len(known) > 0 {
		wg.Go(func() { refused = s.checkPatient(wait, who) })
	}
	sources := s.querySummaries(wait, who, known)
	wg.Wait()
	for _, region := range lists.Keys(sources) {
		switch err := sources[region].err; {
		case errors.Is(err, exchange.ErrNotLeading), errors.Is(err, crypto.ErrAway):
			return client.Summary{}, s.queryError(err, s.Self)
		case err != nil:
			out.Missing = append(out.Missing, region)
		}
	}
	for i := range known {
		g := &known[i]
		if sources[g.Payer.Region].completeSummary(g); !grant.Status(g.Status).Final() {
			s.refuseSummary(g, refused)
			out.Grants = append(out.Grants, *g)
		}
	}
	return out, nil
}

// checkPatient returns the code with which every payment for a beneficiary would be rejected now, or an empty one.
func (s *Service) checkPatient(ctx context.Context, who person.Person) code.Code {
	_, facts, err := s.Exchange.PersonFacts(ctx, who)
	if err != nil {
		return code.CoreUnavailable
	}
	if err = grant.CheckBeneficiary(facts.Standing()); err != nil {
		return code.Of(err)
	}
	return ""
}

// refuseSummary applies the result of checkPatient to a grant that could pay otherwise.
func (s *Service) refuseSummary(g *client.GrantSummary, refused code.Code) {
	if refused == "" || !g.Usable {
		return
	}
	g.Usable, g.Reason = false, explainCode(refused).reason(refused, s.hotline())
	if g.Available != "" {
		g.Available, g.LimitedBy = money.Amount(0).String(), string(refused)
	}
}

// knownGrants returns what this region's index knows about a beneficiary's grants, in the order of use.
func (s *Service) knownGrants(ctx context.Context, who person.Person) ([]client.GrantSummary, error) {
	if err := s.checkHome(who.Region, "/beneficiary/region"); err != nil {
		return nil, err
	}
	no, err := s.findPerson(ctx, who)
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == code.IdentityMismatch {
		e.Field = "/beneficiary"
	}
	if err != nil || no == "" {
		return nil, err
	}
	day := s.today()
	return read(ctx, s, func(v ledger.View) ([]client.GrantSummary, error) {
		index, err := v.CurrentGrants(no, day)
		if err != nil {
			return nil, err
		}
		out := make([]client.GrantSummary, len(index))
		for i := range index {
			g, err := s.clientIndexedGrant(v, &index[i])
			if err != nil {
				return nil, err
			}
			out[i] = client.GrantSummary{
				GrantID: g.GrantID, Status: g.Status, Payer: g.Payer, Relation: g.Relation, Funding: g.Funding,
				ValidFrom: g.ValidFrom, ValidUntil: g.ValidUntil, PerPaymentLimit: g.PerPaymentLimit,
				MonthlyLimit: g.MonthlyLimit, AnnualLimit: g.AnnualLimit, Limit: g.Limit,
				Hotline: cmp.Or(g.Hotline, s.hotline()), Usable: index[i].Entry.Usable(day),
			}
			out[i].Payer.Region = index[i].PayerRegion
		}
		return out, nil
	})
}

// querySummaries sends one query to each payers' region, all at the same time. The number of grants limits the number
// of goroutines.
func (s *Service) querySummaries(
	ctx context.Context, who person.Person, known []client.GrantSummary,
) map[string]*summarySource {
	sources := map[string]*summarySource{}
	for _, g := range known {
		region := g.Payer.Region
		if sources[region] == nil {
			sources[region] = new(summarySource)
		}
		sources[region].grants = append(sources[region].grants, g.GrantID)
	}
	var wg sync.WaitGroup
	for region, source := range sources {
		wg.Go(func() {
			source.got, source.err = s.Exchange.AskSummary(ctx, federation.Region(region), source.grants, who)
		})
	}
	wg.Wait()
	return sources
}

// completeSummary adds the response of the payer's region to what the index knows about a grant.
func (source *summarySource) completeSummary(g *client.GrantSummary) {
	state := source.got[g.GrantID]
	switch {
	case state != nil:
		confirmSummary(g, state)
	case !g.Usable:
		g.Reason = explainCode(code.GrantNotActive).reason(code.GrantNotActive, g.Hotline)
	default:
		g.Reason = explainCode(code.RegionUnreachable).reason(code.RegionUnreachable, g.Hotline)
	}
}

func confirmSummary(g *client.GrantSummary, state *wirepb.GrantState) {
	limitedBy := code.Code(state.GetLimitedBy())
	g.Confirmed, g.Usable, g.Status = true, state.GetUsable(), cmp.Or(state.GetStatus(), g.Status)
	why := explainCode(limitedBy)
	if limitedBy == code.NotFound && state.GetStatus() != "" { // the grant exists, so its payer is missing
		limitedBy, why = code.IdentityMismatch, payerNotFound
	}
	if g.Funding == string(grant.FundingVirtualLimit) {
		g.LimitLeft, g.Available = money.Amount(state.GetLeft()).String(), money.Amount(state.GetAvailable()).String()
		g.LimitedBy = string(limitedBy)
		if limitedBy == code.BalanceInsufficient {
			why = walletEmpty
		}
	}
	if !g.Usable {
		g.Reason = why.reason(limitedBy, g.Hotline)
	}
}
