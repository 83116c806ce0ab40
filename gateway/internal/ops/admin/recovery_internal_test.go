package admin

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/exchange"
)

// TestRecoveryWaitsForTheInbox: the backup is from before data format 8, and the directory has no pair
// entries any more. A recovery that began now would compare no peer, and lost requests could be paid again.
func TestRecoveryWaitsForTheInbox(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	data := federation.DirectoryData{Version: 1, Issued: now, Expires: now.AddDate(0, 1, 0)}
	for _, r := range []federation.Region{"110000", "310000"} {
		data.Members = append(data.Members, federation.Member{
			Code: r, Name: "pool", State: federation.MemberPaused, Protocol: federation.ProtocolInbox,
		})
	}
	signed, err := federation.SignDirectory(data, func([]byte) (string, []byte, error) { return "root", []byte("s"), nil })
	l, failed := machine.New(ledger.Config{Self: "110000", Hash: func(parts ...[]byte) [federation.HashSize]byte {
		return sha256.Sum256(slices.Concat(parts...))
	}})
	txn := adaptertest.NewTxn()
	if err = errors.Join(err, failed, l.Reset(txn)); err != nil {
		t.Fatal(err)
	}
	s := new(Server)
	s.Ledger, s.Now, s.Exchange = l.Ledger, time.Now, &exchange.Exchange{Deps: exchange.Deps{Now: time.Now}}
	s.HighestGeneration = func(context.Context) (uint64, error) { return 0, nil }
	beginAfter := func(commands ...state.Command) error {
		for _, c := range commands {
			now = now.Add(time.Second)
			if _, err := l.Apply(txn, consensus.Command{Stamp: now, Data: ledger.EncodeCommand(c)}); err != nil {
				t.Fatal(err)
			}
			l.Applied(1)
		}
		_, err := s.newBeginning(t.Context(), l.InForce().History)
		return err
	}
	if beginAfter(&ledger.Upgrade{Format: ledger.FormatWallet}, &ledger.Restored{},
		&ledger.SetDirectory{Signed: signed}) == nil {
		t.Errorf("the recovery can begin with the peers %v", l.InForce().Peers())
	}
	if err := beginAfter(&ledger.Upgrade{Format: ledger.FormatInbox}); err != nil {
		t.Error(err)
	}
}
