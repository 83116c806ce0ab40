package ledger

// This file keeps a payer's region from paying an insured year again after the beneficiary has moved. The
// payer's region sees both payments, even if no hint has reached the new home (premiumhint.go).

import (
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// admitPremiumHold notes a hold for a premium, unless that year is paid at another home of the beneficiary. Between
// payments at one home, its register decides.
func (x *tx) admitPremiumHold(h *HoldRecord, g *GrantRecord, year int) bool {
	if x.Format < FormatRoutine || !h.Purpose.Premium() {
		return true
	}
	if year = x.acceptYear(year); year == 0 { // an older release names no year
		year = InsuredYear(x.Rules, h.Purpose, x.Now)
	}
	premium := premiumKey(h.Purpose, year, string(g.Beneficiary))
	if g.BeneficiaryRegion != string(x.Self) && x.isPremiumTaken(premium) ||
		x.hasMandatePaidElsewhere(g, h.Purpose, year) {
		return false
	}
	for _, key := range state.Keys(x.Txn, registerKey(keyPremiumHold, premium), "", PageMax) {
		row := state.Key(state.KeyPremium, key)
		home, _ := x.Get(row)
		switch earlier := x.holds.Get(lastPart(key)); {
		case earlier == nil || earlier.State.Final() && earlier.UsedAmount() == 0:
			x.Delete(row)
		case string(home) != g.BeneficiaryRegion:
			return false
		}
	}
	x.Set(registerKey(keyPremiumHold, premium, h.ID), []byte(g.BeneficiaryRegion))
	x.indexPremium(premium)
	return true
}

// hasMandatePaidElsewhere finds the premiums of older data formats, whose holds were not noted.
func (x *tx) hasMandatePaidElsewhere(g *GrantRecord, p policy.Purpose, year int) bool {
	isPaid := func(r PremiumResult) bool {
		return r.Year == year && r.Status == PremiumPaid && x.hasPaidFor(r.PaymentID)
	}
	return slices.ContainsFunc(x.grantIDsOf(state.KeyByBeneficiary, string(g.Beneficiary), historyMax),
		func(id string) bool {
			earlier, mandates := x.grants.Get(id), x.mandates.Get(grantMandatesKey(id))
			return earlier != nil && mandates != nil && earlier.BeneficiaryRegion != g.BeneficiaryRegion &&
				slices.ContainsFunc(mandates.List, func(m Mandate) bool {
					return m.Purpose == p && slices.ContainsFunc(m.Results, isPaid)
				})
		})
}

// hasPaidFor reports whether an account of this region has given a payment money that was not refunded.
func (x *tx) hasPaidFor(paymentID string) bool {
	holds := state.Key(state.KeyHold, "h-"+strings.TrimPrefix(paymentID, "p-")+"-")
	return slices.ContainsFunc(state.Keys(x.Txn, holds, "", HoldsOfMax), func(id string) bool {
		h := x.holds.Get(id)
		return h != nil && h.UsedAmount() > 0
	})
}

// isPaidElsewhere reports whether a payer's region has declined a premium because it has paid it at an earlier home.
func (x *tx) isPaidElsewhere(p *PaymentRecord, declined code.Code) bool {
	return x.Format >= FormatRoutine && p.Purpose.Premium() && declined == code.PremiumPaid
}

func (x *tx) isDeclinedAsPaid(p *PaymentRecord) bool {
	return slices.ContainsFunc(p.Declines, func(d payment.Decline) bool { return x.isPaidElsewhere(p, d.Code) })
}

// heedPaidElsewhere makes such a decline end the whole payment, so that no other payer pays the year again.
func (x *tx) heedPaidElsewhere(p *PaymentRecord, l *payment.Leg) {
	if p.State != payment.Requested || l.State != payment.LegRequested {
		return
	}
	p.Candidates, p.AllowPartial = nil, false
	if rec := x.premiums.Get(p.Premium); rec != nil && rec.Claim == nil {
		rec.Claim = &PremiumClaim{l.Region, p.ID}
		x.premiums.Put(rec.Key(), rec)
	}
}

// dropDisprovedClaim lets other regions pay again once the claimant has placed a hold for the same premium.
func (x *tx) dropDisprovedClaim(p *PaymentRecord, peer federation.Region) {
	if p.Premium == "" {
		return
	}
	rec := x.premiums.Get(p.Premium)
	if rec != nil && rec.Claim != nil && rec.Claim.Region == string(peer) && rec.Claim.PaymentID != p.ID {
		rec.Claim = nil
		x.premiums.Put(rec.Key(), rec)
	}
}

// askOnlyClaimant leaves a premium to the region that claims to have paid it. Only that region knows of a refund.
func (x *tx) askOnlyClaimant(p *PaymentRecord) {
	rec := x.premiums.Get(x.localPremium(p, x.Now))
	if rec == nil || rec.Claim == nil || len(p.Candidates) == 0 {
		return
	}
	first := p.Candidates[0]
	p.Candidates = slices.DeleteFunc(p.Candidates, func(c payment.Candidate) bool { return c.Region != rec.Claim.Region })
	if len(p.Candidates) == 0 {
		p.Declines = append(p.Declines, payment.Decline{GrantID: first.GrantID, Region: first.Region, Code: code.PremiumPaid})
	}
}

// raisePremiumClaimed has operators check a claim that keeps another region's payer from paying. It may be false, or
// the premium may have been refunded since.
func (x *tx) raisePremiumClaimed(rec *PremiumRecord) {
	isOther := func(d *MandateNoticeRecord) bool { return d.Region != rec.Claim.Region }
	if rec.Claim != nil && slices.ContainsFunc(x.usableMandates(x.Now, rec.Purpose, rec.Person), isOther) {
		x.raiseFoundAlarm(x.Now,
			&RaiseAlarm{What: AlarmPremiumClaimed, ID: rec.Claim.PaymentID, Peer: federation.Region(rec.Claim.Region)})
	}
}

func (c *cutter) expirePremiumRow(r Row) {
	if isPremiumBefore(state.SplitKey(r.Key[1:])[1], c.cut.Before) {
		c.Delete(r.Key)
	}
}
