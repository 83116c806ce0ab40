package payment_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
)

// TestLostPaymentIsRebuiltInAnyOrder: a payment with several payers is confirmed and lost. Some of its decisions
// have reached their homes. Whatever the order of the facts, the rebuilt payment takes no more from any payer than the
// lost one, takes all that is known as captured, and reports any amount that it cannot be sure of.
func TestLostPaymentIsRebuiltInAnyOrder(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 2, 0, 0, 0, time.UTC)
	rapid.Check(t, func(t *rapid.T) {
		lost := &payment.Payment{ID: "p-110000-a", Amount: 100, AllowPartial: true, DecideBy: now.Add(time.Hour)}
		lost.Candidates = slices.Repeat([]payment.Candidate{{GrantID: "g", Region: "310000"}}, 4)
		for lost.Start(now); lost.State == payment.Requested; {
			placed := money.Amount(rapid.IntRange(1, 60).Draw(t, "placed"))
			lost.OnLegPlaced(now, lost.Legs[len(lost.Legs)-1].HoldID, placed, "")
		}
		lost.Confirm(now, money.Amount(rapid.Int64Range(1, lost.Held.Fen()).Draw(t, "confirmed")))

		p := &payment.Payment{ID: lost.ID, State: payment.Requested, AllowPartial: true, DecideBy: lost.DecideBy}
		var known money.Amount
		for _, l := range rapid.Permutation(lost.Legs).Draw(t, "order") {
			f := &payment.LostLeg{Leg: payment.Leg{HoldID: l.HoldID, Region: l.Region, Asked: l.Asked, Amount: l.Amount}}
			if rapid.Bool().Draw(t, "decision arrived") {
				f.Share, f.Release, known = l.Share, l.Share == 0, known+l.Share
			}
			if !p.MergeLeg(f, "110000") || p.MergeLeg(f, "110000") {
				t.Fatal("a fact changes the payment exactly once")
			}
		}
		p.InferAmount()
		_, doubt := p.Settle(now, now, true)
		for i, l := range p.Legs {
			if l.Share > lost.Legs[i].Share {
				t.Fatalf("leg %d pays %s, and had to pay %s", i, l.Share, lost.Legs[i].Share)
			}
		}
		if p.Amount != lost.Amount || p.Confirmed < known || known > 0 && p.Confirmed+doubt < lost.Confirmed {
			t.Fatalf("rebuilt %+v with a doubt of %s, lost %+v", p, doubt, lost)
		}
	})
}

// TestAbandonedLegDoesNotRaiseRebuiltAmount: the core system placed a hold after the visit region had given it
// up, and another payer paid the whole amount. The patient owes no cash, in whichever order the facts arrive.
func TestAbandonedLegDoesNotRaiseRebuiltAmount(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 2, 0, 0, 0, time.UTC)
	const id, own, other = "p-110000-a", "110000", "310000"
	late, paid := payment.HoldID(id, 1), payment.HoldID(id, 2)
	facts := []payment.LostLeg{
		{Leg: payment.Leg{HoldID: late, Region: own, Asked: 40, Amount: 40}},
		{Leg: payment.Leg{HoldID: late, Region: own, Asked: 40, Amount: 40}, Release: true},
		{Leg: payment.Leg{HoldID: paid, Region: other, Asked: 100, Amount: 100}},
		{Leg: payment.Leg{HoldID: paid, Region: other, Asked: 100, Amount: 100, Share: 100}},
	}
	rapid.Check(t, func(t *rapid.T) {
		p := &payment.Payment{ID: id, State: payment.Requested, AllowPartial: true, DecideBy: now.Add(time.Hour)}
		for _, f := range rapid.Permutation(facts).Draw(t, "order") {
			p.MergeLeg(&f, own)
			p.InferAmount()
		}
		if p.Settle(now, now, true); p.Amount != 100 || p.Held != 100 || p.CashDue() != 0 {
			t.Fatalf("the amount is %s, of which %s is held and %s is due in cash", p.Amount, p.Held, p.CashDue())
		}
	})
}

// TestAmbiguousAbandonedLeg: the last leg asked for 60 of 100, so one of the two earlier holds was given up. The
// payment never takes more than its amount, and reports a guess.
func TestAmbiguousAbandonedLeg(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 2, 0, 0, 0, time.UTC)
	const id, own = "p-110000-a", "110000"
	for _, c := range []struct {
		firstReleased    bool
		confirmed, doubt money.Amount
	}{{true, 100, 0}, {false, 90, 40}} {
		p := &payment.Payment{ID: id, State: payment.Requested, Amount: 100, DecideBy: now.Add(time.Hour)}
		for _, f := range []payment.LostLeg{
			{Leg: payment.Leg{HoldID: payment.HoldID(id, 1), Region: own, Asked: 30, Amount: 30}, Release: c.firstReleased},
			{Leg: payment.Leg{HoldID: payment.HoldID(id, 2), Region: own, Asked: 40, Amount: 40}},
			{Leg: payment.Leg{HoldID: payment.HoldID(id, 3), Region: "310000", Asked: 60, Amount: 60, Share: 60}},
		} {
			p.MergeLeg(&f, own)
		}
		doubt := p.GiveUpReplacedLegs()
		if p.Settle(now, now, true); p.Confirmed != c.confirmed || doubt != c.doubt {
			t.Errorf("%+v: %s is confirmed, with a doubt of %s", c, p.Confirmed, doubt)
		}
	}
}
