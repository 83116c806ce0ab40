package exchange_test

import (
	"sync/atomic"
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestBlindVault: a region that cannot seal a person now, because its key module is away, loses no message for it. The
// message is not taken, and comes again until the module is back.
func TestBlindVault(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *restoretest.ThreeRegions) {
		home := w.Regions[fuzhou]
		var away atomic.Bool
		home.Vault.SetKeySource(func() ledger.KeysRecord {
			keys := home.Ledger.InForce().Keys
			if away.Load() {
				keys.Data = "data-away"
			}
			return keys
		})
		other := regiontest.NewResident(string(fuzhou), "王小红", 5)
		w.Must(home.OpenAccounts(t.Context(), other))
		away.Store(true)
		w.CreateGrant(beijing, w.Father, other) // told to the beneficiary's home, which keeps the index
		passTime(5 * time.Second)
		away.Store(false)
		passTime(5 * time.Second)
		if holdState(w, beijing, w.PayAndHold(shanghai, other)) != "placed" {
			t.Error("the home does not know the grant")
		}
	})
}
