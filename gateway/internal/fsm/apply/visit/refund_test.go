package visit_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// captures pays with both payers of the family: the son 120.00, the daughter 80.00.
func captures(f *ledgertest.Federation) *ledger.PaymentRecord {
	f.T.Helper()
	p := f.Pays(shanghai, f.Mother, "200.00")
	f.Confirms(p, "200.00")
	f.Flow()
	f.WantAccount(f.Son, "80.00", "0.00")
	f.WantAccount(f.Daughter, "920.00", "0.00")
	return p
}

// TestRefundLastUsedFirst: partial and repeated, over two payers in two regions, the last used one first, never
// beyond what was captured; the cash due stays, the bill's count falls.
func TestRefundLastUsedFirst(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := captures(f)
	id := f.Refunds(p, "30.00")
	f.WantRefund(id, "done 30.00; 310000 done 30.00")
	f.WantAccount(f.Daughter, "950.00", "0.00")
	id = f.Refunds(p, "60.00")
	f.WantRefund(id, "done 60.00; 310000 done 50.00; 110000 done 10.00")
	f.WantAccount(f.Daughter, "1000.00", "0.00")
	f.WantAccount(f.Son, "90.00", "0.00")
	f.WantBack(p, "90.00", "110.00")
	out := f.Refuses(shanghai, f.RefundCommand(p, "110.01"), code.RefundExceedsCaptured)
	if out.Field != "/amount" {
		t.Errorf("%+v", out)
	}
	f.Refunds(p, "110.00")
	f.WantAccount(f.Son, "200.00", "0.00")
	f.WantBack(p, "200.00", "0.00")
	f.Refuses(shanghai, f.RefundCommand(p, "0.01"), code.RefundExceedsCaptured)
	if p = f.Payment(p.ID); p.CashDue() != 0 || p.State != payment.Captured || p.Refunds != 3 {
		t.Errorf("%s due, %s, %d refunds", p.CashDue(), p.State, p.Refunds)
	}
	list, err := f.View(shanghai).RefundsOf(p)
	if err != nil || len(list) != 3 || list[0].Amount != 3000 || list[2].Amount != 11000 {
		t.Errorf("%d refunds, %v", len(list), err)
	}
}

// TestRefundIsIdempotent: the same request is the same refund, another content a conflict; a message that comes
// again gives nothing twice.
func TestRefundIsIdempotent(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := captures(f)
	c := f.RefundCommand(p, "100.00")
	id := f.Must(shanghai, c).ID
	if out := f.Must(shanghai, c); !out.Replay || out.ID != id {
		t.Errorf("%+v", out)
	}
	other := *c
	other.Request.Digest = ledgertest.Hash([]byte("other"))
	f.Refuses(shanghai, &other, code.Conflict)
	f.Flow()
	for range 3 {
		for _, l := range f.Refund(id).Legs {
			f.Tells(shanghai, federation.Region(l.Region), refundMessage(id, l.HoldID, p.ID, l.Amount), nil)
		}
		f.Flow()
	}
	f.WantAccount(f.Daughter, "1000.00", "0.00")
	f.WantAccount(f.Son, "100.00", "0.00")
	f.WantBack(p, "100.00", "100.00")
	again := f.RefundCommand(p, "100.00")
	again.Request = c.Request
	if out := f.Must(shanghai, again); !out.Replay {
		t.Errorf("%+v", out)
	}
}

func refundMessage(id, holdID, paymentID string, amount money.Amount) *wirepb.Body {
	return &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: &wirepb.Refund{
		RefundId: id, HoldId: holdID, PaymentId: paymentID, Amount: amount.Fen(),
	}}}
}

// TestRefundNeedsACapture: in any other state it is the wrong one; an unknown payment is not found.
func TestRefundNeedsACapture(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(shanghai, f.Mother, "200.00")
	f.Refuses(shanghai, f.RefundCommand(p, "1.00"), code.WrongState)
	f.Confirms(p, "200.00")
	f.Refuses(shanghai, f.RefundCommand(p, "1.00"), code.WrongState) // capturing
	f.Flow()
	zero := f.RefundCommand(p, "1.00")
	zero.Amount = 0
	f.Refuses(shanghai, zero, code.InvalidAmount)
	unknown := f.RefundCommand(p, "1.00")
	unknown.PaymentID = "p-310000-none"
	f.Refuses(shanghai, unknown, code.NotFound)
	other := f.Pays(shanghai, f.Mother, "10.00")
	f.Cancels(other)
	f.Flow()
	f.Refuses(shanghai, f.RefundCommand(other, "1.00"), code.WrongState)
}

