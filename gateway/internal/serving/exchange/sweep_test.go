//go:build integration

package exchange_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
)

// personRegister is a core system that only knows persons, as a test has them.
type personRegister struct {
	adapters.Core

	mu    sync.Mutex
	says  map[string]func() (adapters.Account, error) // by number
	asked int
	down  atomic.Bool
}

func (r *personRegister) Capabilities() adapters.Capabilities { return both }

func (r *personRegister) Person(_ context.Context, p adapters.Person) (adapters.Account, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked++
	if r.down.Load() {
		return adapters.Account{}, adapters.ErrUnknown
	}
	if says := r.says[p.Number]; says != nil {
		return says()
	}
	return adapters.Account{}, &adapters.RefusedError{Reason: adapters.ReasonUnknownPerson}
}

func (r *personRegister) setPerson(p regiontest.Person, status int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.says[p.IDNumber] = func() (adapters.Account, error) {
		return adapters.Account{Scheme: p.Facts.Scheme, Status: status, Balance: 1000}, err
	}
}

// TestSweepAsksTheCore: a lasting termination ends grants. A newly unknown person, another name and a missing
// response end none. The pass waits for an unavailable core system, even past midnight, with an alarm.
func TestSweepAsksTheCore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		timing := exchange.DefaultTiming()
		timing.SweepFrom = 8*time.Hour + 20*time.Second
		timing.UnknownMax = 2 // the late pass and the next day's
		core := &personRegister{says: map[string]func() (adapters.Account, error){}}
		f, err := regiontest.New(regiontest.Config{
			Codes: []federation.Region{fuzhou}, Cores: map[federation.Region]adapters.Core{fuzhou: core}, Timing: timing,
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		passTime(joining)
		fz := f.Regions[fuzhou]
		kin := regiontest.NewResident(string(fuzhou), "陈小妹", 20)
		core.setPerson(kin, adapters.StatusNormal, nil)
		payers := make([]regiontest.Person, 5)
		ids := make([]string, len(payers))
		for i := range payers {
			payers[i] = regiontest.NewEmployee(string(fuzhou), "陈国强", 1+i, 1000)
			core.setPerson(payers[i], adapters.StatusNormal, nil)
			if ids[i], err = fz.MakeGrant(t.Context(), payers[i], kin); err != nil {
				t.Fatal(err)
			}
		}
		core.setPerson(payers[0], adapters.StatusTerminated, nil)
		core.setPerson(payers[1], adapters.StatusSuspended, nil)
		core.setPerson(payers[3], 0, &adapters.RefusedError{Reason: adapters.ReasonIdentity})
		core.setPerson(payers[4], 0, adapters.ErrUnknown)
		want := func(words ...string) {
			t.Helper()
			got := make([]string, len(ids))
			for i, id := range ids {
				var g client.Grant
				if g, err = fz.Service.Grant(t.Context(), id); err != nil {
					t.Fatal(err)
				}
				got[i] = g.Status
			}
			if strings.Join(got, " ") != strings.Join(words, " ") {
				t.Fatalf("got %s, want %s", got, words)
			}
		}
		core.down.Store(true)
		passTime(time.Minute)
		want("active", "active", "active", "active", "active")
		passTime(16 * time.Hour) // the day is over
		core.down.Store(false)   // the last payer still fails, which must not hold up the others
		passTime(2 * time.Minute)
		want("active", "active", "active", "active", "active")
		core.setPerson(payers[2], 0, &adapters.RefusedError{Reason: adapters.ReasonUnknownPerson})
		f.SkipTime(8 * time.Hour)
		passTime(2 * time.Minute)
		want("ended", "active", "active", "active", "active")
		if list := strings.Join(fz.Audits.List(), "\n"); !strings.Contains(list, "sweep_late") {
			t.Errorf("no alarm: %s", list)
		}
		if today := date.Of(time.Now()); today.String() != "2000-01-02" {
			t.Errorf("it is %s", today)
		}
	})
}
