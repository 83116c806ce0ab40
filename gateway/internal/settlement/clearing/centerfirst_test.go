package clearing_test

// This file tests a center whose backup is older than the first epoch.

import (
	"testing"

	"gongji/gateway/internal/fsm/ledger"
)

// TestRestoredCenterIsNoWitnessOfItsFirstEpoch: the center began with two of the four other members. After its restore,
// it has a majority with the two that were absent, and none of these three remembers the epoch.
func TestRestoredCenterIsNoWitnessOfItsFirstEpoch(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.nameCenter(beijing, 1)
		backup := w.regions[beijing].group.Backup()
		w.isolate(five[3:]...)
		w.work(five[:3]...)
		w.restore(beijing, backup)
		w.isolate(five[1:3]...)
		if err := w.regions[beijing].Center().Lead(w.t.Context()); err == nil {
			w.t.Fatal("the center has begun the same epoch again")
		}
		w.isolate()
		w.work(beijing)
		w.wantAlarms(beijing, ledger.AlarmCenterHalted)
		w.nameCenter(beijing, 2)
		w.work(beijing)
		w.wantAlarms(beijing)
	})
}
