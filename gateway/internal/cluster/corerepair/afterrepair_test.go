package corerepair_test

// These tests check what operators and platforms are told after a repair.

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestFeedOfARepairedHoldAddsUp: a recovery reads a hold that a repair has placed with only the captured
// amount. The feed must not capture and release more than it has held.
func TestFeedOfARepairedHoldAddsUp(t *testing.T) {
	t.Parallel()
	for name, isRepaired := range map[string]bool{"control": false, "repaired": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withUsedCore(t, 1, func(w *world, _ *realCore) {
				own := w.home.Group.Backup()
				database, since := w.backUp()
				id := w.hold(0, 100_00)
				w.confirm(id, 60_00)
				if passTime(time.Second); isRepaired {
					w.core.Restore(database)
					w.repair(since)
				}
				w.recoverFromOwnBackup(own)
				moved := map[string]money.Amount{}
				w.must(w.home.ReadState(func(v ledger.View) error {
					entries, err := v.Feed(0, 100)
					for _, e := range entries {
						if e.ID == regiontest.HoldOf(id) {
							moved[e.Kind] += e.Amount
						}
					}
					return err
				}))
				if moved["capture"] != 60_00 || moved["hold"] != moved["capture"]+moved["release"] {
					w.t.Errorf("the feed has %v", moved)
				}
				w.wantBalance(opening - 60_00)
			})
		})
	}
}

// TestRepairWarnsOfALostTurnOfTheYear: the backup is from December, but every lost payment is from January. The
// core system has lost the opening balance that the agency has published, and derives another one.
func TestRepairWarnsOfALostTurnOfTheYear(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		now := time.Now().In(date.Beijing())
		w.skipDays(int(date.Of(time.Date(now.Year(), time.December, 30, 0, 0, 0, 0, date.Beijing())) - date.Of(now)))
		december, since := w.backUp()
		w.skipDays(3)
		const published = opening - 1000_00
		who := regiontest.CorePersonOf(w.payers[0])
		w.core.AddPerson(who, adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Year: now.Year() + 1, Opening: published,
		})
		w.pay(0, 100_00)
		before, err := w.core.Person(w.t.Context(), who)
		w.must(err)
		w.core.Restore(december)
		c := w.repair(since)
		after, err := w.core.Person(w.t.Context(), who)
		if w.must(err); after.Opening != before.Opening && !c.IsAcrossYears {
			w.t.Errorf("the opening balance has changed from %d to %d without a warning", before.Opening, after.Opening)
		}
	})
}
