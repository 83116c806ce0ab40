package visit_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// emergency asks 100.00 in Shanghai for an emergency whose visit was some days ago.
func emergency(f *ledgertest.Federation, who ledgertest.Someone, days int) *ledger.CreatePayment {
	f.T.Helper()
	c := f.Bill(shanghai, who, "100.00")
	c.Purpose, c.VisitDate = policy.PurposeEmergency, date.Of(f.Now).AddDays(-days)
	return c
}

// TestEmergencyIsCompleted: a declined emergency is completed by a grant made afterwards, in two phases, and
// what the hold requests need is kept until then and no longer.
func TestEmergencyIsCompleted(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	patient := f.Live("patient", fuzhou, ledgertest.Resident())
	p := f.Payment(f.Must(shanghai, emergency(f, patient, 3)).ID)
	until := date.Of(f.Now).AddDays(-3 + 14 + 1).Start()
	if p.State != payment.Declined || !p.CompletableUntil().Equal(until) || len(p.Persons.Sealed) == 0 || p.Ticket != nil {
		t.Fatalf("%+v", p)
	}
	f.Pass(24 * time.Hour)
	f.Grants(f.Son, patient)
	c := f.Completion(p, patient)
	f.Must(shanghai, c)
	f.Flow()
	p = f.Payment(p.ID)
	if p.State != payment.Held || p.Held != 10000 || len(p.Legs) != 1 || !p.CompletableUntil().IsZero() ||
		len(p.Persons.Sealed) != 0 || !p.DecideBy.After(f.Now) {
		t.Fatalf("%+v", p)
	}
	if out := f.Must(shanghai, c); !out.Replay || out.ID != p.ID {
		t.Fatalf("a repeat: %+v", out)
	}
	f.Refuses(shanghai, f.Completion(p, patient), code.WrongState)
	f.Confirms(p, "100.00")
	f.Flow()
	f.WantAccount(f.Son, "100.00", "0.00")
	if used, err := f.View(shanghai).BillUsed(p.Institution, p.Bill.ID); err != nil || used != 10000 {
		t.Fatal(used, err)
	}
}

// TestCompletedAfterAnotherAttempt: what was held on the way to the decline was released for good, its hold ids
// are not used again, and each leg has its one hold.
func TestCompletedAfterAnotherAttempt(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	patient := f.Live("patient", fuzhou, ledgertest.Resident())
	poor := f.Live("poor", beijing, ledgertest.Employee(ledgertest.Yuan(t, "50.00"), ledgertest.Yuan(t, "1000.00")))
	f.Grants(poor, patient)
	bill := emergency(f, patient, 0)
	bill.AllowPartial = false
	id := f.Must(shanghai, bill).ID
	f.Flow()
	p := f.Payment(id)
	if p.State != payment.Declined || len(p.Legs) != 1 || p.Legs[0].State != payment.LegReleased {
		t.Fatalf("%+v", p)
	}
	f.Grants(f.Son, patient)
	f.Must(shanghai, f.Completion(p, patient))
	f.Flow()
	p = f.Payment(id)
	if p.State != payment.Held || len(p.Legs) != 3 || !p.Legs[0].Earlier || p.Legs[1].Earlier || len(p.Declines) != 0 ||
		p.Legs[1].HoldID != payment.HoldID(id, 2) || p.Legs[1].Amount != 5000 || p.Legs[2].Amount != 5000 {
		t.Fatalf("%+v", p)
	}
	f.Confirms(p, "100.00")
	f.Flow()
	p = f.Payment(id)
	for i := range p.Legs {
		l := &p.Legs[i]
		h := f.Hold(l)
		if h.State.String() != l.State.String() || h.Amount != l.Amount || h.Captured != l.Captured {
			t.Errorf("leg %d: %+v, its hold %+v", i, l, h)
		}
	}
	if p.State != payment.Captured || p.CapturedSum() != 10000 {
		t.Fatalf("%+v", p)
	}
}

