package people_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestMergeReachesEveryHold: one hold of the payer's second record is in an archive, and another still
// waits for the core system.
func TestMergeReachesEveryHold(t *testing.T) {
	t.Parallel()
	f := &ledgertest.AgingFederation{Federation: ledgertest.WithCore(t), Files: map[federation.Region][][]ledger.Bundle{}}
	next := ledgertest.Someone{Number: "110101199003070038", Name: "Son", Home: beijing}
	father := f.Live("Father", shanghai, ledgertest.Resident())
	c := f.GrantCommand(next, father, f.Terms(beijing))
	c.PayerFacts = new(ledgertest.Employee(20000, 20000))
	f.Must(beijing, c)
	f.Flow()
	begin := func() *payment.Leg {
		id := f.Must(shanghai, f.NewOrder(father, "10.00")).ID
		f.Flow()
		return &f.Payment(id).Legs[0]
	}
	archived := begin()
	f.Answers(archived, hold.CallPerson, ledgertest.Facts(20000, 0))
	f.Answers(archived, hold.CallHold, ledgertest.WithHeld(1000))
	f.Answers(archived, hold.CallCapture, nil)
	f.Age(440)
	proof, waiting := f.Find(beijing, state.Key(state.KeyHold, archived.HoldID)), begin()
	if proof.Proof == nil {
		t.Fatal("the hold is not archived")
	}

	first := f.Number(beijing, f.Son)
	f.Must(beijing, &ledger.EnterLifeEvents{Events: []ledger.LifeEvent{{
		Number: "1", Kind: ledger.LifeNewNumber, Person: f.Person(beijing, f.Son), New: new(f.Person(beijing, next)),
		Persons: c.Persons, Confirmed: true, Replaced: true,
	}}})
	f.Must(beijing, proof)
	if a, b := f.Hold(archived).Account, f.Hold(waiting).Account; a != first || b != first {
		t.Errorf("the holds belong to %s and %s, want %s", a, b, first)
	}
}
