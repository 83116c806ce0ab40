package recovery_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// setFatherStatus closes or reopens the account of Beijing's payer, who has spent an amount in fen.
func setFatherStatus(w *restoretest.LostRegion, status policy.InsuredStatus, spent int64) {
	w.T.Helper()
	if w.Sim != nil {
		w.Sim.AddPerson(regiontest.CorePersonOf(w.Father), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: int(status), Balance: restoretest.OpeningBalance.Fen() - spent,
		})
		return
	}
	vault := w.Regions[beijing].Vault
	who, err := vault.Person(w.Father.Identity(), vault.NewPersonNumber())
	w.Must(err)
	w.Put(beijing, &ledger.SetStanding{Person: who, Scheme: policy.SchemeEmployee, Status: status})
}

// wantSuspense checks that Beijing's open work has exactly one suspense item, and returns its id. With an empty cause,
// there must be none.
func wantSuspense(w *restoretest.LostRegion, cause string) string {
	w.T.Helper()
	var found []admin.WorkItem
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		work, err := search.Judge{Self: string(beijing), Now: time.Now()}.ListWork(v, false, nil)
		for _, i := range work.Items {
			if i.State == ledger.IrregularSuspense {
				found = append(found, i)
			}
		}
		return err
	}))
	if cause == "" && len(found) == 0 {
		return ""
	}
	if len(found) != 1 || found[0].Next.Code != cause || found[0].Amount != "40.00" || found[0].PaymentID == "" {
		w.T.Fatalf("want one item of 40.00 with the cause %q: %+v", cause, found)
	}
	return found[0].ID
}

// payOut settles a suspense item, and checks that this works only once.
func payOut(w *restoretest.LostRegion, id string) {
	w.T.Helper()
	ctx, clearer := w.T.Context(), w.Regions[beijing].Exchange.Clearer()
	if _, err := clearer.PlanSettlement(ctx, id, ledger.EndWrittenOff, "BANK-1"); err == nil {
		w.T.Fatal("a citizen's money can be written off")
	}
	c, err := clearer.PlanSettlement(ctx, id, ledger.EndPaid, "BANK-1")
	w.Must(err)
	w.Put(beijing, c)
	if out, failed := w.Regions[beijing].Put(ctx, c); out.Code != code.WrongState {
		w.T.Fatalf("a second approved payout: %+v, %v", out, failed)
	}
	if _, err = clearer.PlanSettlement(ctx, id, ledger.EndPaid, "BANK-2"); err == nil {
		w.T.Fatal("a second payout can be proposed")
	}
	wantSuspense(w, "")
}

// TestSuspenseItem: the refund to a closed account is done, its money waits for one payout, and the
// day agrees with the peer and the core system. After a restore that has lost all this, the item is back once, with a
// warning, and the account gets nothing although it is open again.
func TestSuspenseItem(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		paid := w.Pay(shanghai, w.Child, "v1", "100.00")
		w.TakeBackup()
		setFatherStatus(w, policy.StatusTerminated, 100_00)
		w.WantRefunded(shanghai, paid, "r1", 40_00)
		id := wantSuspense(w, "suspense")
		w.WantSpent(beijing, 100_00, 0)
		w.WantDayAgrees()
		payOut(w, id)

		setFatherStatus(w, policy.StatusNormal, 100_00)
		w.RecoverFully()
		if again := wantSuspense(w, "suspense_restored"); again != id {
			w.T.Fatalf("the item %s is now %s", id, again)
		}
		w.WantSpent(beijing, 100_00, 0)
		payOut(w, id)
		w.WantRefunded(shanghai, paid, "r2", 60_00)
		w.WantSpent(beijing, 40_00, 0)
		w.WantAlarms()
		w.WantDayAgrees()
	})
}
