package grantimport_test

// This file checks what the old system has paid: it counts once, whatever becomes of its row.

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/simtest/regiontest"
)

func usedInYear(amount string) func(*admin.GrantRow) {
	return func(r *admin.GrantRow) { r.UsedYear = amount }
}

// TestWaitingRowStillUsesTheQuota: the payer has 100.00 of the quota left, whichever of the rows has to wait.
func TestWaitingRowStillUsesTheQuota(t *testing.T) {
	inBothStores(t, func(w *world) {
		lane := federation.Lane{From: beijing, To: shanghai}
		rows := []admin.GrantRow{newRow(w.payer, w.mother, usedInYear("5900.00")), newRow(w.payer, w.child)}
		w.Bus.Cut(lane)
		w.sendFile(rows...)
		w.Bus.Mend(lane)
		time.Sleep(time.Minute)
		_, err := w.Regions[shanghai].MakePayment(w.t.Context(), w.child, "visit", "5000.00", func(r *client.PaymentRequest) {
			r.Confirm, r.DecideWithinSeconds, r.Purpose = client.ConfirmAuto, nil, "inpatient"
		})
		w.must(err)
		time.Sleep(time.Second)
		w.sendFile(rows...)
		w.wantAccount(w.payer, "balance 9900.00, held 0.00, quota 6000.00")
	})
}

// TestEndedRowKeepsItsPaidYear: the binding paid for 2001 and then ended. A new mandate must not pay it again.
func TestEndedRowKeepsItsPaidYear(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("ended", newRow(w.payer, w.mother, func(r *admin.GrantRow) {
			r.Status, r.Premiums = "revoked", []admin.GrantPremium{{Purpose: "resident_premium", PaidYear: 2001}}
		}))
		id, err := w.home.MakeGrant(w.t.Context(), w.second, w.mother)
		w.must(err)
		_, _, err = w.home.Service.CreateMandate(w.t.Context(), w.newKey(), id,
			client.MandateRequest{Purpose: "resident_premium"})
		w.must(err)
		w.passUntil("2000-10-15")
		w.passUntil("2000-10-16")
		w.wantAccount(w.second, "balance 10000.00, held 0.00, quota 0.00")
	})
}

// TestCorrectedRowUsesTheQuotaOnce: a rejected row is set to ended, and is corrected later.
func TestCorrectedRowUsesTheQuotaOnce(t *testing.T) {
	inBothStores(t, func(w *world) {
		row := newRow(w.payer, regiontest.NewResident("310000", w.mother.Name, 8), usedInYear("2500.00"))
		w.wantImport("rejected identity_mismatch", row)
		row.Status = "ended"
		w.wantImport("ended", row)
		w.sendFile(newRow(w.payer, w.mother, usedInYear("2500.00")))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 2500.00")
	})
}

// TestEndedRowCanBeRaised: the first file had too little spending.
func TestEndedRowCanBeRaised(t *testing.T) {
	inBothStores(t, func(w *world) {
		for _, used := range []string{"100.00", "1000.00", "100.00", "1000.00"} {
			w.wantImport("ended", newRow(w.payer, w.mother, usedInYear(used), func(r *admin.GrantRow) { r.Status = "ended" }))
		}
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 1000.00")
	})
}

// TestOtherReferenceUsesTheQuotaOnce: a spreadsheet program has removed the leading zeros in the corrected file.
func TestOtherReferenceUsesTheQuotaOnce(t *testing.T) {
	inBothStores(t, func(w *world) {
		for _, reference := range []string{"000123", "123"} {
			w.sendFile(newRow(w.payer, w.mother, usedInYear("2500.00"), func(r *admin.GrantRow) {
				r.Status, r.ConsentReference = "ended", reference
			}))
		}
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 2500.00")
	})
}

// TestExpiredWalletReturnsToItsQuota: the binding expires between the export and the import, with 500.00 unspent.
func TestExpiredWalletReturnsToItsQuota(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("ended", newRow(w.payer, w.mother, wallet("500.00"), func(r *admin.GrantRow) {
			r.UsedYear, r.QuotaUsed, r.ValidUntil = "200.00", "700.00", "2000-03-09"
		}))
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 200.00")
	})
}

// TestSpentQuotaStaysSpent: since July 1 the binding has paid 5,950.00, of which 100.00 in this calendar year. Its
// remainder is older, so revoking the wallet frees nothing.
func TestSpentQuotaStaysSpent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, true, func(code federation.Region, r *policy.Rules) {
			if code == beijing {
				r.YearStarts = 701
			}
		})
		w.revoke(w.wantImport("imported,imported", newRow(w.payer, w.mother, wallet("800.00"), usedInYear("100.00"),
			func(r *admin.GrantRow) { r.QuotaUsed = "5950.00" }),
			newRow(w.payer, w.child, func(r *admin.GrantRow) { r.QuotaUsed = "0.00" })))
		time.Sleep(time.Second)
		w.wantPaid(w.child, "900.00", "50.00")
	})
}

// TestPaidYearHoldsForEveryRegion: the beneficiary's own home has imported the paid year, on a row without a mandate.
func TestPaidYearHoldsForEveryRegion(t *testing.T) {
	inBothStores(t, func(w *world) {
		uncle, there := regiontest.NewEmployee("310000", "张建民", 5, 10_000_00), w.Regions[shanghai]
		uncle.Facts.Year = 2000
		w.must(there.OpenAccounts(w.t.Context(), uncle))
		w.wantImport("imported", newRow(w.payer, w.child, func(r *admin.GrantRow) {
			r.Premiums = []admin.GrantPremium{{Purpose: "resident_premium", PaidYear: 2001}}
		}))
		id, err := there.MakeGrant(w.t.Context(), uncle, w.child)
		w.must(err)
		_, _, err = there.Service.CreateMandate(w.t.Context(), w.newKey(), id,
			client.MandateRequest{Purpose: "resident_premium"})
		w.must(err)
		w.passUntil("2000-10-15")
		w.passUntil("2000-10-16")
		_, facts, err := there.Exchange.PersonFacts(w.t.Context(), uncle.Identity())
		if w.must(err); facts.Balance != 10_000_00 {
			w.t.Errorf("the premium of 2001 was paid again, and the balance is %s", facts.Balance)
		}
	})
}

// TestRowsOfOneConsentAddUp, within one file and across files, and another reference counts nothing again.
func TestRowsOfOneConsentAddUp(t *testing.T) {
	inBothStores(t, func(w *world) {
		mother, child := newRow(w.payer, w.mother, usedInYear("400.00")), newRow(w.payer, w.child, usedInYear("400.00"))
		wrong := mother
		wrong.Beneficiary.Name = "王秀兰"
		for range 2 {
			w.sendFile(wrong, child)
			w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 800.00")
		}
		w.wantImport("imported", mother)
		child.ConsentReference = "another"
		w.wantImport("rejected duplicate_grant", child)
		w.wantAccount(w.payer, "balance 10000.00, held 0.00, quota 800.00")
		w.wantImport("imported", newRow(w.second, w.mother, usedInYear("400.00")))
		w.wantImport("imported", newRow(w.second, w.child, usedInYear("400.00")))
		w.wantAccount(w.second, "balance 10000.00, held 0.00, quota 800.00")
	})
}
