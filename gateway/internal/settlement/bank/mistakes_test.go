package bank_test

// This file has statements and decisions that could mislead a finance office.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

func wantSomeAlarm(w *countrytest.Country, at federation.Region, why string) {
	w.T.Helper()
	if len(w.ReadBook(at).ListAlarms(time.Now())) == 0 {
		w.T.Errorf("%s has no alarm, but %s", at, why)
	}
}

func wantNothingNew(w *countrytest.Country, at federation.Region, why string) {
	w.T.Helper()
	if list := w.TakeList(at); !list.Copy && len(list.Payments) > 0 {
		w.T.Errorf("%s is ordered, but %s", list.Total, why)
	}
}

func tryReversal(w *countrytest.Country, at federation.Region, id string) {
	if c, err := w.Regions[at].Bank().PlanReversal(w.T.Context(), id); err == nil {
		w.Put(at, c)
	}
}

func withThreeOrders(t *testing.T, test func(*countrytest.Country, *admin.PaymentList)) {
	t.Helper()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, fuzhou, 200_00)
		w.Owe(w.Day, beijing, xiamen, 300_00)
		w.Owe(w.Day, beijing, chengdu, 400_00)
		w.Settle(five...)
		test(w, w.WantList(beijing, "200.00 300.00 400.00"))
	})
}

// TestSecondPaymentWithoutARemark: the bank drops remarks, and executes a canceled order late.
func TestSecondPaymentWithoutARemark(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Decide(fuzhou, w.WantList(fuzhou, "400.00").Payments[0].Order, admin.AsCancel))
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, "")))
		w.Must(w.Decide(fuzhou, "1", admin.AsPayment, reference))
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, "")))
		w.Must(w.Decide(beijing, "1", admin.AsPayment, reference))
		w.Work(five...)
		w.Must(w.Match(fuzhou, fuzhou, entry("2", beijing, -400_00, "")))
		w.Must(w.Match(beijing, beijing, entry("2", fuzhou, 400_00, "")))
		wantSomeAlarm(w, beijing, "it has 800.00 of 400.00")
		wantSomeAlarm(w, fuzhou, "it has paid 800.00 of 400.00")
	})
}

// TestReturnAfterTheConfirmation: the payee confirms by hand, and the money comes back.
func TestReturnAfterTheConfirmation(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
		w.Work(five...)
		w.Must(w.Match(fuzhou, fuzhou, entry("2", beijing, 400_00, "退汇 户名不符")))
		countrytest.PassTime(2 * bank.PayWithin)
		wantSomeAlarm(w, fuzhou, "all 400.00 has come back from the payee's account")
	})
}

// TestShareOfABatchIsRepeated: one export has the batch, and another one its rows.
func TestShareOfABatchIsRepeated(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 650_00, reference)))
		w.Must(w.Decide(beijing, "1", admin.AsPayment, reference+":200"))
		w.Must(w.Decide(beijing, "1", admin.AsOther))
		w.WantList(beijing, "200.00")
		w.Must(w.Match(beijing, beijing, entry("1-01", fuzhou, 200_00, reference)))
		wantNothingNew(w, beijing, "the center has received only 200.00")
		w.WantState(beijing, fuzhou, "due 200.00 partial")
	})
}

// TestOpenBatchStopsACancellation: the match has kept the debit because it has the list's total.
func TestOpenBatchStopsACancellation(t *testing.T) {
	t.Parallel()
	withThreeOrders(t, func(w *countrytest.Country, list *admin.PaymentList) {
		w.Must(w.Match(beijing, beijing, entry("1", stranger, -900_00, "批量")))
		wantOpen(w, beijing, "1 no_reference")
		if again := w.TakeList(beijing); len(again.Payments) > 0 {
			w.T.Errorf("%s is reprinted as unpaid, with the notes %v", again.Total, again.LeftOut)
		}
		tryReversal(w, beijing, list.Payments[0].Reference)
		wantNothingNew(w, beijing, "an open debit has the total of its list")
	})
}

// TestListNumberSkipsACanceledOrder: the bank rejects one row. The larger batch has other business too.
func TestListNumberSkipsACanceledOrder(t *testing.T) {
	t.Parallel()
	for _, debit := range []money.Amount{700_00, 5000_00} {
		t.Run(debit.String(), func(t *testing.T) {
			t.Parallel()
			withThreeOrders(t, func(w *countrytest.Country, list *admin.PaymentList) {
				w.Must(w.Decide(beijing, list.Payments[0].Order, admin.AsCancel))
				s := countrytest.NewStatement(beijing, entry("1", stranger, -debit, "批量"))
				c, err := w.Regions[beijing].Bank().PlanMatch(w.T.Context(), s, 2)
				w.Must(err)
				w.Put(beijing, c)
				w.Must(w.Decide(beijing, "1", admin.AsPayment, list.Number))
				w.WantState(beijing, fuzhou, "due 0.00")
			})
		})
	}
}

