package machine

import (
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/gateway/internal/fsm/ledger"
)

// brokenTxn is a state on a disk that fails after some reads or writes.
type brokenTxn struct {
	*adaptertest.Txn

	left int
}

func (b *brokenTxn) use() {
	if b.left--; b.left < 0 {
		panic("the disk is damaged")
	}
}

func (b *brokenTxn) Get(key []byte) ([]byte, bool) {
	b.use()
	return b.Txn.Get(key)
}

func (b *brokenTxn) Set(key, value []byte) {
	b.use()
	b.Txn.Set(key, value)
}

// TestBrokenCommandLeavesNothing: a node whose disk fails inside a command gets the state of another node, and goes on
// in the same process. Nothing of the broken command may get into that state.
func TestBrokenCommandLeavesNothing(t *testing.T) {
	t.Parallel()
	untouched := newMachine(t)
	untouched.do(testStart, &ledger.Tick{})
	for left := range 200 {
		m := newMachine(t)
		broken := func() (failed bool) { //nolint:nonamedreturns // the deferred function sets it
			defer func() { failed = recover() != nil }()
			payment := newPayment(1, time.Minute, ledger.Offer{GrantID: "g-310000-1", Region: "310000"})
			_, _ = m.l.Apply(&brokenTxn{m.txn, left}, consensus.Command{Stamp: testStart, Data: ledger.EncodeCommand(payment)})
			return false
		}()
		if !broken {
			if left < 10 {
				t.Fatalf("the command is through after %d reads and writes", left)
			}
			return
		}
		m.txn = newMachine(t).txn
		m.reset()
		m.do(testStart, &ledger.Tick{})
		if !m.txn.Equal(untouched.txn) {
			t.Fatalf("broken after %d reads and writes, the command is in the new state", left)
		}
	}
	t.Fatal("the command is never through")
}
