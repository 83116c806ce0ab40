package exchange

// This file answers what a region is asked about its own people: who may pay for a beneficiary, what a payer's home
// would hold, whether somebody is insured.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// offersMax is how many grants a look-up offers: more than a payment ever asks.
const offersMax = 32

// InsuredPerson is a person with what the region knows of them.
type InsuredPerson struct {
	No    string        // person number, empty for one whom the state does not know
	Who   person.Person // in the form that the state has, or that an external core system knows
	Facts ledger.Facts  // Known is false for a number that the region does not know, or knows under another name
}

// PersonFacts asks the region's Book or core about a person, and returns the person number too. Errors:
// adapters.ErrUnavailable and ErrUnknown.
func (s *Exchange) PersonFacts(ctx context.Context, who person.Person) (string, ledger.Facts, error) {
	i, err := s.FindInsured(ctx, who)
	return i.No, i.Facts, err
}

// FindInsured finds a person in the state and asks the region's Book or core about them. The result has the form that
// a command about the person has to carry. Life events override what an external core reports. A new name or another
// form that it confirms is stored.
func (s *Exchange) FindInsured(ctx context.Context, who person.Person) (InsuredPerson, error) {
	i := InsuredPerson{Who: who}
	var left *ledger.Departure
	var renamed bool
	err := s.Vault.WithTokens(who, func(tokens ledger.Tokens) error {
		return s.readState(ctx, func(v ledger.View) error {
			found, failed := v.FindPerson(tokens)
			if failed != nil || found.Person == nil {
				return failed
			}
			i.No = found.No
			if left, failed = v.Departure(i.No); failed != nil {
				return failed
			}
			named, stored, failed := s.Vault.IsStored(found, who)
			i.Who, renamed = stored, !named
			if failed != nil || s.Core != nil || !named {
				return failed
			}
			i.Facts, _, failed = v.Account(i.No)
			return failed
		})
	})
	if err != nil || s.Core == nil {
		return i, err
	}
	m, err := s.findCoreForm(ctx, i.No, i.Who, who)
	if i.Facts = left.Correct(m.facts); !i.Facts.Known {
		return i, err
	}
	if i.No != "" && (renamed || !m.who.Equal(i.Who)) {
		err = s.confirmName(ctx, m.who, !renamed)
	}
	i.Who = m.who
	return i, err
}

// coreFacts asks a core outside about a person. A refusal is no error: it gives empty facts, and its reason.
func (s *Exchange) coreFacts(ctx context.Context, who person.Person) (ledger.Facts, adapters.Reason, error) {
	who, err := s.Ledger.InForce().Rules.NameDocument(who, date.Of(s.Now()))
	if err != nil { // the region's rules have no code with which its core system could be asked
		return ledger.Facts{}, adapters.ReasonIdentity, nil
	}
	err = s.checkForLookup(ctx)
	ctx, cancel := context.WithTimeout(ctx, s.Timing.CoreCall)
	defer cancel()
	var a adapters.Account
	if err == nil {
		a, err = s.lookUpAccount(s.withYear(ctx), who)
		s.doubtIfUnanswered(ctx, err)
	}
	s.Metrics.countCoreCall(ctx, err)
	if isRefusal(err) {
		return ledger.Facts{}, adapters.ReasonOf(err), nil
	}
	if err != nil {
		return ledger.Facts{}, "", fmt.Errorf("exchange: look up a person in the core system: %w", err)
	}
	return ledger.FactsOf(a, true), "", nil
}

// endInsurance ends the grants to a beneficiary whose insurance here has ended, as a look-up has just found. It
// writes nothing if there is nothing to end. If it cannot write, the next look-up or the daily sweep does.
func (t *term) endInsurance(ctx context.Context, no string) error {
	ends, err := leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) (bool, error) {
		if left, failed := v.Departure(no); failed != nil || left == nil && t.s.Core != nil {
			return false, failed // Only the daily check acts on a status from the core system.
		}
		return v.HasGrantsToEnd(no, t.s.Now())
	})
	if err != nil || !ends {
		return err
	}
	_ = t.propose(ctx, &ledger.EndInsurance{Person: no})
	return nil
}

