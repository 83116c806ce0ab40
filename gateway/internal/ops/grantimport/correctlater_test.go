package grantimport_test

// This file corrects imports after top-ups, revocations and restores, and with files that must not be trusted.

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
)

func quotaUsed(amount string) func(*admin.GrantRow) {
	return func(r *admin.GrantRow) { r.QuotaUsed = amount }
}

func (w *world) exportWithoutID() admin.GrantRow {
	w.t.Helper()
	w.wait(time.Second)
	rows, _ := readText(w.t, grantimport.File{Correct: true}, w.export())
	rows[0].GrantID = ""
	return rows[0]
}

// TestOutdatedExportIsNoCorrection, because it would repeat a top-up or a payment.
func TestOutdatedExportIsNoCorrection(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.child, wallet("500.00")))
		_, _, err := w.home.Service.CreateTopUp(w.t.Context(), w.newKey(), id, 50_00)
		w.must(err)
		toppedUp := w.exportWithoutID()
		w.wantPaid(w.child, "80.00", "80.00")
		paid := w.exportWithoutID()
		w.wantPaid(w.child, "10.00", "10.00")
		own := paid // A grant that was made in the gateway has its ID as the reference.
		own.ConsentReference, own.Status = id, "revoked"
		for _, row := range []admin.GrantRow{toppedUp, paid, own} {
			w.wantCorrection("rejected invalid_request", "", row)
		}
	})
}

// TestPartialCorrectionCreatesNoGrant: a rejected wallet must not become a grant without a limit.
func TestPartialCorrectionCreatesNoGrant(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("rejected balance_insufficient", newRow(w.payer, w.child, wallet("30000.00")))
		rows, _ := readText(w.t, grantimport.File{Correct: true, AsOf: "2000-03-10"},
			header+",used_year\n张建国,"+w.payer.IDNumber+",张小雨,"+w.child.IDNumber+",parent,CN-7,1999-05-01,90.00\n")
		w.wantCorrection("rejected invalid_request", "", rows[0])
		w.wantCorrection("imported", "", newRow(w.payer, w.child, wallet("300.00")))
	})
}

// TestRevokedWalletIsCorrected: what it has spent counts in the quota, and is compared with the right remainder.
func TestRevokedWalletIsCorrected(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, wallet("500.00")))
		w.wantPaid(w.mother, "400.00", "400.00")
		w.revoke(id)
		w.wantCorrection("corrected", "", newRow(w.payer, w.mother, wallet("500.00"), quotaUsed("500.00")))
		w.wantAccount(w.payer, "balance 9600.00, held 0.00, quota 400.00")
		w.wantCorrection("corrected", "wallet_left 300.00", newRow(w.payer, w.mother, wallet("100.00")))
		w.wantAccount(w.payer, "balance 9600.00, held 0.00, quota 300.00")
		w.wait(time.Minute)
		w.put(&ledger.CutPayments{No: 1, Age: time.Second})
		w.wantCorrection("rejected not_supported", "", newRow(w.payer, w.mother, wallet("200.00")))
		w.wantCorrection("corrected", "status 400.00", newRow(w.payer, w.mother, usedInYear("5.00"), revoked))
	})
}

// TestRemainderOfAnEmptyWalletIsSpentLast, after a top-up that came before the correction.
func TestRemainderOfAnEmptyWalletIsSpentLast(t *testing.T) {
	inBothStores(t, func(w *world) {
		id := w.wantImport("imported", newRow(w.payer, w.mother, wallet("0.00")))
		_, _, err := w.home.Service.CreateTopUp(w.t.Context(), w.newKey(), id, 200_00)
		w.must(err)
		w.wait(time.Second)
		w.wantCorrection("corrected", "", newRow(w.payer, w.mother, wallet("500.00")))
		w.wantPaid(w.mother, "300.00", "300.00")
		w.revoke(id)
		w.wantAccount(w.payer, "balance 9700.00, held 0.00, quota 200.00")
	})
}

// TestSpentWalletMoneyLeavesTheQuota when a correction takes the remainder out of it, and never counts twice.
func TestSpentWalletMoneyLeavesTheQuota(t *testing.T) {
	inBothStores(t, func(w *world) {
		counted := newRow(w.payer, w.mother, wallet("500.00"), quotaUsed("500.00"))
		w.wantImport("imported", counted)
		w.wantPaid(w.mother, "100.00", "100.00")
		w.wantCorrection("corrected", "", newRow(w.payer, w.mother, wallet("500.00")))
		w.wantAccount(w.payer, "balance 9900.00, held 400.00, quota 0.00")
		w.wantCorrection("corrected", "", counted)
		w.wantAccount(w.payer, "balance 9900.00, held 400.00, quota 500.00")
	})
}

