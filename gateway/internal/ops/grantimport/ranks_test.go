package grantimport_test

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestOrdersDoNotDecideAMerge: both numbers have only an imported grant. The order in which they pay does not show
// whether the numbers belong to one person.
func TestOrdersDoNotDecideAMerge(t *testing.T) {
	var isTaken [2]bool
	for i := range isTaken {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, true, nil)
			next := regiontest.NewResident("110000", w.child.Name, 9)
			w.core.AddPerson(ledger.CorePerson(next.Identity()), next.Facts.Account())
			w.wantImport("imported", newRow(w.payer, w.child, func(r *admin.GrantRow) { r.Order = 1 + i }))
			w.wait(time.Minute)
			w.wantImport("imported", newRow(w.second, next, func(r *admin.GrantRow) { r.Order = 2 - i }))
			isTaken[i] = w.isNumberTaken(w.child, next)
		})
	}
	if isTaken[0] || isTaken[1] {
		t.Errorf("rejected with the orders 1 and 2: %v, with 2 and 1: %v", isTaken[0], isTaken[1])
	}
}

// TestRebuiltOrderBlocksNoMerge: a recovery has rebuilt the old number's imported grant, so it counts as older than all
// others. Its order must not be compared with that of the new number's later import.
func TestRebuiltOrderBlocksNoMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, true, nil)
		next := regiontest.NewResident("110000", w.child.Name, 9)
		w.core.AddPerson(ledger.CorePerson(next.Identity()), next.Facts.Account())
		peer, payer := *w, regiontest.NewEmployee("310000", "张建民", 8, 10_000_00)
		peer.home, payer.Facts.Year = w.Regions[shanghai], 2000
		peer.put(&ledger.NameHistory{ID: "peer"})
		w.must(peer.home.OpenAccounts(t.Context(), payer))
		backup := w.home.Group.Backup()
		peer.wantImport("imported", newRow(payer, w.child, func(r *admin.GrantRow) { r.Order = 2 }))
		w.wait(time.Minute)
		w.restore(func() error {
			return w.Restore(t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{})))
		})
		w.wait(time.Hour)
		w.wantImport("imported", newRow(w.second, next, func(r *admin.GrantRow) { r.Order = 1 }))
		if w.isNumberTaken(w.child, next) {
			t.Error("the new number was rejected")
		}
	})
}

// TestLateImportBlocksNoMerge: a payer binds the new number, and the old number's only binding is imported later. That
// binding is older than its import, as it is if the old number has other grants.
func TestLateImportBlocksNoMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, true, nil)
		next := regiontest.NewResident("110000", w.child.Name, 9)
		w.core.AddPerson(ledger.CorePerson(next.Identity()), next.Facts.Account())
		_, err := w.home.MakeGrant(t.Context(), w.second, next)
		w.must(err)
		w.wait(time.Minute)
		w.wantImport("imported", newRow(w.payer, w.child, func(r *admin.GrantRow) { r.Order = 1 }))
		if w.isNumberTaken(w.child, next) {
			t.Error("the new number was rejected")
		}
	})
}

// The namesake was imported before the child. One more grant to the namesake must not allow their merge.
func TestLaterGrantAllowsNoMerge(t *testing.T) {
	for _, later := range []bool{false, true} {
		t.Run(strconv.FormatBool(later), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, true, nil)
				namesake := regiontest.NewResident("110000", w.child.Name, 9)
				w.core.AddPerson(ledger.CorePerson(namesake.Identity()), namesake.Facts.Account())
				w.wantImport("imported", newRow(w.second, namesake, func(r *admin.GrantRow) { r.Order = 1 }))
				w.wait(time.Minute)
				w.wantImport("imported", newRow(w.payer, w.child, func(r *admin.GrantRow) { r.Order = 2 }))
				w.wait(time.Minute)
				if later {
					_, err := w.home.MakeGrant(t.Context(), w.payer, namesake)
					w.must(err)
					w.wait(time.Minute)
				}
				if !w.isNumberTaken(w.child, namesake) {
					t.Error("the child was merged with the namesake")
				}
			})
		})
	}
}
