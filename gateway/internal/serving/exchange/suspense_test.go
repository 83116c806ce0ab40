package exchange_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// setFatherStatus closes or reopens the account of Beijing's payer, who has spent an amount in fen.
func (w *lostRegion) setFatherStatus(status policy.InsuredStatus, spent int64) {
	w.t.Helper()
	if w.sim != nil {
		w.sim.AddPerson(corePersonOf(w.father), adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: int(status), Balance: openingBalance.Fen() - spent,
		})
		return
	}
	vault := w.Regions[beijing].Vault
	who, err := vault.Person(w.father.Identity(), vault.NewPersonNumber())
	w.must(err)
	w.put(beijing, &ledger.SetStanding{Person: who, Scheme: policy.SchemeEmployee, Status: status})
}

// wantSuspense checks that Beijing's open work has exactly one suspense item, and returns its id. With an empty cause,
// there must be none.
func (w *lostRegion) wantSuspense(cause string) string {
	w.t.Helper()
	var found []admin.WorkItem
	w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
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
		w.t.Fatalf("want one item of 40.00 with the cause %q: %+v", cause, found)
	}
	return found[0].ID
}

// payOut settles a suspense item, and checks that this works only once.
func (w *lostRegion) payOut(id string) {
	w.t.Helper()
	ctx, clearer := w.t.Context(), w.Regions[beijing].Exchange.Clearer()
	if _, err := clearer.PlanSettlement(ctx, id, ledger.EndWrittenOff, "BANK-1"); err == nil {
		w.t.Fatal("a citizen's money can be written off")
	}
	c, err := clearer.PlanSettlement(ctx, id, ledger.EndPaid, "BANK-1")
	w.must(err)
	w.put(beijing, c)
	if out, failed := w.Regions[beijing].Put(ctx, c); out.Code != code.WrongState {
		w.t.Fatalf("a second approved payout: %+v, %v", out, failed)
	}
	if _, err = clearer.PlanSettlement(ctx, id, ledger.EndPaid, "BANK-2"); err == nil {
		w.t.Fatal("a second payout can be proposed")
	}
	w.wantSuspense("")
}

// TestSuspenseItem: the refund to a closed account is done, its money waits for one payout, and the
// day agrees with the peer and the core system. After a restore that has lost all this, the item is back once, with a
// warning, and the account gets nothing although it is open again.
func TestSuspenseItem(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		paid := w.pay(shanghai, w.child, "v1", "100.00")
		w.takeBackup()
		w.setFatherStatus(policy.StatusTerminated, 100_00)
		w.wantRefunded(shanghai, paid, "r1", 40_00)
		id := w.wantSuspense("suspense")
		w.wantSpent(beijing, 100_00, 0)
		w.wantDayAgrees()
		w.payOut(id)

		w.setFatherStatus(policy.StatusNormal, 100_00)
		w.recoverFully()
		if again := w.wantSuspense("suspense_restored"); again != id {
			w.t.Fatalf("the item %s is now %s", id, again)
		}
		w.wantSpent(beijing, 100_00, 0)
		w.payOut(id)
		w.wantRefunded(shanghai, paid, "r2", 60_00)
		w.wantSpent(beijing, 40_00, 0)
		w.wantAlarms()
		w.wantDayAgrees()
	})
}
