//go:build integration

package exchange_test

// This file loses payments of which the patient has paid all or a part in cash, because a hold was given up.

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
)

// abandonHold places the father's holds whose IDs have a suffix, but loses the responses. Captures and releases fail.
func (w *lostRegion) abandonHold(suffix string, amount int64, meanwhile func()) {
	w.rec.answerWith(func(kind, ref string) error {
		switch {
		case kind != "hold":
			return adapters.ErrUnavailable
		case strings.HasSuffix(ref, suffix):
			meanwhile()
			_, _ = w.sim.Hold(w.t.Context(), adapters.Call{Ref: ref}, corePersonOf(w.father), amount, 0)
			return adapters.ErrUnknown
		}
		return nil
	})
}

func (w *lostRegion) recoverWithHealthyCore() {
	w.recoverFully()
	w.rec.answerWith(nil)
	passTime(time.Minute)
}

func (w *lostRegion) sendPayment(request string, f client.PaymentRequest) client.Payment {
	p, _, err := w.Regions[beijing].Service.CreatePayment(w.t.Context(), regiontest.RequestKey(request), f)
	w.must(err)
	return p
}

func (w *lostRegion) cancelPayment(id string) error {
	_, _, err := w.Regions[beijing].Service.Cancel(w.t.Context(), regiontest.RequestKey("cancel"), id)
	passTime(time.Minute)
	return err
}

func (w *lostRegion) wantIncomplete(id string) {
	w.t.Helper()
	if alarms := w.openAlarms(); !slices.Contains(alarms, "recovery_incomplete "+id) {
		w.t.Errorf("alarms %q", alarms)
	}
}

// withLostDecline loses a payment of 100.00 that was declined because the core system's response was late. The father's
// hold is still open in the core system.
func withLostDecline(t *testing.T, act func(w *lostRegion, id string)) {
	t.Helper()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		w.takeBackup()
		w.abandonHold("", 100_00, func() {})
		p, err := w.request(beijing, w.child, "lost", "100.00")
		if err != nil || p.Status != client.PaymentDeclined {
			w.t.Fatalf("setup: %+v, %v", p, err)
		}
		w.recoverWithHealthyCore()
		w.wantStatus(p.PaymentID, client.PaymentHeld)
		act(w, p.PaymentID)
	})
}

