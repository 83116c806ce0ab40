package visit_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestTwoPayersInTwoRegions is the story: one bill, two accounts in two provinces, a third where the patient is at
// home.
func TestTwoPayersInTwoRegions(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	son, daughter, mother := f.Kin()
	p := f.Pays(shanghai, mother, "200.00")
	f.Want(p, "held 200.00/200.00; 110000 placed 120.00 annual_quota; 310000 placed 80.00")
	f.WantAccount(son, "200.00", "120.00")
	f.WantAccount(daughter, "1000.00", "80.00")
	if l := f.Payment(p.ID).Legs[0]; l.Payer != "1***" || l.PayerName != "S*" {
		t.Errorf("the payer shows as %q %q", l.Payer, l.PayerName)
	}
	f.Confirms(p, "200.00")
	f.Flow()
	f.Want(p, "captured 200.00/200.00; 110000 captured 120.00 took 120.00 annual_quota; 310000 captured 80.00 took 80.00")
	f.WantAccount(son, "80.00", "0.00")
	f.WantAccount(daughter, "920.00", "0.00")
	if f.Payment(p.ID).IsOpen() || len(f.Queue(shanghai, beijing)) != 0 {
		t.Error("something is left open")
	}
}

// TestConfirmPart: the later legs give way first; one that gives nothing is released, one that gives part frees the
// rest.
func TestConfirmPart(t *testing.T) {
	t.Parallel()
	for amount, want := range map[string]string{
		"150.00": "captured 200.00/200.00; 110000 captured 120.00 took 120.00 annual_quota; " +
			"310000 captured 80.00 took 30.00",
		"120.00": "captured 200.00/200.00; 110000 captured 120.00 took 120.00 annual_quota; 310000 released 80.00",
		"0.01":   "captured 200.00/200.00; 110000 captured 120.00 took 0.01 annual_quota; 310000 released 80.00",
	} {
		f := ledgertest.Family(t)
		son, daughter, mother := f.Kin()
		p := f.Pays(fuzhou, mother, "200.00")
		f.Confirms(p, amount)
		f.Flow()
		f.Want(p, want)
		_, heldA := f.Account(son)
		_, heldB := f.Account(daughter)
		if heldA != 0 || heldB != 0 {
			t.Errorf("%s: %s and %s stay held", amount, heldA, heldB)
		}
		p = f.Payment(p.ID)
		if used, err := f.View(fuzhou).BillUsed(p.Institution, p.Bill.ID); err != nil || used != ledgertest.Yuan(t, amount) {
			t.Errorf("the bill has used %s, want %s", used, amount)
		}
	}
}

// TestCancelAndExpiry: both release everything, and leave nothing used.
func TestCancelAndExpiry(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	son, daughter, mother := f.Kin()
	p := f.Pays(beijing, mother, "200.00")
	f.Cancels(p)
	f.Want(p, "releasing 200.00/200.00; 110000 released 120.00 annual_quota; 310000 releasing 80.00")
	f.Flow()
	f.Want(p, "released 200.00/200.00; 110000 released 120.00 annual_quota; 310000 released 80.00")
	f.Refuses(beijing, &ledger.Cancel{Request: f.Request(), PaymentID: p.ID}, code.WrongState)

	q := f.Pays(beijing, mother, "200.00") // the quota is free again
	f.Want(q, "held 200.00/200.00; 110000 placed 120.00 annual_quota; 310000 placed 80.00")
	f.Pass(15 * time.Minute)
	f.Flow()
	f.Want(q, "expired 200.00/200.00; 110000 released 120.00 annual_quota; 310000 released 80.00")
	all := &ledger.Confirm{Request: f.Request(), PaymentID: q.ID, All: true}
	f.Refuses(beijing, all, code.Expired)
	f.Refuses(beijing, &ledger.Cancel{Request: f.Request(), PaymentID: q.ID}, code.Expired)
	f.WantAccount(son, "200.00", "0.00")
	f.WantAccount(daughter, "1000.00", "0.00")
	err := f.View(beijing).Bills(func(_, bill string, used money.Amount) bool {
		if used != 0 {
			t.Errorf("%s still uses %s", bill, used)
		}
		return true
	})
	if err != nil {
		t.Error(err)
	}
}

