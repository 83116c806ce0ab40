//go:build integration

package recovery_test

// This file settles a premium whose payment the home has admitted, and a restore has lost.

import (
	"context"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLostPremiumIsNotAlreadyPaid: the payment is lost before its hold request reaches the payer's
// region. The home still names it, but nobody has paid.
func TestLostPremiumIsNotAlreadyPaid(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, c *client.Client) {
		bill, lane := newPremiumBill(w, "first"), federation.Lane{From: beijing, To: shanghai}
		toHome := federation.Lane{From: beijing, To: fuzhou}
		w.TakeBackup()
		w.Bus.Cut(lane)
		impatient, cancel := context.WithTimeout(w.T.Context(), 200*time.Millisecond)
		defer cancel()
		wantBillResult(w, c.Settle(impatient, bill), client.ResultPending)
		w.Bus.Cut(toHome) // The region goes down here, so the home hears nothing more.
		w.RestoreBeijing()
		w.Bus.Mend(lane)
		w.Bus.Mend(toHome)
		w.Begin()
		w.Finish()
		w.WantSettled()
		regiontest.PassTime(time.Minute)
		if s := connectCashier(w).Settle(w.T.Context(), bill); s.Result == client.ResultAlreadyPaid {
			w.WantSpent(shanghai, 0, 0)
			w.T.Errorf("nobody has paid the premium, but the result is %s with %s in cash", s.Result, s.CashDue)
		}
	})
}
