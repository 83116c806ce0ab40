package ledger

// This file is the beneficiary's side of mandates: it stores those that payers' homes have announced, and sends these
// homes the results of premiums.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

func mandateNoticeKey(p policy.Purpose, no, grantID string) string {
	return state.JoinKey(string(p), no, grantID)
}

// handleMandateNotice stores a mandate, or its end, at the beneficiary's home. Only the payer's home can send it: both
// ids name that region. A mandate on a grant that is not in the index is refused.
func (x *tx) handleMandateNotice(now time.Time, peer federation.Region, m *wirepb.MandateNotice) {
	purpose := policy.Purpose(m.GetPurpose())
	if !isIDOf("g", m.GetGrantId(), peer) || !isIDOf("m", m.GetMandateId(), peer) || !purpose.Premium() {
		x.reportViolation(peer, ViolationMandate, m.GetMandateId())
		return
	}
	index := x.indexRecord(m.GetGrantId())
	if index == nil || index.PayerRegion != string(peer) {
		x.reportViolation(peer, ViolationMandate, m.GetMandateId())
		return
	}
	key := mandateNoticeKey(purpose, index.Beneficiary, m.GetGrantId())
	d := x.mandateNotices.Get(key)
	if d == nil {
		d = &MandateNoticeRecord{GrantID: m.GetGrantId(), Region: string(peer)}
	}
	if m.GetRevision() <= d.Revision {
		return
	}
	if d.MandateID != m.GetMandateId() {
		d.MandateID, d.Since = m.GetMandateId(), now
		d.Year, d.Status, d.Code = 0, "", ""
	}
	d.Revision, d.Active = m.GetRevision(), m.GetStatus() == MandateActive
	x.mandateNotices.Put(key, d)
	x.Store(state.KeyMandateNotice, key, d) // now, since the calls below scan the state
	if d.Active {
		x.beginPremiumAtOnce(now, purpose, index.Beneficiary, d)
	} else {
		x.endPremiumWithoutPayer(now, purpose, index.Beneficiary)
	}
}

// beginPremiumAtOnce begins the premium of a mandate that is made during the season at once, not with the next day's
// pass. If nothing is left to pay, it sends the payer's home the result.
func (x *tx) beginPremiumAtOnce(now time.Time, p policy.Purpose, no string, d *MandateNoticeRecord) {
	s := x.seasons.Get(seasonKey(p))
	premium, step := NextSeasonStep(x.Rules, p, s, now)
	day := date.Of(now)
	if s == nil || s.Year != premium.CollectsFor(day) || step == SeasonClose || (step == SeasonIdle && s.Day != day) {
		return
	}
	if x.Format >= FormatRoutine && !premium.InSeason(day) { // new rules have ended the season today
		return
	}
	rec := x.premiums.Get(premiumKey(p, s.Year, no))
	switch {
	case rec != nil && !rec.canRetry() && !rec.State.IsOpen():
		x.sendPremiumResult(now, rec, x.payments.Get(rec.PaymentID), d)
	case s.Open < PremiumsOpenMax:
		x.startPremiumAttempt(now, s, premium, no)
	}
}

// endPremiumWithoutPayer ends a premium that waits for its next attempt when no payer is left. An attempt under way is
// still finished.
func (x *tx) endPremiumWithoutPayer(now time.Time, p policy.Purpose, no string) {
	s := x.seasons.Get(seasonKey(p))
	if s == nil {
		return
	}
	rec := x.premiums.Get(premiumKey(p, s.Year, no))
	if rec == nil {
		return
	}
	if rec.State == StateWaiting && len(x.usableMandates(now, p, no)) == 0 {
		x.endPremium(now, rec, StateSkipped, code.GrantNotActive)
	}
}

// findMandateNotices returns the mandates for one person and purpose, ended ones too, in the order of their grants'
// ids.
func (x *tx) findMandateNotices(p policy.Purpose, no string) []*MandateNoticeRecord {
	var out []*MandateNoticeRecord
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyMandateNotice, state.JoinKey(string(p), no)), "", grantsMax) {
		if d := x.mandateNotices.Get(key); d != nil {
			out = append(out, d)
		}
	}
	return out
}

