package grantimport_test

import (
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
