//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestLostGrantsHoldKeepsItsAlarmAfterANewNumber: a lost grant has paid, and its beneficiary then gets a
// new identity number. The father's grant for that number cannot be told from one for a sibling, so it is rejected.
func TestLostGrantsHoldKeepsItsAlarmAfterANewNumber(t *testing.T) {
	t.Parallel()
	for name, hasUncle := range map[string]bool{"only grant": false, "another payer": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inCoreWithNotes, true, func(w *lostRegion) {
				ctx, patient := w.t.Context(), regiontest.NewResident(string(fuzhou), "王小芳", 60)
				w.must(w.Regions[fuzhou].OpenAccounts(ctx, patient))
				if hasUncle {
					uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, openingBalance)
					w.addResident(uncle)
					w.createGrant(beijing, uncle, patient)
				}
				w.takeBackup()
				lost, err := w.Regions[beijing].MakeGrant(ctx, w.father, patient)
				w.must(err)
				passTime(2 * time.Second)
				w.putFirst(patient, lost)
				paid := w.pay(beijing, patient, "lost", "100.00")
				w.recoverFully()
				w.pay(beijing, patient, "lost", "100.00")
				next := patient
				next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
				w.must(w.Regions[fuzhou].EnterLifeEvent(ctx, "1", ledger.LifeNewNumber, patient, &next))
				passTime(5 * time.Second)
				again, err := w.Regions[beijing].MakeGrant(ctx, w.father, next)
				w.must(err)
				w.wantAlarms("hold_unattributed " + holdOf(paid))
				out, _ := w.Regions[beijing].Put(ctx, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: again})
				if out.Code != code.IdentityMismatch {
					w.t.Errorf("%+v", out)
				}
				w.wantAlarms("hold_unattributed " + holdOf(paid))
				w.wantSpent(beijing, 100_00, 0)
			})
		})
	}
}
