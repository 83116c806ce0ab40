package exchange_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestWaitingReleasesDoNotFailTheCore: the rows of two payers with ended wallets are missing, so their releases
// wait. Every hold succeeds.
func TestWaitingReleasesDoNotFailTheCore(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		home := w.Regions[beijing]
		var wallets []string
		for i, name := range []string{"赵国强", "钱国华"} {
			payer := regiontest.NewEmployee(string(beijing), name, 51+i, 5000_00)
			w.sim.AddPerson(corePersonOf(payer), adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 5000_00})
			id, err := home.MakeGrant(w.t.Context(), payer, w.niece, withLimit("100.00"))
			w.must(err)
			wallets = append(wallets, id)
		}
		passTime(5 * time.Second)
		w.rec.answerWith(func(kind, ref string) error {
			if kind == "release" && strings.HasPrefix(ref, "g-") {
				return adapters.ErrUnavailable
			}
			return nil
		})
		for _, id := range wallets {
			_, _, err := home.Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("end "+id), id)
			w.must(err)
		}
		for i := range 3 {
			w.pay(beijing, w.son, fmt.Sprint("healthy-", i), "1.00")
			passTime(130 * time.Second)
			if err := home.Exchange.CheckHolds(); err != nil {
				w.t.Errorf("after successful payment %d: %v", i+1, err)
			}
		}
	})
}
