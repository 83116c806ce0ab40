package visit

// This file handles premiums that look paid and may not be: paid in part, refunded after their registration, or
// affected by a restore. Each doubt is a money alarm, and mandates wait while it is open.

import (
	"gongji/federation"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// After a restore, both regions repeat what they have told each other, in four passes. A pass is stored under
// KeyUnreported in place of a payment id, and its value is the last key that it has visited.
const (
	passFreed    = "1" // the origin's payments that no longer count, first so that they cause no premium_twice
	passCounted  = "2" // the origin's payments that count
	passAdmitted = "3" // the peer's payments in this region's register
	passHints    = "4" // the hints that this region has announced
)

// doubtPremiumUse marks a payment with the alarm that a mandate raises instead of being skipped for it. It reports
// whether the payment counts.
func doubtPremiumUse(x *journal.Tx, paymentID, alarm string) bool {
	found, ok := x.Get(ledger.RegisterKey(ledger.KeyPremiumOf, paymentID))
	if !ok {
		return false
	}
	premium := string(found)
	x.Set(ledger.RegisterKey(ledger.KeyPremiumUse, premium, paymentID), []byte(alarm))
	if rec := x.Premiums.Get(premium); rec != nil && rec.State == ledger.StateSkipped && rec.PaidBefore {
		skipPaidPremium(x, x.Now, rec)
	}
	return true
}

// checkPremiumDoubt raises the alarm for a doubt about a premium that looks paid, and reports whether it is open.
func checkPremiumDoubt(x *journal.Tx, premium string) bool {
	refunded, _ := x.Get(ledger.RegisterKey(ledger.KeyRefundedCore, premium))
	what, id := ledger.AlarmPremiumRefunded, string(refunded)
	if counting := ledger.FindPremiumPayment(x.Txn, premium); counting != "" {
		doubt, _ := x.Get(ledger.RegisterKey(ledger.KeyPremiumUse, premium, counting))
		what, id = string(doubt), counting
	}
	if what == "" || id == "" {
		return false
	}
	a := x.FindAlarm(what, id)
	if a == nil {
		x.RaiseMoneyAlarm(what, id, ledger.RegionOfID(id), 0)
	}
	return a == nil || a.IsOpen()
}

// raisePremiumRefunded raises the alarm if a refunded payment is registered in the core system.
func raisePremiumRefunded(x *journal.Tx, premium, paymentID string) {
	if rec := x.Premiums.Get(premium); x.Config.Book == nil && rec != nil && rec.Registered && rec.PaymentID == paymentID {
		x.Set(ledger.RegisterKey(ledger.KeyRefundedCore, premium), []byte(paymentID))
		x.RaiseMoneyAlarm(ledger.AlarmPremiumRefunded, paymentID, "", rec.Amount)
	}
}

// reportLostPremium tells a home that this region has no record of a payment that the home has admitted. The premium
// is not freed, because the payment may have been captured.
func reportLostPremium(x *journal.Tx, home federation.Region, paymentID string) {
	if _, known := x.Get(ledger.RegisterKey(ledger.KeyPremiumStage, paymentID)); !known &&
		ledger.IsIDOf("p", paymentID, x.Self) {
		x.SendTo(home, &wirepb.Body{Kind: &wirepb.Body_PremiumUse{
			PremiumUse: &wirepb.PremiumUse{PaymentId: paymentID, State: useUnknown},
		}}, nil, nil)
	}
}

// QueuePremiumPasses schedules the passes that repeat this region's messages about premiums to a peer.
func QueuePremiumPasses(x *journal.Tx, peer federation.Region) {
	if !x.ReplaysBefore(ledger.FormatAlarms) {
		for _, pass := range []string{passFreed, passCounted, passAdmitted} {
			x.Set(ledger.RegisterKey(ledger.KeyUnreported, string(peer), pass), nil)
		}
	}
	if x.HasKey(ledger.RegisterKey(ledger.KeyHintSent)) {
		x.Set(ledger.RegisterKey(ledger.KeyUnreported, string(peer), passHints), nil)
	}
}

// continuePremiumPass handles the next page of a pass, and reports whether it was the last one.
func continuePremiumPass(x *journal.Tx, peer federation.Region, pass string) bool {
	cursor, kind := ledger.RegisterKey(ledger.KeyUnreported, string(peer), pass), ledger.KeyPremiumStage
	switch pass {
	case passAdmitted:
		kind = ledger.KeyPremiumOf
	case passHints:
		kind = ledger.KeyHintSent
	}
	after, _ := x.Get(cursor)
	keys := state.Keys(x.Txn, ledger.RegisterKey(kind), string(after), ledger.PageMax)
	for _, key := range keys {
		if pass == passHints {
			payer.SendHint(x, peer, ledger.LastPart(key))
		} else {
			repeatPremiumMessage(x, peer, pass, ledger.LastPart(key))
		}
	}
	if len(keys) < ledger.PageMax {
		x.Delete(cursor)
		return true
	}
	x.Set(cursor, []byte(keys[len(keys)-1]))
	return false
}

func repeatPremiumMessage(x *journal.Tx, peer federation.Region, pass, paymentID string) {
	if pass == passAdmitted {
		if ledger.RegionOfID(paymentID) == peer {
			x.SendTo(peer, &wirepb.Body{Kind: &wirepb.Body_PremiumAnswer{
				PremiumAnswer: &wirepb.PremiumAnswer{PaymentId: paymentID},
			}}, nil, nil)
		}
		return
	}
	p := x.Payments.Get(paymentID)
	if p == nil || p.Beneficiary.Region != string(peer) {
		return
	}
	switch stage := stageOfPremium(x, p); {
	case pass == passFreed && stage == stageFree && len(p.Legs) > 0:
		freePremium(x, p)
	case pass == passCounted && (stage == stageCounted || stage == stagePartial):
		setPremiumStage(x, p.ID, stageFree)
		followPremiumUse(x, p)
	}
}
