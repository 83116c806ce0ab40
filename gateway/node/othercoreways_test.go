//go:build integration && !race

package node_test

import (
	"net/http"
	"strings"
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

func handOver(t *testing.T, to *testNode, nodes []*testNode) {
	t.Helper()
	until(t, to.cfg.NodeID+" leads", func() bool {
		for _, p := range nodes {
			_ = p.node.HandOver(t.Context(), to.cfg.NodeID) // only the leader can
		}
		lead, _ := to.node.Log().Leadership()
		return lead.Leader
	})
}

// wantCaptureWaits confirms a held payment, and fails if the payment ends.
func wantCaptureWaits(t *testing.T, p *testNode, id string) {
	t.Helper()
	confirmation := client.Confirmation{RequestID: client.NewRequestID()}
	now := must(dial(t, p).Confirm(t.Context(), id, confirmation, 2*time.Second))
	if now.Status != client.PaymentCapturing {
		t.Errorf("the payment is %s with %s yuan and its hold is %s, but the earlier core system holds the money",
			now.Status, now.Captured, now.Legs[0].Status)
	}
}

// TestFollowerChecksCoreAgainAsLeader: one node has a wrong address, and operators ask for its status before
// the region's first payment.
func TestFollowerChecksCoreAgainAsLeader(t *testing.T) {
	t.Parallel()
	nodes, right := newCoreNodes(t, 3)
	startAll(t, nodes...)
	awaitGeneration(t, right, 0)
	handOver(t, nodes[0], nodes)
	p, other := nodes[2], newFamilyCore()
	p.restartWithCore(other, "")
	_, _ = p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
	held := payAtHome(t, nodes[0])

	handOver(t, p, nodes)
	wantCaptureWaits(t, p, held.PaymentID)
	if g := must(other.Generation(t.Context())); g.History != "" {
		t.Errorf("the other core system has received the generation %v", g)
	}
}

// TestUnavailableFenceAfterEarlierPayments: the core system has the region's holds and confirms them. Only its
// call for the generation does not respond.
func TestUnavailableFenceAfterEarlierPayments(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	startAll(t, p)
	awaitGeneration(t, core, 0)
	payAtHome(t, p)
	p.restartWithCore(silentFence{core}, "")
	if paid := payAgain(t, p); paid.Status == client.PaymentDeclined {
		t.Errorf("the payment is %s", paid.Status)
	}
}

// TestUpgradeDoesNotAdoptOtherCoresHistory: the state comes from a release without histories, and the other core
// system has the generation of a trial.
func TestUpgradeDoesNotAdoptOtherCoresHistory(t *testing.T) {
	t.Parallel()
	nodes, earlier := newCoreNodes(t, 1)
	p, other := nodes[0], newFamilyCore()
	held := payInFirstFormat(t, p, earlier)
	if err := other.RaiseGeneration(t.Context(), adapters.Generation{History: "trial"}); err != nil {
		t.Fatal(err)
	}
	p.restartWithCore(other, "")
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		if p.node.Generations().Ledger.InForce().History.ID != "" {
			break
		}
	}
	wantCaptureWaits(t, p, held.PaymentID)
}

// TestReleaseOfUnknownHoldProvesNothing: a node without the check, such as one of an earlier release, has sent a
// release to the other core system. That system now knows the reference, but it has never held money for it.
func TestReleaseOfUnknownHoldProvesNothing(t *testing.T) {
	t.Parallel()
	nodes, earlier := newCoreNodes(t, 1)
	p, other := nodes[0], newFamilyCore()
	startAll(t, p)
	first := payAtHome(t, p)
	payAgain(t, p)
	until(t, "the second payment is captured", func() bool { return earlier.Accounts()[0].Account.Balance < 4084_00 })
	for _, h := range earlier.Holds() {
		if h.Ref == first.Legs[0].HoldID {
			continue
		}
		if err := other.Release(t.Context(), adapters.Call{Ref: h.Ref + "/r"}, h.Ref); err != nil {
			t.Fatal(err)
		}
	}
	p.restartWithCore(other, "")
	wantCaptureWaits(t, p, first.PaymentID)
}

