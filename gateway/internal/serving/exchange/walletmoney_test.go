//go:build integration

package exchange_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

// forEachStore runs a test with the payer's account in the embedded store, and again with it in a core system.
func forEachStore(t *testing.T, act func(w *walletFamily)) {
	t.Helper()
	for name, cores := range map[string][]federation.Region{"book": nil, "core": {beijing}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withWalletFamily(t, cores, act)
		})
	}
}

func (w *walletFamily) wantAccount(used, held string) {
	w.t.Helper()
	passTime(joining)
	q, err := w.Regions[beijing].Service.Service.Quota(w.t.Context(), w.son.Identity(), 10, "")
	if w.must(err); q.Used != used || q.Held != held {
		w.t.Fatalf("%s of the quota is used and %s is held, want %s and %s", q.Used, q.Held, used, held)
	}
}

// TestWalletPaysAfterNewYear: December's money neither needs nor uses January's quota.
func TestWalletPaysAfterNewYear(t *testing.T) {
	t.Parallel()
	forEachStore(t, func(w *walletFamily) {
		id, home := w.bind(w.mother, regiontest.WithLimit("2000.00")), w.Regions[beijing].Service
		w.SkipDays(5)
		w.wantPaid(w.mother, "50.00")
		w.wantAccount("0.00", "1950.00")
		w.bind(w.father, regiontest.WithLimit("2900.00"))
		_, _, err := home.CreateTopUp(w.t.Context(), w.key(), id, 100_00)
		w.must(err)
		paid := w.spend(w.mother, "300.00")
		w.wantAccount("3000.00", "4650.00")
		w.giveBack(paid, 250_00)
		w.wantAccount("3000.00", "4900.00")
		_, _, err = home.RevokeGrant(w.t.Context(), w.key(), id)
		w.must(err)
		w.wantAccount("2950.00", "2900.00")
		w.giveBack(paid, 50_00)
		w.wantAccount("2900.00", "2900.00")
	})
}

// TestRefundReachesTheWalletOfASuspendedPayer: the payer is between two jobs when the hospital refunds.
func TestRefundReachesTheWalletOfASuspendedPayer(t *testing.T) {
	t.Parallel()
	forEachStore(t, func(w *walletFamily) {
		id := w.bind(w.mother, regiontest.WithLimit("1000.00"))
		paid := w.spend(w.mother, "400.00")
		w.setStatus(w.son, policy.StatusSuspended)
		w.giveBack(paid, 400_00)
		w.wantUnpaid(w.mother)
		w.setStatus(w.son, policy.StatusNormal)
		w.SkipDays(1)
		if g := w.readGrant(id); g.LimitLeft != "1000.00" {
			w.t.Errorf("nothing of %s is spent, but %s is left", g.Limit, g.LimitLeft)
		}
		w.wantAccount("1000.00", "1000.00")
		w.wantWork(beijing, "")
	})
}

// failCalls makes the core system fail the listed kinds of calls, and no others.
func (c *agencyCore) failCalls(err error, kinds ...string) {
	c.change(func() {
		c.before = func(kind, _ string) error {
			if slices.Contains(kinds, kind) {
				return err
			}
			return nil
		}
	})
}

func (w *walletFamily) wantOverdue(at federation.Region, state string) {
	w.t.Helper()
	w.must(w.Regions[at].ReadState(func(v ledger.View) error {
		work, err := search.Judge{Self: string(at), Now: time.Now()}.ListWork(v, true, nil)
		if !slices.ContainsFunc(work.Items, func(i admin.WorkItem) bool { return i.State == state }) {
			w.t.Errorf("no %s is overdue: %+v", state, work.Items)
		}
		return err
	}))
}

// listMoved returns the amounts of one kind of movement in the payers' supervision feed.
func (w *walletFamily) listMoved(kind string) []string {
	list, err := w.Regions[beijing].Service.Movements(w.t.Context(), "test", "", 100)
	w.must(err)
	var amounts []string
	for i := range list.Movements {
		if m := &list.Movements[i]; m.Kind == kind {
			amounts = append(amounts, m.Amount)
		}
	}
	return amounts
}

// TestFirstAmountIsDoneOnlyWhenHeld: the core system responds to look-ups, but to holds only much later.
func TestFirstAmountIsDoneOnlyWhenHeld(t *testing.T) {
	t.Parallel()
	for end, response := range map[string]error{
		"done 1000.00": nil, "failedidentity_mismatch 0.00": &adapters.RefusedError{Reason: adapters.ReasonUnknownPerson},
	} {
		withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
			w.cores[beijing].failCalls(adapters.ErrUnknown, "hold")
			id := w.bind(w.mother, regiontest.WithLimit("1000.00"))
			want := func(want string) {
				list, err := w.Regions[beijing].Service.TopUps(w.t.Context(), id)
				w.must(err)
				if got := list.TopUps[0].Status + list.TopUps[0].Code + " " + w.readGrant(id).LimitLeft; got != want {
					w.t.Errorf("the top-up and the wallet are %q, want %q", got, want)
				}
			}
			want(client.TopUpRequested + " 0.00")
			w.SkipTime(time.Hour)
			w.wantOverdue(beijing, "top_up")
			w.cores[beijing].failCalls(response, "hold")
			w.SkipTime(time.Hour)
			want(end)
			w.wantWork(beijing, "")
		})
	}
}

