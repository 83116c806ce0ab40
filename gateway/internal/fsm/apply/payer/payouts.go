package payer

// This file lets two operators end a debt, and keeps its payout from returning the same money as a refund.
//
// A payout moves money outside the gateway, so no recovery can find it. Operators must therefore be asked after every
// restore that may have lost one. Payouts wait for payoutWaitDays, so that most restores cannot have lost any.

import (
	"slices"
	"strconv"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// payoutWaitDays is the least number of midnights between the alarm of a debt and its payout.
const payoutWaitDays = 2

// SettleDebt records that the money of one of ledger.DebtAlarms was paid in another way, or written off.
func SettleDebt(x *journal.Tx, c *ledger.SettleIrregular) state.Outcome {
	p, isPayout := x.Payments.Get(paymentOf(c.Item.ID)), c.End == ledger.EndPaid
	if p != nil && p.HasOpenRefund() {
		return journal.RefuseState(
			"A refund of this payment is in progress, and may return the same money. Pay nothing until it has ended.",
			"该笔支付有退费正在办理，可能退还同一笔款项。退费结束之前请勿付款。")
	}
	if out := checkPayout(x, p, &c.Item); isPayout && out.Code != "" {
		return out
	}
	markResolved(x, x.Now, x.FindAlarm(c.Item.Kind, c.Item.ID), c.Operator, c.End+": "+c.Reference)
	// A premium's debt may be owed to the fund, or may have ended with the refund of another payment.
	if p == nil || c.Item.Kind != ledger.AlarmRefundFailed && c.Item.Kind != ledger.AlarmPaidTwice {
		return state.Accept(c.Item.ID)
	}
	if isPayout {
		p.Repaid += min(c.Item.Amount, p.Unreturned())
		x.Payments.Put(p.ID, p)
	}
	updateRefundAlarms(x, p)
	if isPayout && c.Item.Kind == ledger.AlarmRefundFailed { // The payout replaces that refund.
		repayExcess(x, p, c.Item.Amount)
	}
	return state.Accept(c.Item.ID)
}

// checkPayout returns a rejection if paying a debt in another way could return its money twice.
func checkPayout(x *journal.Tx, p *ledger.PaymentRecord, debt *ledger.Irregular) state.Outcome {
	switch first := debt.Day.AddDays(payoutWaitDays); {
	case debt.Kind == ledger.AlarmPremiumTwice: // The payment may be in another region, which would still refund it.
		return journal.RefuseState(
			"Only the tax office's refund may return a premium, so pay nothing. If it has refunded the other payment, "+
				"use --as written_off.",
			"保费只能由税务部门退费退回，请勿付款。如其已退回另一笔支付，请使用 --as written_off。")
	case p != nil && debt.Kind == ledger.AlarmRefundFailed && mayBeRepeated(x, p, debt.ID):
		return journal.RefuseState(
			"Another refund may stand for the same money, so pay nothing. Have the platform request all that it still "+
				"owes as one refund, and end the older alarms with --as written_off.",
			"其他退费可能对应同一笔款项，请勿付款。请由平台将尚欠的全部金额作为一笔退费申请，并以 --as written_off 了结较早的告警。")
	case p != nil && debt.Kind != ledger.AlarmRefundFailed && len(listRefundAlarms(x, p)) > 0:
		id := listRefundAlarms(x, p)[0].ID
		return journal.RefuseState("A failed refund may stand for the same money. Settle "+id+" first.",
			"一笔失败的退费可能对应同一笔款项，请先了结 "+id+"。")
	case date.Of(x.Now) < first:
		return journal.RefuseState(
			"Pay nothing before "+first.String()+". Until then, have the cause fixed and the money refunded.",
			first.String()+" 之前请勿付款。在此之前，请排除原因并办理退费。")
	}
	return state.Outcome{}
}

// mayBeRepeated reports whether only the platform knows how much a failed refund still stands for, because another one
// has failed too or a later one has returned money. After a reversal, all that is left is owed.
func mayBeRepeated(x *journal.Tx, p *ledger.PaymentRecord, refundID string) bool {
	if p.Reversal != nil {
		return false
	}
	_, number, _ := refund.OfID(refundID)
	for n := number; n < p.Refunds; n++ {
		if r := x.Refunds.Get(refund.ID(p.ID, n+1)); r != nil && r.ReturnedAmount() > 0 {
			return true
		}
	}
	owed := listOwed(x, p)
	return slices.ContainsFunc(listRefundAlarms(x, p), func(a *ledger.AlarmRecord) bool {
		return a.ID != refundID && owed[a.ID] > 0
	})
}

// ReportLostPayouts raises one alarm for a recovery that may have lost a payout. That needs a debt in the backup, or a
// lost interval that is long enough for a debt to arise and be paid.
func ReportLostPayouts(x *journal.Tx) {
	if x.ReplaysBefore(ledger.FormatResults) {
		return
	}
	h := &x.History
	mayBeLost := date.Of(h.LostFrom).AddDays(payoutWaitDays) <= date.Of(h.Began)
	x.View().VisitOpenAlarms(func(a ledger.Alarm) bool {
		mayBeLost = mayBeLost ||
			slices.Contains(ledger.DebtAlarms, a.What) && !x.FindAlarm(a.What, a.ID).Raised.After(h.LostFrom)
		return !mayBeLost
	})
	if mayBeLost {
		x.RaiseAlarm(ledger.AlarmPayoutsUnknown, strconv.FormatUint(h.Generation, 10))
	}
}

// MayLackPayout reports whether a new refund must wait, because the payment is older than a restore and operators have
// not resolved the alarm of ReportLostPayouts.
func MayLackPayout(x *journal.Tx, p *ledger.PaymentRecord) bool {
	isOpen := false
	if p.Created.Before(x.History.Began) {
		x.Fail(x.View().VisitAlarmsOf(ledger.AlarmPayoutsUnknown, func(a *ledger.AlarmRecord) bool {
			isOpen = a.IsOpen()
			return !isOpen
		}))
	}
	return isOpen
}
