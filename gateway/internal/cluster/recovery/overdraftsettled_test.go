//go:build integration

package recovery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestOverdraftIsRefundedAfterAnUpgrade: an earlier format has not recorded the year of the excess.
func TestOverdraftIsRefundedAfterAnUpgrade(t *testing.T) {
	beforeTheUpgrade(t, func(w *restoretest.LostRegion) {
		id, wantUsed := makeOldWallet(w)
		topUp := func(key string) {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey(key), id, 120_00)
			w.Must(err)
			passTime(5 * time.Second)
		}
		w.Pay(shanghai, w.Niece, "old", "200.00")
		topUp("kept")
		w.TakeBackup()
		topUp("lost")
		paid := w.Pay(shanghai, w.Niece, "lost", "240.00")
		w.RecoverFully()
		wantUsed("after the recovery", 240_00)
		upgradeAll(w)
		passTime(time.Minute)
		w.WantRefunded(shanghai, paid, "back", 240_00)
		wantLeft(w, id, "120.00")
		wantUsed("after the refund", 120_00)
		topUp("lost")
		wantLeft(w, id, "240.00")
		wantUsed("after the repeated top-up", 240_00)
	})
}

// TestLostCancellationUsesNoNewQuota: a restore loses a cancellation and the next payment.
func TestLostCancellationUsesNoNewQuota(t *testing.T) {
	t.Parallel()
	for _, amount := range []string{"150.00", "200.00"} { // With 200.00, the whole payment is an excess.
		t.Run(amount, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				id, wantUsed := makeOldWallet(w)
				held := sendPayment(w, "held", w.Regions[beijing].PaymentRequest(w.Niece, "visit", amount)).PaymentID
				w.TakeBackup()
				_, _, err := w.Regions[beijing].Service.Cancel(w.T.Context(), regiontest.RequestKey("c"), held)
				w.Must(err)
				passTime(time.Second)
				paid := w.Pay(shanghai, w.Niece, "lost", "170.00")
				w.RecoverFully()
				_ = cancelPayment(w, held) // With a core system, the recovery has already released it.
				wantLeft(w, id, "30.00")
				wantUsed("after the recovery", 0)
				w.WantRefunded(shanghai, paid, "back", 170_00)
				wantLeft(w, id, "200.00")
				wantUsed("after the refund", 0)
			}, restoretest.InBook, restoretest.InCoreWithNotes)
		})
	}
}

// TestWholeExcessIsRefundedAfterAnUpgrade: such a hold has no years at all.
func TestWholeExcessIsRefundedAfterAnUpgrade(t *testing.T) {
	beforeTheUpgrade(t, func(w *restoretest.LostRegion) {
		id, wantUsed := makeOldWallet(w)
		topUp := func(key string) {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey(key), id, 150_00)
			w.Must(err)
			passTime(5 * time.Second)
		}
		w.TakeBackup()
		topUp("lost")
		w.Pay(shanghai, w.Niece, "b", "300.00")
		passTime(5 * time.Second)
		a := w.Pay(shanghai, w.Niece, "a", "50.00")
		w.RecoverFully()
		wantUsed("after the recovery", 150_00)
		upgradeAll(w)
		passTime(time.Minute)
		w.WantRefunded(shanghai, a, "back", 50_00)
		wantUsed("after the refund", 100_00)
		topUp("lost")
		wantLeft(w, id, "50.00")
		wantUsed("after the repeated top-up", 150_00)
	})
}

// TestTwoExcessesAreRefunded: both refunds come before the repeated top-up.
func TestTwoExcessesAreRefunded(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, wantUsed := makeOldWallet(w)
		topUp := func() {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 150_00)
			w.Must(err)
			passTime(5 * time.Second)
		}
		w.TakeBackup()
		topUp()
		b := w.Pay(shanghai, w.Niece, "b", "300.00")
		passTime(5 * time.Second)
		a := w.Pay(shanghai, w.Niece, "a", "50.00")
		w.RecoverFully()
		w.WantRefunded(shanghai, a, "ra", 50_00)
		w.WantRefunded(shanghai, b, "rb", 300_00)
		topUp()
		wantLeft(w, id, "350.00")
		wantUsed("at the end", 150_00)
	}, restoretest.InBook, restoretest.InCoreWithNotes)
}

// beforeTheUpgrade runs regions at the format of an earlier release. Beijing has a core system.
func beforeTheUpgrade(t *testing.T, act func(w *restoretest.LostRegion)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &restoretest.LostRegion{Son: regiontest.NewResident(string(beijing), "王小刚", 5)}
		clock := func() time.Time { return time.Now().Add(time.Duration(w.Skipped.Load())) }
		w.Sim = adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: clock, Claims: restoretest.CoreClaims(), Notes: true})
		f, err := regiontest.New(regiontest.Config{
			ListsPairs: true, Format: ledger.FormatBills, Clock: clock,
			Cores: map[federation.Region]adapters.Core{beijing: w.Sim},
		})
		w.ThreeRegions = &restoretest.ThreeRegions{
			Federation: f, T: t, Father: regiontest.NewEmployee(string(beijing), "王建国", 1, restoretest.OpeningBalance),
			Aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, restoretest.OpeningBalance),
			Child: regiontest.NewResident(string(fuzhou), "王小明", 3),
			Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		regiontest.PassTime(regiontest.Joining)
		w.AddPeople()
		w.Put(beijing, &ledger.NameHistory{ID: "history"})
		act(w)
	})
}
