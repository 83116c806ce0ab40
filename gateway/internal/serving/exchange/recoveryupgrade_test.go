//go:build integration

package exchange_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// heldBackLog keeps its region at data format 9 until upgraded is set.
type heldBackLog struct {
	consensus.Log

	upgraded *atomic.Bool
}

func (l heldBackLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if !l.upgraded.Load() && bytes.Equal(command, ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatNewest})) {
		command = ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatRoutine - 1})
	}
	if decoded, _ := ledger.DecodeCommand(command); !l.upgraded.Load() {
		if c, ok := decoded.(*ledger.MakeGrant); ok { // Release 0.3.0 puts no tag into the ID.
			c.GrantID = c.GrantID[:9] + strings.Repeat(c.GrantID[9:14], 4) + c.GrantID[29:]
			command = ledger.EncodeCommand(c)
		}
	}
	return l.Log.Propose(ctx, command)
}

// terminatingCore keeps what it releases for a caller that can take it, and otherwise credits the closed account.
type terminatingCore struct {
	*adaptertest.SimCore

	closed   atomic.Bool
	credited atomic.Int64
}

func (c *terminatingCore) Release(ctx context.Context, call adapters.Call, hold string) error {
	if status, err := c.Status(ctx, hold); err == nil && c.closed.Load() {
		if kept := adapters.UnreturnedOf(ctx); kept != nil {
			kept.Store(status.Held)
		} else {
			c.credited.Add(status.Held)
		}
	}
	return c.SimCore.Release(ctx, call, hold)
}

// withOlderRegion is withLostRegion in data format 9. upgrade raises Beijing's format.
func withOlderRegion(t *testing.T, act func(w *lostRegion, core *terminatingCore, upgrade func())) {
	t.Helper()
	runOlderRegion(t, inPlainCore, act)
}

func runOlderRegion(t *testing.T, kind string, act func(w *lostRegion, core *terminatingCore, upgrade func())) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		core := &terminatingCore{SimCore: adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: both})}
		config := regiontest.Config{
			NoInboxes: true,
			Log:       func(_ federation.Region, l consensus.Log) consensus.Log { return heldBackLog{l, &upgraded} },
		}
		w := &lostRegion{son: regiontest.NewResident(string(beijing), "王小刚", 5)}
		if kind != inBook {
			w.sim, config.Cores = core.SimCore, map[federation.Region]adapters.Core{beijing: core}
		}
		f, err := regiontest.New(config)
		w.threeRegions = &threeRegions{
			Federation: f, t: t, father: regiontest.NewEmployee(string(beijing), "王建国", 1, openingBalance),
			aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, openingBalance),
			child: regiontest.NewResident(string(fuzhou), "王小明", 3), niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.must(err)
		f.Start(t)
		passTime(joining)
		w.addPeople()
		w.put(beijing, &ledger.NameHistory{ID: "history"})
		w.holdBack = func() { upgraded.Store(false) }
		act(w, core, func() {
			upgraded.Store(true)
			w.put(beijing, &ledger.Upgrade{Format: ledger.FormatNewest})
		})
	})
}

// TestHoldRecoveredBeforeTheUpgradeStaysSpent: the core system is read in data format 9.
func TestHoldRecoveredBeforeTheUpgradeStaysSpent(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		id := w.makeWallet("1000.00")
		_, unused := w.addFamily(withLimit("500.00"))
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "900.00")
		w.recoverFully()
		upgrade()
		w.wantLeft(id, "100.00")
		w.wantLeft(unused, "500.00")
		w.pay(beijing, w.niece, "lost", "900.00")
		_, err := w.request(shanghai, w.niece, "next", "1000.00")
		w.must(err)
		w.wantTakenAtMost(1000_00)
	})
}

// TestPaddedBillFromBeforeTheUpgradeIsPaidOnce: the bill comes again without its padding.
func TestPaddedBillFromBeforeTheUpgradeIsPaidOnce(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		w.pay(beijing, w.son, "bill  ", "100.00")
		upgrade()
		_, _ = w.request(beijing, w.son, "bill", "100.00")
		w.wantTakenAtMost(100_00)
	})
}

// TestLostWalletOfAClosedAccountGoesIntoSuspense: the recovery itself releases the backing hold.
func TestLostWalletOfAClosedAccountGoesIntoSuspense(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, core *terminatingCore, upgrade func()) {
		upgrade()
		w.takeBackup()
		w.makeWallet("1000.00")
		core.closed.Store(true)
		w.recoverFully()
		if fen := core.credited.Load(); fen > 0 {
			w.t.Errorf("%d fen were credited to the closed account; alarms %q", fen, w.openAlarms())
		}
	})
}

// TestHoldOfAnEarlierRecoveryStaysSpent: the region is restored twice in data format 9.
func TestHoldOfAnEarlierRecoveryStaysSpent(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		id := w.makeWallet("1000.00")
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "900.00")
		w.recoverFully()
		w.takeBackup()
		w.restore()
		w.begin()
		w.finish() // Peers follow a second recovery only later.
		upgrade()
		w.wantLeft(id, "100.00")
	})
}

