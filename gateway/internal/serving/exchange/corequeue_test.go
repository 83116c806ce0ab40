package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/simtest/regiontest"
)

// lockable is a core in which accounts can be locked: what is asked of them gets no answer until the caller gives up.
type lockable struct {
	*adaptertest.SimCore

	mu      sync.Mutex
	locked  map[string]bool // by number of the person
	takes   time.Duration   // every hold
	busy    map[string]int
	most    int // holds at the same time
	mostOne int // of one person
}

func (l *lockable) lockAccounts(people ...regiontest.Person) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.locked = map[string]bool{}
	for _, p := range people {
		l.locked[p.IDNumber] = true
	}
}

func (l *lockable) countHold(number string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.busy[number]++
	l.mostOne = max(l.mostOne, l.busy[number])
	all := 0
	for _, n := range l.busy {
		all += n
	}
	l.most = max(l.most, all)
	return l.locked[number]
}

func (l *lockable) isLocked(number string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.locked[number]
}

func (l *lockable) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if l.isLocked(p.Number) {
		<-ctx.Done()
		return adapters.Account{}, adapters.ErrUnknown
	}
	return l.SimCore.Person(ctx, p)
}

func (l *lockable) Hold(ctx context.Context, c adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	locked := l.countHold(p.Number)
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.busy[p.Number]--
	}()
	if locked {
		<-ctx.Done()
		return 0, adapters.ErrUnknown
	}
	<-time.After(l.takes)
	return l.SimCore.Hold(ctx, c, p, amount, floor)
}

// family is one payer with one relative.
type family struct{ payer, kin regiontest.Person }

// addFamilies are payers with 5,000.00 each in a core in which they can be locked.
func (c *coreRegion) addFamilies(t *testing.T, count int) (*lockable, []family) {
	t.Helper()
	l := &lockable{
		SimCore: c.sim, takes: 100 * time.Millisecond, busy: map[string]int{}, locked: map[string]bool{},
	}
	c.rec.Core = l
	all := make([]family, count)
	for i := range all {
		n := 10 + 2*i
		f := family{
			regiontest.NewEmployee(string(fuzhou), "陈国强", n, 500_000), regiontest.NewResident(string(fuzhou), "陈小妹", n+1),
		}
		for _, p := range []regiontest.Person{f.payer, f.kin} {
			c.sim.AddPerson(adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}, adapters.Account{
				Scheme: p.Facts.Scheme, Status: p.Facts.Status, Balance: p.Facts.Balance.Fen(),
			})
		}
		if _, err := c.fz.MakeGrant(t.Context(), f.payer, f.kin); err != nil {
			t.Fatal(err)
		}
		all[i] = f
	}
	return l, all
}

