package ledger

// This file has the keys of mandates, and the results that each mandate keeps.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

const resultsMax = 16 // years of a mandate

// MandateLimit is the code of a result whose premium exceeds the mandate's maximum. Between regions, it travels as
// code.PaymentLimit.
const MandateLimit code.Code = "mandate_limit"

// GrantMandatesKey is the key of a grant's MandatesRecord under state.KeyMandate.
func GrantMandatesKey(grantID string) string { return state.JoinKey("g", grantID) }

// MandateKey is the key that leads from a mandate to its grant.
func MandateKey(mandateID string) []byte {
	return state.KeyOf(state.KeyMandate, "i", mandateID)
}

// ActiveMandate returns the active mandate for a purpose, or nil. The receiver may be nil.
func (r *MandatesRecord) ActiveMandate(p policy.Purpose) *Mandate {
	if r == nil {
		return nil
	}
	for i := range r.List {
		if m := &r.List[i]; m.Purpose == p && m.Status == MandateActive {
			return m
		}
	}
	return nil
}

// LimitGrant returns the grant, or a copy whose limit for one payment is lowered to that of the active mandate.
func LimitGrant(r *MandatesRecord, g *GrantRecord, p policy.Purpose) *GrantRecord {
	m := r.ActiveMandate(p)
	if m == nil || m.MaxAmount == 0 || (g.Terms.PerPaymentLimit != 0 && g.Terms.PerPaymentLimit <= m.MaxAmount) {
		return g
	}
	lower := *g
	lower.Terms.PerPaymentLimit = m.MaxAmount
	return &lower
}

// resultYears is how far the year of a result may lie from the present one.
const resultYears = 2

// IsPossible reports whether a result has only values that an honest home can send.
func (r *PremiumResult) IsPossible(now time.Time, peer federation.Region) bool {
	year := date.YearOf(now)
	known := r.Status == PremiumWaiting || r.Status == PremiumPaid || r.Status == PremiumSkipped ||
		r.Status == PremiumFailed
	known = known && r.Code != code.PremiumPaid // no home sends it, and release 0.2.0 did not accept it
	return known && r.Year >= year-resultYears && r.Year <= year+resultYears && r.Amount >= 0 && r.Amount <= money.Max &&
		(r.Code == "" || r.Code.Valid()) && (r.PaymentID == "" || IsIDOf("p", r.PaymentID, peer)) &&
		!r.At.After(now.Add(time.Hour))
}

// KeepResult stores the result of a year. If refunds reopen premiums, a later result also replaces "paid".
func (m *Mandate) KeepResult(r PremiumResult, reopens bool) {
	at, found := slices.BinarySearchFunc(m.Results, r.Year, func(e PremiumResult, year int) int { return e.Year - year })
	switch {
	case !found:
		m.Results = slices.Insert(m.Results, at, r)
	case m.Results[at].Status != PremiumPaid, reopens && r.At.After(m.Results[at].At):
		m.Results[at] = r
	}
	if len(m.Results) > resultsMax {
		m.Results = slices.Delete(m.Results, 0, len(m.Results)-resultsMax)
	}
}

// MandateNoticeKey is the key of a MandateNoticeRecord under state.KeyMandateNotice.
func MandateNoticeKey(p policy.Purpose, no, grantID string) string {
	return state.JoinKey(string(p), no, grantID)
}
