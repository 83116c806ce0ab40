package ledger

import (
	"testing"

	"gongji/gateway/internal/domain/money"
)

// TestResolvedAlarmOpensOnlyForANewEvent: the same event again leaves it resolved.
func TestResolvedAlarmOpensOnlyForANewEvent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what   string
		amount money.Amount
		opens  bool
	}{
		{AlarmCoreWon, 100, false},
		{AlarmCoreWon, 200, true},
		{AlarmRoundDropped, 0, false},
		{AlarmLimitUncovered, 0, true},
	} {
		m := newMachine(t)
		x := m.begin()
		x.Format = FormatAlarms
		x.raiseMoneyAlarm(c.what, "id", "110000", 100)
		x.resolveAlarm(testStart, &ResolveAlarm{What: c.what, ID: "id", Reason: "why", By: "li"})
		x.raiseMoneyAlarm(c.what, "id", "110000", c.amount)
		x.raiseAlarm(AlarmLinkAnew, "110000")
		open, err := m.l.View(m.txn).OpenAlarms(10)
		if err != nil || len(open) > 1 || (len(open) == 1) != c.opens {
			t.Errorf("%+v: %v, %v", c, open, err)
		}
	}
}
