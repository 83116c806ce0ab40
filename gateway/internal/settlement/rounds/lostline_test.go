package rounds_test

import (
	"testing"

	"gongji/consensus/consensustest"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestLostDayClosedEmptyIsAdjusted: both regions of a pair lose a round and every movement of one of its days.
// When they have closed that day without movements, they take the round back, and the next one returns its amount.
func TestLostDayClosedEmptyIsAdjusted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		keepsADay bool
		closed    []date.Date // relative to the lost day
	}{
		"whole line":       {closed: []date.Date{0}},
		"part of a line":   {closed: []date.Date{0}, keepsADay: true},
		"other empty days": {closed: []date.Date{-2, 0, 3}},
		"many empty days":  {closed: []date.Date{-4, -3, -2, -1, 0, 2, 3, 4, 5, 6, 7, 8, 9}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.Run(t, five, func(w *countrytest.Country) {
				w.Owe(w.Day, fuzhou, beijing, 1_00)
				if w.Owe(w.Day, chengdu, fuzhou, 2_00); c.keepsADay {
					w.Owe(w.Day-1, fuzhou, xiamen, 3_00)
				}
				backups := []consensustest.Backup{w.Regions[fuzhou].Group.Backup(), w.Regions[xiamen].Group.Backup()}
				w.Capture(w.Day, xiamen, fuzhou, 4_00)
				w.Owe(w.Day, fuzhou, xiamen, 10_00)
				w.ClearNow(beijing)
				w.Start(fuzhou, backups[0])
				w.Start(xiamen, backups[1])
				w.Owed[fuzhou] += 6_00
				w.Owed[xiamen] -= 6_00

				w.CloseDay(w.Day+1, fuzhou, xiamen) // not the lost day
				w.ClearNow(fuzhou)                  // the first thing to do after a restore
				w.ClearEverywhere()
				w.WantUnpayable(ledger.RoundUnverified, fuzhou, xiamen)

				for _, day := range c.closed {
					w.CloseDay(w.Day+day, fuzhou, xiamen)
				}
				w.ClearEverywhere()
				w.WantRounds(2)
				w.WantAlarms(fuzhou)
				w.WantAlarms(xiamen)
			})
		})
	}
}
