//go:build integration

package recovery_test

// This file settles rejected bills that resemble a recovered payment, and bills of which a part is already used.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func pauseBeijing(w *restoretest.LostRegion) {
	w.Put(beijing, &ledger.Pause{Region: beijing, By: "li", Reason: "the restore is being checked"})
}

func resolveOpenAlarms(w *restoretest.LostRegion) {
	for _, alarm := range w.OpenAlarms() {
		what, id, _ := strings.Cut(alarm, " ")
		w.Put(beijing, &ledger.ResolveAlarm{What: what, ID: id, Reason: "it is another bill", By: "li"})
	}
}

// TestDoubtedRejectionCanBeCleared: another patient's bill has the amount of a recovered payment, and a
// business rule rejects it. If that is possible_duplicate, operators must get the alarm and be able to end it.
func TestDoubtedRejectionCanBeCleared(t *testing.T) {
	story := func(w *restoretest.LostRegion) {
		w.TakeBackup()
		payInTwoSteps(w, newCashierBill(w, w.Son))
		w.RecoverFully()
		bill := w.Regions[beijing].PaymentRequest(regiontest.NewResident(string(fuzhou), "陈小华", 77), "other", "100.00")
		bill.RequestID = "uninsured"
		s := connectCashier(w).Settle(w.T.Context(), bill)
		isDoubt := func(alarm string) bool { return strings.HasPrefix(alarm, ledger.AlarmBillsUnknown) }
		if s.State != client.Pending || !slices.ContainsFunc(w.OpenAlarms(), isDoubt) {
			w.T.Errorf("the bill is %s (%s), and the open alarms are %q", s.State, s.Reason, w.OpenAlarms())
		}
		wantSettlement(w, bill, client.Pending)
		resolveOpenAlarms(w)
		regiontest.PassTime(time.Minute)
		wantSettlement(w, bill, client.NotPaid)
		if open := w.OpenAlarms(); len(open) > 0 {
			w.T.Errorf("the alarms %q are open again", open)
		}
	}
	t.Run("no history ID", func(t *testing.T) { restoretest.Run(t, restoretest.InCoreWithNotes, false, story) })
	t.Run("format 9", func(t *testing.T) { withOlderPayments(t, story) })
}

// TestRejectionHidesNoDoubtOfTheLog: a bill that the log holds back as possible_duplicate does not become
// "not paid" through a pause.
func TestRejectionHidesNoDoubtOfTheLog(t *testing.T) {
	story := func(w *restoretest.LostRegion, who regiontest.Person, amount string) {
		w.TakeBackup()
		bill := newCashierBill(w, who)
		payInTwoSteps(w, bill)
		w.RecoverFully()
		bill.RequestID, bill.Amount = "again", amount
		if s := connectCashier(w).Settle(w.T.Context(), bill); s.Reason != "possible_duplicate" {
			w.T.Fatalf("before the pause: %+v", s)
		}
		pauseBeijing(w)
		wantSettlement(w, bill, client.Pending)
	}
	t.Run("a part was paid", func(t *testing.T) {
		withOlderPayments(t, func(w *restoretest.LostRegion) {
			kin, _ := w.AddFamily(func(g *client.GrantRequest) { g.AnnualLimit = "40.00" })
			regiontest.PassTime(2 * time.Second)
			story(w, kin, "100.00")
		})
	})
	t.Run("a part comes again", func(t *testing.T) {
		withOlderPayments(t, func(w *restoretest.LostRegion) { story(w, w.Niece, "60.00") })
	})
}

// TestKinCodeHidesNoUnknownBill: the rules began to accept kin codes after the backup. The cashier has
// missed the result of a captured payment, and retries the same request.
func TestKinCodeHidesNoUnknownBill(t *testing.T) {
	restoretest.Run(t, restoretest.InCoreWithNotes, false, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		current, err := w.Regions[beijing].Ledger.InForce().Rules.At(date.Of(time.Now()))
		w.Must(err)
		rules := *current
		rules.EffectiveFrom, rules.AcceptsKinCode = date.Of(time.Now()), true
		data, err := policy.EncodeRules(rules)
		w.Must(err)
		w.Put(beijing, &ledger.SetRules{Rules: data})
		bill := newCashierBill(w, w.Niece)
		bill.Credential.Type = "kin_account"
		wantSettlement(w, bill, client.Paid)
		w.RecoverFully()
		w.WantSpent(shanghai, 100_00, 0)
		wantSettlement(w, bill, client.Pending)
	})
}

// TestWholeShortfallIsNotChargedAgain: nothing of a confirmed bill could be captured. Another relative's
// account must not pay it, neither by a new request nor by the completion of a declined emergency payment.
func TestWholeShortfallIsNotChargedAgain(t *testing.T) {
	for _, how := range []string{"new request", "completion"} {
		t.Run(how, func(t *testing.T) {
			restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
				kin := regiontest.NewResident(string(fuzhou), "陈小华", 77)
				w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), kin))
				c, bill := connectCashier(w), newCashierBill(w, kin)
				bill.Purpose = "emergency"
				declined, err := c.CreatePayment(w.T.Context(), bill)
				w.Must(err)
				w.CreateGrant(beijing, w.Father, kin)
				regiontest.PassTime(2 * time.Second)
				bill.RequestID = "second"
				confirmWithShortfall(w, bill, "100.00")
				w.CreateGrant(shanghai, w.Aunt, kin)
				regiontest.PassTime(2 * time.Second)
				var p client.Payment
				if bill.RequestID, bill.Confirm = "third", client.ConfirmAuto; how == "completion" {
					p, err = c.Complete(w.T.Context(), declined.PaymentID,
						client.Completion{RequestID: "third", Confirm: client.ConfirmAuto})
				} else {
					p, err = c.CreatePayment(w.T.Context(), bill)
				}
				if codeOf(err) != "amount_exceeds_self_borne" {
					w.T.Errorf("the region owes the whole bill, but it is %s again with %s: %v", p.Status, p.Captured, err)
				}
			})
		})
	}
}
