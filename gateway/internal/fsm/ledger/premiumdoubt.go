package ledger

// This file handles premiums that look paid and may not be: paid in part, refunded after their registration, or
// affected by a restore. Each doubt is a money alarm, and mandates wait while it is open.

import (
	"gongji/federation"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// After a restore, both regions repeat what they have told each other, in four passes. A pass is stored under
// keyUnreported in place of a payment id, and its value is the last key that it has visited.
const (
	passFreed    = "1" // the origin's payments that no longer count, first so that they cause no premium_twice
	passCounted  = "2" // the origin's payments that count
	passAdmitted = "3" // the peer's payments in this region's register
	passHints    = "4" // the hints that this region has announced
)

// doubtPremiumUse marks a payment with the alarm that a mandate raises instead of being skipped for it. It reports
// whether the payment counts.
func (x *tx) doubtPremiumUse(paymentID, alarm string) bool {
	found, ok := x.Get(registerKey(keyPremiumOf, paymentID))
	if !ok {
		return false
	}
	premium := string(found)
	x.Set(registerKey(keyPremiumUse, premium, paymentID), []byte(alarm))
	if rec := x.premiums.Get(premium); rec != nil && rec.State == StateSkipped && rec.PaidBefore {
		x.skipPaidPremium(x.Now, rec)
	}
	return true
}

// checkPremiumDoubt raises the alarm for a doubt about a premium that looks paid, and reports whether it is open.
func (x *tx) checkPremiumDoubt(premium string) bool {
	refunded, _ := x.Get(registerKey(keyRefundedCore, premium))
	what, id := AlarmPremiumRefunded, string(refunded)
	if counting := findPremiumPayment(x.Txn, premium); counting != "" {
		doubt, _ := x.Get(registerKey(keyPremiumUse, premium, counting))
		what, id = string(doubt), counting
	}
	if what == "" || id == "" {
		return false
	}
	a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(what, id))
	if a == nil {
		x.raiseMoneyAlarm(what, id, regionOfID(id), 0)
	}
	return a == nil || a.IsOpen()
}

// raisePremiumRefunded raises the alarm if a refunded payment is registered in the core system.
func (x *tx) raisePremiumRefunded(premium, paymentID string) {
	if rec := x.premiums.Get(premium); x.cfg.Book == nil && rec != nil && rec.Registered && rec.PaymentID == paymentID {
		x.Set(registerKey(keyRefundedCore, premium), []byte(paymentID))
		x.raiseMoneyAlarm(AlarmPremiumRefunded, paymentID, "", rec.Amount)
	}
}

// reportLostPremium tells a home that this region has no record of a payment that the home has admitted. The premium
// is not freed, because the payment may have been captured.
func (x *tx) reportLostPremium(home federation.Region, paymentID string) {
	if _, known := x.Get(registerKey(keyPremiumStage, paymentID)); !known && isIDOf("p", paymentID, x.Self) {
		x.sendTo(home, &wirepb.Body{Kind: &wirepb.Body_PremiumUse{
			PremiumUse: &wirepb.PremiumUse{PaymentId: paymentID, State: useUnknown},
		}}, nil, nil)
	}
}

func (x *tx) queuePremiumPasses(peer federation.Region) {
	if x.Format >= FormatAlarms {
		for _, pass := range []string{passFreed, passCounted, passAdmitted} {
			x.Set(registerKey(keyUnreported, string(peer), pass), nil)
		}
	}
	if x.hasKey(registerKey(keyHintSent)) {
		x.Set(registerKey(keyUnreported, string(peer), passHints), nil)
	}
}

// continuePremiumPass handles the next page of a pass, and reports whether it was the last one.
func (x *tx) continuePremiumPass(peer federation.Region, pass string) bool {
	cursor, kind := registerKey(keyUnreported, string(peer), pass), keyPremiumStage
	switch pass {
	case passAdmitted:
		kind = keyPremiumOf
	case passHints:
		kind = keyHintSent
	}
	after, _ := x.Get(cursor)
	keys := state.Keys(x.Txn, registerKey(kind), string(after), PageMax)
	for _, key := range keys {
		if pass == passHints {
			x.sendHint(peer, lastPart(key))
		} else {
			x.repeatPremiumMessage(peer, pass, lastPart(key))
		}
	}
	if len(keys) < PageMax {
		x.Delete(cursor)
		return true
	}
	x.Set(cursor, []byte(keys[len(keys)-1]))
	return false
}

func (x *tx) repeatPremiumMessage(peer federation.Region, pass, paymentID string) {
	if pass == passAdmitted {
		if regionOfID(paymentID) == peer {
			x.sendTo(peer, &wirepb.Body{Kind: &wirepb.Body_PremiumAnswer{
				PremiumAnswer: &wirepb.PremiumAnswer{PaymentId: paymentID},
			}}, nil, nil)
		}
		return
	}
	p := x.payments.Get(paymentID)
	if p == nil || p.Beneficiary.Region != string(peer) {
		return
	}
	switch stage := x.premiumStage(p); {
	case pass == passFreed && stage == stageFree && len(p.Legs) > 0:
		x.freePremium(p)
	case pass == passCounted && (stage == stageCounted || stage == stagePartial):
		x.setPremiumStage(p.ID, stageFree)
		x.followPremiumUse(p)
	}
}
