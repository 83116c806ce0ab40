package clearing_test

import (
	"testing"

	"gongji/consensus/consensustest"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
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
			withCountry(t, five, func(w *country) {
				w.owe(w.day, fuzhou, beijing, 1_00)
				if w.owe(w.day, chengdu, fuzhou, 2_00); c.keepsADay {
					w.owe(w.day-1, fuzhou, xiamen, 3_00)
				}
				backups := []consensustest.Backup{w.regions[fuzhou].group.Backup(), w.regions[xiamen].group.Backup()}
				w.capture(w.day, xiamen, fuzhou, 4_00)
				w.owe(w.day, fuzhou, xiamen, 10_00)
				w.clearNow(beijing)
				w.start(fuzhou, backups[0])
				w.start(xiamen, backups[1])
				w.owed[fuzhou] += 6_00
				w.owed[xiamen] -= 6_00

				w.closeDay(w.day+1, fuzhou, xiamen) // not the lost day
				w.clearNow(fuzhou)                  // the first thing to do after a restore
				w.clearEverywhere()
				w.wantUnpayable(ledger.RoundUnverified, fuzhou, xiamen)

				for _, day := range c.closed {
					w.closeDay(w.day+day, fuzhou, xiamen)
				}
				w.clearEverywhere()
				w.wantRounds(2)
				w.wantAlarms(fuzhou)
				w.wantAlarms(xiamen)
			})
		})
	}
}
