package exchange_test

import (
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestAttributionToASiblingIsRejected: nobody has a new identity number. The sister's name has the patient's mask,
// and her wallet was topped up after the lost payment.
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