// TestLostWalletWithoutATagIsNotFundedTwice: release 0.3.0 has created the wallet. The region is upgraded
// before the recovery, before the platform sends the wallet's request again, or after that.
func TestLostWalletWithoutATagIsNotFundedTwice(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind string
		at   federation.Region
	}{{inPlainCore, beijing}, {inPlainCore, shanghai}, {inBook, shanghai}} {
		for when := range 3 {
			t.Run(fmt.Sprint(c, when), func(t *testing.T) {
				runOlderRegion(t, c.kind, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
					kin, bind := w.prepareGrant(withLimit("1000.00"))
					w.takeBackup()
					id := bind()
					paid := w.pay(c.at, kin, "lost", "900.00")
					w.restore()
					for _, step := range slices.Insert([]func(){
						func() { w.begin(); w.finish() }, func() { id = bind() },
					}, when, upgrade) {
						step()
					}
					w.wantLeft(id, "100.00")
					w.wantAlarms("hold_unattributed " + holdOf(paid))
					w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: id})
					w.wantLeft(id, "100.00")
					w.wantSpent(beijing, 900_00, 100_00)
					w.wantAlarms()
				})
			})
		}
	}
}

// TestLostGrantWithoutATagKeepsItsLimit: the grant is created again while the region that has used
// it is unreachable.
func TestLostGrantWithoutATagKeepsItsLimit(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]func(*client.GrantRequest){"wallet": withLimit("1000.00"), "annual": limitYear} {
		for _, kind := range []string{inBook, inPlainCore} {
			t.Run(name+" "+kind, func(t *testing.T) {
				runOlderRegion(t, kind, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
					lane := federation.Lane{From: beijing, To: shanghai}
					kin, bind := w.prepareGrant(limit)
					w.takeBackup()
					bind()
					paid := w.pay(shanghai, kin, "lost", "900.00")
					w.Bus.Cut(lane)
					w.restore()
					upgrade()
					w.beginUnheard()
					w.finish()
					id := bind()
					_, _ = w.request(beijing, kin, "early", "800.00")
					w.Bus.Mend(lane)
					passTime(30 * time.Second)
					_, _ = w.request(beijing, kin, "late", "700.00")
					w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: id})
					passTime(5 * time.Second)
					w.wantSpent(beijing, 1000_00, 0)
				})
			})
		}
	}
}

// TestHoldRecoveredBeforeTheUpgradeCountsInLimits: nothing is known about its account, so it counts for
// every payer until it is attributed.
func TestHoldRecoveredBeforeTheUpgradeCountsInLimits(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		stranger, _ := w.addFamily(limitYear)
		kin, bind := w.prepareGrant(limitYear)
		id := bind()
		w.takeBackup()
		paid := w.pay(beijing, kin, "lost", "900.00")
		w.recoverFully()
		upgrade()
		q, err := w.Regions[beijing].Service.Quota(w.t.Context(), client.QuotaRequest{Person: w.father.Person, Limit: 10})
		if err != nil || !slices.ContainsFunc(q.Grants, func(g client.GrantQuota) bool { return g.Available == "100.00" }) {
			w.t.Errorf("%+v, %v", q, err)
		}
		w.wantCode(w.enterAgain(kin, "900.00", "50.00"), code.PossibleDuplicate)
		_, _ = w.request(shanghai, kin, "next", "1000.00")
		w.wantSpent(beijing, 1000_00, 0)
		w.pay(shanghai, stranger, "within", "100.00")
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: id})
		w.pay(beijing, stranger, "rest", "900.00")
	})
}

// TestConversionSpansSeveralPages: pages end among the holds, the lost payments and the bills.
func TestConversionSpansSeveralPages(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		const n = ledger.PageMax + 1
		id := w.makeWallet("1000.00")
		for i := range n {
			w.pay(beijing, w.son, fmt.Sprint(i, " "), "2.00")
		}
		w.takeBackup()
		for i := range n {
			w.pay(beijing, w.niece, fmt.Sprint("lost", i), "1.00")
		}
		w.recoverFully()
		upgrade()
		for range 8 {
			w.put(beijing, &ledger.Upgrade{Format: ledger.FormatNewest})
		}
		w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			done, err := v.HasRoutineRecords()
			if !done {
				w.t.Error("the conversion has not ended")
			}
			return err
		}))
		w.wantLeft(id, fmt.Sprint(1000-n, ".00"))
		for i := range n {
			_, err := w.request(beijing, w.son, strconv.Itoa(i), "2.00")
			if !strings.Contains(fmt.Sprint(err), string(code.AmountExceedsSelfBorne)) {
				w.t.Fatalf("bill %d: %v", i, err)
			}
		}
	})
}
