package corerepair_test

// This file lists the kinds of writes, and tests those that no repair repeats. long_test.go loses the others.

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// keepingCore gives released money back to a terminated account only on request, as the SQL adapters do. It records
// that in the account's movements, so that a restore loses it too.
type keepingCore struct {
	*faultyCore

	owner adapters.Person
}

func (c *keepingCore) hasMovement(ref string) bool {
	return slices.ContainsFunc(c.Movements(c.owner.Number), func(m adapters.Movement) bool { return m.Ref == ref })
}

func (c *keepingCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	before, _ := c.Status(ctx, hold)
	err := c.faultyCore.Release(ctx, call, hold)
	if account, _ := c.Person(ctx, c.owner); before.State == adapters.HoldOpen && account.Status != adapters.StatusNormal {
		adapters.UnreturnedOf(ctx).Store(c.Spend(c.owner, "kept-"+hold, before.Held))
	}
	return err
}

func (c *keepingCore) Return(_ context.Context, _ adapters.Call, hold string, amount int64) error {
	if !c.hasMovement("returned-" + hold) {
		c.Credit(c.owner, "returned-"+hold, amount)
	}
	return nil
}

func (c *keepingCore) IsReturned(_ context.Context, hold string) (bool, error) {
	return c.hasMovement("returned-" + hold), nil
}

// withCore has the families 0 to 2. Family 1, which has a wallet, is alone in its shard.
func withCore(t *testing.T, claims adapters.Capabilities, wrap func(*faultyCore) adapters.Core, act func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2000, 12, 20, 10, 0, 0, 0, date.Beijing())))
		o := adaptertest.SimOptions{Clock: time.Now, Claims: claims}
		w := &world{t: t, core: &faultyCore{SimCore: adaptertest.NewCoreWith(o)}}
		var err error
		w.Federation, err = regiontest.New(regiontest.Config{
			Codes: []federation.Region{beijing, shanghai}, Cores: map[federation.Region]adapters.Core{beijing: wrap(w.core)},
			Nodes: 2, ChecksCores: true,
		})
		w.must(err)
		w.Start(t)
		w.home = w.Regions[beijing]
		passTime(15 * time.Second)
		for i := range 3 {
			w.addFamily(i)
		}
		w.pay(2, 1_00)
		act(w)
	})
}

func withKeepingCore(t *testing.T, act func(*world)) {
	t.Helper()
	core := new(keepingCore)
	claims := adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true, Premiums: true}
	withCore(t, claims, func(c *faultyCore) adapters.Core { core.faultyCore = c; return core }, func(w *world) {
		core.owner = regiontest.CorePersonOf(w.payers[0])
		act(w)
	})
}

// write is one use of a method of the adapter. prepare returns the step that makes exactly that write.
type write struct {
	method, name string
	prepare      func(w *world) func()
}

func listWrites() []write {
	return []write{
		{"Hold", "payment", func(w *world) func() { return func() { w.hold(0, 100_00) } }},
		{"Hold", "top-up", func(w *world) func() {
			return func() { _, _, _ = w.leaderOf(beijing).Service.CreateTopUp(w.t.Context(), w.key(), w.grants[1], 50_00) }
		}},
		{"Capture", "payment", func(w *world) func() {
			id := w.hold(0, 100_00)
			return func() { w.confirm(id, 70_00) }
		}},
		{"Release", "payment", func(w *world) func() {
			id := w.hold(0, 100_00)
			return func() { w.cancel(id) }
		}},
		{"Release", "wallet", func(w *world) func() {
			return func() { _, _, _ = w.leaderOf(beijing).Service.RevokeGrant(w.t.Context(), w.key(), w.grants[1]) }
		}},
		{"Refund", "first", func(w *world) func() {
			id := w.pay(0, 100_00)
			return func() { w.refund(id, 30_00) }
		}},
		{"Refund", "smaller second", func(w *world) func() {
			id := w.pay(0, 100_00)
			w.refund(id, 30_00)
			return func() { w.refund(id, 10_00) }
		}},
		{"Refund", "suspense item", func(w *world) func() {
			id := w.pay(0, 100_00)
			w.refund(id, 30_00)
			return w.suspend(func() { w.refund(id, 10_00) })
		}},
		{"Return", "suspense item", func(w *world) func() {
			id := w.hold(0, 100_00)
			return w.suspend(func() { w.cancel(id) })
		}},
		{"PayPremium", "paid in another region", (*world).preparePremium},
	}
}

// suspend makes a suspense item for the first payer, and returns the step that gives it back.
func (w *world) suspend(free func()) func() {
	w.setStatus(w.payers[0], adapters.StatusTerminated)
	free()
	passTime(time.Second)
	w.setStatus(w.payers[0], adapters.StatusNormal)
	return func() {
		_, err := w.home.Put(w.t.Context(), &ledger.SettleIrregular{Item: w.openItems()[0], End: ledger.EndReturned})
		w.must(err)
	}
}

// preparePremium returns the step in which a payer in Shanghai pays the first patient's premium.
func (w *world) preparePremium() func() {
	there, aunt := w.Regions[shanghai], regiontest.NewEmployee(string(shanghai), "Aunt", 91, opening)
	w.must(there.OpenAccounts(w.t.Context(), aunt))
	passTime(time.Second)
	grant, err := there.MakeGrant(w.t.Context(), aunt, w.patients[0])
	w.must(err)
	return func() {
		_, _, err = there.Service.CreateMandate(w.t.Context(), w.key(), grant,
			client.MandateRequest{Purpose: "resident_premium"})
		w.must(err)
		passTime(5 * time.Second)
	}
}

// table is what the accounts' own table has of the families 0 and 1.
type table struct {
	balance, held [2]int64
	premium       string
}