// TestEarlierCreditIsNoReturn: only the second, overlapping statement stores the funding.
func TestEarlierCreditIsNoReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		for range 2 {
			w.Must(w.Match(fuzhou, fuzhou, entry("1", stranger, 400_00, "财政拨款"), entry("2", beijing, -400_00, reference)))
		}
		tryReversal(w, fuzhou, reference)
		wantNothingNew(w, fuzhou, "the credit precedes the debit")
	})
}

// TestOldFundingIsNoReturn: release 0.4.0 has counted funding as a return.
func TestOldFundingIsNoReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Put(fuzhou, &ledger.Instruct{Instructions: []ledger.Instruction{
			{Transfer: reference, Amount: 400_00, Last: 400_00, Payee: beijing, Account: countrytest.AccountOf(beijing)},
		}})
		old := func(serial string, other federation.Region) ledger.BankEntry {
			return ledger.BankEntry{
				ID: "b-" + serial, Serial: serial, Day: date.Of(time.Now()), Incoming: other == stranger, Amount: 400_00,
				Account: countrytest.AccountOf(other), Remark: reference, Transfer: reference,
			}
		}
		w.Put(fuzhou, &ledger.BookBank{
			Kind: ledger.BookMatch, Entries: []ledger.BankEntry{old("1", stranger), old("2", beijing)},
			Transfers: []ledger.BankTransfer{{Reference: reference, Entries: []string{"b-1", "b-2"}}},
		})
		tryReversal(w, fuzhou, reference)
		wantNothingNew(w, fuzhou, "the funding precedes the debit")
	})
}

// TestAnotherMembersMoneyIsNoReturn: Fuzhou pays twice, with its own reference.
func TestAnotherMembersMoneyIsNoReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		onward := w.WantList(beijing, "400.00").Payments[0].Reference
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -400_00, onward), entry("3", fuzhou, 400_00, reference)))
		tryReversal(w, beijing, onward)
		wantNothingNew(w, beijing, "Chengdu has its money")
	})
}

// TestOtherBusinessWarnsOfAHeldTransfer: the bank has resent a returned order.
func TestOtherBusinessWarnsOfAHeldTransfer(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, reference),
			entry("3", beijing, -400_00, reference)))
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order))
		w.WantList(fuzhou, "")
		id := w.ReadStatement(fuzhou).Unidentified[0].ID
		shown := fmt.Sprint(previewReversal(w, id))
		w.Reverse(fuzhou, id)
		if w.WantList(fuzhou, "400.00"); !strings.Contains(shown, reference) {
			w.T.Errorf("400.00 is ordered again, and the approver saw only %s", shown)
		}
	})
}

// TestWrongFeeCanBeCorrected: operators stated no fee, but the bank has kept 5.00.
func TestWrongFeeCanBeCorrected(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 395_00, reference)))
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order+":0"))
		w.WantList(fuzhou, "395.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("3", beijing, -395_00, reference)))
		entries := w.FindTransfer(fuzhou, beijing).Entries
		w.Must(w.Decide(fuzhou, entries[1].ID, admin.AsReturn, order+":5"))
		w.WantList(fuzhou, "5.00")
	})
}

// TestEqualFeesRejectNoStatement: a batch has one serial, and each fee has a cut reference.
func TestEqualFeesRejectNoStatement(t *testing.T) {
	t.Parallel()
	withThreeOrders(t, func(w *countrytest.Country, list *admin.PaymentList) {
		var rows []bankfile.Entry
		for _, p := range list.Payments {
			paid := entry("1", federation.Region(p.Payee), -w.ParseAmount(p.Amount), p.Reference)
			fee := bankfile.Entry{Serial: "1", Day: paid.Day, Amount: 5_00, Remark: "手续费 " + p.Reference[:17]}
			rows = append(rows, paid, fee)
		}
		w.Must(w.Match(beijing, beijing, rows...))
	})
}

// TestDebitOfACanceledOrderStopsTheNextOne: operators can still stop the second order at the bank.
func TestDebitOfACanceledOrderStopsTheNextOne(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		debit := entry("1", beijing, -400_00, reference)
		w.Must(w.Decide(fuzhou, w.WantList(fuzhou, "400.00").Payments[0].Order, admin.AsCancel))
		countrytest.PassTime(48 * time.Hour)
		second := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, debit))
		wantOpen(w, fuzhou, "1 before_order")
		w.Must(w.Decide(fuzhou, "1", admin.AsPayment, reference))
		w.WantAlarms(fuzhou, ledger.AlarmBankDiffers)
		wantText(w, clearing.FindNextStep(w.ReadStatement(fuzhou)), "Stop the unpaid one")
		w.Must(w.Decide(fuzhou, second, admin.AsCancel))
		w.WantAlarms(fuzhou)
		w.WantList(fuzhou, "")
	})
}

// TestCancellationNamesADismissedDebit: operators have reversed a real payment twice.
func TestCancellationNamesADismissedDebit(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		id := w.FindTransfer(fuzhou, beijing).Entries[0].ID
		w.Reverse(fuzhou, id)
		w.Reverse(fuzhou, id)
		wantText(w, w.WantList(fuzhou, "").LeftOut, "has no list")
		wantText(w, previewReversal(w, reference), `WARNING: the entry "1", which counts as other business`)
	})
}