// lookUp answers, at the beneficiary's home, who may pay. It checks identity, credential, insurance and own account,
// and lists the grants in the order of use. The signed answer is the ticket that payers' homes demand with a hold
// request.
func (t *term) lookUp(
	ctx context.Context, from federation.Region, q *wirepb.LookUp, who person.Person,
) (*wirepb.Ticket, error) {
	ticket := &wirepb.Ticket{
		PaymentId: q.GetPaymentId(), VisitRegion: string(from), Amount: q.GetAmount(), Expires: q.GetExpires(),
	}
	if t.s.Ledger.InForce().IsPaused(from) {
		ticket.Code = string(code.RegionPairClosed)
		return ticket, nil
	}
	if t.s.Ledger.InForce().History.InRecovery() {
		return rejectForNow(ticket, code.CauseRecovery), nil
	}
	if who.Region != string(t.s.Self) {
		ticket.Code = string(code.IdentityMismatch)
		return ticket, nil
	}
	if from != t.s.Self && q.GetCredential() != "e_credential" && !q.GetRemoteUse() {
		ticket.Code = string(code.RemoteUseRequired)
		return ticket, nil
	}
	i, err := t.findInsuredFor(ctx, from, who)
	if errors.Is(err, errCoreFailed) {
		return rejectForNow(ticket, code.CauseCore), nil
	}
	if err != nil {
		return nil, err
	}
	no, f := i.No, i.Facts
	if no != "" && f.Known && f.Standing().BeneficiaryInsuranceEnded() {
		if err = t.endInsurance(ctx, no); err != nil {
			return nil, err
		}
	}
	if err = t.checkPremium(ctx, q, i, ticket); err != nil {
		return nil, err
	}
	// A premium that was paid while the person was insured outranks this rejection, or it would be collected again.
	if rejection := checkInsured(policy.Purpose(q.GetPremium()), f); rejection != "" && !mayBePaid(ticket) {
		ticket.Code = string(rejection)
	}
	if ticket.GetCode() != "" || q.GetPremiumOnly() {
		return ticket, nil
	}
	return ticket, t.offerGrants(ctx, i, q, ticket)
}

// checkInsured returns why no relative may pay for the person, or an empty code.
func checkInsured(premium policy.Purpose, f ledger.Facts) code.Code {
	if err := grant.CheckBeneficiary(f.Standing()); err != nil {
		return code.Of(err)
	}
	if premium == policy.PurposeResidentPremium && policy.Scheme(f.Scheme) != policy.SchemeResident {
		return code.BeneficiaryNotInsured
	}
	return ""
}

// offerGrants applies the own-account rule and adds the grants to the ticket. While the rule is not met, only
// wallets that have been topped up are offered, and only if this region's rules let them pay first.
func (t *term) offerGrants(ctx context.Context, i InsuredPerson, q *wirepb.LookUp, ticket *wirepb.Ticket) error {
	rules, err := t.s.Ledger.InForce().Rules.At(date.Of(t.s.Now()))
	if err != nil {
		rules = nil // a region without rules: the own account has to be used up first
	}
	walletsOnly := rules.CheckOwnAccount(
		i.Facts.Balance.Less(i.Facts.Held), money.Amount(q.GetSelfBorne()), money.Amount(q.GetOwnAccountPaid())) != nil
	if !walletsOnly || rules != nil && rules.WalletFirst {
		if err = t.addOffers(ctx, i.No, q, ticket, walletsOnly); err != nil {
			return err
		}
	}
	if walletsOnly && len(ticket.GetOffers()) == 0 {
		ticket.Code, ticket.Declines = string(code.OwnAccountFirst), nil
	}
	return nil
}

// addOffers writes the grants that may be used into the ticket, in the order of use, and declines the others with the
// reason.
func (t *term) addOffers(
	ctx context.Context, no string, q *wirepb.LookUp, ticket *wirepb.Ticket, walletsOnly bool,
) error {
	day := date.Of(t.s.Now())
	ordered, err := leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) ([]ledger.IndexRecord, error) {
		switch {
		case q.GetNamed():
			return namedGrants(v, no, q.GetGrants())
		case no == "":
			return nil, nil
		}
		return v.UsableGrants(no, day)
	})
	if err != nil {
		return err
	}
	for i := range ordered {
		x := &ordered[i]
		wallet := x.Funding == string(grant.FundingVirtualLimit)
		switch errCode := offerRefusal(x, day, walletsOnly && (!wallet || x.Limit == 0)); {
		case errCode == "" && len(ticket.Offers) < offersMax:
			ticket.Offers = append(ticket.Offers, &wirepb.Offer{GrantId: x.Entry.ID, Region: x.PayerRegion, Wallet: wallet})
		case errCode != "":
			ticket.Declines = append(ticket.Declines, &wirepb.GrantDecline{
				GrantId: x.Entry.ID, Region: x.PayerRegion, Code: string(errCode),
				OffersBefore: int32(len(ticket.Offers)), //nolint:gosec // at most offersMax
			})
		}
	}
	return nil
}

// offerRefusal returns why a grant is not offered, or an empty code if it is.
func offerRefusal(x *ledger.IndexRecord, day date.Date, ownAccountFirst bool) code.Code {
	switch {
	case x.PayerRegion == "":
		return code.NotFound
	case x.Entry.Disposition(day) != grant.Ask: // grants that are passed over are here only if the payment names them
		return code.GrantNotActive
	case ownAccountFirst:
		return code.OwnAccountFirst
	}
	return ""
}

