package exchange_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// pooledCore is a slow core system with 16 connections, in which the wallet of one grant can be locked.
type pooledCore struct {
	regiontest.SlowCore

	pool   chan struct{}
	locked atomic.Pointer[string]
}

func (c *pooledCore) disconnect() { <-c.pool }

func (c *pooledCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	c.pool <- struct{}{}
	defer c.disconnect()
	return c.SlowCore.Person(ctx, p)
}

func (c *pooledCore) Hold(ctx context.Context, call adapters.Call, p adapters.Person, sum, floor int64) (int64, error) {
	c.pool <- struct{}{}
	defer c.disconnect()
	return c.SlowCore.Hold(ctx, call, p, sum, floor)
}

func (c *pooledCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	c.pool <- struct{}{}
	defer c.disconnect()
	wait := time.After(time.Duration(c.Delay.Load()))
	if id := c.locked.Load(); id != nil && strings.Contains(hold, *id) {
		wait = nil
	}
	select {
	case <-wait:
		return c.Core.Release(ctx, call, hold)
	case <-ctx.Done():
		return adapters.ErrUnknown
	}
}

type logWithJobs struct {
	consensus.Log

	jobs *leader.Jobs
}

func (l logWithJobs) Jobs() *leader.Jobs { return l.jobs }

// walletCrowd is a region in which each payer has the whole balance in a wallet whose last day is today.
type walletCrowd struct {
	*regiontest.Federation

	t       *testing.T
	fz      *regiontest.Region
	sim     *adaptertest.SimCore
	core    *pooledCore
	jobs    leader.Jobs
	payers  map[string]regiontest.Person // by grant
	kin     map[string]regiontest.Person
	wallets []string // in the order in which they end
}

// newWalletCrowd stores the wallets in the previous data format. A tenth of them are for people in Shanghai.
func newWalletCrowd(t *testing.T, size int) *walletCrowd {
	t.Helper()
	time.Sleep(16*time.Hour - 2*time.Minute)
	w := &walletCrowd{t: t, payers: map[string]regiontest.Person{}, kin: map[string]regiontest.Person{}}
	w.sim = adaptertest.NewCoreWith(adaptertest.SimOptions{Seed: 7, Clock: time.Now, Claims: both})
	w.core = &pooledCore{SlowCore: regiontest.SlowCore{Core: w.sim}, pool: make(chan struct{}, 16)}
	var err error
	w.Federation, err = regiontest.New(regiontest.Config{
		Codes: []federation.Region{fuzhou, regiontest.Shanghai}, Format: ledger.FormatCorrections - 1,
		Cores: map[federation.Region]adapters.Core{fuzhou: w.core},
		Rules: func(_ federation.Region, r *policy.Rules) { r.RetainedFloor = 0 },
		Log:   func(_ federation.Region, l consensus.Log) consensus.Log { return logWithJobs{l, &w.jobs} },
	})
	w.must(err)
	w.Start(t)
	passTime(regiontest.Joining)
	w.fz = w.Regions[fuzhou]
	for i := range size {
		payer, kin := w.addPayer(i), w.addKin(i)
		if i%10 == 0 {
			kin = regiontest.NewResident(string(regiontest.Shanghai), "陈小妹", i)
			w.must(w.Regions[regiontest.Shanghai].OpenAccounts(t.Context(), kin))
		}
		id := w.bind(payer, kin, regiontest.WithLimit("5000.00"),
			func(g *client.GrantRequest) { g.ValidUntil = date.Of(time.Now()).String() })
		w.payers[id], w.kin[id] = payer, kin
	}
	w.wallets = slices.Sorted(maps.Keys(w.payers))
	_, err = w.fz.Put(t.Context(), &ledger.Upgrade{Format: ledger.FormatNewest})
	w.must(err)
	return w
}

func (w *walletCrowd) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *walletCrowd) add(p regiontest.Person) regiontest.Person {
	a := p.Facts.Account()
	a.Year = time.Now().Year()
	w.sim.AddPerson(regiontest.CorePersonOf(p), a)
	return p
}

func (w *walletCrowd) addPayer(n int) regiontest.Person {
	p := regiontest.NewEmployee(string(fuzhou), "陈国强", n, 5000_00)
	p.Facts.Opening *= 10 // The quota is no limit.
	return w.add(p)
}

func (w *walletCrowd) addKin(n int) regiontest.Person {
	return w.add(regiontest.NewResident(string(fuzhou), "陈小妹", 500+n))
}

func (w *walletCrowd) bind(payer, kin regiontest.Person, change ...func(*client.GrantRequest)) string {
	w.t.Helper()
	id, err := w.fz.MakeGrant(w.t.Context(), payer, kin, change...)
	w.must(err)
	return id
}

func (w *walletCrowd) passMidnight() {
	passTime(time.Until(date.Of(time.Now()).AddDays(1).Start()) - time.Second)
	w.core.Delay.Store(int64(200 * time.Millisecond))
	passTime(1200 * time.Millisecond)
}

func (w *walletCrowd) wantHeld(want int64) {
	w.t.Helper()
	var held int64
	for _, a := range w.sim.Accounts() {
		held += a.Account.Held
	}
	if w.must(w.sim.Check()); held != want {
		w.t.Errorf("the core system holds %d, want %d", held, want)
	}
}

func (w *walletCrowd) wantPaid(kin regiontest.Person, visit int) {
	if p, err := w.fz.MakePayment(w.t.Context(), kin, fmt.Sprint("v", visit), "1.00"); p.Status != "held" {
		w.t.Errorf("bill %d is %s: %v, %v", visit, p.Status, p.Declines, err)
	}
}