// TestStuckReturnIsOpenWork: a wallet's return is reported only when the core system has made it.
func TestStuckReturnIsOpenWork(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		id := w.bind(w.mother, regiontest.WithLimit("1000.00"))
		w.cores[beijing].failCalls(adapters.ErrUnknown, "release")
		w.must(w.Regions[beijing].EnterLifeEvent(w.t.Context(), "1", ledger.LifeMovedOut, w.son, nil))
		w.SkipTime(time.Hour)
		w.wantWork(beijing, id+" 1000.00")
		w.wantOverdue(beijing, "wallet_return")
		early := w.listMoved("wallet_return")
		w.cores[beijing].failCalls(nil)
		w.SkipTime(time.Hour)
		w.wantWork(beijing, "")
		if late := w.listMoved("wallet_return"); len(early) > 0 || !slices.Equal(late, []string{"1000.00"}) {
			w.t.Errorf("the returns are %v before the release, and %v after it", early, late)
		}
	})
}

// TestWalletStaysHeldDuringAPayment: before each call, the core system holds all that no payment has drawn. The
// refunds add so many backing holds that some have to be merged.
func TestWalletStaysHeldDuringAPayment(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		w.bind(w.mother, regiontest.WithLimit("1000.00"))
		core := w.cores[beijing]
		core.change(func() {
			core.before = func(kind, ref string) error {
				if held := core.Accounts()[0].Account.Held; held < 980_00 {
					w.t.Errorf("%d fen are held before the %s of %s", held, kind, ref)
				}
				return nil
			}
		})
		paid := w.spend(w.mother, "10.00")
		for range 10 {
			w.giveBack(paid, 1_00)
			passTime(time.Second)
		}
		w.wantPaid(w.mother, "20.00")
		w.wantAccount("1000.00", "980.00")
	})
}

// TestSummaryOffersOnlyWhatTheAccountHas: the owner spends a refund that was not held during a reload.
func TestSummaryOffersOnlyWhatTheAccountHas(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		w.bind(w.mother, regiontest.WithLimit("1000.00"))
		paid, core, own := w.spend(w.mother, "400.00"), w.cores[beijing], adapters.Call{Ref: "own"}
		core.setEmpty(true)
		w.giveBack(paid, 400_00)
		passTime(time.Second)
		core.setEmpty(false)
		w.wantOffer("1000.00", "")
		_, err := core.Hold(w.t.Context(), own, regiontest.CorePersonOf(w.son), adapters.AmountMax, 7_00)
		w.must(err)
		w.wantOffer("600.00", "")
		w.must(core.Release(w.t.Context(), own, own.Ref))
		w.SkipTime(time.Minute)
		w.wantWork(beijing, "")
	})
}

// closingCore keeps what it releases, as a SQL core does for a terminated account. Its first response is lost.
type closingCore struct {
	*adaptertest.SimCore

	responds atomic.Bool
}

func (c *closingCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	if err := c.SimCore.Release(ctx, call, hold); err != nil || !c.responds.Swap(true) {
		return adapters.ErrUnknown
	}
	status, err := c.Status(ctx, hold)
	adapters.UnreturnedOf(ctx).Store(status.Held)
	return err
}

// TestWalletOfAClosedAccountGoesIntoSuspense: the item is opened once, and is paid out like that of a refund.
func TestWalletOfAClosedAccountGoesIntoSuspense(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		core := &closingCore{SimCore: adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: both})}
		f, err := regiontest.New(regiontest.Config{Cores: map[federation.Region]adapters.Core{beijing: core}})
		w := &walletFamily{
			Federation: f, t: t, cores: map[federation.Region]*agencyCore{beijing: {SimCore: core.SimCore}},
			son:    regiontest.NewEmployee(string(beijing), "王建国", 1, 5000_00),
			mother: regiontest.NewResident(string(fuzhou), "李秀英", 2),
		}
		w.must(err)
		w.Start(t)
		passTime(joining)
		w.insure(w.son, w.mother)
		ref, home := w.bind(w.mother, regiontest.WithLimit("1000.00"))+"/v1", w.Regions[beijing]
		w.must(home.EnterLifeEvent(t.Context(), "1", ledger.LifeDied, w.son, nil))
		passTime(10 * time.Second)
		w.wantWork(beijing, "irregular suspense "+ref+"/r 1000.00")
		payout, err := home.Exchange.Clearer().PlanSettlement(t.Context(), ref+"/r", ledger.EndPaid, "PAYOUT-1")
		w.must(err)
		_, err = home.Put(t.Context(), payout)
		w.must(err)
		_, err = home.Put(t.Context(), &ledger.KeepUnreturned{Ref: ref, Amount: 1000_00})
		w.must(err)
		w.wantWork(beijing, "")
		if returns := w.listMoved("wallet_return"); len(returns) != 1 {
			t.Errorf("the feed has the returns %v", returns)
		}
	})
}

// TestRejectedMergeKeepsTheBackingHolds: the table of persons is reloaded just when a top-up needs room.
func TestRejectedMergeKeepsTheBackingHolds(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		id, core := w.bind(w.mother, regiontest.WithLimit("10.00")), w.cores[beijing]
		for range ledger.CoverHoldsMax - 1 {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), w.key(), id, 10_00)
			w.must(err)
		}
		core.change(func() {
			core.before = func(kind, _ string) error {
				if kind == "hold" {
					return &adapters.RefusedError{Reason: adapters.ReasonUnknownPerson}
				}
				return nil
			}
		})
		_, _, _ = w.Regions[beijing].Service.CreateTopUp(w.t.Context(), w.key(), id, 10_00)
		passTime(5 * time.Second)
		w.wantWork(beijing, "") // All of the wallet is still held, so limit_uncovered would be a false alarm.
		passTime(90 * time.Second)
		if held := core.Accounts()[0].Account.Held; held != ledger.CoverHoldsMax*10_00 {
			w.t.Errorf("the core system holds %d fen", held)
		}
		w.wantWork(beijing, "")
	})
}
