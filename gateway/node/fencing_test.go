//go:build integration && !race

package node_test

import (
	"context"
	"errors"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/node"
)

// slowFence is a core system that fails to record a generation for a while. All its other calls work.
type slowFence struct {
	*adaptertest.SimCore

	failing *atomic.Bool
}

func (f slowFence) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	if f.failing.Load() {
		return adapters.ErrUnavailable
	}
	return f.SimCore.RaiseGeneration(ctx, g)
}

// TestCoreIsReadOnlyAfterItIsFenced: the old node is alive. While the core system fails to record the new
// generation, the old node can still pay, so the recovery must not read the core system yet.
func TestCoreIsReadOnlyAfterItIsFenced(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	nodes, core := newCoreNodes(t, 1)
	old := nodes[0]
	ended := old.runUntilFailure()
	awaitGeneration(t, core, 0)
	<-old.node.Ready()
	payAtHome(t, old)
	saved := old.copySnapshot()

	var failing atomic.Bool
	failing.Store(true)
	p := old.f.newNodes(beijing, 1)[0]
	p.cfg.DataDir, p.cfg.Adapter.PeopleFile = filepath.Join(t.TempDir(), "new"), ""
	p.deps.Core = slowFence{core, &failing}
	must(node.RestoreWith(p.cfg, saved, node.RestoreOptions{OutsideCore: true}))
	startAll(t, p)
	history := func() ledger.History { return p.node.Generations().Ledger.InForce().History }
	must(leader.Propose(ctx, p.node.Log(), &ledger.BeginRecovery{Generation: 1, Epoch: uint64(time.Now().UnixMicro())}))
	until(t, "the recovery waits for the core system", func() bool {
		return must(leader.ReadOwnState(p.node.Log(), p.node.Generations().Ledger,
			func(v ledger.View) (ledger.Source, error) { return v.Source(beijing) })).Waits != ""
	})
	child := newInsured(beijing, 2, "张二", "0.00")
	bill := client.PaymentRequest{
		RequestID: client.NewRequestID(), Beneficiary: personOf(beijing, child), Confirm: client.ConfirmAuto,
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
		Institution: client.Institution{Code: "H11000000001", Kind: "hospital"}, Purpose: "outpatient", VisitID: "v2",
		VisitDate: date.Of(time.Now()).String(), Amount: "70.00",
		Bill: client.Bill{ID: "b2", Total: "70.00", FundPaid: "0.00", SelfBorne: "70.00"},
	}
	first := must(dial(t, old).CreatePayment(ctx, bill))
	failing.Store(false)
	awaitGeneration(t, core, 1)
	if err := <-ended; !errors.Is(err, node.ErrSuperseded) {
		t.Fatal(err)
	}
	until(t, "the core system is read", func() bool { return !history().IsPending(beijing) })
	if out := must(leader.Propose(ctx, p.node.Log(), &ledger.FinishRecovery{Generation: 1})); out.Code != "" {
		t.Fatal(out)
	}
	again, err := dial(t, p).CreatePayment(ctx, bill)
	if spent := 4084_00 - core.Accounts()[0].Account.Balance; spent != 70_00 {
		t.Errorf("%d fen were taken for one request: %s %s, then %s %s (%v)", spent, first.PaymentID, first.Status,
			again.PaymentID, again.Status, err)
	}
}