// TestReleasedMoneyStaysOutsideTheQuota: the hold was open during the correction. Another grant has used 700.00.
func TestReleasedMoneyStaysOutsideTheQuota(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported,imported",
			newRow(w.payer, w.mother, wallet("500.00"), quotaUsed("500.00")), newRow(w.payer, w.child, usedInYear("700.00")))
		open, err := w.Regions[shanghai].MakePayment(w.t.Context(), w.mother, "open", "400.00")
		w.must(err)
		right := newRow(w.payer, w.mother, wallet("500.00"), quotaUsed("150.00"))
		w.wantCorrection("corrected", "", right)
		w.wantAccount(w.payer, "balance 10000.00, held 500.00, quota 850.00")
		_, _, err = w.Regions[shanghai].Service.Cancel(w.t.Context(), w.newKey(), open.PaymentID)
		w.must(err)
		w.wantAccount(w.payer, "balance 10000.00, held 500.00, quota 850.00")
		w.wantPaid(w.mother, "800.00", "500.00")
		w.wantAccount(w.payer, "balance 9500.00, held 0.00, quota 850.00")
	})
}

// TestLostDecreaseAppliesOnce, although only the core system remembers it and a local payment.
func TestLostDecreaseAppliesOnce(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported", newRow(w.payer, w.child, wallet("900.00")))
		backup, right := w.home.Group.Backup(), newRow(w.payer, w.child, wallet("500.00"))
		w.wantCorrection("corrected", "", right)
		want := "500.00"
		if w.core != nil {
			_, err := w.home.MakePayment(w.t.Context(), w.child, "local", "300.00", func(r *client.PaymentRequest) {
				r.Confirm, r.DecideWithinSeconds, r.Purpose = client.ConfirmAuto, nil, "inpatient"
			})
			w.must(err)
			w.wantAccount(w.payer, "balance 9700.00, held 200.00, quota 0.00")
			want = "200.00"
		}
		w.restore(func() error {
			return w.Restore(w.t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{})))
		})
		w.wantCorrection("corrected", "", right)
		w.wantPaid(w.child, "800.00", want)
	})
}

// TestCorrectedPersonDoublesNoGrant: the wrong row must end before the right one is imported.
func TestCorrectedPersonDoublesNoGrant(t *testing.T) {
	inBothStores(t, func(w *world) {
		wrong, right := newRow(w.payer, w.child, wallet("200.00")), newRow(w.payer, w.mother, wallet("200.00"))
		right.ConsentReference = wrong.ConsentReference
		w.wantImport("imported", wrong)
		w.wantCorrection("rejected conflict", "", right)
		revoked(&wrong)
		w.wantCorrection("corrected", "", wrong)
		w.wantCorrection("imported", "", right)
		w.wantAccount(w.payer, "balance 10000.00, held 200.00, quota 0.00")
	})
}

// TestLostImportWithoutABackingHoldPaysOnce: the wallet is spent while the core system has not held its
// money yet, so that system shows only the payment. An import or a correction may have brought that money.
func TestLostImportWithoutABackingHoldPaysOnce(t *testing.T) {
	t.Parallel()
	for _, isCorrection := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, true, nil)
			row := newRow(w.payer, w.child, wallet("300.00"))
			send, unheld, held := func(want string) { w.wantImport(want, row) }, "waiting core_unavailable", "imported"
			if isCorrection {
				w.wantImport("imported", newRow(w.payer, w.child, wallet("0.00")))
				send, unheld, held = func(want string) { w.wantCorrection(want, "", row) }, "corrected", "corrected"
			}
			backup := w.home.Group.Backup()
			w.rejectsBacking.Store(true)
			send(unheld)
			p, err := w.home.MakePayment(t.Context(), w.child, "local", "300.00", func(r *client.PaymentRequest) {
				r.Confirm, r.DecideWithinSeconds, r.Purpose = client.ConfirmAuto, nil, "inpatient"
			})
			if err != nil || p.Captured != "300.00" {
				t.Fatalf("%+v, %v", p, err)
			}
			w.rejectsBacking.Store(false)
			w.restore(func() error {
				return w.Restore(t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{})))
			})
			send(held)
			w.wantPaid(w.child, "200.00", "0.00")
		})
	}
}
