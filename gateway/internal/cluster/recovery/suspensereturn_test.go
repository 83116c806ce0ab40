//go:build integration

package recovery_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// settleItem reports whether Beijing has accepted the order.
func settleItem(w *restoretest.LostRegion, id, end string) bool {
	w.T.Helper()
	c, err := w.Regions[beijing].Exchange.Clearer().PlanSettlement(w.T.Context(), id, end, "DECISION-1")
	if err != nil {
		return false
	}
	out, err := w.Regions[beijing].Put(w.T.Context(), c)
	if out.Code == code.WrongState {
		return false
	}
	w.Must(err)
	<-time.After(5 * time.Second)
	return true
}

// TestSuspenseReturn: the account is credited only when it is open, and only once, whether a restore loses
// the return alone or the refund too.
func TestSuspenseReturn(t *testing.T) { //nolint:tparallel // WithBoth calls t.Parallel.
	t.Parallel()
	for _, visit := range []federation.Region{shanghai, beijing} {
		for _, losesRefund := range []bool{false, true} {
			t.Run(fmt.Sprint(visit, losesRefund), func(t *testing.T) {
				restoretest.WithBoth(t, func(w *restoretest.LostRegion) { returnAndRestore(w, visit, losesRefund) })
			})
		}
	}
}

func returnAndRestore(w *restoretest.LostRegion, visit federation.Region, losesRefund bool) {
	paid := w.Pay(visit, w.Child, "v1", "100.00")
	setFatherStatus(w, policy.StatusTerminated, 100_00)
	w.TakeBackup()
	w.WantRefunded(visit, paid, "r1", 40_00)
	if !losesRefund {
		w.TakeBackup()
	}
	id := wantSuspense(w, "suspense")
	settleItem(w, id, ledger.EndReturned)
	setFatherStatus(w, policy.StatusNormal, 100_00)
	<-time.After(time.Minute)
	wantSuspense(w, "suspense")
	w.WantSpent(beijing, 100_00, 0)
	wantReturned := func() {
		w.T.Helper()
		if settleItem(w, id, ledger.EndReturned) || settleItem(w, id, ledger.EndPaid) {
			w.T.Fatal("the item is settled twice")
		}
		wantSuspense(w, "")
		w.WantSpent(beijing, 60_00, 0)
		w.WantDayAgrees()
	}
	settleItem(w, id, ledger.EndReturned)
	wantReturned()

	w.RecoverFully()
	w.WantAlarms()
	if w.Sim != nil && visit == beijing && losesRefund { // This core system keeps no note of a rejected refund.
		_, err := w.Refund(visit, paid, "r1", 40_00)
		w.WantCode(err, code.PossibleDuplicate)
	} else {
		w.WantRefunded(visit, paid, "r1", 40_00)
	}
	if w.Sim == nil { // The embedded account store has lost the credit too.
		id = wantSuspense(w, "suspense_restored")
		setFatherStatus(w, policy.StatusNormal, 100_00)
		settleItem(w, id, ledger.EndReturned)
	}
	wantReturned()
}

// Return credits the account once. Its response is lost while the core system is silent.
func (c *terminatingCore) Return(_ context.Context, _ adapters.Call, _ string, amount int64) error {
	if c.credited.Store(amount); c.silent.Load() {
		return adapters.ErrUnknown
	}
	return nil
}

func (c *terminatingCore) IsReturned(context.Context, string) (bool, error) {
	return c.credited.Load() > 0, nil
}

// TestReturnOfReleasedMoney: no payout is accepted while the outcome is unknown, or after a restore.
func TestReturnOfReleasedMoney(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, core *terminatingCore, upgrade func()) {
		upgrade()
		ref := makeWallet(w, "40.00") + "/v1"
		w.Put(beijing, &ledger.KeepUnreturned{Ref: ref, Amount: 40_00})
		w.TakeBackup()
		core.silent.Store(true)
		if !settleItem(w, ref+"/r", ledger.EndReturned) || settleItem(w, ref+"/r", ledger.EndPaid) {
			w.T.Fatal("the return must be accepted, and the payout rejected")
		}
		core.silent.Store(false)
		<-time.After(time.Minute)
		wantSuspense(w, "")
		w.RecoverFully()
		wantSuspense(w, "")
	})
}

// loseReturnAndUpgrade returns a suspense item after an upgrade. The backup is from before both.
func loseReturnAndUpgrade(w *restoretest.LostRegion, upgrade func()) {
	paid := w.Pay(shanghai, w.Child, "v1", "100.00")
	setFatherStatus(w, policy.StatusTerminated, 100_00)
	w.WantRefunded(shanghai, paid, "r1", 40_00)
	setFatherStatus(w, policy.StatusNormal, 100_00)
	w.TakeBackup()
	upgrade()
	settleItem(w, wantSuspense(w, "suspense"), ledger.EndReturned)
	w.WantSpent(beijing, 60_00, 0)
	w.HoldBack()
}

// TestReturnAfterAnOlderBackupIsRecovered: the restored region is upgraded before its recovery.
func TestReturnAfterAnOlderBackupIsRecovered(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		loseReturnAndUpgrade(w, upgrade)
		w.Upgrade = upgrade
		w.RecoverFully()
		wantSuspense(w, "")
		w.WantSpent(beijing, 60_00, 0)
	})
}

// TestReturnLostWithTheUpgrade: release 0.6.0 has recovered the region in a format that cannot record the
// return, so an alarm blocks a payout. Returning the item again ends it without another credit.
func TestReturnLostWithTheUpgrade(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		loseReturnAndUpgrade(w, upgrade)
		w.RecoverFully()
		upgrade()
		id := wantSuspense(w, "suspense_restored")
		w.WantAlarms(ledger.AlarmRecoveryIncomplete + " " + id)
		if settleItem(w, id, ledger.EndPaid) {
			w.T.Fatal("the payout of a returned item was accepted")
		}
		settleItem(w, id, ledger.EndReturned)
		wantSuspense(w, "")
		w.WantSpent(beijing, 60_00, 0)
	})
}
