//go:build !race

package service_test

// This file tests that the limits of admission harm no patient whose own payment could succeed.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// hookedCore calls a function before it reads or holds an account.
type hookedCore struct {
	adapters.Core

	before func(ctx context.Context, number string) error
}

func (c hookedCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if err := c.before(ctx, p.Number); err != nil {
		return adapters.Account{}, err
	}
	return c.Core.Person(ctx, p)
}

func (c hookedCore) Hold(
	ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64,
) (int64, error) {
	if err := c.before(ctx, p.Number); err != nil {
		return 0, err
	}
	return c.Core.Hold(ctx, call, p, amount, floor)
}

func (w *slowPayers) hookCore(before func(ctx context.Context, number string) error) {
	letPass(time.Second)
	w.core.Core = hookedCore{w.accounts, before}
}

// lockAccount makes Shanghai's core system block on one person.
func (w *slowPayers) lockAccount(p regiontest.Person) {
	w.hookCore(func(ctx context.Context, number string) error {
		if number != p.IDNumber {
			return nil
		}
		<-ctx.Done()
		return adapters.ErrUnavailable
	})
}

// insist requests two payments a second for a patient who cannot be paid.
func (w *slowPayers) insist(all *sync.WaitGroup, patient regiontest.Person, seconds int) {
	all.Go(func() {
		for n := range 2 * seconds {
			<-time.After(time.Second / 2)
			all.Go(func() { _, _ = w.fz.MakePayment(w.t.Context(), patient, fmt.Sprint("insist-", n), "1.00") })
		}
	})
}

// wantPaid requests five payments from a platform that has no others in progress.
func (w *slowPayers) wantPaid(patient regiontest.Person) {
	w.t.Helper()
	for range 5 {
		key := w.nextKey()
		key.Platform = "quiet"
		p, _, err := w.fz.Service.CreatePayment(w.t.Context(), key, w.fz.PaymentRequest(patient, key.ID, "1.00"))
		if err != nil || p.Status != client.PaymentHeld {
			w.t.Errorf("a patient with a healthy payer got %q, %v", declineCodes(p), err)
		}
	}
}

// TestLockedSecondPayerClosesNoOther: an account is locked whose grant is not the first of its patient.
func TestLockedSecondPayerClosesNoOther(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		healthy, patient := w.addPatients(1, false, shanghai)[0], w.addPerson(fuzhou, 0)
		w.makeGrant(w.addPerson(fuzhou, 0), patient)
		letPass(time.Millisecond)
		locked := w.addPerson(shanghai, 1000_00)
		w.makeGrant(locked, patient)
		w.lockAccount(locked)
		var all sync.WaitGroup
		defer all.Wait()
		w.insist(&all, patient, 35)
		<-time.After(30 * time.Second)
		w.wantPaid(healthy)
	})
}

// TestUnreadablePatientClosesNoOther: a platform retries a patient whose record the core system cannot read.
func TestUnreadablePatientClosesNoOther(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		healthy, unreadable := w.addPerson(shanghai, 0), w.addPerson(shanghai, 0)
		w.makeGrant(w.addPerson(beijing, 1000_00), healthy)
		w.lockAccount(unreadable)
		var all sync.WaitGroup
		defer all.Wait()
		w.insist(&all, unreadable, 55)
		<-time.After(50 * time.Second)
		for range 5 {
			if p, err := w.fz.MakePayment(w.t.Context(), healthy, w.nextKey().ID, "1.00"); p.Status != client.PaymentHeld {
				w.t.Errorf("another patient of that region got %q, %v", declineCodes(p), err)
			}
		}
	})
}