// payAll pays for every family at the same time, so many bills of each, and returns how many are held.
func (c *coreRegion) payAll(t *testing.T, name string, families []family, bills int) int {
	t.Helper()
	var wg sync.WaitGroup
	var mu sync.Mutex
	held := 0
	for i, f := range families {
		for b := range bills {
			wg.Go(func() {
				p, err := c.fz.MakePayment(t.Context(), f.kin, fmt.Sprint(name, i, "-", b), "10.00")
				for name == "slow" && errors.Is(err, consensus.ErrBusy) { // only locked accounts may have to retry
					time.Sleep(time.Second)
					p, err = c.fz.MakePayment(t.Context(), f.kin, fmt.Sprint(name, i, "-", b), "10.00")
				}
				if err != nil {
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				if p.Status == client.PaymentHeld {
					held++
				}
			})
		}
	}
	wg.Wait()
	return held
}

// TestHangingCore: when the core of one region hangs, payments from payers of other regions are held at
// once, a payment that also names a payer of that region goes on without them, and what its state alone can answer is
// answered.
func TestHangingCore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sim := adaptertest.NewCoreWith(adaptertest.SimOptions{Seed: 7, Clock: time.Now, Claims: both})
		core := &lockable{SimCore: sim, busy: map[string]int{}, locked: map[string]bool{}}
		f, err := regiontest.New(regiontest.Config{
			Codes: []federation.Region{fuzhou, beijing, shanghai}, Cores: map[federation.Region]adapters.Core{fuzhou: core},
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		passTime(joining)
		fz, bj, sh := f.Regions[fuzhou], f.Regions[beijing], f.Regions[shanghai]
		away := regiontest.NewEmployee(string(fuzhou), "陈国强", 1, 500_000)
		sim.AddPerson(adapters.Person{IDType: away.IDType, Number: away.IDNumber, Name: away.Name}, adapters.Account{
			Scheme: away.Facts.Scheme, Status: away.Facts.Status, Balance: away.Facts.Balance.Fen(),
		})
		near, kin := regiontest.NewEmployee(string(beijing), "李秀英", 7, 500_000), beneficiary()
		if err = errors.Join(bj.OpenAccounts(t.Context(), near), sh.OpenAccounts(t.Context(), kin)); err != nil {
			t.Fatal(err)
		}
		if _, err = fz.MakeGrant(t.Context(), away, kin); err != nil {
			t.Fatal(err)
		}
		grant, err := bj.MakeGrant(t.Context(), near, kin)
		if err != nil {
			t.Fatal(err)
		}
		passTime(5 * time.Second)

		core.lockAccounts(away)
		var wg sync.WaitGroup
		for range 300 { // more than are answered at the same time
			wg.Go(func() { _, _ = sh.Exchange.Ask(t.Context(), fuzhou, checkPerson(), away.Identity()) })
		}
		passTime(100 * time.Millisecond)
		began := time.Now()
		trace := &wirepb.Body{Kind: &wirepb.Body_TraceAsk{TraceAsk: &wirepb.TraceAsk{PaymentId: "p-350100-none"}}}
		_, err = sh.Exchange.Ask(t.Context(), fuzhou, trace, person.Person{})
		if err != nil || time.Since(began) > time.Second {
			t.Errorf("a question that needs no core: %v after %s", err, time.Since(began))
		}
		began = time.Now()
		p, err := sh.MakePayment(t.Context(), kin, "near", "100.00",
			func(r *client.PaymentRequest) { r.Grants = []string{grant} })
		if err != nil || p.Status != client.PaymentHeld || time.Since(began) > time.Second {
			t.Errorf("a payer of another region: %s, %v after %s", p.Status, err, time.Since(began))
		}
		if p, err = sh.MakePayment(t.Context(), kin, "both", "100.00"); err != nil || p.Status != client.PaymentHeld {
			t.Errorf("a payer of that region before one of another: %s, %v", p.Status, err)
		}
		wg.Wait()
		core.lockAccounts()
		passTime(10 * time.Minute)
		for _, h := range sim.Holds() {
			if h.Hold.State == adapters.HoldOpen || h.Hold.Captured != 0 {
				t.Errorf("the core that hung ends with %+v", h)
			}
		}
	})
}

// TestCallersAreBounded: so many calls at the same time, of one account one at a time, and none is lost.
func TestCallersAreBounded(t *testing.T) {
	t.Parallel()
	withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
		core, all := c.addFamilies(t, 40)
		if held := c.payAll(t, "b", all, 2); held != 80 {
			t.Errorf("%d of 80 held", held)
		}
		if core.most != 16 || core.mostOne != 1 {
			t.Errorf("%d calls at the same time, %d for one account", core.most, core.mostOne)
		}
	})
}

// TestSlowAccount: accounts that are locked in the core hold up themselves, however many bills they have, and
// nobody else of the region. When they are free again, nothing is lost.
func TestSlowAccount(t *testing.T) {
	t.Parallel()
	for name, locked := range map[string]int{"one": 1, "more than there are callers": 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
				core, all := c.addFamilies(t, locked+8)
				slow, others := all[:locked], all[locked:]
				for _, f := range slow {
					core.locked[f.payer.IDNumber] = true
				}
				var wg sync.WaitGroup
				wg.Go(func() {
					if held := c.payAll(t, "slow", slow, 40/locked); held != 0 {
						t.Errorf("%d held on locked accounts", held)
					}
				})
				if locked > 1 {
					passTime(6 * time.Second) // each has been silent once
				} else {
					passTime(100 * time.Millisecond)
				}
				if held := c.payAll(t, "other", others, 3); held != 3*len(others) {
					t.Errorf("%d of %d held beside a locked account", held, 3*len(others))
				}
				wg.Wait()
				core.lockAccounts()
				passTime(time.Hour)
				if held := c.payAll(t, "again", slow, 1); held != len(slow) {
					t.Errorf("%d of %d held when the accounts are free again", held, len(slow))
				}
				passTime(time.Hour) // nobody confirms
				c.checkHolds(t)
			})
		})
	}
}
