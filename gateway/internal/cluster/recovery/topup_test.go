package recovery_test

import (
	"errors"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestTopUpAfterRecovery: a restore loses a top-up of which a part was spent. The payment stands, nothing
// stays held, and the retried top-up adds only the unspent part.
func TestTopUpAfterRecovery(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		id, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, regiontest.WithLimit(""))
		_, _, ordered := w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{id}})
		w.Must(errors.Join(err, ordered))
		topUp := func(request string, amount money.Amount, limit, left string) {
			w.T.Helper()
			t, _, err := w.Regions[beijing].Service.CreateTopUp(ctx, regiontest.RequestKey(request), id, amount)
			g, failed := w.Regions[beijing].Service.Grant(ctx, id)
			if err != nil || failed != nil || t.Status != client.TopUpDone || g.Limit != limit || g.LimitLeft != left {
				w.T.Fatalf("%+v, %v; %s left of %s, %v", t, err, g.LimitLeft, g.Limit, failed)
			}
		}
		topUp("kept", 100_00, "100.00", "100.00")
		w.TakeBackup()
		topUp("lost", 200_00, "300.00", "300.00")
		w.Pay(shanghai, w.Niece, "spent", "150.00")
		w.RecoverFully()
		passTime(5 * time.Second)
		w.WantSpent(beijing, 150_00, 0)
		topUp("kept", 100_00, "100.00", "0.00")
		topUp("lost", 200_00, "300.00", "150.00")
		topUp("lost", 200_00, "300.00", "150.00")
		w.WantSpent(beijing, 150_00, 150_00)
		w.WantAlarms()
	})
}
