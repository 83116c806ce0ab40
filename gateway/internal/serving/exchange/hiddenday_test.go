//go:build integration

package exchange_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
	"gongji/gateway/internal/support/record"
)

// TestDebtorCannotHideASignedDay: Shanghai has signed that it owes Beijing 50,000.00. Beijing is
// restored from an earlier backup, and gets no message of that day back. Shanghai leaves the day out of its list. The
// debt must be cleared, or Beijing must have an open alarm.
func TestDebtorCannotHideASignedDay(t *testing.T) {
	t.Parallel()
	for _, hides := range []bool{false, true} {
		t.Run(fmt.Sprint("hides=", hides), func(t *testing.T) {
			withDays(t, func(t *testing.T, w *days) {
				lost := &restoretest.LostRegion{ThreeRegions: w.ThreeRegions}
				lost.TakeBackup()
				w.jumpHours(2 * 24)
				w.oweOn(w.first+1, shanghai, beijing, 50_000_00)
				lost.RecoverFully()
				r, c := w.at(beijing), w.clearAt(beijing)
				r.Ask = func(ctx context.Context, peer federation.Region, data []byte) ([]byte, []byte, error) {
					if ask := new(ledger.DayAsk); hides && peer == shanghai && record.Decode(data, ask) == nil && ask.Days {
						return record.Encode(new(ledger.DayTell)), nil, nil
					}
					return w.at(beijing).Ask(ctx, peer, data)
				}
				w.runDays(r)
				w.jumpHours(45 * 24)
				w.runDays(r)
				w.clearNow(w.clearAt(fuzhou))
				w.Must(c.RaiseAlarms(t.Context()))
				s, err := c.MakeStatement(t.Context(), c.FindLastMonth(), false)
				if w.Must(err); len(s.Rounds) == 0 && len(lost.OpenAlarms()) == 0 {
					t.Errorf("after the month's deadline, the creditor has no round, no alarm and %d uncleared peers",
						len(s.Uncleared))
				}
			})
		})
	}
}

// TestOnlyAnEndedDayNeedsChecking: a restore within one business day cannot have lost a signed day. After a
// midnight, the alarm names the days, and outlasts the recovery.
func TestOnlyAnEndedDayNeedsChecking(t *testing.T) {
	t.Parallel()
	for _, hours := range []time.Duration{15, 17} { // the clock begins at 08:00 in Beijing
		t.Run(fmt.Sprint(int(hours)), func(t *testing.T) {
			withDays(t, func(_ *testing.T, w *days) {
				lost := &restoretest.LostRegion{ThreeRegions: w.ThreeRegions}
				lost.TakeBackup()
				w.jumpHours(hours)
				if lost.RecoverFully(); hours == 15 {
					lost.WantAlarms()
				} else {
					lost.WantAlarms(fmt.Sprintf("days_unchecked %s/%s/1", w.first, w.first))
				}
			})
		})
	}
}
