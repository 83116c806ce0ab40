//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestAttributionToASiblingIsRejected: nobody has a new identity number. The sister's name has the patient's
// mask, and her wallet was topped up after the lost payment.
func TestAttributionToASiblingIsRejected(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inPlainCore, true, func(w *lostRegion) {
		ctx := w.t.Context()
		uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, openingBalance)
		sister := regiontest.NewResident(string(fuzhou), "王丽华", 51)
		w.addResident(uncle)
		w.must(w.Regions[fuzhou].OpenAccounts(ctx, sister))
		w.createGrant(beijing, uncle, w.child)
		wallet, err := w.Regions[beijing].MakeGrant(ctx, w.father, sister, withLimit("500.00"))
		w.must(err)
		w.takeBackup()
		paid := w.pay(beijing, w.child, "lost", "100.00")
		w.recoverFully()
		w.pay(beijing, w.child, "lost", "100.00")
		wrong := &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: wallet}
		if out, _ := w.Regions[beijing].Put(ctx, wrong); out.Code != code.IdentityMismatch {
			t.Fatalf("before the top-up: %+v", out)
		}
		_, _, err = w.Regions[beijing].Service.CreateTopUp(ctx, regiontest.RequestKey("more"), wallet, 50_00)
		w.must(err)
		w.wantLeft(wallet, "550.00")
		if out, _ := w.Regions[beijing].Put(ctx, wrong); out.Code != code.IdentityMismatch {
			t.Errorf("after the top-up: %+v; alarms %q", out, w.openAlarms())
		}
		w.wantLeft(wallet, "550.00")
	})
}

// TestLostGrantsHoldIsNotAttributedToASibling: the patient's only grant is lost. Nobody has a new identity
// number.
func TestLostGrantsHoldIsNotAttributedToASibling(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		ctx := w.t.Context()
		patient := regiontest.NewResident(string(fuzhou), "王小芳", 60)
		sister := regiontest.NewResident(string(fuzhou), "王丽华", 51)
		w.must(w.Regions[fuzhou].OpenAccounts(ctx, patient, sister))
		w.takeBackup()
		w.createGrant(beijing, w.father, patient)
		paid := w.pay(beijing, patient, "lost", "100.00")
		w.recoverFully()
		w.pay(beijing, patient, "lost", "100.00")
		wallet, err := w.Regions[beijing].MakeGrant(ctx, w.father, sister, withLimit("500.00"))
		w.must(err)
		out, _ := w.Regions[beijing].Put(ctx, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: wallet})
		if out.Code != code.IdentityMismatch {
			w.t.Errorf("%+v; alarms %q", out, w.openAlarms())
		}
		w.wantLeft(wallet, "500.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestAttributionAfterALostNewNumber: the restore loses a payment and the message with its patient's new
// number. Two grants can have paid. A third one may have been revoked before the backup.
func TestAttributionAfterALostNewNumber(t *testing.T) {
	t.Parallel()
	for name, hasEnded := range map[string]bool{"only open grants": false, "an ended grant": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inPlainCore, true, func(w *lostRegion) {
				ctx := w.t.Context()
				uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, openingBalance)
				w.addResident(uncle)
				if hasEnded {
					old, err := w.Regions[beijing].MakeGrant(ctx, uncle, w.child)
					w.must(err)
					_, _, err = w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), old)
					w.must(err)
				}
				w.createGrant(beijing, uncle, w.child)
				w.takeBackup()
				paid := w.pay(beijing, w.child, "lost", "100.00")
				next := w.child
				next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
				w.must(w.Regions[fuzhou].EnterLifeEvent(ctx, "1", ledger.LifeNewNumber, w.child, &next))
				passTime(5 * time.Second)
				w.recoverFully()
				w.pay(beijing, w.child, "lost", "100.00")
				passTime(time.Minute)
				w.wantAlarms("hold_unattributed " + holdOf(paid))
				w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toChild})
			})
		})
	}
}
