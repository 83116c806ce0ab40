package machine

import (
	"testing"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
)

// TestResolvedAlarmOpensOnlyForANewEvent: the same event again leaves it resolved.
func TestResolvedAlarmOpensOnlyForANewEvent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what   string
		amount money.Amount
		opens  bool
	}{
		{ledger.AlarmCoreWon, 100, false},
		{ledger.AlarmCoreWon, 200, true},
		{ledger.AlarmRoundDropped, 0, false},
		{ledger.AlarmLimitUncovered, 0, true},
	} {
		m := newMachine(t)
		x := m.begin()
		x.RaiseMoneyAlarm(c.what, "id", "110000", 100)
		payer.ResolveAlarm(x, testStart, &ledger.ResolveAlarm{What: c.what, ID: "id", Reason: "why", By: "li"})
		x.RaiseMoneyAlarm(c.what, "id", "110000", c.amount)
		x.RaiseAlarm(ledger.AlarmLinkAnew, "110000")
		open, err := m.l.View(m.txn).OpenAlarms(10)
		if err != nil || len(open) > 1 || (len(open) == 1) != c.opens {
			t.Errorf("%+v: %v, %v", c, open, err)
		}
	}
}
