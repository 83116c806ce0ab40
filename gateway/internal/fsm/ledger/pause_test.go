package ledger_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

// TestPause: a pause on either side stops new holds, outlasts a restart, and lets what has begun end.
func TestPause(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]federation.Region{{beijing, shanghai}, {shanghai, beijing}, {beijing, beijing}} {
		at, with := c[0], c[1]
		f := federationOf(t, beijing, shanghai)
		f.upgrade()
		son, mother := f.live("son", beijing, employee(1000_00, 1000_00)), f.live("mother", shanghai, resident())
		f.grants(son, mother)
		begun := f.pays(shanghai, mother, "10.00")
		f.refuses(at, &ledger.Pause{Region: "990000"}, code.NotFound)
		f.must(at, &ledger.Pause{Region: with})
		f.must(at, &ledger.Pause{Region: with})
		f.restart(f.regions[at])
		if p := f.pays(shanghai, mother, "20.00"); p.Held != 0 || p.Declines[0].Code != code.RegionPairClosed {
			t.Errorf("%v: %s", c, shape(p))
		}
		f.same(at)
		f.confirms(begun, "10.00")
		f.flow()
		f.refunds(begun, "4.00")
		f.flow()
		f.wantAccount(son, "994.00", "0.00")
		pauses, err := f.view(at).Pauses()
		if err != nil || len(pauses) != 1 {
			t.Fatal(pauses, err)
		}
		f.refuses(at, &ledger.Reopen{Region: with, Since: pauses[0].Since.Add(-time.Hour)}, code.WrongState)
		f.must(at, &ledger.Reopen{Region: with, Since: pauses[0].Since})
		f.pays(shanghai, mother, "20.00")
		f.wantAccount(son, "994.00", "20.00")
	}
}

// TestAskAgain: it sends one more enquiry, for a hold in doubt only.
func TestAskAgain(t *testing.T) {
	t.Parallel()
	f := family(t)
	f.upgrade()
	ask := &ledger.AskAgain{HoldID: f.pays(shanghai, f.mother, "10.00").Legs[0].HoldID}
	f.refuses(beijing, ask, code.WrongState)
	f.refuses(shanghai, ask, code.NotFound)
	f.cut(beijing, shanghai)
	f.pass(time.Hour)
	before := len(f.queue(beijing, shanghai))
	f.must(beijing, ask)
	if sent := f.queue(beijing, shanghai)[before:]; len(sent) != 1 || sent[0].GetEnquiry().GetHoldId() != ask.HoldID {
		t.Errorf("sent %v", sent)
	}
}

// TestRetryRefund: the origin asks again, the home calls its core again, and the money comes back once.
func TestRetryRefund(t *testing.T) {
	t.Parallel()
	f, p, id := withReturn(t)
	f.upgrade()
	retry := &ledger.RetryRefund{RefundID: id}
	before := len(f.queue(shanghai, beijing))
	f.must(shanghai, retry)
	if sent := f.queue(shanghai, beijing)[before:]; len(sent) != 1 || sent[0].GetRefund().GetRefundId() != id {
		t.Errorf("sent %v", sent)
	}
	if f.must(beijing, retry); len(f.regions[beijing].last.Calls) != 1 {
		t.Error("the core is not called")
	}
	f.back(id, refund.CallRefund, "", true)
	f.wantBack(p, "60.00", "40.00")
	f.refuses(shanghai, retry, code.WrongState)
	f.refuses(beijing, retry, code.WrongState)
}