// TestRequestedCounts: what is under way counts against what is left, and no longer when it has failed; the home
// that cannot be reached is named.
func TestRequestedCounts(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := captures(f)
	f.Cut(shanghai, beijing)
	id := f.Refunds(p, "150.00")
	f.WantRefund(id, "requested 150.00; 310000 done 80.00; 110000 requested 70.00")
	f.Refuses(shanghai, f.RefundCommand(p, "50.01"), code.RefundExceedsCaptured)
	f.Pass(refund.ResendFirst)
	f.WantRefund(id, "requested 150.00; 310000 done 80.00; 110000 requested 70.00 region_unreachable")
	f.WantBack(p, "80.00", "120.00") // what is requested is not back
	if n := len(f.Queue(shanghai, beijing)); n != 2 {
		t.Errorf("%d messages wait", n)
	}
	f.Heal()
	f.Flow()
	f.WantRefund(id, "done 150.00; 310000 done 80.00; 110000 done 70.00")
	f.WantAccount(f.Son, "150.00", "0.00")
	err := f.View(shanghai).VisitOpen(ledger.OpenVisitors{Refunds: func(r *ledger.RefundRecord) bool {
		t.Errorf("%s is open", r.ID)
		return true
	}})
	if err != nil {
		t.Error(err)
	}
}

// TestRefundAfterTheGrant: also when the grant was revoked, the payer is suspended, the pair was closed and the
// directory has expired.
func TestRefundAfterTheGrant(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := captures(f)
	for _, o := range f.Offers(f.Mother) {
		f.Must(federation.Region(o.Region), &ledger.RevokeGrant{Request: f.Request(), GrantID: o.GrantID})
	}
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusSuspended)
	f.Directory(func(d *federation.DirectoryData) { d.Pairs = nil })
	f.Now = ledgertest.Begins.AddDate(3, 1, 0)
	id := f.Refunds(p, "200.00")
	f.WantRefund(id, "done 200.00; 310000 done 80.00; 110000 done 120.00")
	f.WantAccount(f.Son, "200.00", "0.00")
}

// TestClosedAccount: the leg of a closed account is done, and its money goes into suspense. It cannot be
// refunded again, even after the account is reopened.
func TestClosedAccount(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := captures(f)
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusTerminated)
	id := f.Refunds(p, "200.00")
	f.WantRefund(id, "done 200.00; 310000 done 80.00; 110000 done 120.00")
	if r := f.Refund(id); r.Code() != "" || r.ReturnedAmount() != 20000 {
		t.Errorf("%s, %s back", r.Code(), r.ReturnedAmount())
	}
	f.WantBack(p, "200.00", "0.00")
	f.WantSuspense(beijing, 120_00)
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusNormal)
	f.Refuses(shanghai, f.RefundCommand(p, "0.01"), code.RefundExceedsCaptured)
	f.WantAccount(f.Son, "80.00", "0.00")
	f.WantAccount(f.Daughter, "1000.00", "0.00")
}

// TestRefundGivesLimitsBack: to the year of the hold, its visit and its grant, also in the year after.
func TestRefundGivesLimitsBack(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	f.Now = time.Date(2026, 12, 31, 15, 59, 50, 0, time.UTC) // 23:59:50 in Beijing
	p := captures(f)                                         // the son's quota of the year is used up
	f.Want(f.Pays(shanghai, f.Mother, "100.00"),
		"held 100.00/100.00; 110000 declined 0.00; 310000 placed 100.00; -110000 annual_quota")
	f.Refunds(p, "130.00") // 80.00 of the daughter, 50.00 of the son
	q := f.Pays(shanghai, f.Mother, "60.00")
	f.Want(q, "held 60.00/60.00; 110000 placed 50.00 annual_quota; 310000 placed 10.00")
	f.Cancels(q)
	f.Flow()
	f.Now = time.Date(2026, 12, 31, 16, 0, 10, 0, time.UTC) // 2027
	f.Refunds(p, "70.00")
	h := f.Hold(&f.Payment(p.ID).Legs[0])
	if h.Year != 2026 || h.Refunded != 12000 || h.UsedAmount() != 0 || h.Counted != 0 {
		t.Errorf("year %d, %s back, %s count", h.Year, h.Refunded, h.UsedAmount())
	}
	// The new year's quota is ⌊0.60 × 200.00⌋ of what the account had before the refund and has now: nothing of 2026
	// counts in it.
	f.Want(f.Pays(shanghai, f.Mother, "300.00"),
		"held 300.00/300.00; 110000 placed 78.00 annual_quota; 310000 placed 222.00")
}