// TestDeadlineComesFirst: a confirm whose stamp lies on decide_by is too late, although nobody had woken the payment.
func TestDeadlineComesFirst(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	_, _, mother := f.Kin()
	p := f.Pays(shanghai, mother, "50.00")
	f.Now = f.Payment(p.ID).DecideBy.Add(-time.Microsecond)
	out := f.Apply(shanghai, &ledger.Confirm{Request: f.Request(), PaymentID: p.ID, All: true})
	if out.Code != code.Expired {
		t.Fatalf("%+v", out)
	}
	f.Flow()
	f.Want(p, "expired 50.00/50.00; 110000 released 50.00")

	q := f.Pays(shanghai, mother, "50.00")
	f.Now = f.Payment(q.ID).DecideBy.Add(-2 * time.Microsecond)
	f.Must(shanghai, &ledger.Confirm{Request: f.Request(), PaymentID: q.ID, All: true})
	f.Pass(time.Hour) // the citizen may leave: nothing turns the decision back
	f.Flow()
	f.Want(q, "captured 50.00/50.00; 110000 captured 50.00 took 50.00")
}

// TestNotEnough: without allow_partial nothing is held; with it what is there, and the rest is cash.
func TestNotEnough(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	son, daughter, mother := f.Kin()
	p := f.Pays(fuzhou, mother, "900.00")
	f.Want(p, "held 620.00/900.00; 110000 placed 120.00 annual_quota; 310000 placed 500.00 visit_limit")
	if got := f.Payment(p.ID).CashDue(); got != ledgertest.Yuan(t, "280.00") {
		t.Errorf("cash due %s", got)
	}
	f.Cancels(p)
	f.Flow()

	c := f.Bill(fuzhou, mother, "900.00")
	c.AllowPartial = false
	id := f.Must(fuzhou, c).ID
	f.Flow()
	q := f.Payment(id)
	f.Want(q, "declined 0.00/900.00; 110000 released 120.00 annual_quota; 310000 released 500.00 visit_limit; "+
		"-110000 annual_quota; -310000 visit_limit")
	if q.CashDue() != q.Amount || q.UsedAmount() != 0 {
		t.Errorf("cash due %s, counts %s", q.CashDue(), q.UsedAmount())
	}
	f.WantAccount(son, "200.00", "0.00")
	f.WantAccount(daughter, "1000.00", "0.00")
}

// TestNotDeclinedWhileALegIsOpen: a payment that gave up a leg is declined only when that leg is known to hold nothing.
func TestNotDeclinedWhileALegIsOpen(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	son, _, mother := f.Kin()
	f.Cut(fuzhou, shanghai)
	f.Silent[federation.Lane{From: beijing, To: fuzhou}] = true
	c := f.Bill(fuzhou, mother, "100.00")
	p := f.Payment(f.Must(fuzhou, c).ID)
	f.Flow()
	f.WantAccount(son, "200.00", "100.00")
	f.Pass(payment.LegWait)
	f.Pass(payment.LegWait)
	f.Want(p, "releasing 0.00/100.00; 110000 releasing 0.00; 310000 releasing 0.00; "+
		"-110000 region_unreachable; -310000 region_unreachable")
	f.Pass(24 * time.Hour)
	f.Flow()
	f.Want(p, "releasing 0.00/100.00; 110000 releasing 0.00; 310000 releasing 0.00; "+
		"-110000 region_unreachable; -310000 region_unreachable")
	f.Heal()
	f.Flow()
	f.Want(p, "declined 0.00/100.00; 110000 released 0.00; 310000 released 0.00; "+
		"-110000 region_unreachable; -310000 region_unreachable")
	f.WantAccount(son, "200.00", "0.00")
}