func (w *world) readTable() table {
	found := table{premium: w.core.PremiumRef(regiontest.CorePersonOf(w.patients[0]), adapters.PremiumResident, 2001)}
	for i := range found.balance {
		account, err := w.core.Person(w.t.Context(), regiontest.CorePersonOf(w.payers[i]))
		w.must(err)
		found.balance[i], found.held[i] = account.Balance, account.Held
	}
	return found
}

// loseShard restores everybody but family 2.
func (w *world) loseShard(backup adaptertest.SimBackup) {
	w.core.RestoreShard(backup, func(number string) bool { return number != w.payers[2].IDNumber })
}

// keepPaying pays from the other shard until the region stops, or a time has passed.
func (w *world) keepPaying(limit time.Duration) {
	for end := time.Now().Add(limit); time.Now().Before(end) && w.loss().Lacks == (ledger.CoreMark{}); {
		if id := w.tryHold(shanghai, 2, 1_00); id != "" {
			w.confirm(id, 1_00)
		}
		passTime(900 * time.Millisecond)
	}
}

// TestLostVoid: a void changes no account, so the gateway repeats it. If a delayed refund was faster, the payer
// has the money twice, and the region stops.
func TestLostVoid(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]time.Duration{"late refund": time.Minute, "early refund": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withKeepingCore(t, func(w *world) {
				id := w.pay(0, 100_00)
				hold := regiontest.HoldOf(id)
				backup, _ := w.backUp()
				w.suspend(func() { w.refund(id, 30_00) })
				w.loseShard(backup)
				w.keepPaying(wait)
				err := w.core.Refund(w.t.Context(), adapters.Call{Ref: hold + "/1"}, hold, 30_00)
				if w.keepPaying(time.Minute); (err == nil) != (wait == 0) || w.isStopped() != (wait == 0) {
					w.t.Fatalf("the delayed refund gets %v, and the loss is %+v", err, w.loss())
				}
				if w.repair(time.Time{}); wait == 0 && w.alarms(ledger.AlarmCoreLacks)[hold] != 30_00 {
					w.t.Errorf("the alarms are %v", w.alarms(ledger.AlarmCoreLacks))
				}
			})
		})
	}
}

// splitCore keeps its holds, while another system has the accounts and can lose transfers.
type splitCore struct {
	*faultyCore
	adapters.Accounts

	lost sync.Map // of references
}

func (c *splitCore) CountLosses() uint64                { return 0 }
func (c *splitCore) OutsideAccounts() adapters.Accounts { return c }

func (c *splitCore) Transferred(_ context.Context, d adapters.Direction, ref string) (adapters.TransferState, error) {
	if _, isLost := c.lost.Load(ref); isLost || (d == adapters.Taken) != strings.HasSuffix(ref, "/c") {
		return adapters.TransferNone, nil
	}
	return adapters.TransferDone, nil
}

// TestLostTransfer: the database of the holds is complete. Such a system cannot be repaired, but it is stopped.
func TestLostTransfer(t *testing.T) {
	t.Parallel()
	for name, suffix := range map[string]string{"Take": "/c", "Give": "/1"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			core, claims := new(splitCore), adapters.Capabilities{RemembersRefusals: true, ReleaseIsFinal: true}
			withCore(t, claims, func(c *faultyCore) adapters.Core { core.faultyCore = c; return core }, func(w *world) {
				w.refund(w.pay(0, 100_00), 30_00)
				if w.keepPaying(time.Minute); w.isStopped() {
					w.t.Fatal("the region stops without a loss")
				}
				id := w.pay(0, 100_00)
				w.refund(id, 30_00)
				w.keepPaying(20 * time.Second)
				core.lost.Store(regiontest.HoldOf(id)+suffix, true)
				if w.keepPaying(time.Minute); !w.isStopped() {
					w.t.Error("the loss is not noticed")
				}
			})
		})
	}
}

// TestEveryWriteHasATest fails if the adapter's contract gets a call that is neither known to be a read, nor
// lost by a test.
func TestEveryWriteHasATest(t *testing.T) {
	t.Parallel()
	reads := []string{
		"Person", "Status", "Entries", "ListFields", "ReadClock", "Note", "IsHoldOf", "PremiumPaid", "FindPremium",
		"OpenHolds", "Generation", "WasUsed", "IsReturned", "Find", "Transferred",
		"Probe", // It stores nothing that the gateway relies on.
	}
	covered := []string{
		"Void",         // TestLostVoid
		"Take", "Give", // TestLostTransfer
		"RaiseGeneration", // TestLostGenerationIsRaisedAgain in gateway/node
	}
	for _, w := range listWrites() {
		covered = append(covered, w.method)
	}
	calls := listCalls(t)
	for _, name := range calls {
		if !slices.Contains(reads, name) && !slices.Contains(covered, name) {
			t.Errorf("%s is new. If it writes, give it a mark, and add it to listWrites.", name)
		}
	}
	for _, name := range slices.Concat(reads, covered) {
		if !slices.Contains(calls, name) {
			t.Errorf("the contract has no call %s", name)
		}
	}
}

// listCalls returns the methods of package adapters that take a context. Those of the embedded store take none.
func listCalls(t *testing.T) []string {
	t.Helper()
	var calls []string
	paths, _ := filepath.Glob("../../../../adapters/*.go")
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			contract, ok := node.(*ast.InterfaceType)
			for i := 0; ok && i < len(contract.Methods.List); i++ {
				if m := contract.Methods.List[i]; strings.Contains(types.ExprString(m.Type), "context.Context") {
					calls = append(calls, m.Names[0].Name)
				}
			}
		}
	}
	return calls
}
