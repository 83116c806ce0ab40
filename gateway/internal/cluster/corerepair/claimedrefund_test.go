package corerepair_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

func withRememberingCore(t *testing.T, act func(w *world)) {
	t.Helper()
	claims := adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { return refundingCore{c} }, act)
}

// failFirstRepair leaves a debt, which the rejected refund reduces.
func (w *world) failFirstRepair() {
	w.setStatus(w.payers[0], adapters.StatusSuspended)
	w.repair(time.Time{})
	passTime(10 * time.Minute)
	w.setStatus(w.payers[0], adapters.StatusNormal)
}

// recoverAndAccept finishes a recovery, and accepts the differences in both regions.
func (w *world) recoverAndAccept() {
	w.beginRecovery()
	_, err := w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 1})
	w.must(err)
	passTime(5 * time.Minute)
	for code, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		var link ledger.LinkRecord
		w.must(w.Regions[code].ReadState(func(v ledger.View) error {
			link, err = v.Link(peer)
			return err
		}))
		if link.IsRecovering() {
			_, err = w.Regions[code].Put(w.t.Context(), &ledger.AcceptDifferences{Peer: peer, Epoch: link.Out.Epoch})
			w.must(err)
		}
	}
	passTime(10 * time.Minute)
}

func (w *world) readBalance() money.Amount { return money.Amount(w.core.Accounts()[0].Account.Balance) }

// TestAcceptedRefundThatFailedHereIsOwed: a restore loses both repairs and the open item. The core system
// repeats its rejection, although the platform was told that the refund is done.
func TestAcceptedRefundThatFailedHereIsOwed(t *testing.T) {
	t.Parallel()
	withRememberingCore(t, func(w *world) {
		id := w.loseCaptureUnderRefund(false)
		own := w.home.Group.Backup()
		w.failFirstRepair()
		w.repair(time.Time{})
		w.restoreGateway(own)
		w.recoverAndAccept()
		w.repair(time.Time{})
		passTime(time.Hour)
		if w.readBalance() != opening-300_00 && len(w.openItems())+len(w.listAlarms()) == 0 {
			w.t.Errorf("%s of 400.00 are refunded, but the balance is %s, with no item or alarm",
				w.readPayment(id).Legs[0].Refunded, w.readBalance())
		}
	})
}

// TestAcceptedRefundThatIsRejectedNowHasAnAlarm: a restore loses a suspense item, and the core system then
// rejects its refund for another reason.
func TestAcceptedRefundThatIsRejectedNowHasAnAlarm(t *testing.T) {
	t.Parallel()
	withRememberingCore(t, func(w *world) {
		id := w.loseCaptureUnderRefund(false)
		own := w.home.Group.Backup()
		w.failFirstRepair()
		w.repair(time.Time{})
		w.restoreGateway(own)
		w.core.intercept(func(string, string) error { return &adapters.RefusedError{Reason: adapters.ReasonIdentity} })
		w.recoverAndAccept()
		if len(w.openItems())+len(w.alarms(ledger.AlarmRecoveryIncomplete)) != 1 {
			t.Errorf("%s are refunded, but the balance is %s, with the items %v and the alarms %v",
				w.readPayment(id).Legs[0].Refunded, w.readBalance(), w.openItems(), w.listAlarms())
		}
	})
}

// TestRepairRepeatsAReturnWhoseRefundFailedHere: the item was returned before the restore. The core system
// later loses that return.
func TestRepairRepeatsAReturnWhoseRefundFailedHere(t *testing.T) {
	t.Parallel()
	withRememberingCore(t, func(w *world) {
		id := w.loseCaptureUnderRefund(false)
		own := w.home.Group.Backup()
		w.failFirstRepair()
		w.repair(time.Time{})
		database, _ := w.backUp()
		w.wantRefundCredited(id)
		w.restoreGateway(own)
		w.recoverAndAccept()
		w.core.Restore(database)
		passTime(time.Minute)
		w.repair(time.Time{})
		passTime(10 * time.Minute)
		if w.readBalance() != opening-300_00 && len(w.openItems())+len(w.listAlarms()) == 0 {
			w.t.Errorf("the balance is %s, with no item or alarm", w.readBalance())
		}
	})
}
