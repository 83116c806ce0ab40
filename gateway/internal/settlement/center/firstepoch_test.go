package center_test

// This file tests a center whose backup is older than the first epoch.

import (
	"testing"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestRestoredCenterIsNoWitnessOfItsFirstEpoch: the center began with two of the four other members. After its restore,
// it has a majority with the two that were absent, and none of these three remembers the epoch.
func TestRestoredCenterIsNoWitnessOfItsFirstEpoch(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.NameCenter(beijing, 1)
		backup := w.Regions[beijing].Group.Backup()
		w.Isolate(five[3:]...)
		w.Work(five[:3]...)
		w.Restore(beijing, backup)
		w.Isolate(five[1:3]...)
		if err := w.Regions[beijing].Center().Lead(w.T.Context()); err == nil {
			w.T.Fatal("the center has begun the same epoch again")
		}
		w.Isolate()
		w.Work(beijing)
		w.WantAlarms(beijing, ledger.AlarmCenterHalted)
		w.NameCenter(beijing, 2)
		w.Work(beijing)
		w.WantAlarms(beijing)
	})
}