// TestOwnRegionRefunds: payer's home and visit region the same: done in one entry, with no message.
func TestOwnRegionRefunds(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(beijing, f.Mother, "100.00")
	f.Confirms(p, "100.00")
	f.Flow()
	id := f.Must(beijing, f.RefundCommand(p, "40.00")).ID
	f.WantRefund(id, "done 40.00; 110000 done 40.00")
	f.WantAccount(f.Son, "140.00", "0.00")
}

// TestRefundsAreBounded: so many for one payment, failed ones included.
func TestRefundsAreBounded(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := captures(f)
	for range refund.Max {
		f.Must(shanghai, f.RefundCommand(p, "0.01"))
	}
	f.Flow()
	f.Refuses(shanghai, f.RefundCommand(p, "0.01"), code.WrongState)
	f.WantBack(p, "2.56", "197.44")
}

// TestHostileRefunds: whatever an origin or a home says, no more than was captured goes back, and nobody
// speaks of another's hold or refund.
func TestHostileRefunds(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := captures(f)
	l := f.Payment(p.ID).Legs[0] // the son's, at Beijing
	bad := func(id, holdID, paymentID string, amount money.Amount) {
		t.Helper()
		f.Say(shanghai, beijing, refundMessage(id, holdID, paymentID, amount), nil)
	}
	bad(refund.ID(p.ID, 101), l.HoldID, p.ID, l.Captured+1)
	bad(refund.ID(p.ID, 102), l.HoldID, p.ID, 0)
	bad(refund.ID(p.ID, 103), l.HoldID, p.ID, -5)
	bad(refund.ID(p.ID, 104), l.HoldID, "p-310000-other", 5)
	bad(refund.ID("p-310000-other", 4), l.HoldID, "p-310000-other", 5)
	bad("r-310000-1", l.HoldID, p.ID, 5)
	bad("x", l.HoldID, p.ID, 5)
	bad(refund.ID(p.ID, 5), "h-310000-none-1", p.ID, 5)
	f.Say(fuzhou, beijing, refundMessage(refund.ID(p.ID, 106), l.HoldID, p.ID, 5), nil)
	f.WantAccount(f.Son, "80.00", "0.00")
	if h := f.Hold(&l); h.Refunded != 0 || h.Refunding != 0 {
		t.Fatalf("%+v", h.Hold)
	}
	// Two that are each within, and together beyond.
	bad(refund.ID(p.ID, 107), l.HoldID, p.ID, 7000)
	bad(refund.ID(p.ID, 108), l.HoldID, p.ID, 5001)
	f.WantAccount(f.Son, "150.00", "0.00")
	bad(refund.ID(p.ID, 107), l.HoldID, p.ID, 5000) // the same act with another amount: what stands
	f.WantAccount(f.Son, "150.00", "0.00")

	id := f.Must(shanghai, f.RefundCommand(p, "10.00")).ID // the daughter's, in Shanghai itself: done at once
	f.WantRefund(id, "done 10.00; 310000 done 10.00")
	f.Cut(shanghai, beijing)
	id = f.Must(shanghai, f.RefundCommand(p, "100.00")).ID
	answer := func(from federation.Region, refundID, holdID, state string) {
		t.Helper()
		f.Say(from, shanghai, &wirepb.Body{Kind: &wirepb.Body_RefundAnswer{RefundAnswer: &wirepb.RefundAnswer{
			RefundId: refundID, HoldId: holdID, State: state,
		}}}, nil)
	}
	answer(fuzhou, id, l.HoldID, "done") // not its leg
	answer(beijing, id, f.Refund(id).Legs[0].HoldID, "failed")
	answer(beijing, id, l.HoldID, "perhaps")
	answer(beijing, refund.ID(p.ID, 200), l.HoldID, "done")
	f.WantRefund(id, "requested 100.00; 310000 done 70.00; 110000 requested 30.00")
}

// TestRefundOfAHoldThatIsNotCaptured is answered as failed, and remembered.
func TestRefundOfAHoldThatIsNotCaptured(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(shanghai, f.Mother, "100.00")
	l := f.Payment(p.ID).Legs[0]
	f.Say(shanghai, beijing, refundMessage(refund.ID(p.ID, 1), l.HoldID, p.ID, 100), nil)
	f.Flow()
	f.Confirms(p, "100.00")
	f.Flow()
	f.WantHold(&l, hold.Captured)
	f.Say(shanghai, beijing, refundMessage(refund.ID(p.ID, 1), l.HoldID, p.ID, 100), nil)
	f.Flow()
	f.WantAccount(f.Son, "100.00", "0.00")
	list, err := f.View(beijing).ReturnsOf(l.HoldID)
	if err != nil || len(list) != 1 || list[0].State != refund.ReturnFailed {
		t.Errorf("%v, %v", list, err)
	}
}