// TestFloodOnSecondPayerSparesOthers: the flood reaches the slow region only after an empty first payer. A quiet
// platform is still paid, and so are patients who never need that region.
func TestFloodOnSecondPayerSparesOthers(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		drained, direct := w.addPatients(60, true, fuzhou, shanghai), w.addPatients(4, false, shanghai)
		rich := w.addPatients(3, false, beijing, shanghai)
		w.core.Delay.Store(int64(200 * time.Millisecond))
		var all sync.WaitGroup
		w.offer(&all, "flood", drained[4:], 135, 8)
		others := map[string]*results{
			"first payer": w.offer(&all, "a", direct, 2, 8), "second payer": w.offer(&all, "b", drained[:4], 2, 8),
			"unused payer": w.offer(&all, "c", rich, 2, 8),
		}
		all.Wait()
		for role, r := range others {
			if r.counts[client.PaymentCaptured] < 2*8-1 {
				w.t.Errorf("a quiet platform with the slow region as the %s got %v", role, r.counts)
			}
		}
	})
}

// TestBurstOnSecondPayerDeclinesNobody: payments that are still at their first payer take no place at the slow
// region, so a burst must not pass its limit together.
func TestBurstOnSecondPayerDeclinesNobody(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		patients := w.addPatients(60, true, beijing, shanghai)
		w.core.Delay.Store(int64(700 * time.Millisecond))
		var all sync.WaitGroup
		got := w.offer(&all, "flood", patients, 120, 1)
		if all.Wait(); got.counts[client.PaymentDeclined] > 0 {
			w.t.Errorf("the payments got %v", got.counts)
		}
	})
}

// TestUnevenCoreIsNoOverload: a call takes 0.3 to 1.1 s, however many are in progress. The core system can
// serve ten payments a second, and gets four.
func TestUnevenCoreIsNoOverload(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		patients := w.addPatients(20, false, shanghai)
		var mu sync.Mutex
		rng := rand.New(rand.NewPCG(1, 1))
		w.hookCore(func(context.Context, string) error {
			mu.Lock()
			delay := time.Duration(300+rng.IntN(800)) * time.Millisecond
			mu.Unlock()
			<-time.After(delay)
			return nil
		})
		var all sync.WaitGroup
		got := w.offer(&all, "steady", patients, 4, 60)
		if all.Wait(); got.counts[client.PaymentCaptured] < 4*60*95/100 {
			w.t.Errorf("the payments got %v", got.counts)
		}
	})
}

// TestBlockedHomeCoreKeepsItsCause: the cause is still named when the look-ups exceed their limit.
func TestBlockedHomeCoreKeepsItsCause(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		visitor := w.addPerson(shanghai, 0)
		w.makeGrant(w.addPerson(beijing, 100_00), visitor)
		letPass(time.Second)
		w.core.Delay.Store(int64(time.Hour))
		var all sync.WaitGroup
		defer all.Wait()
		w.insist(&all, visitor, 55)
		<-time.After(50 * time.Second)
		for range 3 {
			_, err := w.fz.MakePayment(w.t.Context(), visitor, w.nextKey().ID, "1.00")
			if e, ok := errors.AsType[*api.Error](err); !ok || !strings.Contains(e.Detail, "core system") {
				w.t.Errorf("the look-up ended with %#v", err)
			}
		}
	})
}

// TestPanicFreesItsLookUp: the API survives a panic in a look-up, so its place must become free.
func TestPanicFreesItsLookUp(t *testing.T) {
	t.Parallel()
	withSlowPayers(t, func(w *slowPayers) {
		healthy, fatal := w.addPerson(shanghai, 0), w.addPerson(shanghai, 0)
		w.makeGrant(w.addPerson(beijing, 100_00), healthy)
		w.hookCore(func(_ context.Context, number string) error {
			if number == fatal.IDNumber {
				panic("a bug in the adapter")
			}
			return nil
		})
		for range 40 {
			func() {
				defer func() { _ = recover() }()
				_, _ = w.sh.MakePayment(w.t.Context(), fatal, "fatal", "1.00") // it panics
			}()
		}
		letPass(time.Minute)
		if p, err := w.sh.MakePayment(w.t.Context(), healthy, "healthy", "1.00"); p.Status != client.PaymentHeld {
			w.t.Errorf("a minute later, another patient got %q, %v", declineCodes(p), err)
		}
	})
}
