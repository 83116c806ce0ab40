package ledger_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// TestMergeReachesEveryHold: one hold of the payer's second record is in an archive, and another still
// waits for the core system.
func TestMergeReachesEveryHold(t *testing.T) {
	t.Parallel()
	f := &agingFed{withCore(t), map[federation.Region][][]ledger.Bundle{}}
	f.upgrade()
	next := someone{"110101199003070038", "Son", beijing}
	father := f.live("Father", shanghai, resident())
	c := f.grantCommand(next, father, f.terms(beijing))
	c.PayerFacts = new(employee(20000, 20000))
	f.must(beijing, c)
	f.flow()
	begin := func() *payment.Leg {
		id := f.must(shanghai, f.newOrder(father, "10.00")).ID
		f.flow()
		return &f.payment(id).Legs[0]
	}
	archived := begin()
	f.answers(archived, hold.CallPerson, facts(20000, 0))
	f.answers(archived, hold.CallHold, withHeld(1000))
	f.answers(archived, hold.CallCapture, nil)
	f.age(440)
	proof, waiting := f.find(beijing, state.Key(state.KeyHold, archived.HoldID)), begin()
	if proof.Proof == nil {
		t.Fatal("the hold is not archived")
	}

	first := f.number(beijing, f.son)
	f.must(beijing, &ledger.EnterLifeEvents{Events: []ledger.LifeEvent{{
		Number: "1", Kind: ledger.LifeNewNumber, Person: f.person(beijing, f.son), New: new(f.person(beijing, next)),
		Persons: c.Persons, Confirmed: true, Replaced: true,
	}}})
	f.must(beijing, proof)
	if a, b := f.hold(archived).Account, f.hold(waiting).Account; a != first || b != first {
		t.Errorf("the holds belong to %s and %s, want %s", a, b, first)
	}
}
