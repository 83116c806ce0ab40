package bank_test

// This file has the copies of payment lists, which an office may pay although it must not.

import (
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/simtest/countrytest"
)

func planCancellation(w *countrytest.Country, order string) *ledger.BookBank {
	c, err := w.Regions[fuzhou].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{{ID: order, As: admin.AsCancel}})
	w.Must(err)
	return c
}

// returnFirstOrder matches the debit of Fuzhou's first order, and decides its return.
func returnFirstOrder(w *countrytest.Country, reference string) {
	w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, "退汇"+reference)))
	w.Must(w.Decide(fuzhou, "2", admin.AsReturn, reference+"-1"))
}

// TestCopyRepaysNoReturn: the bank has returned the payment, and the clerk pays a copy before she matches.
func TestCopyRepaysNoReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		wantText(w, bank.MakeListTable(w.WantList(fuzhou, "400.00 copy")).Rows[1][0], "never use it to repay a return", "退汇")
		returnFirstOrder(w, reference)
		wantText(w, w.WantList(fuzhou, "").LeftOut, "paid from a copy", reference+"-0")
		shown := summarize(w, planCancellation(w, reference+"-0"))
		wantText(w, shown.Title, "confirm that no copy was paid, and pay again ¥400.00", "确认副本未付")
		wantText(w, shown.Irreversible, "By approving, you confirm that no copy")
		w.Must(w.Match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference)))
		wantText(w, w.Decide(fuzhou, reference+"-0", admin.AsCancel), "may have paid")
		w.Must(w.Decide(fuzhou, "3", admin.AsPayment, reference))
		w.WantState(fuzhou, beijing, "paid 400.00")
		w.WantList(fuzhou, "")
	})
}

// TestCopyStopsAWaitingRequest: its approver has not been told of the copy. The copy also outlives its order.
func TestCopyStopsAWaitingRequest(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		waiting := planCancellation(w, order)
		wantText(w, summarize(w, waiting).Title, "cancel orders of ¥400.00")
		w.WantList(fuzhou, "400.00 copy")
		wantText(w, w.Try(fuzhou, waiting), "in the meantime")
		again := planCancellation(w, order)
		wantText(w, summarize(w, again).Title, "confirm that no copy was paid")
		w.Put(fuzhou, again)
		order = w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, reference)))
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order))
		w.WantList(fuzhou, "")
	})
}

// TestRestoreMayLoseACopy: the backup has the list, but not its copy.
func TestRestoreMayLoseACopy(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		backup := w.Regions[fuzhou].Group.Backup()
		w.WantList(fuzhou, "400.00 copy")
		w.Restore(fuzhou, backup)
		returnFirstOrder(w, reference)
		w.WantList(fuzhou, "")
		wantText(w, summarize(w, planCancellation(w, reference+"-0")).Title, "confirm that no copy was paid")
	})
}

// TestUnrecordedCopyIsAssumed: release 0.5.0 has stored no copies, so any of its lists may have a copy.
func TestUnrecordedCopyIsAssumed(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		startAtFormat(w, ledger.FormatBills-1)
		reference := w.WantList(fuzhou, "400.00").Payments[0].Reference
		returnFirstOrder(w, reference)
		if x := w.ReadBook(fuzhou).Transfers[0]; x.Book.Orders[0].Prints != 0 || x.Entries[1].Own+x.Entries[1].Label != "" {
			w.T.Errorf("the records are not those of release 0.5.0: %+v", x)
		}
		w.Put(fuzhou, &ledger.Upgrade{Format: ledger.FormatNewest})
		w.WantList(fuzhou, "")
		w.Put(fuzhou, planCancellation(w, reference+"-0"))
		w.WantList(fuzhou, "400.00")
	})
}
