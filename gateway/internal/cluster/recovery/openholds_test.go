package recovery_test

import (
	"context"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// listingCore lists fixed holds in pages of three. Every second request for a page fails.
type listingCore struct {
	*adaptertest.SimCore

	list            atomic.Pointer[[]adapters.OpenHold]
	pages, statuses atomic.Int64
}

func (c *listingCore) OpenHolds(_ context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	if c.list.Load() == nil || c.pages.Add(1)%2 == 0 {
		return nil, "", adapters.ErrUnavailable
	}
	first, _ := strconv.Atoi(cursor)
	rest := (*c.list.Load())[first:]
	if len(rest) > 3 {
		return rest[:3], strconv.Itoa(first + 3), nil
	}
	return rest, "", nil
}

func (c *listingCore) Status(ctx context.Context, ref string) (adapters.Hold, error) {
	c.statuses.Add(1)
	return c.SimCore.Status(ctx, ref)
}

// startWithWallets gives five relatives a wallet with two backing holds, of 100.00 and 50.00.
func startWithWallets(t *testing.T) (*restoretest.LostRegion, *listingCore, []regiontest.Person) {
	t.Helper()
	w := &restoretest.LostRegion{}
	clock := func() time.Time { return time.Now().Add(time.Duration(w.Skipped.Load())) }
	w.Sim = adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: clock, Claims: restoretest.CoreClaims()})
	core := &listingCore{SimCore: w.Sim}
	f, err := regiontest.New(regiontest.Config{Clock: clock, Cores: map[federation.Region]adapters.Core{beijing: core}})
	w.ThreeRegions = &restoretest.ThreeRegions{Federation: f, T: t}
	w.Must(err)
	f.Start(t)
	passTime(joining)
	w.Put(beijing, &ledger.NameHistory{ID: "history"})
	var relatives []regiontest.Person
	for i := range 5 {
		owner := regiontest.NewEmployee(string(beijing), "赵国强", 10+i, 5000_00)
		kin := regiontest.NewResident(string(fuzhou), "赵小兰", 20+i)
		w.Sim.AddPerson(regiontest.CorePersonOf(owner),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 5000_00})
		w.Must(w.Regions[fuzhou].OpenAccounts(t.Context(), kin))
		id, failed := w.Regions[beijing].MakeGrant(t.Context(), owner, kin, regiontest.WithLimit("100.00"))
		w.Must(failed)
		_, _, failed = w.Regions[beijing].Service.CreateTopUp(t.Context(), regiontest.RequestKey(id), id, 50_00)
		w.Must(failed)
		relatives = append(relatives, kin)
	}
	passTime(time.Second)
	return w, core, relatives
}

// TestListedWalletsNeedNoStatus: only the holds on which the list, the entries and the backup disagree are
// queried. A page that fails is retried, and a wallet may span two pages.
func TestListedWalletsNeedNoStatus(t *testing.T) {
	t.Parallel()
	const old = 2 * time.Hour
	for name, c := range map[string]struct {
		age      time.Duration
		change   func(list []adapters.OpenHold)
		paid     int64 // after the list was made
		statuses int64
	}{
		"old wallets":   {age: old},
		"new wallets":   {},
		"unordered":     {age: old, change: slices.Reverse[[]adapters.OpenHold]},
		"wrong amount":  {age: old, change: func(l []adapters.OpenHold) { l[0].Held++ }, statuses: 1},
		"repeated hold": {age: old, change: func(l []adapters.OpenHold) { l[9] = l[0] }, statuses: 2},
		"outdated":      {age: old, paid: 10_00, statuses: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w, core, relatives := startWithWallets(t)
				var list []adapters.OpenHold
				w.Must(adapters.WalkOpenHolds(t.Context(), w.Sim, func(page []adapters.OpenHold) error {
					list = append(list, page...)
					return nil
				}))
				if c.change != nil {
					c.change(list)
				}
				w.Skipped.Store(int64(c.age))
				passTime(joining)
				w.Put(beijing, &ledger.Tick{})
				if w.TakeBackup(); c.paid > 0 {
					w.Pay(shanghai, relatives[0], "lost", "10.00")
				}
				core.list.Store(&list)
				core.statuses.Store(0)
				w.RecoverFully()
				if statuses, pages := core.statuses.Load(), core.pages.Load(); statuses != c.statuses || pages != 7 {
					t.Errorf("%d statuses and %d pages were requested, want %d and 7", statuses, pages, c.statuses)
				}
				wantBacked(w, 750_00-c.paid)
			})
		})
	}
}

func wantBacked(w *restoretest.LostRegion, want int64) {
	var held, covered int64
	for _, a := range w.Sim.Accounts() {
		held += a.Account.Held
	}
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		return v.Covers(func(c *ledger.Cover) bool {
			if covered += c.SumHolds().Fen(); c.Number < 1000 {
				w.T.Errorf("%s may reuse a rejected reference", c.GrantID)
			}
			return true
		})
	}))
	if held != want || covered != want {
		w.T.Errorf("the core system holds %d and the wallets have %d, want %d", held, covered, want)
	}
}
