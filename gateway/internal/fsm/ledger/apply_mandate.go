package ledger

// This file is the payer's side of mandates: a payer's order to pay a relative's yearly premium.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// How many are stored. No payer needs as many; beyond that the oldest is deleted.
const (
	mandatesMax = 32 // of a grant
	resultsMax  = 16 // years of a mandate
)

func grantMandatesKey(grantID string) string { return state.JoinKey("g", grantID) }

func mandateKey(mandateID string) []byte {
	return state.Key(state.KeyMandate, state.JoinKey("i", mandateID))
}

// makeMandate makes a mandate on an active grant, and sends it to the beneficiary's home.
func (x *tx) makeMandate(now time.Time, c *MakeMandate) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	if !c.Purpose.Premium() {
		return state.Outcome{Code: code.InvalidRequest, Field: "/purpose"}
	}
	g := x.grants.Get(c.GrantID)
	switch {
	case g == nil:
		return state.Refuse(code.NotFound)
	case g.EffectiveStatus(date.Of(now)) != grant.StatusActive:
		return state.Refuse(code.GrantNotActive)
	}
	rules, err := x.Rules.At(date.Of(now))
	if err != nil || !rules.OpensPurpose(policy.ScopeOf(g.PayerRegion, g.BeneficiaryRegion), c.Purpose) {
		return state.Outcome{Code: code.PurposeNotOpen, Field: "/purpose"}
	}
	rec := x.mandates.Get(grantMandatesKey(g.ID))
	if rec == nil {
		rec = new(MandatesRecord)
	}
	if rec.activeMandate(c.Purpose) != nil {
		return state.Outcome{
			Code: code.Conflict, Field: "/purpose",
			Detail:   "The grant already has an active mandate for this premium. End that mandate before you create another.",
			DetailZH: "该共济关系已有同一用途的有效代缴委托，请先终止原委托。",
		}
	}
	m := Mandate{ID: c.MandateID, Purpose: c.Purpose, MaxAmount: c.MaxAmount, Status: MandateActive, Made: now}
	rec.List = append(rec.List, m)
	x.forgetMandates(rec)
	x.publishMandate(g, &m)
	x.Set(mandateKey(m.ID), []byte(g.ID))
	if c.Unchecked && x.Format >= FormatRoutine {
		x.queuePeerCheck(g.BeneficiaryRegion, m.ID)
	}
	x.sendMandateNotice(g, rec, &rec.List[len(rec.List)-1])
	x.mandates.Put(grantMandatesKey(g.ID), rec)
	x.rememberRequest(now, c.Request, RequestResultMandate, m.ID)
	return state.Outcome{ID: m.ID}
}

func (r *MandatesRecord) activeMandate(p policy.Purpose) *Mandate {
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

// forgetMandates deletes the oldest ended mandates beyond mandatesMax. There are never more active ones than purposes.
func (x *tx) forgetMandates(r *MandatesRecord) {
	for len(r.List) > mandatesMax {
		i := slices.IndexFunc(r.List, func(m Mandate) bool { return m.Status != MandateActive })
		if i < 0 {
			return
		}
		x.Delete(mandateKey(r.List[i].ID))
		r.List = slices.Delete(r.List, i, i+1)
	}
}

// sendMandateNotice sends the beneficiary's home the present state of a mandate.
func (x *tx) sendMandateNotice(g *GrantRecord, r *MandatesRecord, m *Mandate) {
	r.Revision++
	x.sendTo(federation.Region(g.BeneficiaryRegion), &wirepb.Body{Kind: &wirepb.Body_MandateNotice{
		MandateNotice: &wirepb.MandateNotice{
			MandateId: m.ID, GrantId: g.ID, Revision: r.Revision, Purpose: string(m.Purpose), Status: m.Status,
		},
	}}, nil, nil)
}

// sendMandateNotices sends the active mandates of a grant again, with the grant: so a rebuilt index has them, and a
// premium that waits is tried at once when its payer has changed the grant.
func (x *tx) sendMandateNotices(g *GrantRecord) {
	rec := x.mandates.Get(grantMandatesKey(g.ID))
	if rec == nil {
		return
	}
	for i := range rec.List {
		if rec.List[i].Status == MandateActive {
			x.sendMandateNotice(g, rec, &rec.List[i])
		}
	}
	x.mandates.Put(grantMandatesKey(g.ID), rec)
}

// endMandates ends mandates for the payer: no premium is begun any more. One whose payment is under way is finished.
func (x *tx) endMandates(now time.Time, c *EndMandates) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	g := x.grants.Get(c.GrantID)
	if g == nil {
		return state.Refuse(code.NotFound)
	}
	rec := x.mandates.Get(grantMandatesKey(g.ID))
	if c.MandateID != "" {
		i := -1
		if rec != nil {
			i = slices.IndexFunc(rec.List, func(m Mandate) bool { return m.ID == c.MandateID })
		}
		switch {
		case i < 0:
			return state.Outcome{Code: code.NotFound, Field: "/mandate_id"}
		case rec.List[i].Status != MandateActive:
			return state.Refuse(code.WrongState)
		}
	}
	x.endMandatesOf(now, g, c.MandateID)
	x.rememberRequest(now, c.Request, RequestResultMandates, g.ID)
	return state.Outcome{ID: g.ID}
}

