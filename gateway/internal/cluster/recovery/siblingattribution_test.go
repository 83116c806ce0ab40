//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestAttributionToASiblingIsRejected: nobody has a new identity number. The sister's name has the patient's
// mask, and her wallet was topped up after the lost payment.
func TestAttributionToASiblingIsRejected(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InPlainCore, true, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, restoretest.OpeningBalance)
		sister := regiontest.NewResident(string(fuzhou), "王丽华", 51)
		addResident(w, uncle)
		w.Must(w.Regions[fuzhou].OpenAccounts(ctx, sister))
		w.CreateGrant(beijing, uncle, w.Child)
		wallet, err := w.Regions[beijing].MakeGrant(ctx, w.Father, sister, regiontest.WithLimit("500.00"))
		w.Must(err)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Child, "lost", "100.00")
		w.RecoverFully()
		w.Pay(beijing, w.Child, "lost", "100.00")
		wrong := &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: wallet}
		if out, _ := w.Regions[beijing].Put(ctx, wrong); out.Code != code.IdentityMismatch {
			t.Fatalf("before the top-up: %+v", out)
		}
		_, _, err = w.Regions[beijing].Service.CreateTopUp(ctx, regiontest.RequestKey("more"), wallet, 50_00)
		w.Must(err)
		wantLeft(w, wallet, "550.00")
		if out, _ := w.Regions[beijing].Put(ctx, wrong); out.Code != code.IdentityMismatch {
			t.Errorf("after the top-up: %+v; alarms %q", out, w.OpenAlarms())
		}
		wantLeft(w, wallet, "550.00")
	})
}

// TestLostGrantsHoldIsNotAttributedToASibling: the patient's only grant is lost. Nobody has a new identity
// number.
func TestLostGrantsHoldIsNotAttributedToASibling(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		ctx := w.T.Context()
		patient := regiontest.NewResident(string(fuzhou), "王小芳", 60)
		sister := regiontest.NewResident(string(fuzhou), "王丽华", 51)
		w.Must(w.Regions[fuzhou].OpenAccounts(ctx, patient, sister))
		w.TakeBackup()
		w.CreateGrant(beijing, w.Father, patient)
		paid := w.Pay(beijing, patient, "lost", "100.00")
		w.RecoverFully()
		w.Pay(beijing, patient, "lost", "100.00")
		wallet, err := w.Regions[beijing].MakeGrant(ctx, w.Father, sister, regiontest.WithLimit("500.00"))
		w.Must(err)
		out, _ := w.Regions[beijing].Put(ctx, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: wallet})
		if out.Code != code.IdentityMismatch {
			w.T.Errorf("%+v; alarms %q", out, w.OpenAlarms())
		}
		wantLeft(w, wallet, "500.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestAttributionAfterALostNewNumber: the restore loses a payment and the message with its patient's new
// number. Two grants can have paid. A third one may have been revoked before the backup.
func TestAttributionAfterALostNewNumber(t *testing.T) {
	t.Parallel()
	for name, hasEnded := range map[string]bool{"only open grants": false, "an ended grant": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InPlainCore, true, func(w *restoretest.LostRegion) {
				ctx := w.T.Context()
				uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, restoretest.OpeningBalance)
				addResident(w, uncle)
				if hasEnded {
					old, err := w.Regions[beijing].MakeGrant(ctx, uncle, w.Child)
					w.Must(err)
					_, _, err = w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), old)
					w.Must(err)
				}
				w.CreateGrant(beijing, uncle, w.Child)
				w.TakeBackup()
				paid := w.Pay(beijing, w.Child, "lost", "100.00")
				next := w.Child
				next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
				w.Must(w.Regions[fuzhou].EnterLifeEvent(ctx, "1", ledger.LifeNewNumber, w.Child, &next))
				passTime(5 * time.Second)
				w.RecoverFully()
				w.Pay(beijing, w.Child, "lost", "100.00")
				passTime(time.Minute)
				w.WantAlarms("hold_unattributed " + regiontest.HoldOf(paid))
				w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToChild})
			})
		})
	}
}