// TestNextPayerWhenARegionIsSilent: after 3 s the next one is asked, and the late hold is released.
func TestNextPayerWhenARegionIsSilent(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	son, daughter, mother := f.Kin()
	f.Cut(beijing, fuzhou)
	p := f.Payment(f.Must(fuzhou, f.Bill(fuzhou, mother, "100.00")).ID)
	f.Flow()
	f.Want(p, "requested 0.00/100.00; 110000 requested 0.00")
	f.Pass(payment.LegWait)
	f.Flow()
	f.Want(p, "held 100.00/100.00; 110000 releasing 0.00; 310000 placed 100.00; -110000 region_unreachable")
	f.Confirms(p, "100.00")
	f.Flow()
	f.Want(p, "captured 100.00/100.00; 110000 releasing 0.00; 310000 captured 100.00 took 100.00; "+
		"-110000 region_unreachable")
	f.Heal()
	f.Flow()
	f.WantAccount(son, "200.00", "0.00")
	f.WantAccount(daughter, "900.00", "0.00")
	if f.Payment(p.ID).IsOpen() {
		t.Error("the given up leg stays open")
	}
}

// TestAutoConfirm takes what is held, with the last answer.
func TestAutoConfirm(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	_, _, mother := f.Kin()
	c := f.Bill(beijing, mother, "130.00")
	c.AutoConfirm = true
	p := f.Payment(f.Must(beijing, c).ID)
	f.Flow()
	f.Want(p, "captured 130.00/130.00; 110000 captured 120.00 took 120.00 annual_quota; 310000 captured 10.00 took 10.00")
}

// TestRequestIDs: the same request again is the thing as it is now; another one under its id is a conflict.
func TestRequestIDs(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	_, _, mother := f.Kin()
	c := f.Bill(shanghai, mother, "100.00")
	id := f.Must(shanghai, c).ID
	f.Flow()
	again := *c
	again.PaymentID = f.ID("p", shanghai) // a leader that does not know makes another id
	if out := f.Must(shanghai, &again); !out.Replay || out.ID != id {
		t.Fatalf("%+v", out)
	}
	other := again
	other.Request.Digest = ledgertest.Hash([]byte("other"))
	f.Refuses(shanghai, &other, code.Conflict)
	f.Refuses(shanghai, &ledger.Cancel{Request: other.Request, PaymentID: id}, code.Conflict)
	confirm := &ledger.Confirm{Request: f.Request(), PaymentID: id, All: true}
	f.Must(shanghai, confirm)
	f.Flow()
	if out := f.Must(shanghai, confirm); !out.Replay || out.ID != id {
		t.Errorf("%+v", out)
	}
	f.Refuses(shanghai, &ledger.Confirm{Request: f.Request(), PaymentID: id, All: true}, code.WrongState)
	f.Refuses(shanghai, &ledger.Cancel{Request: f.Request(), PaymentID: id}, code.WrongState)
	f.Refuses(shanghai, &ledger.Cancel{Request: f.Request(), PaymentID: "p-310000-none"}, code.NotFound)
	rec, err := f.View(shanghai).Request(c.Request.Platform, c.Request.ID)
	if err != nil || rec == nil || rec.ID != id || rec.Result != ledger.RequestResultPayment {
		t.Errorf("%+v, %v", rec, err)
	}
	twin := f.Bill(shanghai, mother, "1.00")
	twin.PaymentID = id
	f.Refuses(shanghai, twin, code.Conflict)
	f.Want(f.Payment(id), "captured 100.00/100.00; 110000 captured 100.00 took 100.00")
}

