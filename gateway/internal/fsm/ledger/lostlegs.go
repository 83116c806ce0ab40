package ledger

// This file handles payments that may have lost a whole leg. No source has a leg whose payer is in the Book of
// this region, or in the Book of a peer that was restored at the same time.

import (
	"math"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
)

// noteSharedLoss records that a peer may have been restored before this region's recovery could compare their records.
func (x *tx) noteSharedLoss(peer federation.Region) {
	if x.Format >= FormatRoutine && x.History.IsUnsettled(peer) {
		x.Store(state.KeyRecovery, partSharedLoss, &timeRecord{x.Now})
	}
}

// isInSharedLoss reports whether a peer may have lost its part of a recovered payment too.
func (x *tx) isInSharedLoss(p *PaymentRecord) bool {
	shared := state.Load[timeRecord](x.Tx, state.KeyRecovery, partSharedLoss)
	return shared != nil && p.Created.Before(shared.At)
}

// canLoseLegs reports whether a recovered payment can have had a leg that no source knows.
func (x *tx) canLoseLegs(p *PaymentRecord) bool { return x.cfg.Book != nil || x.isInSharedLoss(p) }

// hasRoomForLeg reports whether the known legs of a recovered payment may cover less than its request. Until the retry,
// only a peer's first leg shows the requested amount.
func (p *PaymentRecord) hasRoomForLeg() bool {
	return p.CoveredSum() < p.Amount || p.Recovery.Lost && (p.Purpose == "" || p.HasGap())
}

// mayHaveLostLeg reports whether a recovered payment may lack a leg permanently. Even one that was recovered as held
// may have had a refund, if its other payer's region was restored too.
func (x *tx) mayHaveLostLeg(p *PaymentRecord) bool {
	return x.Format >= FormatRoutine && x.canLoseLegs(p) && p.hasRoomForLeg()
}

// reportUncoveredRest raises an alarm if a lost leg may have covered the rest of a retried payment.
func (x *tx) reportUncoveredRest(p *PaymentRecord) {
	mayPay := p.Confirmed > 0 || x.Format >= FormatRoutine && p.State == payment.Held
	if x.canLoseLegs(p) && mayPay && p.CoveredSum() < p.Amount {
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, p.ID, "", p.Amount-p.CoveredSum())
	}
}

// checkRequestedLegs is reportUncoveredRest for a payment that the backup has without all of its legs, and that no
// retry will therefore reach. It waits for the peers that may know another leg.
func (x *tx) checkRequestedLegs(p *PaymentRecord) {
	if !p.Recovery.Requesting {
		return
	}
	key := state.Key(state.KeyRecovery, partRequesting+p.ID)
	if !x.view().IsSuspect(&x.History, p.ID) {
		x.reportUncoveredRest(p)
	}
	if len(x.History.Unsettled) > 0 { // One of them may turn out to have been restored too.
		x.Set(key, nil)
		return
	}
	x.Delete(key)
	p.Recovery.Requesting = false
	x.payments.Put(p.ID, p)
}

// checkWaitingPayments repeats checkRequestedLegs when more is known about a peer. Unsettled payments get there later.
func (x *tx) checkWaitingPayments() {
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyRecovery, partRequesting), "", math.MaxInt) {
		if p := x.payments.Get(key[len(partRequesting):]); p == nil {
			x.Delete(state.Key(state.KeyRecovery, key))
		} else if !p.Recovery.Unsettled {
			x.checkRequestedLegs(p)
		}
	}
}

// checkRefundOfLostLeg rejects a request that may repeat the refund of a lost leg or a lost capture, until operators
// have checked the payment. Another payer would otherwise receive that money. true means that the Outcome is the
// response.
func (x *tx) checkRefundOfLostLeg(c *CreateRefund, p *PaymentRecord) (state.Outcome, bool) {
	if x.Format < FormatRoutine || !x.canLoseLegs(p) || p.CapturedSum() == 0 {
		return state.Outcome{}, false
	}
	switch a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmRecoveryIncomplete, p.ID)); {
	case a == nil && p.Recovery.Lost && p.hasRoomForLeg():
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, p.ID, "", p.Amount.Less(p.CoveredSum()))
	case a == nil || !a.IsOpen() || !p.hasRoomForLeg() && p.Confirmed == p.CoveredSum():
		return state.Outcome{}, false
	}
	x.Set(refusedKey(&c.Request), nil)
	return state.Refuse(code.PossibleDuplicate), true
}
