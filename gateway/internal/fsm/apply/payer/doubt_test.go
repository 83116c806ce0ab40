package payer_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestNeverOnItsOwnClock: a placed hold stays, for days; it asks more and more seldom, and only asks.
func TestNeverOnItsOwnClock(t *testing.T) {
	t.Parallel()
	f, p, leg := ledgertest.Doubt(t)
	f.Pass(15*time.Minute + hold.Grace - time.Second)
	f.WantHold(leg, hold.Placed)
	f.Pass(time.Second)
	f.WantHold(leg, hold.InDoubt)
	for range 400 {
		f.Pass(10 * time.Minute)
	}
	f.WantHold(leg, hold.InDoubt)
	f.WantAccount(f.Son, "200.00", "100.00")
	if n := len(f.Queue(beijing, shanghai)); n < 400 || n > 420 {
		t.Errorf("asked %d times", n)
	}
	f.Heal()
	f.Flow() // the origin has expired the payment meanwhile, and says so
	f.WantHold(leg, hold.Released)
	f.Want(p, "expired 100.00/100.00; 110000 released 100.00")
	f.WantAccount(f.Son, "200.00", "0.00")
}

// TestCaptureSurvivesEverything: confirmed in time, the money is taken whenever the regions meet again.
func TestCaptureSurvivesEverything(t *testing.T) {
	t.Parallel()
	f, p, leg := ledgertest.Doubt(t)
	f.Confirms(p, "70.00")
	for range 48 {
		f.Pass(time.Hour)
	}
	f.WantHold(leg, hold.InDoubt)
	f.Want(p, "capturing 100.00/100.00; 110000 capturing 100.00")
	f.Heal()
	f.Flow()
	f.Want(p, "captured 100.00/100.00; 110000 captured 100.00 took 70.00")
	f.WantAccount(f.Son, "130.00", "0.00")
}

// TestEnquiryMakesItExpire: past decide_by the question itself brings the decision about.
func TestEnquiryMakesItExpire(t *testing.T) {
	t.Parallel()
	f, p, leg := ledgertest.Doubt(t)
	ask := &wirepb.Body{Kind: &wirepb.Body_Enquiry{Enquiry: &wirepb.Enquiry{HoldId: leg.HoldID, PaymentId: p.ID}}}
	f.Say(beijing, shanghai, ask, nil)
	if w := f.Queue(shanghai, beijing); len(w) != 1 || !w[0].GetEnquiryAnswer().GetUndecided() {
		t.Fatalf("%v", w)
	}
	f.Want(p, "held 100.00/100.00; 110000 placed 100.00")
	f.Heal()
	f.Flow()
	f.Now = f.Payment(p.ID).DecideBy
	f.Say(beijing, shanghai, ask, nil)
	f.Want(p, "releasing 100.00/100.00; 110000 releasing 100.00")
	// The deadline fired with the question, and the question was answered: the same act twice.
	w := f.Queue(shanghai, beijing)
	if len(w) != 2 || w[0].GetRelease().GetHoldId() != leg.HoldID ||
		w[0].GetRelease().GetActId() != w[1].GetRelease().GetActId() {
		t.Fatalf("%v", w)
	}
}

// TestDecisionIsSentAgain: asked about a decided leg, the origin repeats that leg's decision under the same act id.
func TestDecisionIsSentAgain(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(shanghai, f.Mother, "150.00") // 120.00 and 30.00
	f.Confirms(p, "100.00")
	ask := func(n int) []*wirepb.Body {
		l := f.Payment(p.ID).Legs[n]
		f.Say(federation.Region(l.Region), shanghai, &wirepb.Body{Kind: &wirepb.Body_Enquiry{Enquiry: &wirepb.Enquiry{
			HoldId: l.HoldID, PaymentId: p.ID,
		}}}, nil)
		return f.Queue(shanghai, beijing)
	}
	w := ask(0)
	if len(w) != 2 || w[0].GetCapture().GetActId() != w[1].GetCapture().GetActId() ||
		w[1].GetCapture().GetAmount() != 10000 {
		t.Fatalf("%v", w)
	}
	f.Flow()
	f.Want(p, "captured 150.00/150.00; 110000 captured 120.00 took 100.00 annual_quota; 310000 released 30.00")
	f.WantAccount(f.Son, "100.00", "0.00")
	if w = ask(0); len(w) != 1 || w[0].GetCapture().GetAmount() != 10000 {
		t.Fatalf("%v", w)
	}
	f.Flow()
	f.WantAccount(f.Son, "100.00", "0.00") // once
}

