package ledger_test

import (
	"encoding/json"
	"strings"
	"testing"

	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestEveryRequestIsAdmitted: no command of a platform passes the check of its key and its nonce.
func TestEveryRequestIsAdmitted(t *testing.T) {
	t.Parallel()
	n := 0
	for _, c := range sampleCommands() {
		text, err := json.Marshal(c)
		ledgertest.NoError(t, err)
		_, isImport := c.(*ledger.ImportGrants) // its requests are the keys of rows, and no platform can send it
		if _, nonce := c.(*access.SpendNonce); isImport || !nonce && !strings.Contains(string(text), `"Request":{`) {
			continue
		}
		n++
		m, err := machine.New(ledger.Config{Self: ledgertest.Shanghai, Hash: ledgertest.Hash})
		ledgertest.NoError(t, err)
		txn := adaptertest.NewTxn()
		ledgertest.NoError(t, m.Reset(txn))
		upgrade := ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatNewest})
		_, err = m.Apply(txn, consensus.Command{Stamp: sampleTime(59), Data: upgrade})
		ledgertest.NoError(t, err)
		data, err := m.Apply(txn, consensus.Command{Stamp: sampleTime(60), Data: ledger.EncodeCommand(c)})
		if err != nil {
			t.Fatalf("%T: %v", c, err)
		}
		out, err := state.DecodeOutcome(data)
		if err != nil || out.Code != code.Unauthenticated {
			t.Errorf("%T of an unknown key: %q", c, out.Code)
		}
	}
	if n < 14 {
		t.Errorf("only %d kinds of commands carry a request", n)
	}
}
