package visit

// This file is the origin's side of the register of premiums. A premium payment asks for no hold before the
// beneficiary's home has admitted it, and reports to that home when it stops counting. The messages are numbered, so
// the home sees them once and in order, and no clock decides whether a premium is free.

import (
	"cmp"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// premiumStage is what the beneficiary's home knows of a payment. The numbers are stored in the state.
type premiumStage byte

const (
	stageUnknown premiumStage = 0 // the home has never heard of it
	stageAsked   premiumStage = 1 // the first hold request waits for the home's answer
	stageCounted premiumStage = 2
	stageFree    premiumStage = 3
	stagePartial premiumStage = 4 // it counts, with less money than it asked for
)

func hasPremiumUse(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return !x.ReplaysBefore(ledger.FormatAlarms) && p.Purpose.Premium() && p.Beneficiary.Region != ""
}

func stageOfPremium(x *journal.Tx, p *ledger.PaymentRecord) premiumStage {
	if hasPremiumUse(x, p) {
		if stage, _ := x.Get(ledger.RegisterKey(ledger.KeyPremiumStage, p.ID)); len(stage) == 1 {
			return premiumStage(stage[0])
		}
	}
	return stageUnknown
}

func setPremiumStage(x *journal.Tx, paymentID string, stage premiumStage) {
	x.Set(ledger.RegisterKey(ledger.KeyPremiumStage, paymentID), []byte{byte(stage)})
}

// LocalPremium names the premium that a payment for one of this region's own people pays.
func LocalPremium(x *journal.Tx, p *ledger.PaymentRecord, created time.Time) string {
	if p.Premium != "" {
		return p.Premium
	}
	no := p.Beneficiary.Number
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		no = x.CurrentPerson(no)
	}
	return ledger.PremiumKey(p.Purpose, cmp.Or(p.InsuredYear, ledger.InsuredYear(x.Rules, p.Purpose, created)), no)
}

// admitPremium refuses a new payment for a premium of this region that is already taken, and binds the payment of a
// mandate to its attempt.
func admitPremium(x *journal.Tx, now time.Time, c *ledger.CreatePayment, p *ledger.PaymentRecord) code.Code {
	if hasPremiumUse(x, p) && p.Beneficiary.Region == string(x.Self) {
		if p.Beneficiary.Number == "" {
			p.Candidates = nil // a person without a number has no grant, whatever the look-up has offered
		} else if code := premiumRefusal(x, LocalPremium(x, p, now)); code != "" {
			return code
		}
		askOnlyClaimant(x, p)
	}
	if c.Premium != "" {
		return bindPremiumPayment(x, c)
	}
	return ""
}

// askPremiumHome holds back the first hold request of a premium for another region's person, and asks that region. It
// returns the effects that are carried out now.
func askPremiumHome(
	x *journal.Tx, c *ledger.CreatePayment, p *ledger.PaymentRecord, effects []payment.Effect,
) []payment.Effect {
	if !c.AsksHome || !hasPremiumUse(x, p) || p.State != payment.Requested || p.Beneficiary.Region == string(x.Self) {
		return effects
	}
	setPremiumStage(x, p.ID, stageAsked)
	reportPremiumUse(x, p, useWanted)
	return nil
}

// HandlePremiumAnswer lets a payment ask for its holds, or declines it.
func HandlePremiumAnswer(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.PremiumAnswer) {
	p := x.Payments.Get(m.GetPaymentId())
	if p != nil && p.Beneficiary.Region == "" && p.Purpose.Premium() && m.GetCode() == "" {
		// Only the beneficiary's home knows whose premium a recovered payment is.
		p.Beneficiary.Region = string(peer)
		setPremiumStage(x, p.ID, stageCounted)
		ActOnPayment(x, p, nil)
	}
	if p == nil || p.Beneficiary.Region != string(peer) {
		x.ReportViolation(peer, ledger.ViolationPayment, m.GetPaymentId())
		reportLostPremium(x, peer, m.GetPaymentId())
		return
	}
	switch errCode := code.Code(m.GetCode()); {
	case stageOfPremium(x, p) != stageAsked, x.History.NeedsSettling(p): // the answer is late or repeated
	case errCode == "":
		setPremiumStage(x, p.ID, stageCounted)
		p.Resume(now) // the payers' homes get their full time
		ActOnPayment(x, p, []payment.Effect{{Do: payment.AskHold, Leg: 0}})
	case errCode == code.PremiumPaid || payer.MayDecline(x, errCode):
		declinePremium(x, now, p, errCode)
	default:
		declinePremium(x, now, p, code.RegionUnreachable)
	}
}