// TestUnknownDoesNotRelease: an origin that lost its history says so, and the hold waits for two persons.
func TestUnknownDoesNotRelease(t *testing.T) {
	t.Parallel()
	f, _, leg := ledgertest.Doubt(t)
	f.Now = f.Now.Add(time.Hour)
	f.Must(beijing, &ledger.Tick{})
	f.WantHold(leg, hold.InDoubt)
	f.Say(shanghai, beijing, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: &wirepb.EnquiryAnswer{
		HoldId: leg.HoldID, Unknown: true,
	}}}, nil)
	f.WantHold(leg, hold.InDoubt)
	f.WantAccount(f.Son, "200.00", "100.00")

	// What such an origin answers.
	g := ledgertest.Family(t)
	ask := &wirepb.Body{Kind: &wirepb.Body_Enquiry{Enquiry: &wirepb.Enquiry{HoldId: leg.HoldID}}}
	g.Say(beijing, shanghai, ask, nil)
	if w := g.Queue(shanghai, beijing); len(w) != 1 || !w[0].GetEnquiryAnswer().GetUnknown() {
		t.Errorf("%v", w)
	}
}

// TestForcedRelease: two different operators, and only in doubt; the leg being captured has failed, with a claim.
func TestForcedRelease(t *testing.T) {
	t.Parallel()
	f, p, leg := ledgertest.Doubt(t)
	force := func(operator string) *ledger.ForceRelease {
		return &ledger.ForceRelease{HoldID: leg.HoldID, Operator: operator, Reason: "the origin is gone"}
	}
	f.Refuses(beijing, force("li"), code.WrongState)
	f.Refuses(beijing, &ledger.ForceRelease{HoldID: "h-310000-none-1", Operator: "li"}, code.NotFound)
	f.Confirms(p, "100.00")
	f.Pass(16 * time.Minute)
	f.WantHold(leg, hold.InDoubt)
	f.Must(beijing, force("li"))
	f.Must(beijing, force("li"))
	f.WantHold(leg, hold.InDoubt)
	f.WantAccount(f.Son, "200.00", "100.00")
	f.Must(beijing, force("wang"))
	if h := f.WantHold(leg, hold.Released); !h.ByForce || len(h.Forced) != 2 {
		t.Errorf("%+v", h)
	}
	f.WantAccount(f.Son, "200.00", "0.00")
	f.Refuses(beijing, force("zhao"), code.WrongState)
	f.Heal()
	f.Flow()
	f.Want(p, "captured 100.00/100.00; 110000 capture_failed 100.00")
	got := f.Payment(p.ID)
	if !got.Legs[0].Claim || got.Shortfall() != 10000 || got.CapturedSum() != 0 || got.UsedAmount() != 0 {
		t.Errorf("%+v", got.Legs[0])
	}
}

// TestForcedByTwo: both operators' words in one entry, only in doubt, and never one person twice; the line of the audit
// log stands in that entry.
func TestForcedByTwo(t *testing.T) {
	t.Parallel()
	f, p, leg := ledgertest.Doubt(t)
	force := &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "li", Second: "wang", Reason: "the origin is gone"}
	f.Refuses(beijing, force, code.WrongState)
	f.Confirms(p, "100.00")
	f.Pass(16 * time.Minute)
	f.Refuses(beijing, &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "li", Second: "li"}, code.Forbidden)
	f.WantHold(leg, hold.InDoubt)
	line := auditlog.Line{Event: "force_release", Operator: "li", Object: leg.HoldID}
	f.Must(beijing, &access.OperatorCommand{Line: line, Command: ledger.EncodeCommand(force)})
	if h := f.WantHold(leg, hold.Released); !h.ByForce || len(h.Forced) != 2 {
		t.Errorf("%+v", h)
	}
	if events := f.Events(); len(events) == 0 || events[len(events)-1] != "force_release" {
		t.Error(events)
	}
	f.Refuses(beijing, force, code.WrongState)
}

