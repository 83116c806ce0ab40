package overapi_test

// These tests convert the alarms of failed refunds at the upgrade.

import (
	"context"
	"strconv"
	"testing"

	"gongji/gateway/internal/cluster/upgrade"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestDebtsAreConvertedInPages: alarms are never deleted, so a region can have any number. A debt whose
// page has not come yet still has its old amount, and must not be paid out.
func TestDebtsAreConvertedInPages(t *testing.T) {
	t.Parallel()
	withBookkeeper(t, ledger.FormatBills, func(k *bookkeeper) {
		r, ctx := k.Regions[k.at], k.t.Context()
		for n := range 2 * ledger.PageMax { // Shorter IDs come first.
			k.put(&ledger.RaiseAlarm{What: ledger.AlarmRefundFailed, ID: refund.ID("p-310000-"+strconv.Itoa(n), 1)})
		}
		_, id := k.failReversal()
		k.wantRefund(id, "150.00", "done")
		if out, err := r.Put(ctx, &ledger.Upgrade{Format: ledger.FormatNewest}); err != nil || out.Replay {
			k.t.Fatalf("one entry converts more than two pages of alarms: %+v, %v", out, err)
		}
		if k.trySettling(refund.ID(id, 1), ledger.EndPaid) {
			k.t.Fatal("200.00 is paid out for a debt of 50.00")
		}
		ask := func(context.Context) map[string]int { return map[string]int{"node": ledger.FormatNewest} }
		upgrader := upgrade.New(upgrade.Deps{Log: r.Log, Ledger: r.Ledger, Ask: ask, Logger: r.Logger()})
		if err := upgrader.Run(ctx); err != nil {
			k.t.Fatal(err)
		}
		plan, err := r.Exchange.Clearer().PlanSettlement(ctx, refund.ID(id, 1), ledger.EndPaid, "2000-17")
		if err != nil || plan.Item.Amount != 50_00 {
			k.t.Fatalf("got %+v, want a debt of 50.00: %v", plan, err)
		}
		k.put(plan)
	})
}
