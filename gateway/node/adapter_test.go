package node_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/node"
)

// TestOtherAdapter: a node that looks for its region's accounts in a core system outside, and has them in the embedded
// book, ends at its start. With the old configuration it works again.
func TestOtherAdapter(t *testing.T) {
	t.Parallel()
	p, _, _ := newPaidRegion(t)
	paid := p.node.Log().Status().AppliedIndex
	until(t, "a snapshot has the grant", func() bool {
		_, err := p.node.Log().Propose(t.Context(), ledger.EncodeCommand(&ledger.Tick{}))
		return err == nil && p.node.Log().Status().Snapshot >= paid
	})
	p.stop()
	deps := p.deps
	deps.Core = adaptertest.NewCore(1, time.Now, adaptertest.Faults{})
	moved, err := node.New(p.cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err = moved.Run(ctx); !errors.Is(err, ledger.ErrOtherAccounts) {
		t.Errorf("the node ends with %v", err)
	}
	startAll(t, p)
}
