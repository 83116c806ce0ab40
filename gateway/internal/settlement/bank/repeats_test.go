package bank_test

// This file has payments, exports and requests that come twice or together.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestExcessPaysNoPendingOrder: 100.00 was sent twice, and one has come back. 300.00 is still at the bank.
func TestExcessPaysNoPendingOrder(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 100_00)
		w.Owe(w.Day, xiamen, chengdu, 300_00)
		w.Settle(five...)
		first := w.WantList(beijing, "100.00").Payments[0]
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, first.Reference),
			entry("2", chengdu, -100_00, first.Reference), entry("3", chengdu, 100_00, first.Reference)))
		if w.Decide(beijing, "2", admin.AsPayment, first.Reference) != nil {
			w.Must(w.Decide(beijing, "2", admin.AsPayment, first.Order))
		}
		w.Must(w.Decide(beijing, "3", admin.AsReturn, first.Order))
		wantNothingNew(w, beijing, "the payee has 100.00, and 300.00 is pending")
	})
}

// TestRowsOfABatchCountOnce: one export has a batch of 200.00, and another one its two rows.
func TestRowsOfABatchCountOnce(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 200_00, reference)))
		w.WantList(beijing, "200.00")
		w.Must(w.Match(beijing, beijing, entry("1-01", fuzhou, 120_00, reference), entry("1-02", fuzhou, 80_00, reference)))
		wantNothingNew(w, beijing, "the center has received only 200.00")
		w.WantState(beijing, fuzhou, "due 200.00 partial")
	})
}

// TestOneRequestWarnsOfOtherBusiness: the bank has resent a returned order.
func TestOneRequestWarnsOfOtherBusiness(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, reference),
			entry("3", beijing, -400_00, reference)))
		open := w.ReadStatement(fuzhou).Unidentified
		c, err := w.Regions[fuzhou].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{
			{ID: open[0].ID, As: admin.AsReturn, Of: []admin.BankShare{{ID: order}}}, {ID: open[1].ID, As: admin.AsOther},
		})
		w.Must(err)
		shown := summarize(w, c)
		if w.Put(fuzhou, c); !strings.Contains(fmt.Sprint(shown), "WARNING") {
			wantNothingNew(w, fuzhou, "the approver saw no warning")
		}
	})
}

// TestBanksReturnWarnsOfOtherBusiness: the return has the reference and the bank's own account.
func TestBanksReturnWarnsOfOtherBusiness(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", stranger, 400_00, reference)))
		wantText(w, previewReversal(w, w.ReadStatement(fuzhou).Unidentified[0].ID), "WARNING")
	})
}

func returnLessAFee(w *countrytest.Country, reference string) (string, string) {
	order := w.WantList(fuzhou, "400.00").Payments[0].Order
	w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 395_00, reference)))
	id := w.ReadStatement(fuzhou).Unidentified[0].ID
	w.Must(w.Decide(fuzhou, id, admin.AsReturn, order+":5"))
	w.WantList(fuzhou, "400.00")
	return id, order
}

// TestRepeatedReturnChangesNothing: the second order was paid, and confirmed by hand.
func TestRepeatedReturnChangesNothing(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		id, order := returnLessAFee(w, reference)
		w.Confirm(string(fuzhou), string(beijing), w.FindTransfer(fuzhou, beijing))
		w.WantList(fuzhou, "")
		_ = w.Decide(fuzhou, id, admin.AsReturn, order+":5") // It may be rejected.
		w.WantList(fuzhou, "")
	})
}

// TestLowerFeeUndoesNoCancellation: the fee has been ordered again.
func TestLowerFeeUndoesNoCancellation(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		id, order := returnLessAFee(w, reference)
		_ = w.Decide(fuzhou, id, admin.AsReturn, order+":0") // It may be rejected.
		if sum := w.ReadBook(fuzhou).Transfers[0].Book.SumOrdered(); sum > 400_00 {
			wantSomeAlarm(w, fuzhou, sum.String()+" is ordered")
		}
	})
}

// TestOpenBatchStopsACancellationInOneRequest: as two requests, the cancellation is refused.
func TestOpenBatchStopsACancellationInOneRequest(t *testing.T) {
	t.Parallel()
	withThreeOrders(t, func(w *countrytest.Country, list *admin.PaymentList) {
		w.Must(w.Match(beijing, beijing, entry("1", stranger, -900_00, "批量")))
		id := w.ReadStatement(beijing).Unidentified[0].ID
		if c, err := w.Regions[beijing].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{
			{ID: id, As: admin.AsPayment, Of: []admin.BankShare{{ID: list.Payments[0].Order}}},
			{ID: list.Payments[1].Order, As: admin.AsCancel},
		}); err == nil {
			w.Put(beijing, c)
		}
		wantNothingNew(w, beijing, "the open 700.00 is the rest of its list")
	})
}

