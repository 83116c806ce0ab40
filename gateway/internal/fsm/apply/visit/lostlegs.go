package visit

// This file handles payments that may have lost a whole leg. No source has a leg whose payer is in the Book of
// this region, in its core system if that has lost data too, or in the Book of a peer that was restored at the same
// time.

import (
	"math"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// isInSharedLoss reports whether a peer may have lost its part of a recovered payment too.
func isInSharedLoss(x *journal.Tx, p *ledger.PaymentRecord) bool {
	shared := state.Load[ledger.TimeRecord](x.State, state.KeyRecovery, ledger.PartSharedLoss)
	return shared != nil && p.Created.Before(shared.At)
}

// isInCoreLoss reports whether this region's core system may have lost its part of a recovered payment too.
func isInCoreLoss(x *journal.Tx, p *ledger.PaymentRecord) bool {
	hasLostData := x.CoreLoss.IsRecovering || x.CoreLoss.LastDecision().After(p.Created)
	return hasLostData && !x.ReplaysBefore(ledger.FormatResults)
}

// canLoseLegs reports whether a recovered payment can have had a leg that no source knows.
func canLoseLegs(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return x.Config.Book != nil || isInSharedLoss(x, p)
}

// mayHaveLostLeg reports whether a recovered payment may lack a leg permanently. Even one that was recovered as held
// may have had a refund, if its other payer's region was restored too.
func mayHaveLostLeg(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return !x.ReplaysBefore(ledger.FormatRoutine) && canLoseLegs(x, p) && p.HasRoomForLeg()
}

// reportUncoveredRest raises an alarm if a lost leg may have covered the rest of a retried payment.
func reportUncoveredRest(x *journal.Tx, p *ledger.PaymentRecord) {
	mayPay := p.Confirmed > 0 || !x.ReplaysBefore(ledger.FormatRoutine) && p.State == payment.Held
	if (canLoseLegs(x, p) || isInCoreLoss(x, p)) && mayPay && p.CoveredSum() < p.Amount {
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, p.ID, "", p.Amount-p.CoveredSum())
	}
}

// checkRequestedLegs is reportUncoveredRest for a payment that the backup has without all of its legs, and that no
// retry will therefore reach. It waits for the peers that may know another leg.
func checkRequestedLegs(x *journal.Tx, p *ledger.PaymentRecord) {
	if !p.Recovery.Requesting {
		return
	}
	key := state.Key(state.KeyRecovery, ledger.PartRequesting+p.ID)
	if !x.View().IsSuspect(&x.History, p.ID) {
		reportUncoveredRest(x, p)
	}
	if len(x.History.Unsettled) > 0 { // One of them may turn out to have been restored too.
		x.Set(key, nil)
		return
	}
	x.Delete(key)
	p.Recovery.Requesting = false
	x.Payments.Put(p.ID, p)
}

// checkWaitingPayments repeats checkRequestedLegs when more is known about a peer. Unsettled payments get there later.
func checkWaitingPayments(x *journal.Tx) {
	for _, key := range x.ListKeys(state.Key(state.KeyRecovery, ledger.PartRequesting), math.MaxInt) {
		if p := x.Payments.Get(key[len(ledger.PartRequesting):]); p == nil {
			x.Remove(state.KeyRecovery, key)
		} else if !p.Recovery.Unsettled {
			checkRequestedLegs(x, p)
		}
	}
}

// checkRefundOfLostLeg rejects a request that may repeat the refund of a lost leg or a lost capture, until operators
// have checked the payment. Another payer would otherwise receive that money. true means that the Outcome is the
// response.
func checkRefundOfLostLeg(x *journal.Tx, c *ledger.CreateRefund, p *ledger.PaymentRecord) (state.Outcome, bool) {
	if x.ReplaysBefore(ledger.FormatRoutine) || !canLoseLegs(x, p) || p.CapturedSum() == 0 {
		return state.Outcome{}, false
	}
	switch a := x.FindAlarm(ledger.AlarmRecoveryIncomplete, p.ID); {
	case a == nil && p.Recovery.Lost && p.HasRoomForLeg():
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, p.ID, "", p.Amount.Less(p.CoveredSum()))
	case a == nil || !a.IsOpen() || !p.HasRoomForLeg() && p.Confirmed == p.CoveredSum():
		return state.Outcome{}, false
	}
	x.Set(refusedKey(&c.Request), nil)
	return state.Refuse(code.PossibleDuplicate), true
}
