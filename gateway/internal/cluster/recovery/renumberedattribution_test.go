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

// TestLostGrantsHoldKeepsItsAlarmAfterANewNumber: a lost grant has paid, and its beneficiary then gets a
// new identity number. The father's grant for that number cannot be told from one for a sibling, so it is rejected.
func TestLostGrantsHoldKeepsItsAlarmAfterANewNumber(t *testing.T) {
	t.Parallel()
	for name, hasUncle := range map[string]bool{"only grant": false, "another payer": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InCoreWithNotes, true, func(w *restoretest.LostRegion) {
				ctx, patient := w.T.Context(), regiontest.NewResident(string(fuzhou), "王小芳", 60)
				w.Must(w.Regions[fuzhou].OpenAccounts(ctx, patient))
				if hasUncle {
					uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, restoretest.OpeningBalance)
					addResident(w, uncle)
					w.CreateGrant(beijing, uncle, patient)
				}
				w.TakeBackup()
				lost, err := w.Regions[beijing].MakeGrant(ctx, w.Father, patient)
				w.Must(err)
				passTime(2 * time.Second)
				putFirst(w, patient, lost)
				paid := w.Pay(beijing, patient, "lost", "100.00")
				w.RecoverFully()
				w.Pay(beijing, patient, "lost", "100.00")
				next := patient
				next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
				w.Must(w.Regions[fuzhou].EnterLifeEvent(ctx, "1", ledger.LifeNewNumber, patient, &next))
				passTime(5 * time.Second)
				again, err := w.Regions[beijing].MakeGrant(ctx, w.Father, next)
				w.Must(err)
				w.WantAlarms("hold_unattributed " + regiontest.HoldOf(paid))
				out, _ := w.Regions[beijing].Put(ctx, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: again})
				if out.Code != code.IdentityMismatch {
					w.T.Errorf("%+v", out)
				}
				w.WantAlarms("hold_unattributed " + regiontest.HoldOf(paid))
				w.WantSpent(beijing, 100_00, 0)
			})
		})
	}
}
