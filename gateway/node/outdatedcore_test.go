//go:build integration && !race

package node_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
)

// TestEmptyCoreEndsNoGrant: the region has grants and no hold yet, and its core system has the region's
// history. The node is started once with an empty core system by mistake.
func TestEmptyCoreEndsNoGrant(t *testing.T) {
	t.Parallel()
	nodes, right := newCoreNodes(t, 1)
	p := nodes[0]
	startAll(t, p)
	awaitGeneration(t, right, 0)
	family := &household{child: personOf(beijing, newInsured(beijing, 2, "张二", ""))}
	id := family.createGrant(t, dial(t, p), personOf(beijing, newInsured(beijing, 1, "张一", "")))
	p.restartWithCore(adaptertest.NewCore(1, time.Now, adaptertest.Faults{}), "")
	_, _ = tryPayment(t, p)
	p.awaitCoreStatus("its history")
	p.restartWithCore(right, "")
	if g := must(dial(t, p).Grant(t.Context(), id)); g.Status != "active" {
		t.Errorf("the grant is %s (%s)", g.Status, g.EndCause)
	}
}

// copyAfterFirstHold starts a node, and returns a held payment and a copy of the core system at that moment.
func copyAfterFirstHold(t *testing.T, p *testNode, right *adaptertest.SimCore) (client.Payment, *adaptertest.SimCore) {
	t.Helper()
	startAll(t, p)
	copied := newFamilyCore()
	if err := copied.RaiseGeneration(t.Context(), awaitGeneration(t, right, 0)); err != nil {
		t.Fatal(err)
	}
	first := payAtHome(t, p)
	must(copied.Hold(t.Context(), adapters.Call{Ref: first.Legs[0].HoldID}, right.Accounts()[0].Person, 60_00, 0))
	return first, copied
}

// TestOutdatedCopyOfTheCore: the copy has the history and the first hold. It is used only after operators have
// accepted it, and then also without the setting.
func TestOutdatedCopyOfTheCore(t *testing.T) {
	t.Parallel()
	nodes, right := newCoreNodes(t, 1)
	p := nodes[0]
	first, outdated := copyAfterFirstHold(t, p, right)
	awaitPaymentStatus(t, p, payAgain(t, p).PaymentID, client.PaymentCaptured)
	p.restartWithCore(outdated, "")
	wantCaptureWaits(t, p, first.PaymentID)
	_, _ = tryPayment(t, p)
	p.awaitCoreStatus("outdated copy")
	wantSpent(t, outdated, 0)

	p.restartWithCore(outdated, findLastingDay().String())
	awaitPaymentStatus(t, p, first.PaymentID, client.PaymentCaptured)
	p.restartWithCore(outdated, "")
	awaitPaymentStatus(t, p, payAgain(t, p).PaymentID, client.PaymentCaptured)
}

// failingOver is a core system whose address leads to a standby as soon as there is one.
type failingOver struct {
	adapters.Core

	standby atomic.Pointer[adaptertest.SimCore]
}

func (c *failingOver) CountLosses() uint64 {
	if c.standby.Load() == nil {
		return 0
	}
	return 1
}

func (c *failingOver) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	if s := c.standby.Load(); s != nil {
		return s.Status(ctx, hold)
	}
	return c.Core.Status(ctx, hold)
}

// TestRunningNodeNoticesLostCapture: the standby has every hold, but not the last capture.
func TestRunningNodeNoticesLostCapture(t *testing.T) {
	t.Parallel()
	nodes, right := newCoreNodes(t, 1)
	p, core := nodes[0], &failingOver{Core: right}
	first, standby := copyAfterFirstHold(t, p, right)
	p.restartWithCore(core, "")
	must(dial(t, p).Confirm(t.Context(), first.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 0))
	awaitPaymentStatus(t, p, first.PaymentID, client.PaymentCaptured)
	core.standby.Store(standby)
	p.awaitCoreStatus("outdated copy")
}

// TestLostGenerationIsRaisedAgain: the generation is the only write that the core system has lost.
func TestLostGenerationIsRaisedAgain(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	backup := core.Backup()
	startAll(t, nodes[0])
	raised := awaitGeneration(t, core, 0)
	core.Restore(backup)
	if again := awaitGeneration(t, core, 0); again != raised {
		t.Errorf("the generation is %+v, want %+v", again, raised)
	}
}
