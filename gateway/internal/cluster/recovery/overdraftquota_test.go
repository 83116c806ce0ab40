//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// importOldWallet imports a wallet with 200.00 of last year's money, and optionally corrects its annual limit.
func importOldWallet(w *restoretest.LostRegion, corrected bool, before ...func(*admin.GrantRow, string)) string {
	passTime(time.Second)
	w.Skipped.Add(int64(72 * time.Hour))
	passTime(time.Minute)
	row := admin.GrantRow{
		Payer: w.Father.Person, Beneficiary: w.Niece.Person, Relation: "child", Channel: "counter",
		Funding: client.FundingVirtualLimit, WalletLeft: "200.00", QuotaUsed: "0.00", ConsentReference: "CN-7",
		Status: "active", ValidFrom: "1999-05-01", AsOf: date.Of(time.Now()).AddDays(1).String(),
	}
	send := func(o grantimport.Order, want string) admin.GrantResult {
		o.Rows = []admin.GrantRow{row}
		out, err := grantimport.Import(w.T.Context(), w.Regions[beijing].Service.Service, &o)
		w.Must(err)
		if r := out.Results[0]; want != "" && r.State != want {
			w.T.Fatalf("%+v %+v", r, r.Reason)
		}
		return out.Results[0]
	}
	w.Put(beijing, &ledger.ApproveImport{ID: "i", Parts: make([]ledger.ImportPart, 1)})
	id := send(grantimport.Order{ImportID: "i"}, "imported").GrantID
	passTime(5 * time.Second)
	if corrected {
		row.AnnualLimit = "5000.00"
		for _, f := range before {
			f(&row, id)
		}
		planned := send(grantimport.Order{Correct: true}, "").Planned
		w.Put(beijing, &ledger.ApproveImport{
			ID: "c", Parts: make([]ledger.ImportPart, 1), IsCorrection: true, Correction: new(ledger.ReviewedCorrection),
		})
		send(grantimport.Order{ImportID: "c", Correct: true, Changes: []admin.GrantChange{*planned}}, "corrected")
		passTime(5 * time.Second)
	}
	if len(before) == 0 {
		putFirst(w, w.Niece, id)
	}
	return id
}

// TestLostTopUpOfImportedWallet is TestLostTopUpCountsInItsYear for an imported wallet.
func TestLostTopUpOfImportedWallet(t *testing.T) {
	t.Parallel()
	for name, corrected := range map[string]bool{"imported": false, "corrected": true} {
		for _, early := range []money.Amount{0, 40_00, 100_00, 250_00} {
			t.Run(name+"-"+early.String(), func(t *testing.T) {
				withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
					id := importOldWallet(w, corrected)
					topUp := func() {
						key := regiontest.RequestKey("more")
						_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), key, id, 120_00)
						w.Must(err)
					}
					w.TakeBackup()
					topUp()
					paid := w.Pay(shanghai, w.Niece, "lost", "300.00")
					w.RecoverFully()
					if early > 0 {
						w.WantRefunded(shanghai, paid, "early", early)
					}
					topUp()
					wantQuota(w, id, "after the top-up", 120_00)
					w.WantRefunded(shanghai, paid, "back", 300_00-early)
					wantLeft(w, id, "320.00")
					w.WantSpent(beijing, 0, 320_00)
					wantQuota(w, id, "after the refund", 120_00)
				}, restoretest.InBook, restoretest.InCoreWithNotes)
			})
		}
	}
}

// suspendRefunds reports the grant's refunds as closed, as a core repair does.
func suspendRefunds(w *restoretest.LostRegion, paid string) {
	p, err := w.Regions[shanghai].Service.Payment(w.T.Context(), paid)
	w.Must(err)
	var keys []string
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		list, err := v.ReturnsOf(p.Legs[0].HoldID)
		for _, r := range list {
			keys = append(keys, r.Key())
		}
		return err
	}))
	if len(keys) != 1 {
		w.T.Fatal(keys)
	}
	w.Put(beijing, &ledger.RepairCore{})
	revision := w.Regions[beijing].Ledger.InForce().CoreLoss.Revision
	w.Put(beijing, &ledger.ReportRepair{Revision: revision, Closed: keys, Done: true})
	passTime(time.Minute)
}

func wantQuota(w *restoretest.LostRegion, id, when string, want money.Amount) {
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		g, err := v.Grant(id)
		w.Must(err)
		used, err := v.UsedYear(string(g.Payer), 2000)
		if used != want {
			w.T.Errorf("%s quota %s, want %s; %+v", when, used, want, g.Reserve)
		}
		return err
	}))
}

// TestSuspendedRefundUsesNoNewQuota: the wallet has only last year's money, and everything is refunded.
func TestSuspendedRefundUsesNoNewQuota(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		var paid string
		id := importOldWallet(w, true, func(r *admin.GrantRow, id string) {
			putFirst(w, w.Niece, id)
			paid = w.Pay(shanghai, w.Niece, "paid", "200.00")
			r.WalletLeft = "100.00"
		})
		w.WantRefunded(shanghai, paid, "first", 50_00)
		suspendRefunds(w, paid)
		w.WantRefunded(shanghai, paid, "rest", 150_00)
		wantQuota(w, id, "at the end", 0)
	}, restoretest.InCoreWithNotes)
}

// TestSuspendedRefundFreesNoQuota: this year's top-up of 100.00 is still spent, and nothing repeats it.
func TestSuspendedRefundFreesNoQuota(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id := importOldWallet(w, false)
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 100_00)
		w.Must(err)
		paid := w.Pay(shanghai, w.Niece, "paid", "300.00")
		w.WantRefunded(shanghai, paid, "first", 50_00)
		w.Pay(shanghai, w.Niece, "second", "50.00")
		suspendRefunds(w, paid)
		wantQuota(w, id, "after the suspension", 100_00)
		w.WantRefunded(shanghai, paid, "next", 50_00)
		wantQuota(w, id, "at the end", 100_00)
	}, restoretest.InCoreWithNotes)
}
