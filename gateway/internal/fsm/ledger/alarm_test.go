package ledger_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/ledger"
)

// wantAlarms compares the open alarms of a region, oldest first, each as what, id, peer and amount.
func (f *fed) wantAlarms(at federation.Region, want ...string) {
	f.t.Helper()
	list, err := f.view(at).OpenAlarms(100)
	var got []string
	for _, a := range list {
		got = append(got, fmt.Sprint(a.What, " ", a.ID, " ", a.Peer, " ", a.Amount))
	}
	if err != nil || fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		f.t.Errorf("open alarms of %s: got %q, want %q, %v", at, got, want, err)
	}
}

// failsToCapture makes a payment of which 60.00 is confirmed and nothing is taken. It returns the payment and the hold.
func (f *fed) failsToCapture() (string, string) {
	f.t.Helper()
	p, l := f.asks("100.00")
	f.answers(l, hold.CallPerson, facts(20000, 0))
	f.answers(l, hold.CallHold, withHeld(10000))
	f.confirms(p, "60.00")
	f.flow()
	f.answers(l, hold.CallCapture, withRefusal(adapters.ReasonStatus))
	f.answers(l, hold.CallRelease, nil)
	return p.ID, l.HoldID
}

// TestShortfallStaysOpenUntilItIsResolved: both regions keep their alarm across a restart, and only a
// resolution with a reason closes it.
func TestShortfallStaysOpenUntilItIsResolved(t *testing.T) {
	t.Parallel()
	f := withCore(t)
	f.upgrade()
	paymentID, holdID := f.failsToCapture()
	f.restart(f.regions[shanghai])
	f.pass(48 * time.Hour)
	f.wantAlarms(shanghai, "shortfall "+paymentID+" 110000 60.00")

	resolve := ledger.ResolveAlarm{What: ledger.AlarmShortfall, ID: paymentID, Reason: " \u3000", By: "li"}
	f.refuses(shanghai, &resolve, code.InvalidRequest)
	resolve.Reason = "paid in cash"
	f.refuses(beijing, &resolve, code.NotFound)
	f.must(shanghai, &resolve)
	if !f.must(shanghai, &resolve).Replay {
		t.Error("a repeated resolution is no replay")
	}
	resolve.By = "wang"
	f.refuses(shanghai, &resolve, code.WrongState)
	f.wantAlarms(shanghai)
	f.wantAlarms(beijing, "capture_failed "+holdID+" 310000 60.00")
	a, err := f.view(shanghai).Alarm(ledger.AlarmShortfall, paymentID)
	if err != nil || a.IsOpen() || a.By != "li" || a.Reason != "paid in cash" {
		t.Errorf("%+v, %v", a, err)
	}
	f.same(shanghai)
}

// TestNoAlarmIsStoredBeforeItsFormat: a node of the previous release must write the same state.
func TestNoAlarmIsStoredBeforeItsFormat(t *testing.T) {
	t.Parallel()
	f := withCore(t)
	f.failsToCapture()
	f.wantAlarms(shanghai)
	f.wantAlarms(beijing)
}

// TestLeaderRaisesAnAlarmOnce: a leader may report the same finding on every pass, also after its resolution.
func TestLeaderRaisesAnAlarmOnce(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing, shanghai)
	f.upgrade()
	late := &ledger.RaiseAlarm{What: ledger.AlarmClearingLate, ID: "310000/2026-11", Peer: shanghai, Amount: 500}
	raises := func(want int) {
		t.Helper()
		f.must(beijing, late)
		if got := f.regions[beijing].last.Alarms; len(got) != want {
			t.Errorf("got the effects %v, want %d", got, want)
		}
	}
	raises(1)
	raises(0)
	f.pass(time.Minute)
	f.must(beijing, &ledger.RaiseAlarm{What: "a_new_kind", ID: "x"})
	f.refuses(beijing, &ledger.RaiseAlarm{What: "a_new_kind"}, code.InvalidRequest)
	f.wantAlarms(beijing, "clearing_late 310000/2026-11 310000 5.00", "a_new_kind x  0.00")
	f.must(beijing, &ledger.ResolveAlarm{What: late.What, ID: late.ID, Reason: "cleared by hand", By: "li"})
	raises(0)
	f.wantAlarms(beijing, "a_new_kind x  0.00")
}