// TestOtherSortOrderKeepsAReturn: the second export has the newest row first.
func TestOtherSortOrderKeepsAReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		paid, back := entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, reference)
		w.Must(w.Match(fuzhou, fuzhou, paid, back))
		w.Must(w.Match(fuzhou, fuzhou, back, paid))
		w.Must(w.Match(fuzhou, fuzhou, paid, back))
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order))
	})
}

// TestReturnWithoutAReferenceAfterTheConfirmation: the return has the bank's account, or lacks a fee.
func TestReturnWithoutAReferenceAfterTheConfirmation(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"bank", "fee"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			withDebt(t, func(w *countrytest.Country, reference string) {
				w.WantList(fuzhou, "400.00")
				w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
				w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
				w.Work(five...)
				w.Must(w.Match(fuzhou, fuzhou, map[string]bankfile.Entry{
					"bank": entry("2", stranger, 400_00, "退汇"), "fee": entry("2", beijing, 395_00, "退汇"),
				}[kind]))
				countrytest.PassTime(2 * bank.PayWithin)
				wantSomeAlarm(w, fuzhou, "the payment has come back")
			})
		})
	}
}

// TestMembersMoneyIsNoReturn: Fuzhou has no transfer with Xiamen.
func TestMembersMoneyIsNoReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", xiamen, 400_00, "往来款")))
		tryReversal(w, fuzhou, reference)
		wantNothingNew(w, fuzhou, "the credit is Xiamen's")
	})
}

// TestOldOpenFundingIsNoReturn: release 0.4.0 has left funding without a reference open.
func TestOldOpenFundingIsNoReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		today, account := date.Of(time.Now()), countrytest.AccountOf(beijing)
		w.Put(fuzhou, &ledger.Instruct{Instructions: []ledger.Instruction{
			{Transfer: reference, Amount: 400_00, Last: 400_00, Payee: beijing, Account: account},
		}})
		w.Put(fuzhou, &ledger.BookBank{Kind: ledger.BookMatch, Entries: []ledger.BankEntry{
			{ID: "b-1", Serial: "1", Day: today, Incoming: true, Amount: 400_00, Account: countrytest.AccountOf(stranger)},
			{ID: "b-2", Serial: "2", Day: today, Amount: 400_00, Account: account, Remark: reference, Transfer: reference},
		}, Transfers: []ledger.BankTransfer{{Reference: reference, Entries: []string{"b-2"}}}})
		tryReversal(w, fuzhou, reference)
		wantNothingNew(w, fuzhou, "the funding precedes the debit")
	})
}

// TestSameStatementAddsNothing: of two equal fees, only the second concerns clearing.
func TestSameStatementAddsNothing(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		for range 2 {
			w.Must(w.Match(fuzhou, fuzhou, entry("1", stranger, -5_00, "手续费"), entry("1", stranger, -5_00, reference[:17])))
			wantOpen(w, fuzhou, "1 no_reference")
		}
	})
}

// TestCopyOfAnOverorderedTransfer: the first part was sent twice, so the second order is too large.
func TestCopyOfAnOverorderedTransfer(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 100_00)
		w.Owe(w.Day, xiamen, chengdu, 300_00)
		w.Settle(five...)
		first := w.WantList(beijing, "100.00").Payments[0]
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, first.Reference),
			entry("2", chengdu, -100_00, first.Reference)))
		if w.Decide(beijing, "2", admin.AsPayment, first.Reference) != nil {
			w.Must(w.Decide(beijing, "2", admin.AsPayment, first.Order))
		}
		if list := w.TakeList(beijing); len(list.Payments) > 0 {
			w.T.Errorf("200.00 of 400.00 is paid, and the copy has %s", list.Total)
		}
	})
}

// TestCopyAfterAnEarlyPart: 100.00 was paid on the day before the list.
func TestCopyAfterAnEarlyPart(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		early := entry("1", beijing, -100_00, reference)
		countrytest.PassTime(24 * time.Hour)
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, early))
		w.Must(w.Decide(fuzhou, "1", admin.AsPayment, reference))
		if list := w.TakeList(fuzhou); len(list.Payments) > 0 {
			w.T.Errorf("100.00 of 400.00 is paid, and the copy has %s", list.Total)
		}
	})
}

// TestResentThroughTheBanksAccount: the second debit has neither the reference nor the payee's account.
func TestResentThroughTheBanksAccount(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", stranger, 400_00, "退汇"),
			entry("3", stranger, -400_00, "重汇")))
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order))
		wantNothingNew(w, fuzhou, "the matched statement shows the resent debit")
	})
}
