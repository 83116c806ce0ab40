package exchange_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestWaitingReleasesDoNotFailTheCore: the rows of two payers with ended wallets are missing, so their releases
// wait. Every hold succeeds.
func TestWaitingReleasesDoNotFailTheCore(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		home := w.Regions[beijing]
		var wallets []string
		for i, name := range []string{"赵国强", "钱国华"} {
			payer := regiontest.NewEmployee(string(beijing), name, 51+i, 5000_00)
			w.Sim.AddPerson(regiontest.CorePersonOf(payer),
				adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 5000_00})
			id, err := home.MakeGrant(w.T.Context(), payer, w.Niece, regiontest.WithLimit("100.00"))
			w.Must(err)
			wallets = append(wallets, id)
		}
		passTime(5 * time.Second)
		w.Rec.AnswerWith(func(kind, ref string) error {
			if kind == "release" && strings.HasPrefix(ref, "g-") {
				return adapters.ErrUnavailable
			}
			return nil
		})
		for _, id := range wallets {
			_, _, err := home.Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("end "+id), id)
			w.Must(err)
		}
		for i := range 3 {
			w.Pay(beijing, w.Son, fmt.Sprint("healthy-", i), "1.00")
			passTime(130 * time.Second)
			if err := home.Exchange.CheckHolds(); err != nil {
				w.T.Errorf("after successful payment %d: %v", i+1, err)
			}
		}
	})
}
