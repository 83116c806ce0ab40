//go:build integration

package exchange_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// keepingCore has one account. Like a SQL core, it gives nothing back while that is terminated.
type keepingCore struct {
	*agencyCore

	kept     map[string]int64 // by hold, and 0 after the return
	rejected map[string]bool
}

func (c *keepingCore) isClosed() bool {
	return c.Accounts()[0].Account.Status == adapters.StatusTerminated
}

func (c *keepingCore) keep(ctx context.Context, hold string, err error) error {
	if err != nil || !c.isClosed() {
		return err
	}
	h, err := c.Status(ctx, hold)
	c.change(func() { c.kept[hold] = h.Held - h.Captured })
	adapters.UnreturnedOf(ctx).Store(h.Held - h.Captured)
	return err
}

func (c *keepingCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	return c.keep(ctx, hold, c.agencyCore.Release(ctx, call, hold))
}

func (c *keepingCore) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	return c.keep(ctx, hold, c.SimCore.Capture(ctx, call, hold, amount))
}

func (c *keepingCore) Return(_ context.Context, call adapters.Call, hold string, _ int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rejected[call.Ref] || c.isClosed() {
		c.rejected[call.Ref] = true
		return &adapters.RefusedError{Reason: adapters.ReasonClosed}
	}
	c.kept[hold] = 0
	return nil
}

func (c *keepingCore) IsReturned(_ context.Context, hold string) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.kept[hold] == 0, nil
}

// wantWalletTakenOnce checks that the agency's own table would show 5,000.00 less the wallet's 1,000.00.
func (c *keepingCore) wantWalletTakenOnce(t *testing.T) {
	t.Helper()
	const want = 4000_00
	passTime(time.Second)
	a := c.Accounts()[0].Account
	c.change(func() {
		for _, fen := range c.kept {
			a.Held += fen
		}
	})
	if got := a.Balance - a.Held; got != want {
		t.Errorf("the account has %d fen, want %d", got, want)
	}
}

// freeWhileTerminated frees money of a wallet in one of several ways while its payer is terminated.
func (w *walletFamily) freeWhileTerminated(way string) {
	visit, core := w.Regions[shanghai], w.cores[beijing]
	terminate := func() { w.setStatus(w.son, policy.StatusTerminated) }
	core.change(func() {
		core.before = func(kind, _ string) error {
			if way == "before the "+kind {
				terminate()
			}
			return nil
		}
	})
	p, err := visit.MakePayment(w.t.Context(), w.mother, w.key().ID, "50.00")
	w.must(err)
	core.failCalls(nil)
	switch terminate(); way {
	case "cancellation":
		_, _, err = visit.Service.Cancel(w.t.Context(), w.key(), p.PaymentID)
	case "partial confirmation":
		_, _, err = visit.Service.Confirm(w.t.Context(), w.key(), p.PaymentID, new(money.Amount(20_00)), time.Second)
	}
	w.must(err)
	w.SkipDays(1)
	w.SkipTime(time.Hour)
}

func withKeepingCore(t *testing.T, act func(w *walletFamily, core *keepingCore)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		sim := adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: both})
		core := &keepingCore{&agencyCore{SimCore: sim}, map[string]int64{}, map[string]bool{}}
		f, err := regiontest.New(regiontest.Config{Cores: map[federation.Region]adapters.Core{beijing: core}})
		w := &walletFamily{
			Federation: f, t: t, cores: map[federation.Region]*agencyCore{beijing: core.agencyCore},
			son:    regiontest.NewEmployee(string(beijing), "王建国", 1, 5000_00),
			mother: regiontest.NewResident(string(fuzhou), "李秀英", 2),
		}
		w.must(err)
		w.Start(t)
		passTime(joining)
		w.insure(w.son, w.mother)
		act(w, core)
	})
}

