package exchange_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

const fuzhou = regiontest.Fuzhou

// coreRegion is one region with a simulated core, a payer with 5,000.00 and a beneficiary.
type coreRegion struct {
	fz    *regiontest.Region
	sim   *adaptertest.SimCore
	rec   *regiontest.Recorder
	payer regiontest.Person
	kin   regiontest.Person
	next  int

	coreAhead atomic.Int64 // how far the core system's clock is ahead, in nanoseconds
}

var (
	both    = adapters.Capabilities{NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true}
	oneOnly = adapters.Capabilities{NativeHolds: true, RemembersRefusals: true}
	twoOnly = adapters.Capabilities{NativeHolds: true, ReleaseIsFinal: true}
)

func withCore(t *testing.T, claims adapters.Capabilities, nodes int, act func(t *testing.T, c *coreRegion)) {
	t.Helper()
	withCoreAfter(t, 0, claims, nodes, act)
}

// withCoreAfter starts the region later than 08:00 Beijing time. Hours of virtual time are cheap only before that.
func withCoreAfter(
	t *testing.T, delay time.Duration, claims adapters.Capabilities, nodes int, act func(t *testing.T, c *coreRegion),
) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(delay)
		c := new(coreRegion)
		clock := func() time.Time { return time.Now().Add(time.Duration(c.coreAhead.Load())) }
		sim := adaptertest.NewCoreWith(adaptertest.SimOptions{Seed: 7, Clock: clock, Claims: claims})
		rec := &regiontest.Recorder{Core: sim}
		f, err := regiontest.New(regiontest.Config{
			Codes: []federation.Region{fuzhou}, Nodes: nodes, Cores: map[federation.Region]adapters.Core{fuzhou: rec},
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		synctest.Wait()
		f.Regions[fuzhou].Group.SetLeader(0) // the node that the test speaks to
		synctest.Wait()
		c.fz, c.sim, c.rec = f.Regions[fuzhou], sim, rec
		payer := regiontest.NewEmployee(string(fuzhou), "陈国强", 1, 500_000)
		c.payer, c.kin = payer, regiontest.NewResident(string(fuzhou), "陈小妹", 2)
		for _, p := range []regiontest.Person{payer, c.kin} {
			sim.AddPerson(adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}, adapters.Account{
				Scheme: p.Facts.Scheme, Status: p.Facts.Status, Balance: p.Facts.Balance.Fen(),
			})
		}
		if _, err := c.fz.MakeGrant(t.Context(), payer, c.kin); err != nil {
			t.Fatal(err)
		}
		act(t, c)
		if err := sim.Check(); err != nil {
			t.Error(err)
		}
	})
}

func (c *coreRegion) payBill(t *testing.T) client.Payment {
	t.Helper()
	c.next++
	p, err := c.fz.MakePayment(t.Context(), c.kin, fmt.Sprint("v", c.next), "100.00")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (c *coreRegion) decidePayment(t *testing.T, p client.Payment, amount string) client.Payment {
	t.Helper()
	c.next++
	var err error
	if amount == "" {
		p, _, err = c.fz.Service.Cancel(t.Context(), regiontest.RequestKey(fmt.Sprint("d", c.next)), p.PaymentID)
	} else {
		a, failed := money.Parse(amount)
		if failed != nil {
			t.Fatal(failed)
		}
		p, _, err = c.fz.Service.Confirm(t.Context(), regiontest.RequestKey(fmt.Sprint("d", c.next)), p.PaymentID, &a,
			5*time.Second)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (c *coreRegion) readPayment(t *testing.T, p client.Payment) client.Payment {
	t.Helper()
	p, err := c.fz.Service.Payment(t.Context(), p.PaymentID)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// lastHoldID is the only hold's id, whatever became of it.
func (c *coreRegion) lastHoldID(t *testing.T) string {
	t.Helper()
	var ids []string
	err := c.fz.ReadState(func(v ledger.View) error {
		return v.Holds(func(h *ledger.HoldRecord) bool {
			ids = append(ids, h.ID)
			return true
		})
	})
	if err != nil || len(ids) == 0 {
		t.Fatalf("holds %v, %v", ids, err)
	}
	return ids[len(ids)-1]
}

func (c *coreRegion) holdState(t *testing.T, id string) string {
	t.Helper()
	var state string
	err := c.fz.ReadState(func(v ledger.View) error {
		h, err := v.Hold(id)
		if h != nil {
			state = h.State.String()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func wantList(t *testing.T, what string, got, wantList []string) {
	t.Helper()
	if !slices.Equal(got, wantList) {
		t.Errorf("%s: %v, want %v", what, got, wantList)
	}
}