// endMandatesOf ends one mandate of a grant, or all when no id is given, as at the end of the grant.
func (x *tx) endMandatesOf(now time.Time, g *GrantRecord, mandateID string) {
	rec := x.mandates.Get(grantMandatesKey(g.ID))
	if rec == nil {
		return
	}
	changed := false
	for i := range rec.List {
		m := &rec.List[i]
		if m.Status != MandateActive || (mandateID != "" && m.ID != mandateID) {
			continue
		}
		m.Status, m.Ended, changed = MandateEnded, now, true
		x.publishMandate(g, m)
		x.sendMandateNotice(g, rec, m)
	}
	if changed {
		x.mandates.Put(grantMandatesKey(g.ID), rec)
	}
}

// limitByMandate is a grant with the limit that its mandate sets for a premium of that purpose. Like the grant's own
// limit it bounds each payment, whoever asks for it.
func (x *tx) limitByMandate(g *GrantRecord, p policy.Purpose) *GrantRecord {
	if g == nil || !p.Premium() {
		return g
	}
	return limitGrant(x.mandates.Get(grantMandatesKey(g.ID)), g, p)
}

func limitGrant(r *MandatesRecord, g *GrantRecord, p policy.Purpose) *GrantRecord {
	m := r.activeMandate(p)
	if m == nil || m.MaxAmount == 0 || (g.Terms.PerPaymentLimit != 0 && g.Terms.PerPaymentLimit <= m.MaxAmount) {
		return g
	}
	lower := *g
	lower.Terms.PerPaymentLimit = m.MaxAmount
	return &lower
}

// resultYears is how far the year of a result may lie from the present one.
const resultYears = 2

// handleMandateResult stores what became of a year's premium. Only the beneficiary's home can send it, and a result
// that says paid is final.
func (x *tx) handleMandateResult(now time.Time, peer federation.Region, m *wirepb.MandateResult) {
	found, ok := x.Get(mandateKey(m.GetMandateId()))
	if !ok {
		x.reportViolation(peer, ViolationMandate, m.GetMandateId())
		return
	}
	id := string(found)
	g := x.grants.Get(id)
	rec := x.mandates.Get(grantMandatesKey(id))
	if g == nil || rec == nil || g.BeneficiaryRegion != string(peer) {
		x.reportViolation(peer, ViolationMandate, m.GetMandateId())
		return
	}
	i := slices.IndexFunc(rec.List, func(e Mandate) bool { return e.ID == m.GetMandateId() })
	r := PremiumResult{
		Year: int(m.GetYear()), Status: m.GetStatus(), Amount: money.Amount(m.GetAmount()),
		Code: code.Code(m.GetCode()), PaymentID: m.GetPaymentId(), At: time.UnixMicro(m.GetTime()).UTC(),
	}
	if i < 0 || !r.isPossible(now, peer) {
		return
	}
	if rec.List[i].keepResult(r, x.Format >= FormatAlarms); slices.Contains(rec.List[i].Results, r) {
		x.publishPremium(g, m.GetMandateId(), r)
	}
	x.mandates.Put(grantMandatesKey(id), rec)
}

// isPossible reports whether a result has only values that an honest home can send.
func (r *PremiumResult) isPossible(now time.Time, peer federation.Region) bool {
	year := date.YearOf(now)
	known := r.Status == PremiumWaiting || r.Status == PremiumPaid || r.Status == PremiumSkipped ||
		r.Status == PremiumFailed
	known = known && r.Code != code.PremiumPaid // no home sends it, and a node of 0.2.0 would not accept it
	return known && r.Year >= year-resultYears && r.Year <= year+resultYears && r.Amount >= 0 && r.Amount <= money.Max &&
		(r.Code == "" || r.Code.Valid()) && (r.PaymentID == "" || isIDOf("p", r.PaymentID, peer)) &&
		!r.At.After(now.Add(time.Hour))
}

// keepResult stores the result of a year. If refunds reopen premiums, a later result also replaces "paid".
func (m *Mandate) keepResult(r PremiumResult, reopens bool) {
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
