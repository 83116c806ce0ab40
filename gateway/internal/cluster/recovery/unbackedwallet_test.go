//go:build integration

package recovery_test

// This file restores wallets whose money the core system did not hold, so that it shows nothing of their payments.

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// answerHolds responds in the core system's place to the holds whose references begin with a prefix.
func answerHolds(w *restoretest.LostRegion, prefix string, err error) {
	w.Rec.AnswerWith(func(kind, ref string) error {
		if kind == "hold" && strings.HasPrefix(ref, prefix) {
			return err
		}
		return nil
	})
}

func rejectBackingHolds(w *restoretest.LostRegion) {
	answerHolds(w, "g-", &adapters.RefusedError{Reason: adapters.ReasonUnknownPerson})
}

// takeLateBackup waits until the recovery will no longer read the entries that the core system has now.
func takeLateBackup(w *restoretest.LostRegion) {
	passTime(5 * time.Second)
	w.Skipped.Add(int64(65 * time.Minute))
	w.TakeBackup()
}

// listUnbackedStories lists ways to a backup, and from there to a wallet that has 90.00 of its 100.00 left.
func listUnbackedStories() map[string]func(*restoretest.LostRegion, regiontest.Person) {
	withoutResponse := func(kind string) func(*restoretest.LostRegion, regiontest.Person) {
		return func(w *restoretest.LostRegion, kin regiontest.Person) {
			w.Rec.AnswerWith(func(called, ref string) error {
				if called == kind && strings.HasPrefix(ref, "g-") {
					return adapters.ErrUnknown
				}
				return nil
			})
			_, err := w.Request(beijing, kin, "abandoned", "10.00")
			w.Must(err)
			takeLateBackup(w)
			rejectBackingHolds(w)
			passTime(10 * time.Minute)
			w.Pay(shanghai, kin, "first", "10.00")
		}
	}
	return map[string]func(*restoretest.LostRegion, regiontest.Person){
		"rejected": func(w *restoretest.LostRegion, kin regiontest.Person) {
			rejectBackingHolds(w)
			w.Pay(beijing, kin, "first", "10.00")
			takeLateBackup(w)
		},
		"retry without a response": func(w *restoretest.LostRegion, kin regiontest.Person) {
			rejectBackingHolds(w)
			w.Pay(beijing, kin, "first", "10.00")
			passTime(5 * time.Second)
			answerHolds(w, "g-", adapters.ErrUnknown)
			takeLateBackup(w)
		},
		"replacement without a response": withoutResponse("hold"),
		"release without a response":     withoutResponse("release"),
		"empty, then refunded": func(w *restoretest.LostRegion, kin regiontest.Person) {
			id := w.Pay(beijing, kin, "first", "100.00")
			takeLateBackup(w)
			rejectBackingHolds(w)
			w.WantRefunded(beijing, id, "back", 90_00)
		},
	}
}

// TestUnbackedWalletPaysOnce: the core system rejects a wallet's backing holds, and the wallet pays a
// local bill that the restore loses. It must not pay that money again, whatever its backing was doing in the backup.
func TestUnbackedWalletPaysOnce(t *testing.T) {
	t.Parallel()
	for name, prepare := range listUnbackedStories() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
				kin, _ := w.AddFamily(regiontest.WithLimit("100.00"))
				passTime(5 * time.Second)
				prepare(w, kin)
				rejectBackingHolds(w)
				passTime(2 * time.Minute)
				w.Pay(beijing, kin, "lost", "80.00")
				w.RecoverFully()
				wantRestOfTen(w, kin)
			})
		})
	}
}

// wantRestOfTen expects that a wallet can pay exactly 10.00, and that the core system then holds nothing for it.
func wantRestOfTen(w *restoretest.LostRegion, kin regiontest.Person) {
	w.T.Helper()
	w.Rec.AnswerWith(nil)
	passTime(2 * time.Minute)
	if p, err := w.Request(shanghai, kin, "again", "80.00"); err != nil || p.Held != "10.00" {
		w.T.Fatalf("a wallet of 100.00 has paid 90.00, and now holds %s, %v; alarms: %v", p.Held, err, w.OpenAlarms())
	}
	passTime(5 * time.Second)
	for _, a := range w.Sim.Accounts() {
		if a.Account.Held != 0 {
			w.T.Errorf("the core system still holds %d fen", a.Account.Held)
		}
	}
}

// TestWalletPaysOnceAfterALostRejection: the backup has a hold that takes the wallet's money. The core
// system rejects that hold, so the money returns and pays a bill that the restore loses.
func TestWalletPaysOnceAfterALostRejection(t *testing.T) {
	t.Parallel()
	for _, isBacked := range []bool{true, false} {
		restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
			kin, _ := w.AddFamily(regiontest.WithLimit("100.00"))
			passTime(5 * time.Second)
			w.Pay(beijing, kin, "first", "10.00")
			takeLateBackup(w)
			var rejected atomic.Value // the reference of the first hold
			var responds atomic.Bool
			w.Rec.AnswerWith(func(kind, ref string) error {
				isBacking := strings.HasPrefix(ref, "g-")
				if kind == "hold" && !isBacking {
					rejected.CompareAndSwap(nil, ref)
				}
				switch {
				case kind != "hold", isBacking && isBacked, !isBacking && ref != rejected.Load():
					return nil
				case responds.Load():
					return &adapters.RefusedError{Reason: adapters.ReasonBalance}
				}
				return adapters.ErrUnknown
			})
			go func() { _, _ = w.Request(beijing, kin, "rejected", "90.00") }()
			passTime(time.Second)
			w.Backup = w.Regions[beijing].Group.Backup()
			responds.Store(true)
			passTime(time.Minute)
			w.Pay(beijing, kin, "lost", "80.00")
			w.RecoverFully()
			wantRestOfTen(w, kin)
		})
	}
}

// TestUnconfirmedBackingHoldIsKept: a core system that lists no holds has placed a backing hold long
// before the backup, but has never confirmed that. The recovery must not hold the same money again.
func TestUnconfirmedBackingHoldIsKept(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		id := makeWallet(w, "100.00")
		passTime(5 * time.Second)
		paid := w.Pay(shanghai, w.Niece, "first", "100.00")
		w.Rec.AnswerWith(func(kind, ref string) error {
			if kind != "hold" {
				return nil
			}
			_, _ = w.Sim.Hold(w.T.Context(), adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.Father), 90_00, 0)
			return adapters.ErrUnknown
		})
		w.WantRefunded(shanghai, paid, "back", 90_00)
		takeLateBackup(w)
		w.RecoverFully()
		w.Rec.AnswerWith(nil)
		passTime(2 * time.Minute)
		wantLeft(w, id, "90.00")
		w.WantSpent(beijing, 10_00, 90_00)
	})
}