// TestManyWalletsEnd: patients are paid while wallets end in a slow core system, either at midnight or by
// a burst of commands. Neither a dead peer, a locked account nor a change of leader stops the return.
func TestManyWalletsEnd(t *testing.T) {
	t.Parallel()
	for _, revoked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWalletCrowd(t, 400)
			var patients [20]regiontest.Person
			for i := range patients {
				patients[i] = w.addKin(400 + i)
				w.bind(w.addPayer(400+i), patients[i])
			}
			w.Regions[regiontest.Shanghai].Group.SetLeader(-1)
			w.core.locked.Store(&w.wallets[100])
			if w.core.Delay.Store(int64(200 * time.Millisecond)); revoked {
				for _, id := range w.wallets {
					_, err := w.fz.Put(t.Context(), &ledger.RevokeGrant{Request: regiontest.RequestKey(id), GrantID: id})
					w.must(err)
				}
			} else {
				w.passMidnight()
			}
			var bills sync.WaitGroup
			for i := range 80 {
				w.jobs.Notify(ledger.Effects{Paying: true})
				bills.Go(func() { w.wantPaid(patients[i%len(patients)], i) })
				passTime(100 * time.Millisecond)
			}
			if bills.Wait(); !revoked && !strings.Contains(fmt.Sprint(w.jobs.List()), "expired wallets") {
				t.Errorf("the jobs are %v", w.jobs.List())
			}
			w.fz.Group.SetLeader(-1)
			passTime(time.Second)
			w.fz.Group.SetLeader(0)
			passTime(time.Minute)
			w.wantHeld(5000_00 + 80_00)
			w.core.locked.Store(nil)
			passTime(3 * time.Minute)
			w.wantHeld(80_00)
		})
	}
}

// TestWalletBeforeItsTurn: an expired wallet that still has its money pays nothing, and its payer can use that
// money for a bill or a new wallet.
func TestWalletBeforeItsTurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWalletCrowd(t, 100)
		patient := w.addKin(400)
		w.bind(w.payers[w.wallets[99]], patient)
		w.core.locked.Store(&w.wallets[0])
		w.passMidnight()
		if p, _ := w.fz.MakePayment(t.Context(), w.kin[w.wallets[97]], "late", "1.00"); p.Status == "held" {
			t.Error("a wallet has paid after its last day")
		}
		w.wantPaid(patient, 1)
		w.bind(w.payers[w.wallets[98]], w.kin[w.wallets[98]], regiontest.WithLimit("5000.00"))
		w.wantHeld((100-32)*5000_00 + 1_00) // Only the first page has had its turn.
		w.core.locked.Store(nil)
		passTime(time.Minute)
		w.wantHeld(5001_00)
	})
}

// TestWalletsWaitForCore: calls do not pile up while the core system is unavailable.
func TestWalletsWaitForCore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWalletCrowd(t, 70)
		w.core.locked.Store(new(""))
		w.passMidnight()
		passTime(3 * time.Minute)
		w.must(w.fz.ReadState(func(v ledger.View) error {
			if n := len(v.Calls()); n != 32 {
				t.Errorf("%d calls wait, want one page", n)
			}
			return nil
		}))
		w.core.locked.Store(nil)
		passTime(4 * time.Minute)
		w.wantHeld(0)
	})
}

// TestLongSweep: the daily check uses half of the connections, and is not late while it makes progress.
func TestLongSweep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWalletCrowd(t, 0)
		for i := range 300 {
			w.bind(w.addPayer(i), w.addKin(i))
		}
		w.core.Delay.Store(int64(time.Second))
		w.fz.Group.SetLeader(-1)
		passTime(time.Second)
		w.fz.Exchange.CoreCalls = 24
		w.SkipDays(1)
		if len(w.core.pool) != 12 {
			t.Errorf("%d look-ups are in progress", len(w.core.pool))
		}
		passTime(10 * time.Second)
		w.SkipDays(3)
		if passTime(3 * time.Minute); strings.Contains(fmt.Sprint(w.fz.Audits.List()), "sweep_late") {
			t.Error("the check is reported as late")
		}
	})
}

// TestBillAfterManyTopUps: a bill does not fail because its payer's expired wallet needs many releases.
func TestBillAfterManyTopUps(t *testing.T) {
	t.Parallel()
	for _, balance := range []int64{5000_01, 9000_00} {
		synctest.Test(t, func(t *testing.T) {
			w := newWalletCrowd(t, 0)
			payer, patient := w.addPayer(1), w.addKin(1)
			w.sim.Credit(regiontest.CorePersonOf(payer), "salary", balance-5000_00)
			w.bind(payer, patient)
			id := w.bind(payer, w.addKin(2), regiontest.WithLimit("4300.00"),
				func(g *client.GrantRequest) { g.ValidUntil = date.Of(time.Now()).String() })
			for i := range 7 {
				_, _, err := w.fz.Service.CreateTopUp(t.Context(), regiontest.RequestKey(fmt.Sprint("t", i)), id, 100_00)
				w.must(err)
			}
			w.core.Delay.Store(int64(200 * time.Millisecond))
			passTime(time.Until(date.Of(time.Now()).AddDays(1).Start()))
			w.wantPaid(patient, 1)
			passTime(time.Minute)
			w.wantHeld(1_00)
		})
	}
}
