package grantimport_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// isNumberTaken enters a new number as if the core system no longer knew the old one.
func (w *world) isNumberTaken(old, next regiontest.Person) bool {
	w.t.Helper()
	ctx := w.t.Context()
	e, err := w.home.Exchange.PrepareLifeEvent(ctx, "1", ledger.LifeNewNumber, old.Identity(), new(next.Identity()))
	w.must(err)
	e.Replaced = true
	out, err := leader.Propose(ctx, w.home.Log, &ledger.EnterLifeEvents{Events: []ledger.LifeEvent{e}})
	w.must(err)
	return out.Parts[0].Refused == ledger.LifeNumberTaken
}

// TestRebuiltImportIsNotNew: a namesake's grant was imported before the child's grant was made. A recovery rebuilds
// both, which must not allow a merge of the two persons.
func TestRebuiltImportIsNotNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, true, nil)
		namesake := regiontest.NewResident("110000", w.child.Name, 9)
		w.core.AddPerson(ledger.CorePerson(namesake.Identity()), namesake.Facts.Account())
		peer, payer := *w, regiontest.NewEmployee("310000", "张建民", 8, 10_000_00)
		peer.home, payer.Facts.Year = w.Regions[shanghai], 2000
		peer.put(&ledger.NameHistory{ID: "peer"})
		w.must(peer.home.OpenAccounts(t.Context(), payer))
		backup := w.home.Group.Backup()
		peer.wantImport("imported", newRow(payer, namesake, func(r *admin.GrantRow) { r.Order = 1 }))
		w.wait(time.Minute)
		_, err := peer.home.MakeGrant(t.Context(), payer, w.child)
		w.must(err)
		w.wait(time.Minute)
		w.must(w.Restore(t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.wait(5 * time.Second)
		w.put(&ledger.BeginRecovery{Generation: 1, Epoch: w.home.Exchange.NewEpoch()})
		w.wait(30 * time.Second)
		w.put(&ledger.FinishRecovery{Generation: 1})
		w.wait(time.Minute)
		if !w.isNumberTaken(w.child, namesake) {
			t.Error("the child was merged with the namesake")
		}
	})
}
