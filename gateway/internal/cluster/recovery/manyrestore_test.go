//go:build integration

package recovery_test

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestRestoreWithManyIdlePeers: a recovery ends with every inbox peer that responds, although most never
// had business with the region. Peers that are down delay nobody and block no payment.
func TestRestoreWithManyIdlePeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const idle, down = 6, admin.FewPeersMax
		config := regiontest.Config{
			Codes: []federation.Region{beijing, shanghai, fuzhou},
			Like:  map[federation.Region]federation.Region{},
		}
		for i := range down {
			config.Absent = append(config.Absent, federation.Region(strconv.Itoa(130001+i)))
		}
		for i := range idle {
			code := federation.Region(strconv.Itoa(440001 + i))
			config.Codes, config.Like[code] = append(config.Codes, code), shanghai
		}
		f, err := regiontest.New(config)
		if err != nil {
			t.Fatal(err)
		}
		w := &restoretest.LostRegion{ThreeRegions: restoretest.StartThreeRegions(t, f)}
		w.Put(beijing, &ledger.NameHistory{ID: "history"})
		w.TakeBackup()
		w.Pay(shanghai, w.Child, "lost", "300.00")
		w.RecoverFully()
		passTime(5 * time.Second)
		if h := w.Regions[beijing].Ledger.InForce().History; len(h.Unsettled) != down || len(h.Opaque) != 0 {
			t.Fatalf("%d peers are unsettled, and %d hold back all requests", len(h.Unsettled), len(h.Opaque))
		}
		w.WantSpent(beijing, 300_00, 0)
		w.Pay(shanghai, w.Child, "new", "1.00")
		w.WantDayAgrees()
	})
}
