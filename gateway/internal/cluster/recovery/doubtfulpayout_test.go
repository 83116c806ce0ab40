//go:build integration

package recovery_test

// This file records payouts whose money a refund may also return: one that a restore has lost, one that follows the
// restore of an older backup, or one of the bill's other payment.

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// withFailedRefundAbroad begins in a data format. A payer in Shanghai's core system has paid 100.00 in Beijing, and a
// refund of 40.00 has failed before the backup.
func withFailedRefundAbroad(t *testing.T, format int, act func(*restoretest.LostRegion, client.Refund)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := new(restoretest.LostRegion)
		clock := func() time.Time { return time.Now().Add(time.Duration(w.Skipped.Load())) }
		w.Sim = adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: clock, Claims: restoretest.CoreClaims()})
		w.Rec = &regiontest.Recorder{Core: w.Sim}
		f, err := regiontest.New(regiontest.Config{
			ListsPairs: true, Format: format, Clock: clock, Cores: map[federation.Region]adapters.Core{shanghai: w.Rec},
		})
		w.ThreeRegions = &restoretest.ThreeRegions{
			Federation: f, T: t, Aunt: regiontest.NewEmployee(string(shanghai), "李美华", 2, 1000_00),
			Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		regiontest.PassTime(regiontest.Joining)
		w.Sim.AddPerson(regiontest.CorePersonOf(w.Aunt),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 1000_00})
		w.Must(w.Regions[fuzhou].OpenAccounts(t.Context(), w.Niece))
		w.CreateGrant(shanghai, w.Aunt, w.Niece)
		regiontest.PassTime(2 * time.Second)
		w.Put(beijing, &ledger.NameHistory{ID: "history"})
		id := w.Pay(beijing, w.Niece, "bill", "100.00")
		rejectRefunds(w)
		failed, err := w.Refund(beijing, id, "part", 40_00)
		w.Must(err)
		w.TakeBackup()
		w.WantAlarms(ledger.AlarmRefundFailed + " " + failed.RefundID)
		w.Rec.AnswerWith(nil)
		act(w, failed)
	})
}

// tryPayout reports whether operators can record the payout of a debt, once it is old enough.
func tryPayout(w *restoretest.LostRegion, id string) bool {
	w.Skipped.Add(int64(48 * time.Hour))
	regiontest.PassTime(5 * time.Second)
	plan, err := w.Regions[beijing].Exchange.Clearer().PlanSettlement(w.T.Context(), id, ledger.EndPaid, "2000-17")
	if err != nil {
		return false
	}
	out, err := w.Regions[beijing].Put(w.T.Context(), plan)
	return err == nil && out.Code == ""
}

// TestPayoutWaitsForThePayersRegion: the restore loses the refund that has returned the money, and the
// region that knows of it has not been compared.
func TestPayoutWaitsForThePayersRegion(t *testing.T) {
	t.Parallel()
	withFailedRefundAbroad(t, 0, func(w *restoretest.LostRegion, failed client.Refund) {
		w.WantRefunded(beijing, failed.PaymentID, "part-again", 40_00)
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		if tryPayout(w, failed.RefundID) {
			t.Errorf("40.00 is paid out, and the account has %d already", w.Sim.Accounts()[0].Account.Balance)
		}
	})
}

// TestPayoutLostWithItsUpgrade: the backup is of the older format. The region is upgraded again before,
// during or after its recovery.
func TestPayoutLostWithItsUpgrade(t *testing.T) {
	t.Parallel()
	for before := range 3 {
		t.Run(strconv.Itoa(before)+" steps before the upgrade", func(t *testing.T) {
			t.Parallel()
			withFailedRefundAbroad(t, ledger.FormatBills, func(w *restoretest.LostRegion, failed client.Refund) {
				upgradeAll(w)
				recordPayout(w, failed.RefundID)
				w.RestoreBeijing()
				steps := []func(){w.Begin, w.Finish}
				for _, step := range steps[:before] {
					step()
				}
				upgradeAll(w)
				var errs error
				for _, step := range append(steps[before:], func() {}) {
					_, err := w.Refund(beijing, failed.PaymentID, "part-again", 40_00)
					errs = errors.Join(errs, err)
					step()
				}
				if balance := w.Sim.Accounts()[0].Account.Balance; balance != 900_00 {
					t.Errorf("40.00 was paid out, and the account has %d too; alarms %q: %v", balance, w.OpenAlarms(), errs)
				}
			})
		})
	}
}

// TestExcessOfABillIsPaidOutOnce: the hospital tries to return the excess of 40.00 from the bill's other
// payment, and that refund fails.
func TestExcessOfABillIsPaidOutOnce(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		var ids []string
		for _, request := range []string{"first", "second"} {
			f := w.Regions[beijing].PaymentRequest(w.Son, "bill", "100.00")
			f.Amount, f.Confirm = "50.00", client.ConfirmAuto
			p, _, err := w.Regions[beijing].Service.CreatePayment(w.T.Context(), regiontest.RequestKey(request), f)
			w.Must(err)
			ids = append(ids, p.PaymentID)
		}
		w.WantSpent(beijing, 100_00, 0)
		w.Put(beijing, &ledger.RaiseAlarm{What: ledger.AlarmPaidTwice, ID: ids[0], Amount: 40_00})
		rejectRefunds(w)
		failed, err := w.Refund(beijing, ids[1], "excess", 40_00)
		w.Must(err)
		if tryPayout(w, ids[0]) && tryPayout(w, failed.RefundID) {
			t.Error("operators pay 80.00 for an excess of 40.00")
		}
	})
}
