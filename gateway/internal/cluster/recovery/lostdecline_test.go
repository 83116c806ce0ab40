//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// abandonHold places the father's holds whose IDs have a suffix, but loses the responses. Captures and releases fail.
func abandonHold(w *restoretest.LostRegion, suffix string, amount int64, meanwhile func()) {
	w.Rec.AnswerWith(func(kind, ref string) error {
		switch {
		case kind != "hold":
			return adapters.ErrUnavailable
		case strings.HasSuffix(ref, suffix):
			meanwhile()
			_, _ = w.Sim.Hold(w.T.Context(), adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.Father), amount, 0)
			return adapters.ErrUnknown
		}
		return nil
	})
}

func recoverWithHealthyCore(w *restoretest.LostRegion) {
	w.RecoverFully()
	w.Rec.AnswerWith(nil)
	passTime(time.Minute)
}

func sendPayment(w *restoretest.LostRegion, request string, f client.PaymentRequest) client.Payment {
	p, _, err := w.Regions[beijing].Service.CreatePayment(w.T.Context(), regiontest.RequestKey(request), f)
	w.Must(err)
	return p
}

func cancelPayment(w *restoretest.LostRegion, id string) error {
	_, _, err := w.Regions[beijing].Service.Cancel(w.T.Context(), regiontest.RequestKey("cancel"), id)
	passTime(time.Minute)
	return err
}

func wantIncomplete(w *restoretest.LostRegion, id string) {
	w.T.Helper()
	if alarms := w.OpenAlarms(); !slices.Contains(alarms, "recovery_incomplete "+id) {
		w.T.Errorf("alarms %q", alarms)
	}
}

// withLostDecline loses a payment of 100.00 that was declined because the core system's response was late. The father's
// hold is still open in the core system.
func withLostDecline(t *testing.T, act func(w *restoretest.LostRegion, id string)) {
	t.Helper()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		abandonHold(w, "", 100_00, func() {})
		p, err := w.Request(beijing, w.Child, "lost", "100.00")
		if err != nil || p.Status != client.PaymentDeclined {
			w.T.Fatalf("setup: %+v, %v", p, err)
		}
		recoverWithHealthyCore(w)
		w.WantStatus(p.PaymentID, client.PaymentHeld)
		act(w, p.PaymentID)
	})
}