// namedGrants returns the grants that a payment names, in that order. One that is not this person's has only its id.
func namedGrants(v ledger.View, no string, ids []string) ([]ledger.IndexRecord, error) {
	out := make([]ledger.IndexRecord, len(ids))
	for i, id := range ids {
		current, err := v.CurrentGrantID(id)
		if err != nil {
			return nil, err
		}
		isOffered := func(x ledger.IndexRecord) bool { return x.Entry.ID == current }
		if slices.Contains(ids, current) || slices.ContainsFunc(out, isOffered) { // a grant is offered only once
			current = id
		}
		rec, err := v.IndexRecord(current)
		if err != nil {
			return nil, err
		}
		if out[i].Entry.ID = id; rec != nil && rec.Beneficiary == no {
			out[i] = *rec
		}
	}
	return out, nil
}

// quoteHold answers what this region, a payer's home, would hold.
func (t *term) quoteHold(
	ctx context.Context, from federation.Region, q *wirepb.Quote, who person.Person,
) (*wirepb.QuoteAnswer, error) {
	facts, err := t.s.PayerFacts(ctx, q.GetGrantId())
	if err != nil {
		return nil, err
	}
	var out ledger.QuoteResult
	err = t.s.Vault.WithTokens(who, func(tokens ledger.Tokens) error {
		var failed error
		out, failed = leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) (ledger.QuoteResult, error) {
			if cause, unread := t.findHoldBlock(v, from); cause != "" || unread != nil {
				return ledger.QuoteResult{Code: code.RegionUnreachable, LimitedBy: code.Code(cause)}, unread
			}
			return v.Quote(t.s.Now(), ledger.QuoteRequest{
				Origin: from, GrantID: q.GetGrantId(), Amount: money.Amount(q.GetAmount()),
				Purpose: policy.Purpose(q.GetPurpose()), Institution: q.GetInstitution(), VisitID: q.GetVisitId(),
				Beneficiary: tokens, UsedBill: money.Amount(q.GetBillUsed()),
				Window: ledger.BindingWindow{VisitDay: q.GetVisitDay(), EmergencyDays: q.GetEmergencyDays()},
			}, facts, t.s.Ledger.InForce())
		})
		return failed
	})
	return &wirepb.QuoteAnswer{
		Amount: out.Amount.Fen(), LimitedBy: string(out.LimitedBy), Code: string(out.Code),
		Payer: out.Payer, PayerName: out.PayerName,
	}, err
}

// findHoldBlock returns why this region would decline every hold of a region, or "".
func (t *term) findHoldBlock(v ledger.View, from federation.Region) (code.Cause, error) {
	link, err := v.Link(from)
	switch {
	case link.IsRecovering():
		return code.CauseRecovery, err
	case t.s.declinesHolds():
		return code.CauseDisk, err
	}
	return "", err
}

// PayerFacts returns the due wallets of a grant's payer, and asks a core outside about the payer; nil with a Book.
func (s *Exchange) PayerFacts(ctx context.Context, grantID string) (*ledger.Facts, error) {
	var g *ledger.GrantRecord
	var p *ledger.PersonRecord
	err := s.readState(ctx, func(v ledger.View) error {
		var failed error
		if g, failed = v.Grant(grantID); g != nil {
			p, failed = v.Person(string(g.Payer))
		}
		return failed
	})
	if g != nil {
		s.endWalletsOf(ctx, string(g.Payer))
	}
	if s.Core == nil {
		return nil, err // the Book is in the state
	}
	if err != nil || p == nil || p.Sealed == nil {
		return &ledger.Facts{}, err
	}
	who, err := s.Vault.Open(p.Sealed)
	if err != nil {
		return nil, err
	}
	f, _, err := s.storedFacts(ctx, who)
	return &f, err
}

// checkPerson says whether a person is known here and insured, for a grant made elsewhere.
func (t *term) checkPerson(
	ctx context.Context, from federation.Region, q *wirepb.CheckPerson, who person.Person,
) (*wirepb.CheckPersonAnswer, error) {
	if q.GetMoved() != nil {
		return t.answerHint(ctx, from, q.GetMoved())
	}
	a := &wirepb.CheckPersonAnswer{}
	if q.GetForMandate() {
		a.NoPremiums = t.rejectsMandates()
		return a, nil
	}
	if who.Region != string(t.s.Self) {
		return a, nil
	}
	_, f, err := t.s.PersonFacts(ctx, who)
	if err != nil {
		return nil, err
	}
	a.Known = f.Known
	a.Scheme, a.Status = int32(f.Scheme), int32(f.Status) //nolint:gosec // dictionary words of three digits
	return a, nil
}
