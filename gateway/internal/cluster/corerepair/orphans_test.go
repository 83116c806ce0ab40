package corerepair_test

// These tests check lost wallets when operators use new_core for a recovery.

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/fsm/ledger"
)

// TestAcceptanceDuringARecoveryKeepsAnEarlierOne: the agency has credited a lost wallet's money by hand,
// and the backup knows that. Days later, the site is lost, and operators use new_core after the recovery has begun.
func TestAcceptanceDuringARecoveryKeepsAnEarlierOne(t *testing.T) {
	t.Parallel()
	for _, isAccepted := range []bool{false, true} {
		t.Run(fmt.Sprint("accepted again ", isAccepted), func(t *testing.T) {
			t.Parallel()
			withUsedCore(t, 1, func(w *world, _ *realCore) {
				old := w.acceptLostWalletRelease()
				w.resolveForgotten(old)
				w.skipDays(3)
				database, _ := w.backUp()
				w.pay(0, 10_00)
				own := w.home.Group.Backup()
				w.core.SetFaults(adaptertest.Faults{Down: true})
				w.core.Restore(database)
				w.restoreGateway(own)
				_, err := w.home.Put(w.t.Context(), &ledger.BeginRecovery{Generation: 2, Epoch: w.home.Exchange.NewEpoch()})
				w.must(err)
				if passTime(time.Minute); isAccepted {
					w.acceptLoss()
				}
				w.core.SetFaults(adaptertest.Faults{})
				passTime(5 * time.Minute)
				_, err = w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 2})
				w.must(err)
				passTime(time.Hour)
				w.compareToday()
				w.wantStillOpen(old)
			})
		})
	}
}
