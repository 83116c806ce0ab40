package service_test

import (
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/simtest/regiontest"
)

func makeEmergency(f *client.PaymentRequest) { f.Purpose = "emergency" }

func (w *testFederation) completePayment(
	r *regiontest.Region, p client.Payment, change ...func(*client.Completion),
) (client.Payment, error) {
	f := client.Completion{}
	for _, c := range change {
		c(&f)
	}
	p, _, err := r.Service.Complete(w.t.Context(), w.nextKey(), p.PaymentID, f)
	return p, err
}

// TestEmergencyCompletedAfterwards: treated first, bound later. The first answer tells what is due in cash and
// until when the payment can be completed; the grant made afterwards pays, in two phases.
func TestEmergencyCompletedAfterwards(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{ListsPairs: true}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		p := w.makePayment(w.sh, grandson, "100.00", makeEmergency)
		until := client.FormatTime(date.Of(time.Now()).AddDays(15).Start())
		if p.Status != "declined" || p.CashDue != "100.00" || p.Held != "0.00" || p.CompletableUntil != until ||
			!strings.HasSuffix(until, "T00:00:00.000+08:00") {
			t.Fatalf("%+v, want completable until %s", p, until)
		}
		if other := w.makePayment(w.sh, grandson, "1.00"); other.Status != "declined" || other.CompletableUntil != "" {
			t.Fatalf("an outpatient visit: %+v", other)
		}
		again, err := w.completePayment(w.sh, p)
		if err != nil || again.Status != "declined" || again.CompletableUntil != until {
			t.Fatalf("without a grant: %+v, %v", again, err)
		}
		letPass(time.Minute)
		w.makeGrant(payers[0], grandson, func(f *client.GrantRequest) { f.PerPaymentLimit = "60.00" })
		w.makeGrant(payers[2], grandson)
		key := w.nextKey()
		done, replay, err := w.sh.Service.Complete(t.Context(), key, p.PaymentID, client.Completion{})
		if err != nil || replay || done.Status != "held" || done.Held != "100.00" ||
			len(done.Legs) != 2 || done.CompletableUntil != "" || done.CashDue != "0.00" {
			t.Fatalf("%+v, %+v, %v", done, replay, err)
		}
		if want := client.FormatTime(time.Now().Add(900 * time.Second)); done.DecideBy[:16] != want[:16] {
			t.Errorf("decides by %s, want %s", done.DecideBy, want)
		}
		again, replay, err = w.sh.Service.Complete(t.Context(), key, p.PaymentID, client.Completion{})
		if err != nil || !replay || again.Status != "held" {
			t.Errorf("a repeat: %+v, %+v, %v", again, replay, err)
		}
		done, _, err = w.sh.Service.Confirm(t.Context(), w.nextKey(), p.PaymentID, nil, 5*time.Second)
		if err != nil || done.Status != "captured" || done.Captured != "100.00" || done.Legs[0].Captured != "60.00" {
			t.Fatalf("%+v, %v", done, err)
		}
		_, err = w.completePayment(w.sh, p)
		wantRefusal(t, err, code.WrongState)
		w.ticketsAreBlind(done)
	})
}

// ticketsAreBlind looks at every hold request of a payment that left its region: the ticket in its signed body, which
// arbiters are shown, has not the salt by which identities could be tried against it, and the request commits to the
// person as the ticket does.
func (w *testFederation) ticketsAreBlind(p client.Payment) {
	w.t.Helper()
	asked := 0
	for _, l := range p.Legs {
		parcels, err := w.UnpackLane(federation.Lane{From: shanghai, To: federation.Region(l.Region)}, 0)
		if err != nil {
			w.t.Fatal(err)
		}
		for _, o := range parcels {
			for _, m := range o.Messages {
				body, err := wire.Decode(m.Body)
				if err != nil || body.GetHoldRequest().GetHoldId() != l.HoldID {
					continue
				}
				asked++
				ticket, err := federation.DecodeProof(body.GetHoldRequest().GetTicket())
				if err != nil || ticket.PersonsSalt != ([federation.SaltSize]byte{}) || ticket.PersonsDigest != m.PersonsDigest {
					w.t.Errorf("%s: salt %x of the ticket, %v", l.HoldID, ticket.PersonsSalt, err)
				}
			}
		}
	}
	if asked < len(p.Legs) {
		w.t.Errorf("%d requests for %d holds were found", asked, len(p.Legs))
	}
}

// TestCompletionChoices: an automatic confirm, named grants, a time to decide, and what a completion refuses.
func TestCompletionChoices(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		grandson, payers := w.newFamily()
		first := w.makePayment(w.sh, grandson, "100.00", makeEmergency)
		auto := w.makePayment(w.sh, grandson, "10.00", makeEmergency,
			func(f *client.PaymentRequest) { f.Confirm = client.ConfirmAuto })
		w.makeGrant(payers[0], grandson)
		named := w.makeGrant(payers[2], grandson)
		short := 60
		p, err := w.completePayment(w.sh, first, func(f *client.Completion) {
			f.Grants, f.DecideWithinSeconds, f.Confirm = []string{named}, &short, client.ConfirmManual
		})
		if err != nil || p.Status != "held" || len(p.Legs) != 1 || p.Legs[0].GrantID != named {
			t.Fatalf("%+v, %v", p, err)
		}
		letPass(time.Minute + time.Second)
		if p, err = w.sh.Service.Payment(t.Context(), p.PaymentID); err != nil || p.Status != "expired" {
			t.Errorf("%+v, %v", p, err)
		}
		_, err = w.completePayment(w.sh, first)
		wantRefusal(t, err, code.WrongState)
		if p, err = w.completePayment(w.sh, auto); err != nil || p.Status != "captured" {
			t.Errorf("%+v, %v", p, err)
		}
		_, err = w.completePayment(w.sh, client.Payment{PaymentID: "p-310000-none"})
		wantRefusal(t, err, code.NotFound)
		_, err = w.completePayment(w.bj, first)
		wantRefusal(t, err, code.NotFound)
	})
}

// TestCompletionAsksAgain: the beneficiary's home is asked as for a new payment, and a home that
// cannot be reached refuses without effect.
func TestCompletionAsksAgain(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		saver := regiontest.NewEmployee(string(fuzhou), "周有余", 44, 0)
		_, payers := w.newFamily()
		w.openAccounts(saver)
		p := w.makePayment(w.sh, saver, "10.00", makeEmergency)
		w.makeGrant(payers[0], saver)
		lane := federation.Lane{From: fuzhou, To: shanghai}
		w.Bus.Cut(lane)
		_, err := w.completePayment(w.sh, p)
		wantRefusal(t, err, code.RegionUnreachable)
		w.Bus.Mend(lane)
		letPass(10 * time.Second)
		if held, err := w.completePayment(w.sh, p); err != nil || held.Status != "held" {
			t.Errorf("%+v, %v", held, err)
		}
	})
}