// TestDecisionBeforeTheSecondOperator: the origin's word comes first, and the first operator's is of no use any more.
func TestDecisionBeforeTheSecondOperator(t *testing.T) {
	t.Parallel()
	f, p, leg := ledgertest.Doubt(t)
	f.Confirms(p, "100.00")
	f.Pass(16 * time.Minute)
	f.Must(beijing, &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "li"})
	f.Heal()
	f.Flow()
	f.Refuses(beijing, &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "wang"}, code.WrongState)
	f.Want(p, "captured 100.00/100.00; 110000 captured 100.00 took 100.00")
}

// TestForcedWhileHeld: an undecided leg is released, and a confirm above what the open legs hold is refused.
func TestForcedWhileHeld(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(shanghai, f.Mother, "150.00")
	leg := &f.Payment(p.ID).Legs[0]
	// The home's clock runs ahead of the origin's: it is in doubt before decide_by.
	r := f.Regions[beijing]
	now := f.Now
	f.Now = f.Now.Add(20 * time.Minute)
	f.Must(beijing, &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "li"})
	f.Must(beijing, &ledger.ForceRelease{HoldID: leg.HoldID, Operator: "wang"})
	f.Now = now
	if len(r.Last.Peers) == 0 {
		t.Error("nobody is told")
	}
	f.Carry(beijing, shanghai)
	f.Want(p, "held 150.00/150.00; 110000 released 120.00 annual_quota; 310000 placed 30.00")
	f.Refuses(shanghai, &ledger.Confirm{Request: f.Request(), PaymentID: p.ID, Amount: 3001}, code.InvalidAmount)
	f.Must(shanghai, &ledger.Confirm{Request: f.Request(), PaymentID: p.ID, All: true})
	f.Want(p, "captured 150.00/150.00; 110000 released 120.00 annual_quota; 310000 captured 30.00 took 30.00")
}

// TestReleaseOfAHoldNeverSeen is recorded and answered, and the hold that comes later changes nothing.
func TestReleaseOfAHoldNeverSeen(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		body *wirepb.Body
		want hold.State
	}{
		"release": {&wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
			HoldId: "h-310000-late-1", PaymentId: "p-310000-late", ActId: "act",
		}}}, hold.Released},
		"capture": {&wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
			HoldId: "h-310000-late-1", PaymentId: "p-310000-late", ActId: "act", Amount: 100,
		}}}, hold.CaptureFailed},
	} {
		f := ledgertest.Family(t)
		f.Say(shanghai, beijing, c.body, nil)
		leg := &payment.Leg{HoldID: "h-310000-late-1", Region: "110000"}
		f.WantHold(leg, c.want)
		f.Say(shanghai, beijing, c.body, nil)
		w := f.Queue(beijing, shanghai)
		if len(w) != 2 || w[0].GetOutcome().GetState() != c.want.String() || w[1].GetOutcome().GetState() != c.want.String() {
			t.Fatalf("%s: %v", name, w)
		}
		f.Say(shanghai, beijing, ledgertest.Request(f, "late"), &f.Mother)
		f.WantHold(leg, c.want)
		f.WantAccount(f.Son, "200.00", "0.00")
		if w := f.Queue(beijing, shanghai); len(w) != 3 || w[2].GetOutcome().GetState() != c.want.String() {
			t.Errorf("%s: %v", name, w)
		}
	}
}

// TestHoldAfterItsDeadline is declined.
func TestHoldAfterItsDeadline(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	body := ledgertest.Request(f, "late")
	f.Now = f.Now.Add(15 * time.Minute)
	f.Say(shanghai, beijing, body, &f.Mother)
	if w := f.Queue(beijing, shanghai); len(w) != 1 || w[0].GetHoldAnswer().GetCode() != "region_unreachable" {
		t.Errorf("%v", w)
	}
	f.WantAccount(f.Son, "200.00", "0.00")
}

// TestHoldAskedTwice (under two numbers, as only a broken origin does) is answered with what stands.
func TestHoldAskedTwice(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	f.Say(shanghai, beijing, ledgertest.Request(f, "twice"), &f.Mother)
	f.Say(shanghai, beijing, ledgertest.Request(f, "twice"), &f.Mother)
	w := f.Queue(beijing, shanghai)
	if len(w) != 2 || w[0].GetHoldAnswer().GetAmount() != 5000 || w[1].GetHoldAnswer().GetAmount() != 5000 {
		t.Errorf("%v", w)
	}
	f.WantAccount(f.Son, "200.00", "50.00")
}
