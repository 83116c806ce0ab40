package bank

// This file finds the returns that can belong to several payments. The bank's fee hides which one the payee lacks, so
// operators must ask the bank.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

func hasPaymentOf(t *ledger.OwnTransfer, amount money.Amount) bool {
	return slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool {
		return !e.Void && e.Incoming == t.Incoming && e.Amount == amount
	})
}

// isRival reports whether a return fits an amount that none of the transfer's payments has, and none has its own.
func isRival(t *ledger.OwnTransfer, amount money.Amount, back *ledger.BankEntry) bool {
	return isReturnOf(amount, back.Amount) && !hasPaymentOf(t, amount) && !hasPaymentOf(t, back.Amount)
}

// fitsUnmatchedPart reports whether a return may belong to a listed part that no entry shows. It does not count if the
// return has exactly that amount and fits nothing else, because accepting it then leaves the payee with the right sum.
func fitsUnmatchedPart(t *ledger.OwnTransfer, back *ledger.BankEntry) bool {
	sums := t.SumEntries()
	open := t.Instruction.Amount - sums.Moved + sums.Reversed
	isExact := (back.Amount == open || back.Amount == t.Instruction.Last) && findPaymentWithFee(t, back) == nil
	fits := isReturnOf(open, back.Amount) || back.Amount <= open && open != t.Instruction.Last // or one of several parts
	return fits && !hasPaymentOf(t, back.Amount) && !isExact
}

// fitsDifferentPayments reports whether a return fits payments of different amounts, each less a fee.
func fitsDifferentPayments(t *ledger.OwnTransfer, back *ledger.BankEntry) bool {
	fitting := listPaymentsWithFee(t, back)
	return slices.ContainsFunc(fitting, func(e *ledger.BankEntry) bool { return e.Amount != fitting[0].Amount })
}

// findNamedReturn returns a payment that operators have named and its return less a fee, or nil twice. That is a new
// return that fits no other payment, or else one that only operators can tie to a payment.
func findNamedReturn(t *ledger.OwnTransfer, named *ledger.BankEntry) (*ledger.BankEntry, *ledger.BankEntry) {
	var payment, unclear *ledger.BankEntry
	for i := range t.Entries {
		back := &t.Entries[i]
		if named == nil || !isNewReturn(t, back) {
			continue
		}
		fitting := listPaymentsWithFee(t, back)
		switch at := slices.IndexFunc(fitting, func(e *ledger.BankEntry) bool { return e.ID == named.ID }); {
		case at < 0:
		case len(fitting) == 1:
			return fitting[at], back
		case unclear == nil && (fitsDifferentPayments(t, back) || fitsUnmatchedPart(t, back)):
			payment, unclear = fitting[at], back
		}
	}
	return payment, unclear
}

// pairReturns gives each of a transfer's returns one payment, starting with the smallest fees. It returns the amounts
// of the payments and the returns that are left over.
func pairReturns(t *ledger.OwnTransfer) ([]money.Amount, []ledger.BankEntry) {
	var payments []money.Amount
	var returns []ledger.BankEntry
	for _, e := range t.Entries {
		switch {
		case e.Void:
		case e.Incoming == t.Incoming:
			payments = append(payments, e.Amount)
		default:
			returns = append(returns, e)
		}
	}
	for {
		p, r := findClosestPair(payments, returns)
		if p < 0 {
			return payments, returns
		}
		payments, returns = slices.Delete(payments, p, p+1), slices.Delete(returns, r, r+1)
	}
}

// findClosestPair returns the indexes of the payment and the return with the smallest fee, or -1 twice.
func findClosestPair(payments []money.Amount, returns []ledger.BankEntry) (int, int) {
	p, r := -1, -1
	for i, payment := range payments {
		for j, back := range returns {
			if isReturnOf(payment, back.Amount) && (p < 0 || payment-back.Amount < payments[p]-returns[r].Amount) {
				p, r = i, j
			}
		}
	}
	return p, r
}