// TestLostDeclineExpiresWithoutARetry: the patient has paid cash, so the recovered hold must not be captured.
func TestLostDeclineExpiresWithoutARetry(t *testing.T) {
	t.Parallel()
	withLostDecline(t, func(w *lostRegion, id string) {
		w.skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.wantStatus(id, client.PaymentExpired)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestLostDeclineCanBeCanceledWithoutARetry: the platform needs only the payment's ID.
func TestLostDeclineCanBeCanceledWithoutARetry(t *testing.T) {
	t.Parallel()
	withLostDecline(t, func(w *lostRegion, id string) {
		w.must(w.cancelPayment(id))
		w.wantStatus(id, client.PaymentReleased)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestRetryOfALostDeclinePays: the bill is still open, and the recovered hold pays it once.
func TestRetryOfALostDeclinePays(t *testing.T) {
	t.Parallel()
	withLostDecline(t, func(w *lostRegion, id string) {
		_, err := w.request(beijing, w.child, "lost", "100.00")
		w.must(err)
		passTime(time.Minute)
		w.wantStatus(id, client.PaymentCaptured)
		w.wantSpent(beijing, 100_00, 0)
	})
}

// TestLostDeclineWithTwoLegsExpires: only a retry could show which leg counts, so a cancellation has to wait.
func TestLostDeclineWithTwoLegsExpires(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		kin, _ := w.addFamily()
		w.createGrant(beijing, w.father, kin)
		w.takeBackup()
		w.abandonHold("", 100_00, func() {})
		p, err := w.request(beijing, kin, "lost", "100.00")
		if err != nil || p.Status != client.PaymentDeclined {
			w.t.Fatalf("setup: %+v, %v", p, err)
		}
		w.recoverWithHealthyCore()
		w.wantCode(w.cancelPayment(p.PaymentID), code.RegionRecovering)
		w.skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestDeclineOfARequestInTheBackupStays: the backup has the request, which would be confirmed automatically.
func TestDeclineOfARequestInTheBackupStays(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		w.abandonHold("", 100_00, sync.OnceFunc(func() { w.backup = w.Regions[beijing].Group.Backup() }))
		p, err := w.request(beijing, w.child, "lost", "100.00")
		w.must(err)
		w.recoverWithHealthyCore()
		w.wantStatus(p.PaymentID, client.PaymentDeclined)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestLostDeclineIsNotPaidTwice: a second request has paid the declined bill, and only that one is retried.
func TestLostDeclineIsNotPaidTwice(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		w.takeBackup()
		w.abandonHold("", 100_00, func() {})
		f := w.Regions[beijing].PaymentRequest(w.child, "visit", "100.00")
		f.Confirm = client.ConfirmAuto
		first := w.sendPayment("first", f)
		w.rec.answerWith(func(_, ref string) error {
			if strings.HasPrefix(ref, holdOf(first.PaymentID)) {
				return adapters.ErrUnavailable
			}
			return nil
		})
		if second := w.sendPayment("second", f); first.Status != client.PaymentDeclined || second.Captured != "100.00" {
			w.t.Fatalf("setup: %+v %+v", first, second)
		}
		w.recoverWithHealthyCore()
		w.sendPayment("second", f)
		w.skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.wantSpent(beijing, 100_00, 0)
		w.wantAlarms()
	})
}

// loseLastLeg loses a payment of 100.00 for which a first grant has held 60.00. The father's hold of the rest was given
// up, so the patient pays 40.00 in cash. The backup is taken before the request, or while his hold is requested.
func (w *lostRegion) loseLastLeg(kin regiontest.Person, first, confirm string, inBackup bool) (string, func()) {
	w.putFirst(kin, first)
	w.takeBackup()
	w.abandonHold("-2", 40_00, sync.OnceFunc(func() {
		if inBackup {
			w.backup = w.Regions[beijing].Group.Backup()
		}
	}))
	f := w.Regions[beijing].PaymentRequest(kin, "visit-lost", "100.00")
	f.AllowPartial, f.Confirm = new(true), confirm
	told := w.sendPayment("lost", f)
	if told.CashDue != "40.00" {
		w.t.Fatalf("setup: %+v", told)
	}
	w.recoverWithHealthyCore()
	return told.PaymentID, func() {
		w.sendPayment("lost", f)
		passTime(time.Minute)
	}
}

// TestAbandonedLastLegIsNotCaptured: the aunt's region shows her capture, which proves nothing about a later
// leg. A manual confirmation names the amount that the platform was told.
func TestAbandonedLastLegIsNotCaptured(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		confirm  string
		inBackup bool
	}{
		"auto": {client.ConfirmAuto, false}, "auto in the backup": {client.ConfirmAuto, true},
		"manual": {client.ConfirmManual, false}, "manual in the backup": {client.ConfirmManual, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
				first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child, withPaymentLimit("60.00"))
				w.must(err)
				id, retry := w.loseLastLeg(w.child, first, c.confirm, c.inBackup)
				w.wantIncomplete(id)
				if retry(); c.confirm == client.ConfirmManual {
					w.confirmAmount(beijing, id, new(money.Amount(60_00)))
				}
				w.wantSpent(shanghai, 60_00, 0)
				w.wantSpent(beijing, 0, 0)
			})
		})
	}
}

// TestRetryShowsTheCaptureOfAnAbandonedLeg: both holds are open, as in TestRetryCapturesTwoOpenLegs, so nothing
// shows that one was given up. Operators get an alarm, and the platform's refund of the difference repays that payer.
func TestRetryShowsTheCaptureOfAnAbandonedLeg(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		kin, first := w.addFamily(withPaymentLimit("60.00"))
		w.createGrant(beijing, w.father, kin)
		id, retry := w.loseLastLeg(kin, first, client.ConfirmAuto, false)
		retry()
		w.wantSpent(beijing, 40_00, 0)
		w.wantIncomplete(id)
		w.wantRefunded(beijing, id, "difference", 40_00)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestRetryInTheBookShowsALargerCapture: a hold had limited the lost payment, and was canceled afterward.
func TestRetryInTheBookShowsALargerCapture(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(100_00)
		w.takeBackup()
		other := w.sendPayment("other", w.Regions[beijing].PaymentRequest(w.child, "other", "40.00"))
		told, err := w.request(beijing, w.son, "lost", "100.00")
		w.must(errors.Join(err, w.cancelPayment(other.PaymentID)))
		w.recoverFully()
		p, err := w.request(beijing, w.son, "lost", "100.00")
		if err != nil || told.Captured != "60.00" || p.Captured != "100.00" {
			w.t.Fatalf("%s was captured, and then %s, %v", told.Captured, p.Captured, err)
		}
		w.wantRefunded(beijing, p.PaymentID, "difference", 40_00)
		w.wantSpent(beijing, 60_00, 0)
	}, inBook)
}