// TestOneBillAtOnce: two payments for one bill never take more than the self-borne part, whoever comes first.
func TestOneBillAtOnce(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	_, _, mother := f.Kin()
	one := f.Bill(shanghai, mother, "300.00")
	one.Bill.OwnPaid = ledgertest.Yuan(t, "100.00")
	one.Amount = ledgertest.Yuan(t, "150.00")
	two := *one
	two.Request, two.PaymentID = f.Request(), f.ID("p", shanghai)
	two.Ticket = []byte(ledgertest.TicketOf(two.PaymentID))
	two.Amount = ledgertest.Yuan(t, "100.00")
	f.Must(shanghai, one)
	if out := f.Refuses(shanghai, &two, code.AmountExceedsSelfBorne); out.Field != "/amount" {
		t.Errorf("%+v", out)
	}
	f.Flow()
	f.Refuses(shanghai, &two, code.AmountExceedsSelfBorne)
	f.Confirms(f.Payment(one.PaymentID), "100.00")
	f.Must(shanghai, &two) // what was held and not taken is free
	f.Flow()
	f.Want(f.Payment(two.PaymentID), "held 100.00/100.00; 110000 placed 20.00 annual_quota; 310000 placed 80.00")
	used, err := f.View(shanghai).BillUsed(one.Institution, one.Bill.ID)
	if err != nil || used != ledgertest.Yuan(t, "200.00") {
		t.Errorf("%s used of 200.00", used)
	}
	f.Cancels(f.Payment(two.PaymentID)) // and what one gives back, the other one keeps
	f.Flow()
	if used, err = f.View(shanghai).BillUsed(one.Institution, one.Bill.ID); err != nil ||
		used != ledgertest.Yuan(t, "100.00") {
		t.Errorf("%s used of 100.00", used)
	}
	three := two
	three.Request, three.PaymentID = f.Request(), f.ID("p", shanghai)
	f.Must(shanghai, &three)
	three.Request, three.PaymentID, three.Amount = f.Request(), f.ID("p", shanghai), 1
	f.Refuses(shanghai, &three, code.AmountExceedsSelfBorne)
	three.Institution = "H31000000002" // another institution's bill of the same number is another bill
	f.Must(shanghai, &three)
}

// TestOldBills: bill records outlive request ids, so a bill that is older than these is refused.
func TestOldBills(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	_, _, mother := f.Kin()
	const bad = code.InvalidRequest
	for days, code := range map[int]code.Code{0: "", -400: "", 1: bad, -401: bad} {
		c := f.Bill(shanghai, mother, "1.00")
		c.VisitDate = c.VisitDate.AddDays(days)
		if code == "" {
			f.Must(shanghai, c)
		} else if out := f.Refuses(shanghai, c, code); out.Field != "/visit_date" {
			t.Errorf("%+v", out)
		}
	}
}

// TestSearch finds payments by visit and by bill, oldest first, whatever their ids are.
func TestSearch(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	_, _, mother := f.Kin()
	var ids []string
	for i := range 5 {
		c := f.Bill(shanghai, mother, "1.00")
		c.PaymentID, c.VisitID = fmt.Sprintf("p-310000-%d", 9-i), "visit"
		ids = append(ids, f.Must(shanghai, c).ID)
	}
	c := f.Bill(shanghai, mother, "1.00")
	c.VisitID = "visit 2"
	last := f.Must(shanghai, c).ID
	names := func(list []*ledger.PaymentRecord, err error) []string {
		if err != nil {
			t.Error(err)
		}
		out := make([]string, 0, len(list))
		for _, p := range list {
			out = append(out, p.ID)
		}
		return out
	}
	v := f.View(shanghai)
	if got := names(v.PaymentsOf("visit", "", "", 3)); !slices.Equal(got, ids[:3]) {
		t.Error(got)
	}
	if got := names(v.PaymentsOf("visit", "", ids[2], 3)); !slices.Equal(got, ids[3:]) {
		t.Error(got)
	}
	third, err := v.Payment(ids[2])
	if err != nil {
		t.Fatal(err)
	}
	if got := names(v.PaymentsOf("visit", "", third.ListCursor(), 3)); !slices.Equal(got, ids[3:]) {
		t.Errorf("behind a mark that names nobody: %q", got)
	}
	for _, nowhere := range []string{"at-", "at-x-y", "at-1--1", "at-1-9999999", "p-none"} {
		if got := names(v.PaymentsOf("visit", "", nowhere, 3)); len(got) != 0 {
			t.Errorf("behind %q: %q", nowhere, got)
		}
	}
	if got := names(v.PaymentsOf("", c.Bill.ID, "", 3)); !slices.Equal(got, []string{last}) {
		t.Error(got)
	}
	if got := names(v.PaymentsOf("vis", "", "", 3)); len(got) != 0 {
		t.Error(got)
	}
}