// TestLostDeclineExpiresWithoutARetry: the patient has paid cash, so the recovered hold must not be captured.
func TestLostDeclineExpiresWithoutARetry(t *testing.T) {
	t.Parallel()
	withLostDecline(t, func(w *restoretest.LostRegion, id string) {
		w.Skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.WantStatus(id, client.PaymentExpired)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestLostDeclineCanBeCanceledWithoutARetry: the platform needs only the payment's ID.
func TestLostDeclineCanBeCanceledWithoutARetry(t *testing.T) {
	t.Parallel()
	withLostDecline(t, func(w *restoretest.LostRegion, id string) {
		w.Must(cancelPayment(w, id))
		w.WantStatus(id, client.PaymentReleased)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestRetryOfALostDeclinePays: the bill is still open, and the recovered hold pays it once.
func TestRetryOfALostDeclinePays(t *testing.T) {
	t.Parallel()
	withLostDecline(t, func(w *restoretest.LostRegion, id string) {
		_, err := w.Request(beijing, w.Child, "lost", "100.00")
		w.Must(err)
		passTime(time.Minute)
		w.WantStatus(id, client.PaymentCaptured)
		w.WantSpent(beijing, 100_00, 0)
	})
}

// TestLostDeclineWithTwoLegsExpires: only a retry could show which leg counts, so a cancellation has to wait.
func TestLostDeclineWithTwoLegsExpires(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		kin, _ := w.AddFamily()
		w.CreateGrant(beijing, w.Father, kin)
		w.TakeBackup()
		abandonHold(w, "", 100_00, func() {})
		p, err := w.Request(beijing, kin, "lost", "100.00")
		if err != nil || p.Status != client.PaymentDeclined {
			w.T.Fatalf("setup: %+v, %v", p, err)
		}
		recoverWithHealthyCore(w)
		w.WantCode(cancelPayment(w, p.PaymentID), code.RegionRecovering)
		w.Skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestDeclineOfARequestInTheBackupStays: the backup has the request, which would be confirmed automatically.
func TestDeclineOfARequestInTheBackupStays(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		abandonHold(w, "", 100_00, sync.OnceFunc(func() { w.Backup = w.Regions[beijing].Group.Backup() }))
		p, err := w.Request(beijing, w.Child, "lost", "100.00")
		w.Must(err)
		recoverWithHealthyCore(w)
		w.WantStatus(p.PaymentID, client.PaymentDeclined)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestLostDeclineIsNotPaidTwice: a second request has paid the declined bill, and only that one is retried.
func TestLostDeclineIsNotPaidTwice(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		abandonHold(w, "", 100_00, func() {})
		f := w.Regions[beijing].PaymentRequest(w.Child, "visit", "100.00")
		f.Confirm = client.ConfirmAuto
		first := sendPayment(w, "first", f)
		w.Rec.AnswerWith(func(_, ref string) error {
			if strings.HasPrefix(ref, regiontest.HoldOf(first.PaymentID)) {
				return adapters.ErrUnavailable
			}
			return nil
		})
		if second := sendPayment(w, "second", f); first.Status != client.PaymentDeclined || second.Captured != "100.00" {
			w.T.Fatalf("setup: %+v %+v", first, second)
		}
		recoverWithHealthyCore(w)
		sendPayment(w, "second", f)
		w.Skipped.Add(int64(time.Hour))
		passTime(time.Minute)
		w.WantSpent(beijing, 100_00, 0)
		w.WantAlarms()
	})
}

// loseLastLeg loses a payment of 100.00 for which a first grant has held 60.00. The father's hold of the rest was given
// up, so the patient pays 40.00 in cash. The backup is taken before the request, or while his hold is requested.
func loseLastLeg(
	w *restoretest.LostRegion, kin regiontest.Person, first, confirm string, inBackup bool,
) (string, func()) {
	putFirst(w, kin, first)
	w.TakeBackup()
	abandonHold(w, "-2", 40_00, sync.OnceFunc(func() {
		if inBackup {
			w.Backup = w.Regions[beijing].Group.Backup()
		}
	}))
	f := w.Regions[beijing].PaymentRequest(kin, "visit-lost", "100.00")
	f.AllowPartial, f.Confirm = new(true), confirm
	told := sendPayment(w, "lost", f)
	if told.CashDue != "40.00" {
		w.T.Fatalf("setup: %+v", told)
	}
	recoverWithHealthyCore(w)
	return told.PaymentID, func() {
		sendPayment(w, "lost", f)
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
			restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
				first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child, withPaymentLimit("60.00"))
				w.Must(err)
				id, retry := loseLastLeg(w, w.Child, first, c.confirm, c.inBackup)
				wantIncomplete(w, id)
				if retry(); c.confirm == client.ConfirmManual {
					confirmAmount(w, beijing, id, new(money.Amount(60_00)))
				}
				w.WantSpent(shanghai, 60_00, 0)
				w.WantSpent(beijing, 0, 0)
			})
		})
	}
}

// TestRetryShowsTheCaptureOfAnAbandonedLeg: both holds are open, as in TestRetryCapturesTwoOpenLegs, so nothing
// shows that one was given up. Operators get an alarm, and the platform's refund of the difference repays that payer.
func TestRetryShowsTheCaptureOfAnAbandonedLeg(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		kin, first := w.AddFamily(withPaymentLimit("60.00"))
		w.CreateGrant(beijing, w.Father, kin)
		id, retry := loseLastLeg(w, kin, first, client.ConfirmAuto, false)
		retry()
		w.WantSpent(beijing, 40_00, 0)
		wantIncomplete(w, id)
		w.WantRefunded(beijing, id, "difference", 40_00)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestRetryInTheBookShowsALargerCapture: a hold had limited the lost payment, and was canceled afterward.
func TestRetryInTheBookShowsALargerCapture(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 100_00)
		w.TakeBackup()
		other := sendPayment(w, "other", w.Regions[beijing].PaymentRequest(w.Child, "other", "40.00"))
		told, err := w.Request(beijing, w.Son, "lost", "100.00")
		w.Must(errors.Join(err, cancelPayment(w, other.PaymentID)))
		w.RecoverFully()
		p, err := w.Request(beijing, w.Son, "lost", "100.00")
		if err != nil || told.Captured != "60.00" || p.Captured != "100.00" {
			w.T.Fatalf("%s was captured, and then %s, %v", told.Captured, p.Captured, err)
		}
		w.WantRefunded(beijing, p.PaymentID, "difference", 40_00)
		w.WantSpent(beijing, 60_00, 0)
	}, restoretest.InBook)
}
