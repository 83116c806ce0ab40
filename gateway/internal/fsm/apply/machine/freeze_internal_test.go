package machine

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
)

// TestParkedDeadlineIsTheSameAfterARestart: a node that restarts finds parked deadlines in its memory
// again. It must leave them parked, even if their payment no longer looks frozen, and fire them with the other nodes.
func TestParkedDeadlineIsTheSameAfterARestart(t *testing.T) {
	t.Parallel()
	const id = "p-310000-0001"
	running, restarted := newMachine(t), newMachine(t)
	due := testStart.Add(time.Minute)
	for _, m := range []*machine{running, restarted} {
		x := m.begin()
		m.placeRecord(x, 1, due)
		x.History = ledger.History{Began: due, LostFrom: testStart, Unsettled: []federation.Region{"110000"}}
		visit.StoreHistory(x)
		if err := x.End(); err != nil {
			t.Fatal(err)
		}
		m.do(due, &ledger.Tick{})
		x = m.begin()
		p := x.Payments.Get(id)
		p.OnLegReleased(due, p.Legs[0].HoldID, true)
		visit.ActOnPayment(x, p, nil)
		if err := x.End(); err != nil || visit.IsFrozen(x, p) {
			t.Fatal("the payment should no longer look frozen", err)
		}
	}
	restarted.reset()
	for _, want := range []payment.State{payment.Held, payment.Expired} {
		for _, m := range []*machine{running, restarted} {
			m.do(due.Add(time.Second), &ledger.Tick{})
			if got := m.begin().Payments.Get(id).State; got != want {
				t.Errorf("the payment is %s, want %s", got, want)
			}
			visit.Thaw(m.begin())
		}
		if !running.txn.Equal(restarted.txn) {
			t.Fatal("the replicas differ")
		}
	}
}
