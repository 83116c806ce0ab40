package machine_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestPause: a pause on either side stops new holds, outlasts a restart, and lets what has begun end.
func TestPause(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]federation.Region{{beijing, shanghai}, {shanghai, beijing}, {beijing, beijing}} {
		at, with := c[0], c[1]
		f := ledgertest.New(t, beijing, shanghai)
		son, mother := f.Live("son", beijing, ledgertest.Employee(1000_00, 1000_00)), f.Live("mother", shanghai,
			ledgertest.Resident())
		f.Grants(son, mother)
		begun := f.Pays(shanghai, mother, "10.00")
		f.Refuses(at, &ledger.Pause{Region: "990000"}, code.NotFound)
		f.Must(at, &ledger.Pause{Region: with})
		f.Must(at, &ledger.Pause{Region: with})
		f.Restart(f.Regions[at])
		if p := f.Pays(shanghai, mother, "20.00"); p.Held != 0 || p.Declines[0].Code != code.RegionPairClosed {
			t.Errorf("%v: %s", c, ledgertest.Shape(p))
		}
		f.Same(at)
		f.Confirms(begun, "10.00")
		f.Flow()
		f.Refunds(begun, "4.00")
		f.Flow()
		f.WantAccount(son, "994.00", "0.00")
		pauses, err := f.View(at).Pauses()
		if err != nil || len(pauses) != 1 {
			t.Fatal(pauses, err)
		}
		f.Refuses(at, &ledger.Reopen{Region: with, Since: pauses[0].Since.Add(-time.Hour)}, code.WrongState)
		f.Must(at, &ledger.Reopen{Region: with, Since: pauses[0].Since})
		f.Pays(shanghai, mother, "20.00")
		f.WantAccount(son, "994.00", "20.00")
	}
}

// TestAskAgain: it sends one more enquiry, for a hold in doubt only.
func TestAskAgain(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	ask := &ledger.AskAgain{HoldID: f.Pays(shanghai, f.Mother, "10.00").Legs[0].HoldID}
	f.Refuses(beijing, ask, code.WrongState)
	f.Refuses(shanghai, ask, code.NotFound)
	f.Cut(beijing, shanghai)
	f.Pass(time.Hour)
	before := len(f.Queue(beijing, shanghai))
	f.Must(beijing, ask)
	if sent := f.Queue(beijing, shanghai)[before:]; len(sent) != 1 || sent[0].GetEnquiry().GetHoldId() != ask.HoldID {
		t.Errorf("sent %v", sent)
	}
}

// TestRetryRefund: the origin asks again, the home calls its core again, and the money comes back once.
func TestRetryRefund(t *testing.T) {
	t.Parallel()
	f, p, id := ledgertest.WithReturn(t)
	retry := &ledger.RetryRefund{RefundID: id}
	before := len(f.Queue(shanghai, beijing))
	f.Must(shanghai, retry)
	if sent := f.Queue(shanghai, beijing)[before:]; len(sent) != 1 || sent[0].GetRefund().GetRefundId() != id {
		t.Errorf("sent %v", sent)
	}
	if f.Must(beijing, retry); len(f.Regions[beijing].Last.Calls) != 1 {
		t.Error("the core is not called")
	}
	f.Back(id, refund.CallRefund, "", true)
	f.WantBack(p, "60.00", "40.00")
	f.Refuses(shanghai, retry, code.WrongState)
	f.Refuses(beijing, retry, code.WrongState)
}
