//go:build integration

package recovery_test

// This file reverses requests after a restore.

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestBillIsPaidAgainAroundARestore: a bill is paid, reversed and paid again, and the backup ends
// before each step.
func TestBillIsPaidAgainAroundARestore(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes} {
		for n := range 6 {
			isRemote, kept := n >= 3, n%3
			t.Run(fmt.Sprint(kind, " remote ", isRemote, " kept ", kept), func(t *testing.T) {
				t.Parallel()
				restoretest.Run(t, kind, true, func(w *restoretest.LostRegion) { payAgainAroundRestore(w, isRemote, kept) })
			})
		}
	}
}

func payAgainAroundRestore(w *restoretest.LostRegion, isRemote bool, kept int) {
	who, home := w.Son, beijing
	if isRemote {
		who, home = w.Niece, shanghai
	}
	c, first, second := connectCashier(w), newCashierBill(w, who), newCashierBill(w, who)
	second.RequestID = "second"
	for i, step := range []func(){
		func() { wantBillResult(w, c.Settle(w.T.Context(), first), client.ResultPaid) },
		func() { wantBillResult(w, c.Reverse(w.T.Context(), first), client.ResultReversed) },
		func() { wantBillResult(w, c.Settle(w.T.Context(), second), client.ResultPaid) },
	} {
		if i == kept {
			w.TakeBackup()
		}
		step()
	}
	w.RecoverFully()
	c = connectCashier(w)
	wantBillResult(w, c.Reverse(w.T.Context(), first), client.ResultReversed)
	wantBillResult(w, c.Settle(w.T.Context(), second), client.ResultPaid)
	regiontest.PassTime(time.Minute)
	w.WantSpent(home, 100_00, 0)
}

// TestLostCompletionIsNotConfirmed: an emergency has ended as not paid, and its completion is
// only held.
func TestLostCompletionIsNotConfirmed(t *testing.T) {
	t.Parallel()
	for _, kept := range []bool{false, true} {
		t.Run(fmt.Sprint("payment kept ", kept), func(t *testing.T) {
			t.Parallel()
			withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, c *client.Client) {
				who := regiontest.NewResident(string(fuzhou), "赵小兰", 42)
				w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), who))
				bill := newCashierBill(w, who)
				bill.Purpose = "emergency"
				w.TakeBackup()
				p, err := c.CreatePayment(w.T.Context(), bill)
				w.Must(err)
				if kept {
					w.TakeBackup()
				}
				wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultNotPaid)
				w.CreateGrant(shanghai, w.Aunt, who)
				regiontest.PassTime(2 * time.Second)
				_, err = c.Complete(w.T.Context(), p.PaymentID, client.Completion{RequestID: "complete"})
				w.Must(err)
				w.RecoverFully()
				s := connectCashier(w).Settle(w.T.Context(), bill)
				w.T.Logf("settle says %s (%s), alarms %q", s.Result, s.Reason, w.OpenAlarms())
				if s.Result == client.ResultPaid {
					w.T.Error("settle has confirmed a completion")
				}
			})
		})
	}
}

// TestCompletionWaitsForTheRecovery: the restore has lost an emergency and its completion. A final
// rejection of the retry would make the cashier keep the cash.
func TestCompletionWaitsForTheRecovery(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, c *client.Client) {
		who := regiontest.NewResident(string(fuzhou), "赵小兰", 42)
		w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), who))
		bill := newCashierBill(w, who)
		bill.Purpose = "emergency"
		w.TakeBackup()
		p, err := c.CreatePayment(w.T.Context(), bill)
		w.Must(err)
		w.CreateGrant(shanghai, w.Aunt, who)
		regiontest.PassTime(2 * time.Second)
		completion := client.Completion{RequestID: "complete"}
		_, err = c.Complete(w.T.Context(), p.PaymentID, completion)
		w.Must(err)
		w.RestoreBeijing()
		_, err = connectCashier(w).Complete(w.T.Context(), p.PaymentID, completion)
		if codeOf(err) != "region_recovering" {
			w.T.Errorf("the retry gets %v", err)
		}
	})
}

// TestLostReversalOfAShortfall: the restore loses the reversal of a payment whose capture has failed.
func TestLostReversalOfAShortfall(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InRecordedCore, func(w *restoretest.LostRegion, c *client.Client) {
		bill := newCashierBill(w, w.Son)
		confirmWithShortfall(w, bill, "100.00")
		w.Rec.AnswerWith(nil)
		w.TakeBackup()
		wantBillResult(w, c.Reverse(w.T.Context(), bill), client.ResultReversed)
		w.RecoverFully()
		c = connectCashier(w)
		wantBillResult(w, c.Reverse(w.T.Context(), bill), client.ResultReversed)
		bill.RequestID = "again"
		wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultPaid)
		w.WantSpent(beijing, 100_00, 0)
	})
}

// TestReversalAfterLostRefund: the platform retries a lost partial refund after the reversal.
func TestReversalAfterLostRefund(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{restoretest.InPlainCore, restoretest.InCoreWithNotes} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			withBillClient(t, kind, func(w *restoretest.LostRegion, c *client.Client) {
				bill := newCashierBill(w, w.Son)
				s := c.Settle(w.T.Context(), bill)
				w.TakeBackup()
				w.WantRefunded(beijing, s.Payment.PaymentID, "part", 30_00)
				wantBillResult(w, c.Reverse(w.T.Context(), bill), client.ResultReversed)
				w.RecoverFully()
				wantBillResult(w, connectCashier(w).Reverse(w.T.Context(), bill), client.ResultReversed)
				w.WantSpent(beijing, 0, 0)
				w.WantRefunded(beijing, s.Payment.PaymentID, "part", 30_00)
				w.WantSpent(beijing, 0, 0)
			})
		})
	}
}

// TestLostRequestUnderOtherRules: the rules now allow less time than the lost request has named.
func TestLostRequestUnderOtherRules(t *testing.T) {
	t.Parallel()
	withBillClient(t, restoretest.InBook, func(w *restoretest.LostRegion, c *client.Client) {
		bill := newCashierBill(w, w.Niece)
		w.TakeBackup()
		wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultPaid)
		w.RecoverFully()
		rules, err := rulebook.LoadBuiltIn(string(beijing))
		w.Must(err)
		rules.DecideWithinSecondsMax = 300
		rules.EffectiveFrom = date.Of(time.Now())
		data, err := policy.EncodeRules(rules)
		w.Must(err)
		w.Put(beijing, &ledger.SetRules{Rules: data})
		c = connectCashier(w)
		wantBillResult(w, c.Settle(w.T.Context(), bill), client.ResultPaid)
		wantBillResult(w, c.Reverse(w.T.Context(), bill), client.ResultReversed)
		w.WantSpent(shanghai, 0, 0)
	})
}
