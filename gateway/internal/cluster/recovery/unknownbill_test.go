//go:build integration

package recovery_test

// This file tests the limits of the doubt about unknown bills.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func hasUnknownBillsAlarm(w *restoretest.LostRegion) bool {
	isDoubt := func(alarm string) bool { return strings.HasPrefix(alarm, ledger.AlarmBillsUnknown) }
	return slices.ContainsFunc(w.OpenAlarms(), isDoubt)
}

func newRejectedBill(w *restoretest.LostRegion) client.PaymentRequest {
	bill := w.Regions[beijing].PaymentRequest(w.Son, "other", "30.00")
	bill.RequestID, bill.Credential.Type = "other", "kin_account"
	return bill
}

// TestDeclineHidesNoUnknownBill: the restore has lost a grant and its payment, which names no bill. The
// bill comes again, and no grant is left to ask.
func TestDeclineHidesNoUnknownBill(t *testing.T) {
	story := func(w *restoretest.LostRegion) {
		kin := regiontest.NewResident(string(beijing), "陈小华", 78)
		if w.Sim == nil {
			w.Must(w.Regions[beijing].OpenAccounts(w.T.Context(), kin))
		} else {
			w.Sim.AddPerson(regiontest.CorePersonOf(kin), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
		}
		w.TakeBackup()
		w.CreateGrant(beijing, w.Father, kin)
		regiontest.PassTime(2 * time.Second)
		bill := newCashierBill(w, kin)
		wantSettlement(w, bill, client.Paid)
		w.RecoverFully()
		w.WantSpent(beijing, 100_00, 0)
		if w.Upgrade != nil { // The payment's ID has the request's tag, but not the bill's.
			bill.RequestID = "again"
		}
		wantSettlement(w, bill, client.Pending)
	}
	t.Run("no history ID", func(t *testing.T) { restoretest.Run(t, restoretest.InCoreWithNotes, false, story) })
	t.Run("format 9 and a new request ID", func(t *testing.T) { withOlderPayments(t, story) })
}

// TestLatePeerRenewsTheDoubt: operators resolve all alarms while Shanghai is down. Its payment is found
// only afterward, so it was on no daily bill that the hospitals could match.
func TestLatePeerRenewsTheDoubt(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(beijing, w.Son, "local", "70.00")
		bill := newCashierBill(w, w.Niece)
		paid := connectCashier(w).Settle(w.T.Context(), bill)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		wantSettlement(w, newRejectedBill(w), client.Pending)
		search := client.PaymentSearch{BillID: bill.Bill.ID, Institution: bill.Institution.Code}
		_, err := connectCashier(w).SearchPayments(w.T.Context(), search)
		w.Must(err)
		if _, err = connectCashier(w).Payment(w.T.Context(), paid.Payment.PaymentID); err == nil {
			w.T.Fatal("the payment is already known")
		}
		resolveOpenAlarms(w)
		w.ChangeLanes(shanghai, w.Bus.Mend)
		regiontest.PassTime(time.Minute)
		w.WantSettled()
		w.WantSpent(shanghai, 100_00, 0)
		bill.RequestID = "again"
		pauseBeijing(w)
		wantSettlement(w, bill, client.Pending)
	})
}

// TestEachRestoreHasItsOwnDoubt: a payment still names no bill after a second restore. The earlier
// decision does not cover what that restore may have lost, so operators decide again.
func TestEachRestoreHasItsOwnDoubt(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		wantSettlement(w, newCashierBill(w, w.Son), client.Paid)
		w.RecoverFully()
		wantSettlement(w, newRejectedBill(w), client.Pending)
		resolveOpenAlarms(w)
		wantSettlement(w, newRejectedBill(w), client.NotPaid)
		w.Upgrade = nil
		w.TakeBackup()
		w.RestoreBeijing()
		w.Begin()
		for _, peer := range []federation.Region{shanghai, fuzhou} { // They accept only one recovery a day automatically.
			w.Put(peer, &ledger.ResumeLink{
				Peer: beijing, Epoch: w.LinkRecord(peer, beijing).NewEpoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch(),
			})
		}
		regiontest.PassTime(time.Minute)
		w.Finish()
		w.WantSettled()
		next := newRejectedBill(w)
		next.RequestID = "next" // The first ID is closed.
		if s := connectCashier(w).Settle(w.T.Context(), next); !hasUnknownBillsAlarm(w) {
			w.T.Errorf("the bill is %s (%s), and the open alarms are %q", s.State, s.Reason, w.OpenAlarms())
		}
		wantSettlement(w, next, client.Pending)
		resolveOpenAlarms(w)
		wantSettlement(w, next, client.NotPaid)
	})
}
