package payer

// This file lets two operators end a debt, and keeps its payout from returning the same money as a refund.
//
// A payout moves money outside the gateway, so no recovery can find it. Operators must therefore be asked after every
// restore that may have lost one. Payouts wait for payoutWaitDays, so that most restores cannot have lost any.

import (
	"strconv"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// payoutWaitDays is the least number of midnights between the alarm of a debt and its payout.
const payoutWaitDays = 2

// SettleDebt records that the money of one of ledger.DebtAlarms was paid in another way, or written off. p is the
// debt's payment, or nil if another region has it.
func SettleDebt(x *journal.Tx, p *ledger.PaymentRecord, c *ledger.SettleIrregular) state.Outcome {
	isCurrent, err := x.View().HasCurrentDebts()
	x.Fail(err)
	if !isCurrent {
		return journal.RefuseState(
			"The upgrade is still updating the amounts of debts. Pay nothing until it has ended.",
			"升级仍在更新欠款金额。结束之前请勿付款。")
	}
	if c.End == ledger.EndPaid {
		if out := checkPayout(x, p, &c.Item); out.Code != "" {
			return out
		}
	}
	markResolved(x, x.Now, x.FindAlarm(c.Item.Kind, c.Item.ID), c.Operator, c.End+": "+c.Reference)
	if p != nil && c.Item.Kind == ledger.AlarmRefundFailed {
		if c.End == ledger.EndPaid {
			p.Repaid += c.Item.Amount
			repayExcess(x, p, c.Item.Amount)
		}
		UpdateRefundAlarms(x, p)
	}
	return state.Accept(c.Item.ID)
}

// checkPayout returns a rejection if paying a debt in another way could return its money twice. A payout only replaces
// a refund that has failed, or pays the fund for a premium that was never debited.
func checkPayout(x *journal.Tx, p *ledger.PaymentRecord, debt *ledger.Irregular) state.Outcome {
	switch first := debt.Day.AddDays(payoutWaitDays); {
	case debt.Kind == ledger.AlarmPremiumOwed && (p == nil || p.CapturedSum() == 0):
	case debt.Kind != ledger.AlarmRefundFailed || p == nil:
		return journal.RefuseState(
			"Only a refund may return this money, so pay nothing. A refund that fails has its own alarm. If another "+
				"payment was refunded instead, use --as written_off.",
			"该款项只能通过退费退回，请勿付款。退费失败时另有告警。如已退回另一笔支付，请使用 --as written_off。")
	case mayBeRepeated(x, p, debt.ID):
		return journal.RefuseState(
			"Another refund may stand for the same money, so pay nothing. Have the platform request all that it still "+
				"owes as one refund, and end the older alarms with --as written_off.",
			"其他退费可能对应同一笔款项，请勿付款。请由平台将尚欠的全部金额作为一笔退费申请，并以 --as written_off 了结较早的告警。")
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
	return len(listOwed(x, p)) > 1
}

// ReportLostPayouts raises one alarm if the last recovery may have lost a payout. That needs a debt in the backup, or a
// lost interval that is long enough for a debt to arise and be paid.
func ReportLostPayouts(x *journal.Tx) {
	h := &x.History
	if h.Began.IsZero() || h.Stage == ledger.StageRestored {
		return
	}
	mayBeLost := date.Of(h.LostFrom).AddDays(payoutWaitDays) <= date.Of(h.Began)
	x.View().VisitOpenAlarms(func(a ledger.Alarm) bool {
		mayBeLost = mayBeLost || a.What == ledger.AlarmRefundFailed && !x.FindAlarm(a.What, a.ID).Raised.After(h.LostFrom)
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