// TestCompletionRefused: only a declined emergency inside its window, once for each bill.
func TestCompletionRefused(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	patient := f.Live("patient", fuzhou, ledgertest.Resident())
	declined := func(c *ledger.CreatePayment) *ledger.PaymentRecord { return f.Payment(f.Must(shanghai, c).ID) }
	outpatient := declined(f.Bill(shanghai, patient, "100.00"))
	late := declined(emergency(f, patient, 15))
	last := declined(emergency(f, patient, 14))
	next := declined(emergency(f, patient, 13))
	if !late.CompletableUntil().IsZero() || len(late.Persons.Sealed) != 0 || last.CompletableUntil().IsZero() {
		t.Fatalf("%+v %+v", late, last)
	}
	f.Refuses(shanghai, &ledger.Complete{Request: f.Request(), PaymentID: "p-310000-none"}, code.NotFound)
	f.Refuses(shanghai, f.Completion(outpatient, patient), code.WrongState)
	f.Refuses(shanghai, f.Completion(late, patient), code.Expired)
	large := f.Completion(last, patient)
	large.Ticket = make([]byte, 1<<20)
	f.Refuses(shanghai, large, code.RegionUnreachable)

	f.Grants(f.Son, patient)
	other := emergency(f, patient, 0)
	other.Bill = last.Bill
	f.Must(shanghai, other)
	f.Flow()
	f.Refuses(shanghai, f.Completion(last, patient), code.AmountExceedsSelfBorne)
	c := f.Completion(next, patient)
	c.Request.ID = other.Request.ID
	f.Refuses(shanghai, c, code.Conflict)

	f.Pass(last.CompleteBy.Sub(f.Now))
	if p := f.Payment(last.ID); !p.Lapsed || len(p.Persons.Sealed) != 0 || p.Due != (time.Time{}) {
		t.Fatalf("the window has closed: %+v", p)
	}
	f.Refuses(shanghai, f.Completion(last, patient), code.Expired)
	f.Must(shanghai, f.Completion(next, patient))
	f.Flow()
	if p := f.Payment(next.ID); p.State != payment.Held {
		t.Fatalf("%+v", p)
	}
}

// TestCompletedWhileGivingBack: a payer that was given up does not keep an emergency from being completed; its
// late hold is released all the same.
func TestCompletedWhileGivingBack(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	patient := f.Live("patient", fuzhou, ledgertest.Resident())
	f.Grants(f.Son, patient)
	f.Cut(shanghai, beijing)
	id := f.Must(shanghai, emergency(f, patient, 0)).ID
	f.Pass(payment.LegWait)
	p := f.Payment(id)
	if p.State != payment.Releasing || !p.Legs[0].GivenUp {
		t.Fatalf("%+v", p)
	}
	f.Grants(f.Daughter, patient)
	c := f.Completion(p, patient)
	c.Offers = c.Offers[1:]
	c.AutoConfirm = true
	f.Must(shanghai, c)
	f.Flow()
	p = f.Payment(id)
	if p.State != payment.Captured || p.Legs[0].State != payment.LegReleasing || p.CapturedSum() != 10000 {
		t.Fatalf("%+v", p)
	}
	f.Heal()
	f.Pass(time.Minute)
	f.Flow()
	p = f.Payment(id)
	if p.IsOpen() || p.Legs[0].State != payment.LegReleased || f.Hold(&p.Legs[0]).Captured != 0 {
		t.Fatalf("%+v", p)
	}
}

// TestCompletionCountsNoRefundedMoney: an earlier attempt's capture that was refunded takes no part of the
// bill. The log of the previous release replays as it was written.
func TestCompletionCountsNoRefundedMoney(t *testing.T) {
	t.Parallel()
	for format, want := range map[int]string{ledger.FormatBills: "140.00", ledger.FormatResults: "100.00"} {
		f := ledgertest.WithCore(ledgertest.AtFormat(t, format))
		bill := emergency(f, f.Mother, 0)
		bill.Bill.SelfBorne *= 2
		p := f.Payment(f.Must(shanghai, bill).ID)
		f.Flow()
		l := &f.Payment(p.ID).Legs[0]
		f.Answers(l, hold.CallPerson, ledgertest.Facts(20000, 0))
		f.Pass(payment.LegWait)
		f.Flow()
		f.Answers(l, hold.CallRelease, func(c *ledger.CoreResult) {
			c.Refused, c.Amount = string(adapters.ReasonCaptured), 4000
		})
		f.Back(f.Refunds(p, "40.00"), refund.CallRefund, "", true)
		f.WantBack(p, "40.00", "0.00")
		f.Must(shanghai, f.Completion(p, f.Mother))
		f.WantBack(p, "40.00", want)
	}
}
