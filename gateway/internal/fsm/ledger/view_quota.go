package ledger

// This file reads what an account can still give this year.

import (
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// The kinds of UseRecords.
const (
	UseOpen  = "o"
	UseYear  = "y"
	UseSpend = "s"
	UseVisit = "v"
	UseGrant = "g"
	UseMonth = "m"
)

// OpenUseKey is the key of what an account's open holds and wallets take. Each limit has such a UseRecord.
func OpenUseKey(account string) string { return state.JoinKey(UseOpen, account) }

// YearUseKey is the key of what an account has used of a year's quota.
func YearUseKey(account string, year int) string {
	return state.JoinKey(UseYear, account, strconv.Itoa(year))
}

// VisitUseKey is the key of what an account has paid for one visit.
func VisitUseKey(account, origin, visit string) string {
	return state.JoinKey(UseVisit, account, origin, visit)
}

// GrantUseKey is the key of what a grant has paid in a year.
func GrantUseKey(grantID string, year int) string {
	return state.JoinKey(UseGrant, grantID, strconv.Itoa(year))
}

// MonthUseKey is the key of what a grant has paid in a month.
func MonthUseKey(grantID string, month int) string {
	return state.JoinKey(UseMonth, grantID, strconv.Itoa(month))
}

// AccountQuota is what an account can still give this year, and why not more, calculated as for a hold.
type AccountQuota struct {
	Year  int
	Rules *policy.Rules
	Facts Facts
	// LimitFacts and Decision are for an outpatient bill of any amount, without a grant and outside of any visit.
	LimitFacts policy.LimitFacts
	Decision   policy.Decision
	// Refused is why the account can give nothing whatever its limits are; empty: it can.
	Refused  code.Code
	Purposes []PurposeQuota
	Grants   []GrantQuota
}

// PurposeQuota is the decision for a purpose whose terms are not those of an outpatient bill.
type PurposeQuota struct {
	Purpose    policy.Purpose
	LimitFacts policy.LimitFacts
	Decision   policy.Decision
}

// GrantQuota is what one grant can still give at once.
type GrantQuota struct {
	Grant     *GrantRecord
	Used      money.Amount // of the year
	Available money.Amount
	LimitedBy code.Code
}

// quotaPurpose is the purpose for which the account's figures are shown: the most frequent one.
const quotaPurpose = policy.PurposeOutpatient

// Quota says what is left of a payer's account, for some of its grants. facts are those of now.
func (v View) Quota(
	now time.Time, account string, facts Facts, in InForce, grants []*GrantRecord,
) (AccountQuota, error) {
	out := AccountQuota{Year: in.BenefitYear(now), Facts: facts}
	out.Facts.Provisional = facts.Account().InYear(out.Year).Provisional // a core may still speak of last year
	var err error
	if out.Rules, err = in.Rules.At(date.Of(now)); err != nil {
		return out, err
	}
	if refusal := policy.CheckPayer(policy.Scheme(facts.Scheme), policy.InsuredStatus(facts.Status)); refusal != nil {
		out.Refused = code.Of(refusal)
	} else if v.book == nil && out.Facts.Provisional && !in.ReplaysBefore(FormatResults) &&
		out.Rules.RequiresOpening(date.Of(now)) {
		out.Refused = code.CoreUnavailable
	}
	var failed error
	used := v.readUses(&failed)
	asks := func(p policy.Purpose, g *GrantRecord, f *Facts, used func(string) money.Amount) policy.LimitFacts {
		h := &HoldRecord{
			Hold: hold.Hold{GrantID: g.ID, Asked: money.Max}, Account: account, Purpose: p, InCore: v.book == nil,
		}
		in.SetPeriod(h, now)
		return gatherLimitFacts(h, g, f, out.Rules, in.Format, used)
	}
	out.LimitFacts = asks(quotaPurpose, &GrantRecord{}, &facts, used)
	out.Decision = policy.Decide(out.LimitFacts)
	for _, p := range out.Rules.Purposes {
		if a := asks(p, &GrantRecord{}, &facts, used); a.Terms != out.LimitFacts.Terms {
			out.Purposes = append(out.Purposes, PurposeQuota{p, a, policy.Decide(a)})
		}
	}
	for _, g := range grants {
		// What unattributed holds may have used is not reported as used, but it is not available either.
		a, h := asks(quotaPurpose, g, &facts, used), &HoldRecord{Hold: hold.Hold{GrantID: g.ID}, Account: account}
		rest, free := v.DeductLostUse(now, in, g, &facts, &failed)
		d := policy.Decide(asks(quotaPurpose, rest, free, v.AddDoubtfulUse(in, h, &facts, used, &failed)))
		q := GrantQuota{Grant: g, Used: a.UsedGrant, Available: d.Given, LimitedBy: d.LimitedBy}
		switch {
		case !g.Usable(date.Of(now)):
			q.Available, q.LimitedBy = 0, code.GrantNotActive
		case out.Refused != "" && (out.Refused != code.CoreUnavailable || !g.HasReserve()):
			q.Available, q.LimitedBy = 0, out.Refused
		case !out.Rules.AllowsRelation(g.Terms.Relation):
			q.Available, q.LimitedBy = 0, code.RelationNotAllowed
		}
		out.Grants = append(out.Grants, q)
	}
	return out, failed
}
