package exchange_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
)

// withLostDecline loses a payment of 100.00 that was declined because the core system's response was late. The father's
// hold is still open in the core system.
func withLostDecline(t *testing.T, act func(w *lostRegion, id string)) {
	t.Helper()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		ctx := w.t.Context()
		w.takeBackup()
		w.rec.answerWith(func(kind, ref string) error {
			if kind != "hold" {
				return adapters.ErrUnavailable
			}
			_, _ = w.sim.Hold(ctx, adapters.Call{Ref: ref}, corePersonOf(w.father), 100_00, 0)
			return adapters.ErrUnknown
		})
		p, err := w.request(beijing, w.child, "lost", "100.00")
		if err != nil || p.Status != client.PaymentDeclined {
			w.t.Fatalf("setup: %+v, %v", p, err)
		}
		w.recoverFully()
		w.rec.answerWith(nil)
		passTime(time.Minute)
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
		_, _, err := w.Regions[beijing].Service.Cancel(w.t.Context(), regiontest.RequestKey("x"), id)
		w.must(err)
		passTime(time.Minute)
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
