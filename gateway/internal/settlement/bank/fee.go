package bank

// This file handles a fee that a bank has deducted from a payment on its way to the payee.

import (
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// feeShare limits a fee to this fraction of its payment. A larger amount is probably what has arrived.
const feeShare = 10

// recordFee counts a part of a paid order's last debit as other business, and cancels that part of the order.
func (k *booking) recordFee(id, stated string) error {
	t, number := k.findOrder(id)
	if number == 0 || isCanceled(t, number) || t.Book.SumUnpaid(number) > 0 {
		return reject("%.64q is no fully paid order. A fee is recorded once, after the order's debit is matched.",
			"%.64q 不是已全额扣款的指令。手续费须在该指令的扣款匹配之后登记，且只登记一次。", id)
	}
	var last ledger.Allocation
	for _, a := range t.Book.Allocations {
		if a.Order == number && a.Amount > 0 {
			last = a
		}
	}
	e, steps := k.entries[last.Entry], len(k.c.Steps)
	fee, err := money.ParseOffice(stated)
	switch {
	case err != nil || fee <= 0 || fee > last.Amount/feeShare:
		return reject("State the fee that was deducted from %s, and not the amount that has arrived. It can be at most %s.",
			"请填写从 %s 元中扣收的手续费，而不是到账金额。手续费不得超过 %s 元。", last.Amount, last.Amount/feeShare)
	case e.SumOpen() > 0:
		return refuse("A part of the entry %q is still open. First say what it is.", "流水 %q 尚有一部分待处理，请先说明其性质。", e.Serial)
	}
	k.release(t, func(a ledger.Allocation) bool { return a.Entry == e.ID && a.Order == number && a.Amount > 0 })
	k.pay(t, e, e.SumOpen()-fee, number)
	e.Rest = 0
	k.c.Steps = append(k.c.Steps[:steps], ledger.BankStep{Kind: admin.AsOther, Entry: e.ID, Amount: fee})
	if err = k.cancel(id); err == nil {
		k.c.Steps[len(k.c.Steps)-1].Fee = fee
	}
	return err
}

// listDismissed returns the debits to a transfer's payee that quote it, and yet count as other business. A clerk may
// have made up a fee with one, without a payment list.
func (b *Book) listDismissed(t *ledger.OwnTransfer) []*ledger.BankEntry {
	return slices.DeleteFunc(slices.Clone(b.naming[t.Reference]), func(e *ledger.BankEntry) bool {
		return !e.Void || e.Incoming || e.Why == WhyReturned || !b.isWithPeer(t, e)
	})
}

func describeDismissed(e *ledger.BankEntry) bilingual.Text {
	return bilingual.Format("The debit %q of ¥%s quotes %s, but counts as other business. If it has paid the payee a "+
		"difference, first reverse it and record it as a payment.",
		"扣款 %q（¥%s）的附言含参考码 %s，却记为其他业务。如它是付给收款方的差额，请先冲正，再认定为付款。", e.Serial, e.Amount, e.Remark)
}