// declinePremium declines a payment that the beneficiary's home has not admitted. No payer has been asked.
func declinePremium(x *journal.Tx, now time.Time, p *ledger.PaymentRecord, code code.Code) {
	p.Candidates = nil
	// At the payment's own deadline the refusal would make it release a hold that was never requested.
	if last := p.DecideBy.Add(-time.Microsecond); now.After(last) {
		now = last
	}
	ActOnPayment(x, p, p.OnLegRefused(now, p.Legs[0].HoldID, code))
}

// followPremiumUse tells the beneficiary's home when a premium payment starts or stops counting. It counts while it
// has or may get money that is not refunded, or has a shortfall that is not reversed.
func followPremiumUse(x *journal.Tx, p *ledger.PaymentRecord) {
	if !hasPremiumUse(x, p) {
		return
	}
	amount := p.PremiumAmount(x.Format)
	stage, counts := stageOfPremium(x, p), amount > 0
	switch registered := stage == stageAsked || stage == stageCounted || stage == stagePartial; {
	case counts == registered:
	case counts && stage == stageUnknown && p.Beneficiary.Region != string(x.Self):
		x.Set(ledger.RegisterKey(ledger.KeyUnreported, p.Beneficiary.Region, p.ID), nil)
	case counts:
		setPremiumStage(x, p.ID, stageCounted)
		reportPremiumUse(x, p, useTaken)
	default:
		freePremium(x, p)
	}
	if stageOfPremium(x, p) == stageCounted && p.State.Final() && amount < p.Amount {
		setPremiumStage(x, p.ID, stagePartial)
		reportPremiumUse(x, p, usePartial)
	}
}

func freePremium(x *journal.Tx, p *ledger.PaymentRecord) {
	setPremiumStage(x, p.ID, stageFree)
	if p.CapturedSum() > 0 {
		reportPremiumUse(x, p, useRefunded)
	} else {
		reportPremiumUse(x, p, useReleased)
	}
}

// reportPremiumUse writes to this region's register, or sends the report to the beneficiary's home. A payment that has
// ever counted has a leg.
func reportPremiumUse(x *journal.Tx, p *ledger.PaymentRecord, use string) {
	switch home := federation.Region(p.Beneficiary.Region); {
	case home != x.Self:
		x.SendTo(home, &wirepb.Body{Kind: &wirepb.Body_PremiumUse{PremiumUse: &wirepb.PremiumUse{
			PaymentId: p.ID, GrantId: p.Legs[0].GrantID, Purpose: string(p.Purpose), State: use,
			Created: p.Created.UnixMicro(), InsuredYear: ledger.WireYear(p.InsuredYear),
		}}}, nil, nil)
	case use == useTaken:
		addPremiumUse(x, LocalPremium(x, p, p.Created), p.ID)
	case use == usePartial:
		doubtPremiumUse(x, p.ID, ledger.AlarmPremiumPartial)
	default:
		removePremiumUse(x, x.Now, p.ID, use == useRefunded)
	}
}

// ReportPremiums sends a beneficiary's home one page of the reports that wait for it.
func ReportPremiums(x *journal.Tx, _ time.Time, c *ledger.ReportPremiums) state.Outcome {
	for _, key := range x.ListKeys(ledger.RegisterKey(ledger.KeyUnreported, string(c.Home)), ledger.PageMax) {
		if pass := ledger.LastPart(key); len(pass) == len(passFreed) {
			if !continuePremiumPass(x, c.Home, pass) {
				break
			}
			continue
		}
		x.Remove(state.KeyPremium, key)
		if p := x.Payments.Get(ledger.LastPart(key)); p != nil {
			setPremiumStage(x, p.ID, stageFree)
			followPremiumUse(x, p)
		}
	}
	return state.Outcome{}
}
