package corerepair_test

import (
	"context"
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
		omitsRemainder := strings.Contains(string(notes), "Leave it out of every correction if that item is open")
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

func (c *faultyCore) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if c.isCaptureFailing.Load() {
		return adapters.ErrUnavailable
	}
	return c.SimCore.Capture(ctx, call, hold, amount)
}

// TestOpenHoldOfARefundedPaymentHasAnAlarm: the capture and the refund cancel out, but the money is still held.
func TestOpenHoldOfARefundedPaymentHasAnAlarm(t *testing.T) {
	t.Parallel()
	for name, isResolved := range map[string]bool{"repaired later": false, "corrected by hand": true} {
		t.Run(name, func(t *testing.T) {
			withFamily(t, func(w *world) {
				id := w.hold(0, 100_00)
				ref := regiontest.HoldOf(id)
				backup, since := w.backUp()
				w.confirm(id, 60_00)
				passTime(time.Second)
				w.refund(id, 60_00)
				passTime(time.Second)
				w.core.Restore(backup)
				w.core.isCaptureFailing.Store(true)
				w.repair(since)
				w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{ref: 100_00})

				var want int64
				if isResolved {
					resolve := &ledger.ResolveAlarm{What: ledger.AlarmCoreLacks, ID: ref, Reason: "paid back", By: "alice"}
					w.approve(since)
					if _, err := w.home.Put(w.t.Context(), resolve); err == nil {
						w.t.Error("the alarm was resolved during a repair, which may be returning the money")
					}
					w.awaitRepair()
					_, err := w.home.Put(w.t.Context(), resolve)
					w.must(err)
					want = 100_00 // A repair must not return that money again.
				}
				w.core.isCaptureFailing.Store(false)
				w.repair(since)
				w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{})
				w.wantBalance(opening)
				if held := w.core.Accounts()[0].Account.Held; held != want {
					w.t.Errorf("%d fen are held, want %d", held, want)
				}
			})
		})
	}
}
