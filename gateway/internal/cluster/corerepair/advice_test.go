package corerepair_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestAdviceForAnOpenHoldPaysOnce follows the note of core_lacks. The remainder is a suspense item already.
func TestAdviceForAnOpenHoldPaysOnce(t *testing.T) {
	withFamily(t, func(w *world) {
		notes, err := os.ReadFile("../../fsm/alarmkind/testdata/notes.md")
		w.must(err)
		omitsRemainder := strings.Contains(string(notes), "Leave out that remainder if the suspense item `HOLD/r` is open")
		id := w.hold(0, 100_00)
		ref := regiontest.HoldOf(id)
		backup, since := w.backUp()
		w.setStatus(w.payers[0], adapters.StatusTerminated)
		w.confirm(id, 60_00)
		passTime(time.Second)
		_, err = w.home.Put(w.t.Context(), &ledger.KeepUnreturned{Ref: ref, Amount: 40_00}) // as for a SQL core
		w.must(err)
		w.core.Restore(backup)
		w.repair(since)
		found, err := w.core.Status(w.t.Context(), ref)
		w.must(err)
		var paid money.Amount
		for _, item := range w.openItems() {
			w.t.Logf("%s %s amount %s refunded %s", item.Kind, item.ID, item.Amount, item.Refunded)
			switch {
			case item.Kind == ledger.IrregularSuspense:
				paid += item.Amount
			case item.Kind == ledger.IrregularCoreLoss && found.State == adapters.HoldOpen:
				if paid += item.Refunded; !omitsRemainder {
					paid += money.Amount(found.Held) - 60_00
				}
			}
			w.settle(item)
		}
		if paid != 40_00 {
			w.t.Errorf("the payer gets %s, want 40.00", paid)
		}
	})
}