// usableMandates returns the mandates by which a premium can be paid today: active, under a grant that is not over.
func (x *tx) usableMandates(now time.Time, p policy.Purpose, no string) []*MandateNoticeRecord {
	var out []*MandateNoticeRecord
	for _, d := range x.findMandateNotices(p, no) {
		if !d.Active {
			continue
		}
		if g := x.index.Get(state.JoinKey(no, d.GrantID)); g != nil && !g.Entry.EffectiveStatus(date.Of(now)).Final() {
			out = append(out, d)
		}
	}
	return out
}

// sendPremiumResults sends the payers' homes the result of a premium, each the part about its own mandate.
func (x *tx) sendPremiumResults(now time.Time, rec *PremiumRecord) {
	p := x.payments.Get(rec.PaymentID)
	for _, d := range x.findMandateNotices(rec.Purpose, rec.Person) {
		if d.Active || d.Year == rec.Year || (rec.State == StatePaid && amountUnderGrant(p, d.GrantID) > 0) {
			x.sendPremiumResult(now, rec, p, d) // a mandate that ended before there was a result gets none
		}
	}
}

// sendPremiumResult sends one payer's home the result, unless it was sent before.
func (x *tx) sendPremiumResult(now time.Time, rec *PremiumRecord, p *PaymentRecord, d *MandateNoticeRecord) {
	r := premiumResult(rec, p, d.GrantID)
	if x.Format >= FormatRoutine && r.Code == code.PremiumPaid { // payers' homes do not accept this code in a result
		r = PremiumResult{Status: PremiumSkipped}
	}
	if d.Year == rec.Year && d.Status == r.Status && d.Code == r.Code {
		return
	}
	d.Year, d.Status, d.Code = rec.Year, r.Status, r.Code
	x.mandateNotices.Put(mandateNoticeKey(rec.Purpose, rec.Person, d.GrantID), d)
	x.sendTo(federation.Region(d.Region), &wirepb.Body{Kind: &wirepb.Body_MandateResult{
		MandateResult: &wirepb.MandateResult{
			MandateId: d.MandateID, Year: int32(rec.Year), Status: r.Status, //nolint:gosec // a year has four digits
			Amount: r.Amount.Fen(), Code: string(r.Code), PaymentId: r.PaymentID, Time: now.UnixMicro(),
		},
	}}, nil, nil)
}

// amountUnderGrant is what a payment took under a grant.
func amountUnderGrant(p *PaymentRecord, grantID string) money.Amount {
	var sum money.Amount
	if p != nil {
		for i := range p.Legs {
			if p.Legs[i].GrantID == grantID {
				sum += p.Legs[i].Captured
			}
		}
	}
	return sum
}

// premiumResult is the result of a premium for one mandate. If several payers paid, each gets its own part; one whose
// money was not needed is skipped.
func premiumResult(rec *PremiumRecord, p *PaymentRecord, grantID string) PremiumResult {
	switch rec.State {
	case StatePaid:
		if part := amountUnderGrant(p, grantID); part > 0 {
			return PremiumResult{Status: PremiumPaid, Amount: part, PaymentID: rec.PaymentID}
		}
		return PremiumResult{Status: PremiumSkipped}
	case StateSkipped:
		return PremiumResult{Status: PremiumSkipped, Code: rec.Code}
	case StateFailed:
		return PremiumResult{Status: PremiumFailed, Amount: rec.Amount, Code: declineCode(rec, p, grantID)}
	case StateAsking, StateHolding, StatePaying, StateTaking, StateReturning, StateWaiting:
	}
	return PremiumResult{Status: PremiumWaiting, Amount: rec.Amount, Code: declineCode(rec, p, grantID)}
}

// declineCode is why a mandate's grant gave nothing in the newest attempt, or else why the attempt failed.
func declineCode(rec *PremiumRecord, p *PaymentRecord, grantID string) code.Code {
	if p != nil {
		for _, d := range p.Declines {
			if d.GrantID == grantID {
				return d.Code
			}
		}
	}
	return rec.Code
}