// findReturnWithoutPayment returns the ID of a return for which no payment is left. It prefers a new one. There is one
// if a transfer's returns exceed its payments.
func findReturnWithoutPayment(t *ledger.OwnTransfer) string {
	_, left := pairReturns(t)
	return left[max(slices.IndexFunc(left, func(e ledger.BankEntry) bool { return !e.Accepted }), 0)].ID
}

// checkReturns returns an error if a transfer's returns cannot be tied to its payments.
func (b *Book) checkReturns(t *ledger.OwnTransfer) error {
	if t.SumEntries().Net() < 0 {
		back := findReturnWithoutPayment(t)
		return refuse("The bank has returned more than the matched statements show as paid. First match the statement that "+
			"has the payment. If the payment is unidentified, assign it with gateway clearing confirm. If it was paid "+
			"in a batch, reverse the return's ID, %s, and then the transfer if it was confirmed by hand.",
			"退回金额大于已匹配对账单中的付款金额。请先匹配含有该笔付款的对账单；如该笔付款无法识别，请用 gateway clearing confirm 认领。"+
				"如是批量支付，请按退回流水的编号 %s 冲正；该划款如已手工确认，再冲正该划款。", back)
	}
	return b.checkClearReturns(t)
}

// checkClearReturns returns an error that asks operators to decide, if a new return fits more than one payment.
func (b *Book) checkClearReturns(t *ledger.OwnTransfer) error {
	for _, back := range t.Entries {
		if !isNewReturn(t, &back) {
			continue
		}
		rival := slices.IndexFunc(b.loose, func(e ledger.BankEntry) bool {
			return e.Incoming == t.Incoming && e.ID != back.ID && isRival(t, e.Amount, &back)
		})
		var choices []string
		for _, e := range listPaymentsWithFee(t, &back) {
			choices = append(choices, e.ID+" ("+e.Amount.String()+")")
		}
		switch {
		case rival >= 0:
			return refuse("The return also fits the unidentified payment %s. First assign that entry with gateway clearing "+
				"confirm. If it does not concern this transfer, assign it to its own, or reverse it by its ID.",
				"退回金额与无法识别的付款 %s 也相符。请先用 gateway clearing confirm 认领该流水；如它与本划款无关，"+
					"请认领到它自己的划款，或按其编号冲正。", b.loose[rival].ID)
		case fitsUnmatchedPart(t, &back) && len(choices) == 0:
			return refuse("The return of %s may belong to a listed part that no matched statement shows. Match that part, "+
				"and reverse again. If it was paid in a batch and has come back, reverse the return's ID, %s, and then the "+
				"transfer if it was confirmed by hand.",
				"退回的 %s 元可能属于已列入清单、但未见于已匹配对账单的部分。请先匹配该部分，再次冲正。"+
					"如该部分是批量支付且已被退回，请按退回流水的编号 %s 冲正；该划款如已手工确认，再冲正该划款。", back.Amount, back.ID)
		case fitsUnmatchedPart(t, &back):
			return refuse("The return of %s may belong to a listed part that no matched statement shows. Ask the bank which "+
				"payment it has returned. If it is that part, match its statement, or else reverse the return's ID, %s, and "+
				"then the transfer if it was confirmed by hand. If it is a matched payment, reverse that entry's ID, or that "+
				"of another with exactly its amount. The candidates are: %s.",
				"退回的 %s 元可能属于已列入清单、但未见于已匹配对账单的部分。请向银行核实退回的是哪一笔。如是该部分，请匹配其对账单，"+
					"或按退回流水的编号 %s 冲正；该划款如已手工确认，再冲正该划款。"+
					"如是已匹配的付款，请按该笔或金额完全相同的付款的编号冲正。候选付款：%s。", back.Amount, back.ID,
				strings.Join(choices, ", "))
		case fitsDifferentPayments(t, &back):
			return refuse("The return of %s fits several payments, each less a fee: %s. Ask the bank which one it has "+
				"returned, and reverse that entry's ID.",
				"退回的 %s 元与多笔付款扣除手续费后的金额相符：%s。请向银行核实退回的是哪一笔，再按该笔流水的编号冲正。",
				back.Amount, strings.Join(choices, ", "))
		}
	}
	return nil
}
