package payer_test

import (
	"slices"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// wantReturn compares the home's record and the call that is under way.
func wantReturn(f *ledgertest.Federation, id string, want refund.ReturnState, call refund.Action) {
	f.T.Helper()
	l := f.Refund(id).Legs[0]
	list, err := f.View(beijing).ReturnsOf(l.HoldID)
	if err != nil {
		f.T.Fatal(err)
	}
	i := slices.IndexFunc(list, func(r *ledger.ReturnRecord) bool { return r.RefundID == id })
	if i < 0 {
		f.T.Fatal("no return of ", id)
	}
	calls := f.View(beijing).Calls()
	named := slices.ContainsFunc(calls, func(key string) bool {
		r, err := f.View(beijing).Return(key)
		return err == nil && r != nil && r.RefundID == id
	})
	if r := list[i]; r.State != want || r.PendingCall() != call || named != (call != 0) {
		f.T.Fatalf("%s with call %d (noted: %v), want %s with %d", r.State, r.PendingCall(), named, want, call)
	}
}

// TestReturnPath: intent → effect → result; a late or repeated answer changes nothing.
func TestReturnPath(t *testing.T) {
	t.Parallel()
	f, p, id := ledgertest.WithReturn(t)
	f.WantRefund(id, "requested 60.00; 110000 requested 60.00")
	wantReturn(f, id, refund.ReturnRequested, refund.CallRefund)
	l := &f.Payment(p.ID).Legs[0]
	if h := f.Hold(l); h.UsedAmount() != 10000 || h.Refunding != 6000 {
		t.Errorf("%s count, %s on their way", h.UsedAmount(), h.Refunding)
	}
	f.Back(id, refund.CallVoid, "", false) // nobody asked that
	f.Back(id, refund.CallRefund, "", true)
	wantReturn(f, id, refund.ReturnDone, 0)
	f.WantRefund(id, "done 60.00; 110000 done 60.00")
	f.WantBack(p, "60.00", "40.00")
	f.Back(id, refund.CallRefund, adapters.ReasonClosed, true)
	wantReturn(f, id, refund.ReturnDone, 0)
	if h := f.Hold(l); h.UsedAmount() != 4000 || h.Refunding != 0 || h.Counted != 4000 {
		t.Errorf("%s count, %s on their way", h.UsedAmount(), h.Refunding)
	}
	f.Must(beijing, &ledger.ReturnResult{HoldID: "h-310000-none-1", RefundID: id, Call: refund.CallRefund})
}

// TestReturnWaits: while the core does not answer the refund is requested, says why, is repeated, is told to
// operators once on either side, and is done when the core is back, days later.
func TestReturnWaits(t *testing.T) {
	t.Parallel()
	f, p, id := ledgertest.WithReturn(t)
	alarms := map[string]int{}
	for range 300 {
		f.Pass(10 * time.Minute)
		for _, r := range f.Regions {
			for _, a := range r.Last.Alarms {
				alarms[a.What+" "+a.ID]++
			}
		}
		f.Flow()
	}
	f.WantRefund(id, "requested 60.00; 110000 requested 60.00 core_unavailable")
	wantReturn(f, id, refund.ReturnRequested, refund.CallRefund)
	if n := alarms[ledger.AlarmRefundWaits+" "+id]; n != 2 || len(alarms) != 1 {
		t.Errorf("alarms: %v", alarms)
	}
	f.Refuses(shanghai, f.RefundCommand(p, "40.01"), code.RefundExceedsCaptured)
	f.Back(id, refund.CallRefund, "", false)
	f.WantRefund(id, "done 60.00; 110000 done 60.00")
}

// TestReturnIsRefused: every reason of a core shows as one of the page's; a core that does not remember its
// refusals is asked for a void first. The money for a closed account goes into suspense instead.
func TestReturnIsRefused(t *testing.T) {
	t.Parallel()
	for reason, want := range map[adapters.Reason]string{
		adapters.ReasonUnknownPerson: "identity_mismatch", adapters.ReasonIdentity: "identity_mismatch",
		adapters.ReasonStatus: "payer_not_insured", adapters.ReasonScheme: "payer_not_insured",
		adapters.ReasonClosed: "", adapters.ReasonAbove: "refund_exceeds_captured",
		adapters.ReasonNotHeld: "refund_exceeds_captured", adapters.ReasonReleased: "core_unavailable",
		adapters.ReasonLate: "core_unavailable", adapters.ReasonConflict: "core_unavailable",
		adapters.ReasonInvalid: "core_unavailable", adapters.ReasonCaptured: "core_unavailable",
		adapters.ReasonBalance: "core_unavailable", "new": "core_unavailable",
	} {
		for _, final := range []bool{true, false} {
			f, p, id := ledgertest.WithReturn(t)
			f.Back(id, refund.CallRefund, reason, final)
			if !final {
				wantReturn(f, id, refund.ReturnVoiding, refund.CallVoid)
				f.WantRefund(id, "requested 60.00; 110000 requested 60.00")
				f.Back(id, refund.CallVoid, adapters.ReasonLate, false) // not confirmed
				wantReturn(f, id, refund.ReturnVoiding, refund.CallVoid)
				f.Back(id, refund.CallVoid, "", false)
			}
			if reason == adapters.ReasonClosed {
				wantReturn(f, id, refund.ReturnDone, 0)
				f.WantRefund(id, "done 60.00; 110000 done 60.00")
				f.WantSuspense(beijing, 60_00)
				f.WantBack(p, "60.00", "40.00")
				continue
			}
			wantReturn(f, id, refund.ReturnFailed, 0)
			f.WantRefund(id, "failed 60.00; 110000 failed 60.00 "+want)
			if h := f.Hold(&f.Payment(p.ID).Legs[0]); h.UsedAmount() != 10000 || h.Refundable() != 10000 {
				t.Errorf("%s count", h.UsedAmount())
			}
			f.WantBack(p, "0.00", "100.00")
			f.Back(f.Refunds(p, "100.00"), refund.CallRefund, "", final)
			f.WantBack(p, "100.00", "0.00")
		}
	}
}

// TestVoidCameTooLate: a void that is refused as carried out is a refund that is done.
func TestVoidCameTooLate(t *testing.T) {
	t.Parallel()
	f, p, id := ledgertest.WithReturn(t)
	f.Back(id, refund.CallRefund, adapters.ReasonStatus, false)
	f.Back(id, refund.CallVoid, adapters.ReasonCaptured, false)
	f.WantRefund(id, "done 60.00; 110000 done 60.00")
	f.WantBack(p, "60.00", "40.00")
}

// TestReturnsAreTakenUp: the call stands in the state, wakes by itself, and is named to the next leader.
func TestReturnsAreTakenUp(t *testing.T) {
	t.Parallel()
	f, p, id := ledgertest.WithReturn(t)
	other := f.Refunds(p, "40.00")
	if n := len(f.View(beijing).Calls()); n != 2 {
		t.Fatalf("%d calls", n)
	}
	f.Pass(refund.CallWait)
	if n := len(f.Regions[beijing].Last.Calls); n != 2 {
		t.Errorf("%d calls after the wait", n)
	}
	f.Back(other, refund.CallRefund, "", true)
	wantReturn(f, id, refund.ReturnRequested, refund.CallRefund)
	seen := 0
	err := f.View(beijing).VisitOpen(ledger.OpenVisitors{Returns: func(r *ledger.ReturnRecord) bool {
		seen++
		return r.RefundID == id
	}})
	if err != nil || seen != 1 {
		t.Errorf("%d open returns, %v", seen, err)
	}
	visited := 0
	err = f.View(beijing).Returns(func(*ledger.ReturnRecord) bool {
		visited++
		return true
	})
	if err != nil || visited != 2 {
		t.Errorf("%d returns, %v", visited, err)
	}
}