// TestRestoreFromBeforeChangeOfCore: the backup is older than a payment in the earlier core system. After
// the documented change, a recovery cannot see that payment, so the platform's retry must not pay again.
func TestRestoreFromBeforeChangeOfCore(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	nodes, earlier := newCoreNodes(t, 1)
	p, other := nodes[0], newFamilyCore()
	startAll(t, p)
	first := payAtHome(t, p)
	must(dial(t, p).Confirm(ctx, first.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 0))
	awaitPaymentStatus(t, p, first.PaymentID, client.PaymentCaptured)
	saved := p.copySnapshot()
	child := newInsured(beijing, 2, "张二", "0.00")
	bill := client.PaymentRequest{
		RequestID: client.NewRequestID(), Beneficiary: personOf(beijing, child), Confirm: client.ConfirmAuto,
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
		Institution: client.Institution{Code: "H11000000001", Kind: "hospital"}, Purpose: "outpatient", VisitID: "v2",
		VisitDate: date.Of(time.Now()).String(), Amount: "70.00",
		Bill: client.Bill{ID: "b2", Total: "70.00", FundPaid: "0.00", SelfBorne: "70.00"},
	}
	awaitPaymentStatus(t, p, must(dial(t, p).CreatePayment(ctx, bill)).PaymentID, client.PaymentCaptured)
	p.restartWithCore(other, findLastingDay().String())
	awaitGeneration(t, other, 0)

	p.loseFolder()
	p.cfg.NewCore = ""
	must(node.RestoreWith(p.cfg, saved, node.RestoreOptions{OutsideCore: true}))
	startAll(t, p)
	must(leader.Propose(ctx, p.node.Log(), &ledger.BeginRecovery{Generation: 1, Epoch: uint64(time.Now().UnixMicro())}))
	waits := false
	until(t, "the core system is read, or the recovery waits", func() bool {
		waits = strings.Contains(strings.Join(p.readReadiness().Warnings, "\n"), "earlier holds")
		return waits || !p.node.Generations().Ledger.InForce().History.IsPending(beijing)
	})
	if waits {
		return
	}
	if out := must(leader.Propose(ctx, p.node.Log(), &ledger.FinishRecovery{Generation: 1})); out.Code != "" {
		t.Fatal(out)
	}
	if again, err := dial(t, p).CreatePayment(ctx, bill); err == nil && again.Status != client.PaymentDeclined {
		awaitPaymentStatus(t, p, again.PaymentID, client.PaymentCaptured)
	}
	wantSpent(t, earlier, 130_00)
	wantSpent(t, other, 0)
}

// TestDatabaseFromBeforeTheFirstHold: a new region loses its site while a hold is open. The database looks
// like another core system, so operators must declare it.
func TestDatabaseFromBeforeTheFirstHold(t *testing.T) {
	t.Parallel()
	ctx, began := t.Context(), time.Now().Add(-time.Minute)
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	startAll(t, p)
	awaitGeneration(t, core, 0)
	database, held := core.Backup(), payAtHome(t, p)
	saved := p.copySnapshot()
	p.loseFolder()
	core.Restore(database)
	must(node.RestoreWith(p.cfg, saved, node.RestoreOptions{OutsideCore: true}))
	startAll(t, p)
	must(leader.Propose(ctx, p.node.Log(), &ledger.BeginRecovery{Generation: 1, Epoch: uint64(time.Now().UnixMicro())}))
	p.awaitCoreStatus("set new_core")

	p.restartWithCore(core, findLastingDay().String())
	until(t, "the recovery is finished", func() bool {
		out, err := leader.Propose(ctx, p.node.Log(), &ledger.FinishRecovery{Generation: 1})
		return err == nil && out.Code == "" && !p.node.Generations().Ledger.InForce().History.InRecovery()
	})
	p.restartWithCore(core, "")
	since := `{"since":"` + began.Format(time.RFC3339) + `"}`
	if code, body := p.callAs(nil, http.MethodPost, "/admin/v1/core/repair", since); code != http.StatusNoContent {
		t.Fatalf("the repair gets %d: %s", code, body)
	}
	must(dial(t, p).Confirm(ctx, held.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 0))
	awaitPaymentStatus(t, p, held.PaymentID, client.PaymentCaptured)
	wantSpent(t, core, 60_00)
}

// TestPremiumWaitsForItsCore: a registration is under way when the node starts with another core system.
// The earlier one may have executed it, and only that one recognizes the retry.
func TestPremiumWaitsForItsCore(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	nodes, family := newCoreNodes(t, 1)
	o := adaptertest.SimOptions{Seed: 1, Clock: time.Now, Claims: family.Capabilities()}
	o.Claims.Premiums = true
	p, earlier, other := nodes[0], adaptertest.NewCoreWith(o), adaptertest.NewCoreWith(o)
	kin := newInsured(beijing, 3, "张三", "0.00")
	who := adapters.Person{IDType: "01", Number: kin.IDNumber, Name: kin.Name}
	for _, core := range []*adaptertest.SimCore{earlier, other} {
		core.AddPerson(family.Accounts()[0].Person, family.Accounts()[0].Account)
		core.AddPerson(who, adapters.Account{Scheme: adapters.SchemeResident, Status: adapters.StatusNormal})
	}
	earlier.SetPremiumsDown(true)
	p.deps.Core, p.cfg.RulesFile = earlier, allYear(t, t.TempDir())
	startAll(t, p)
	c, payer := dial(t, p), personOf(beijing, newInsured(beijing, 1, "张一", ""))
	grant := (&household{child: personOf(beijing, kin)}).createGrant(t, c, payer)
	must(c.CreateMandate(ctx, grant, client.MandateRequest{RequestID: "m", Purpose: "resident_premium"}))
	until(t, "the premium is held", func() bool { return earlier.Accounts()[0].Account.Held > 0 })
	<-time.After(time.Second)

	p.restartWithCore(other, "")
	p.awaitCoreStatus("earlier holds")
	<-time.After(2 * time.Second)
	for _, year := range []int{time.Now().Year(), time.Now().Year() + 1} {
		if ref := other.PremiumRef(who, "resident_premium", year); ref != "" {
			t.Errorf("the premium of %d was registered in the rejected core system as %s", year, ref)
		}
	}
}
