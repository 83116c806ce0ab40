package closing_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestClaimIsOpenInBothRegionsUntilSettled: a confirmed hold that was released by force is a claim at the origin
// and at the home. Settling it ends the item and its alarm, once.
func TestClaimIsOpenInBothRegionsUntilSettled(t *testing.T) {
	t.Parallel()
	f, p, leg := ledgertest.Doubt(t)
	f.Confirms(p, "100.00")
	f.Pass(16 * time.Minute)
	f.Must(beijing, &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "li"})
	f.Must(beijing, &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "wang"})
	f.Heal()
	f.Flow()
	for at, alarm := range map[federation.Region]ledger.Alarm{
		beijing: {What: ledger.AlarmClaim, ID: leg.HoldID}, shanghai: {What: ledger.AlarmShortfall, ID: p.ID},
	} {
		item, err := f.View(at).OpenIrregular(leg.HoldID)
		if err != nil || item == nil || item.Kind != ledger.IrregularClaim || item.Amount != 100_00 || item.Peer == at {
			t.Fatalf("%s: %+v, %v", at, item, err)
		}
		if a, _ := f.View(at).Alarm(alarm.What, alarm.ID); a == nil || !a.IsOpen() {
			t.Errorf("%s has the alarm %+v", at, a)
		}
		settle := &ledger.SettleIrregular{Item: *item, End: ledger.EndPaid, Reference: "B-1", Operator: "li"}
		f.Must(at, settle)
		f.Refuses(at, settle, code.WrongState)
		var ended string
		err = f.View(at).Irregulars(item.Day.String(), func(i *ledger.Irregular) bool {
			ended += i.End + " " + i.Reference
			return true
		})
		if a, _ := f.View(at).Alarm(alarm.What, alarm.ID); err != nil || ended != "paid B-1" || a.IsOpen() {
			t.Errorf("%s: %q, %+v, %v", at, ended, a, err)
		}
	}
}