// TestWalletIsTakenOnceDespiteAWrongStatus: the money returns with the next payment, or an hour later.
func TestWalletIsTakenOnceDespiteAWrongStatus(t *testing.T) {
	t.Parallel()
	for way, left := range map[string]string{
		"cancellation": "900.00", "partial confirmation": "880.00", "expiry": "900.00",
		"before the hold": "900.00", "before the release": "900.00",
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			for _, waits := range []bool{false, true} {
				withKeepingCore(t, func(w *walletFamily, core *keepingCore) {
					id := w.bind(w.mother, regiontest.WithLimit("1000.00"))
					w.freeWhileTerminated(way)
					w.wantWork(beijing, "")
					if w.setStatus(w.son, policy.StatusNormal); waits {
						w.SkipTime(time.Hour)
						core.wantWalletTakenOnce(w.t)
					}
					w.wantPaid(w.mother, "100.00")
					core.wantWalletTakenOnce(w.t)
					w.wantWork(beijing, "")
					if got := w.readGrant(id).LimitLeft; got != left {
						w.t.Errorf("the wallet has %s, want %s", got, left)
					}
				})
			}
		})
	}
}

// TestNewLeaderReturnsKeptMoney: it has not seen the call that kept the money.
func TestNewLeaderReturnsKeptMoney(t *testing.T) {
	t.Parallel()
	withKeepingCore(t, func(w *walletFamily, core *keepingCore) {
		w.bind(w.mother, regiontest.WithLimit("1000.00"))
		w.freeWhileTerminated("cancellation")
		for _, node := range []int{-1, 0} {
			w.Regions[beijing].Group.SetLeader(node)
			passTime(10 * time.Second)
		}
		w.setStatus(w.son, policy.StatusNormal)
		w.wantPaid(w.mother, "100.00")
		core.wantWalletTakenOnce(w.t)
	})
}

// TestKeptMoneyGoesIntoSuspenseWithItsWallet: from then on, only operators can return it.
func TestKeptMoneyGoesIntoSuspenseWithItsWallet(t *testing.T) {
	t.Parallel()
	withKeepingCore(t, func(w *walletFamily, core *keepingCore) {
		w.bind(w.mother, regiontest.WithLimit("1000.00"))
		w.freeWhileTerminated("cancellation")
		w.must(w.Regions[beijing].EnterLifeEvent(w.t.Context(), "1", ledger.LifeDied, w.son, nil))
		passTime(10 * time.Second)
		w.setStatus(w.son, policy.StatusNormal)
		w.SkipDays(1)
		core.wantWalletTakenOnce(w.t)
		work := w.listWork(beijing)
		all := strings.Join(work, ",")
		if len(work) != 2 || !strings.Contains(all, "/r 50.00") || !strings.Contains(all, "/r 950.00") {
			w.t.Errorf("the open work is %v", work)
		}
	})
}

// TestRestoreEndsAutomaticReturns, because the finance office may have paid the money out in the lost interval.
func TestRestoreEndsAutomaticReturns(t *testing.T) {
	t.Parallel()
	withKeepingCore(t, func(w *walletFamily, core *keepingCore) {
		w.bind(w.mother, regiontest.WithLimit("1000.00"))
		w.freeWhileTerminated("cancellation")
		backup := w.Regions[beijing].Group.Backup()
		w.must(w.Restore(w.t.Context(), beijing, backup.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.setStatus(w.son, policy.StatusNormal)
		for _, c := range []state.Command{
			&ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[beijing].Exchange.NewEpoch()},
			&ledger.FinishRecovery{Generation: 1},
		} {
			passTime(30 * time.Second)
			_, err := w.Regions[beijing].Put(w.t.Context(), c)
			w.must(err)
		}
		w.SkipDays(1)
		work := strings.Join(w.listWork(beijing), ",")
		core.change(func() {
			if !strings.Contains(work, "/r 50.00") || !slices.Contains(slices.Collect(maps.Values(core.kept)), 50_00) {
				w.t.Errorf("the core system keeps %v, and the open work is %s", core.kept, work)
			}
		})
	})
}
