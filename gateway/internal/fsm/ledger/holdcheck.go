package ledger

// This file decides how much a payer's account gives to a hold.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// JudgeHold is the rules' verdict on a hold (nil without rules), and the code of the refusal if nothing is given.
func JudgeHold(
	now time.Time, h *HoldRecord, g *GrantRecord, f *Facts, in InForce, used func(key string) money.Amount,
) (*Verdict, code.Code) {
	day := date.Of(now)
	rules, err := in.Rules.At(day)
	if err != nil {
		return nil, code.PurposeNotOpen
	}
	v := &Verdict{
		Rules: rules.EffectiveFrom, Scheme: f.Scheme, Status: f.Status, Provisional: f.Account().InYear(h.Year).Provisional,
		GrantUsable: g.Usable(day), PairOpen: in.PairOpen(now, federation.Region(h.Origin)),
	}
	err = policy.CheckEligible(policy.Use{
		GrantUsable: v.GrantUsable, Scheme: policy.Scheme(f.Scheme), Status: policy.InsuredStatus(f.Status),
		Relation: g.Terms.Relation, PairOpen: v.PairOpen, Scope: policy.ScopeOf(string(in.Self), h.Origin),
		Purpose: h.Purpose, Funding: string(g.Terms.Funding), Rules: rules,
	})
	if err != nil {
		return v, code.Of(err)
	}
	if h.InCore && v.Provisional && !g.HasReserve() && !in.ReplaysBefore(FormatResults) && rules.RequiresOpening(day) {
		return v, code.CoreUnavailable // The quota would be a guess.
	}
	v.setDecision(gatherLimitFacts(h, g, f, rules, in.Format, used))
	if v.Given <= 0 {
		return v, v.LimitedBy
	}
	return v, ""
}

// gatherLimitFacts gathers what the limits depend on; used reads a record of use.
func gatherLimitFacts(
	h *HoldRecord, g *GrantRecord, f *Facts, rules *policy.Rules, format int, used func(key string) money.Amount,
) policy.LimitFacts {
	open := f.Held
	if h.InCore {
		open = max(used(OpenUseKey(h.Account)), f.Held)
	}
	account := f.Account().InYear(h.Year)
	in := policy.LimitFacts{
		Amount: h.Asked, Balance: f.Balance, OpenHolds: open,
		Opening:          money.Amount(account.Opening),
		Credited:         money.Amount(account.Credited),
		UsedYear:         used(YearUseKey(h.Account, h.Year)),
		UsedVisit:        used(VisitUseKey(h.Account, h.Origin, h.VisitID)),
		UsedGrant:        used(GrantUseKey(h.GrantID, h.CalendarYear())),
		PaymentLimit:     g.Terms.PerPaymentLimit,
		GrantAnnualLimit: g.Terms.AnnualLimit,
		Terms:            rules.Terms(h.Purpose),
	}
	if g.Terms.PerPaymentLimit > 0 {
		in.UsedBill = h.UsedBill
	}
	if g.Terms.MonthlyLimit > 0 {
		in.GrantMonthlyLimit, in.UsedMonth = g.Terms.MonthlyLimit, used(MonthUseKey(h.GrantID, h.Month))
	}
	if g.HasReserve() { // the account was checked when the money was added
		in.Balance, in.OpenHolds = g.Reserve.Left, 0
		counted := g.Reserve.CountedIn(h.Year)
		allOfThisYear := counted == g.Reserve.Left && (counted > 0 || g.Reserve.Year == h.Year)
		in.Reserved, in.QuotaCounted = true, !replaysBefore(format, FormatRoutine) || allOfThisYear
		if !in.QuotaCounted {
			in.CountedPart = counted
		}
	}
	return in
}
