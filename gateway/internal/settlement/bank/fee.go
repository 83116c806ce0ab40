package bank

// This file handles a fee that a bank has deducted from a payment on its way to the payee.

import (
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// feeMax limits the harm of a mistyped amount, because the difference is paid again.
const feeMax money.Amount = 200_00

// recordArrival sets the fee of a paid order, so that the order counts with what the payee has received.
func (k *booking) recordArrival(id, stated string) error {
	if k.in.Format < ledger.FormatResults { // Older nodes know only the fees of returns.
		return refuse("Finish the upgrade of all nodes before you record a fee.", "请先完成所有节点的升级，再登记手续费。")
	}
	t, number := k.findOrder(id)
	a := findFeeBearer(t, number)
	if a == nil || t.Book.SumUnpaid(number) > 0 {
		return reject("%.64q is no paid order. Choose an order whose debit is matched in full, and has not come back.",
			"%.64q 不是已付的指令。请选择扣款已全部匹配、且未被退回的指令。", id)
	}
	paid := t.Book.SumPaid(number)
	arrived, err := money.ParseOffice(stated)
	fee := a.Fee + paid - arrived
	switch {
	case err != nil || fee < 0 || 2*fee >= a.Amount || fee > feeMax:
		return reject("State what the payee has received of %s, and not the fee. The fee must be less than half of the "+
			"payment, and at most %s.", "请填写 %s 元中收款方实收的金额，而不是手续费。手续费须少于付款的一半，且不超过 %s 元。",
			paid+a.Fee, feeMax)
	case arrived == paid:
		return refuse("The order %s already counts with %s.", "指令 %s 已按 %s 元计入。", id, paid)
	}
	k.lower(t)
	setFee(t, a, fee)
	k.changed[a.Entry] = true
	k.c.Steps = append(k.c.Steps, ledger.BankStep{
		Kind: admin.AsArrived, Entry: a.Entry, Transfer: t.Reference, Order: number, Amount: arrived, Fee: fee,
	})
	return nil
}

// findFeeBearer returns the allocation that has an order's fee, or else that of its last debit. It returns nil if the
// order has no debit, or has a return.
func findFeeBearer(t *ledger.OwnTransfer, order int) *ledger.Allocation {
	var bearer *ledger.Allocation
	for i := 0; order > 0 && i < len(t.Book.Allocations); i++ {
		switch a := &t.Book.Allocations[i]; {
		case a.Order != order:
		case a.Amount < 0:
			return nil
		case bearer == nil || bearer.Fee == 0:
			bearer = a
		}
	}
	return bearer
}

// setFee changes a debit's fee and its order together, so that no part of the order becomes unpaid.
func setFee(t *ledger.OwnTransfer, debit *ledger.Allocation, fee money.Amount) {
	t.Book.Orders[debit.Order-1].Amount += debit.Fee - fee
	debit.Fee = fee
}

// sumListed returns an order's amount on its payment list, before any fee has lowered it.
func sumListed(t *ledger.OwnTransfer, order int) money.Amount {
	sum := t.Book.Orders[order-1].Amount
	for _, a := range t.Book.Allocations {
		if a.Order == order && a.Amount > 0 {
			sum += a.Fee
		}
	}
	return sum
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
