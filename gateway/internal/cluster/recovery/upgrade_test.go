//go:build integration

package recovery_test

import (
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
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
	"gongji/gateway/internal/support/record"
)

// heldBackLog writes old data until upgraded is set. It keeps its region at data format 9, and stores each command as
// the releases up to 0.6.0 have proposed it in that format.
type heldBackLog struct {
	consensus.Log

	upgraded *atomic.Bool
}

func (l heldBackLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	decoded, err := ledger.DecodeCommand(command)
	if err != nil || l.upgraded.Load() {
		return l.Log.Propose(ctx, command)
	}
	switch c := decoded.(type) {
	case *ledger.Upgrade:
		c.Format = ledger.FormatRoutine - 1
	case *ledger.MakeGrant: // Release 0.3.0 puts no tag into the ID.
		c.GrantID = c.GrantID[:9] + strings.Repeat(c.GrantID[9:14], 4) + c.GrantID[29:]
	case *ledger.ReportSource:
		c.Restarted = false
	case *ledger.RebuildNotes:
		return record.Encode(new(state.Outcome)), nil
	case *ledger.SuspenseResult:
		decoded = &ledger.RaiseAlarm{What: ledger.AlarmRecoveryIncomplete, ID: c.Item, Amount: c.Amount}
	}
	return l.Log.Propose(ctx, ledger.EncodeCommand(decoded))
}

// upgradeAll raises the data format of every region.
func upgradeAll(w *restoretest.LostRegion) {
	for _, at := range []federation.Region{beijing, shanghai, fuzhou} {
		w.Put(at, &ledger.Upgrade{Format: ledger.FormatNewest})
	}
}

// terminatingCore keeps what it releases for a caller that can take it, and otherwise credits the closed account.
type terminatingCore struct {
	*adaptertest.SimCore

	closed   atomic.Bool
	silent   atomic.Bool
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

// withOlderRegion is restoretest.With in data format 9. upgrade raises the format of all regions.
func withOlderRegion(t *testing.T, act func(w *restoretest.LostRegion, core *terminatingCore, upgrade func())) {
	t.Helper()
	runOlderRegion(t, restoretest.InPlainCore, act)
}

func runOlderRegion(
	t *testing.T, kind string, act func(w *restoretest.LostRegion, core *terminatingCore, upgrade func()),
) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		core := &terminatingCore{
			SimCore: adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: restoretest.CoreClaims()}),
		}
		config := regiontest.Config{
			ListsPairs: true,
			Log:        func(_ federation.Region, l consensus.Log) consensus.Log { return heldBackLog{l, &upgraded} },
		}
		w := &restoretest.LostRegion{Son: regiontest.NewResident(string(beijing), "王小刚", 5)}
		if kind != restoretest.InBook {
			w.Sim, config.Cores = core.SimCore, map[federation.Region]adapters.Core{beijing: core}
		}
		f, err := regiontest.New(config)
		w.ThreeRegions = &restoretest.ThreeRegions{
			Federation: f, T: t, Father: regiontest.NewEmployee(string(beijing), "王建国", 1, restoretest.OpeningBalance),
			Aunt:  regiontest.NewEmployee(string(shanghai), "李美华", 2, restoretest.OpeningBalance),
			Child: regiontest.NewResident(string(fuzhou), "王小明", 3), Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
		}
		w.Must(err)
		f.Start(t)
		passTime(joining)
		w.AddPeople()
		w.Put(beijing, &ledger.NameHistory{ID: "history"})
		w.HoldBack = func() { upgraded.Store(false) }
		act(w, core, func() {
			upgraded.Store(true)
			upgradeAll(w)
		})
	})
}

// TestHoldRecoveredBeforeTheUpgradeStaysSpent: the core system is read in data format 9.
func TestHoldRecoveredBeforeTheUpgradeStaysSpent(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		id := makeWallet(w, "1000.00")
		_, unused := w.AddFamily(regiontest.WithLimit("500.00"))
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "900.00")
		w.RecoverFully()
		upgrade()
		wantLeft(w, id, "100.00")
		wantLeft(w, unused, "500.00")
		w.Pay(beijing, w.Niece, "lost", "900.00")
		_, err := w.Request(shanghai, w.Niece, "next", "1000.00")
		w.Must(err)
		wantTakenAtMost(w, 1000_00)
	})
}

// TestPaddedBillFromBeforeTheUpgradeIsPaidOnce: the bill comes again without its padding.
func TestPaddedBillFromBeforeTheUpgradeIsPaidOnce(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		w.Pay(beijing, w.Son, "bill  ", "100.00")
		upgrade()
		_, _ = w.Request(beijing, w.Son, "bill", "100.00")
		wantTakenAtMost(w, 100_00)
	})
}

// TestLostWalletOfAClosedAccountGoesIntoSuspense: the recovery itself releases the backing hold.
func TestLostWalletOfAClosedAccountGoesIntoSuspense(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, core *terminatingCore, upgrade func()) {
		upgrade()
		w.TakeBackup()
		makeWallet(w, "1000.00")
		core.closed.Store(true)
		w.RecoverFully()
		if fen := core.credited.Load(); fen > 0 {
			w.T.Errorf("%d fen were credited to the closed account; alarms %q", fen, w.OpenAlarms())
		}
	})
}

// TestHoldOfAnEarlierRecoveryStaysSpent: the region is restored twice in data format 9.
func TestHoldOfAnEarlierRecoveryStaysSpent(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		id := makeWallet(w, "1000.00")
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "900.00")
		w.RecoverFully()
		w.TakeBackup()
		w.RestoreBeijing()
		w.Begin()
		w.Finish() // Peers follow a second recovery only later.
		upgrade()
		wantLeft(w, id, "100.00")
	})
}

// TestLostWalletWithoutATagIsNotFundedTwice: release 0.3.0 has created the wallet. The region is upgraded
// before the recovery, before the platform sends the wallet's request again, or after that.
func TestLostWalletWithoutATagIsNotFundedTwice(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind string
		at   federation.Region
	}{{restoretest.InPlainCore, beijing}, {restoretest.InPlainCore, shanghai}, {restoretest.InBook, shanghai}} {
		for when := range 3 {
			t.Run(fmt.Sprint(c, when), func(t *testing.T) {
				runOlderRegion(t, c.kind, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
					kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
					w.TakeBackup()
					id := bind()
					paid := w.Pay(c.at, kin, "lost", "900.00")
					w.RestoreBeijing()
					for _, step := range slices.Insert([]func(){
						func() { w.Begin(); w.Finish() }, func() { id = bind() },
					}, when, upgrade) {
						step()
					}
					wantLeft(w, id, "100.00")
					w.WantAlarms("hold_unattributed " + regiontest.HoldOf(paid))
					w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: id})
					wantLeft(w, id, "100.00")
					w.WantSpent(beijing, 900_00, 100_00)
					w.WantAlarms()
				})
			})
		}
	}
}

// TestLostGrantWithoutATagKeepsItsLimit: the grant is created again while the region that has used
// it is unreachable.
func TestLostGrantWithoutATagKeepsItsLimit(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]func(*client.GrantRequest){
		"wallet": regiontest.WithLimit("1000.00"), "annual": limitYear,
	} {
		for _, kind := range []string{restoretest.InBook, restoretest.InPlainCore} {
			t.Run(name+" "+kind, func(t *testing.T) {
				runOlderRegion(t, kind, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
					lane := federation.Lane{From: beijing, To: shanghai}
					kin, bind := prepareGrant(w, limit)
					w.TakeBackup()
					bind()
					paid := w.Pay(shanghai, kin, "lost", "900.00")
					w.Bus.Cut(lane)
					w.RestoreBeijing()
					upgrade()
					w.Begin()
					w.Finish()
					id := bind()
					_, _ = w.Request(beijing, kin, "early", "800.00")
					w.Bus.Mend(lane)
					passTime(30 * time.Second)
					_, _ = w.Request(beijing, kin, "late", "700.00")
					w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: id})
					passTime(5 * time.Second)
					w.WantSpent(beijing, 1000_00, 0)
				})
			})
		}
	}
}

// TestHoldRecoveredBeforeTheUpgradeCountsInLimits: nothing is known about its account, so it counts for
// every payer until it is attributed.
func TestHoldRecoveredBeforeTheUpgradeCountsInLimits(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		stranger, _ := w.AddFamily(limitYear)
		kin, bind := prepareGrant(w, limitYear)
		id := bind()
		w.TakeBackup()
		paid := w.Pay(beijing, kin, "lost", "900.00")
		w.RecoverFully()
		upgrade()
		q, err := w.Regions[beijing].Service.Quota(w.T.Context(), client.QuotaRequest{Person: w.Father.Person, Limit: 10})
		if err != nil || !slices.ContainsFunc(q.Grants, func(g client.GrantQuota) bool { return g.Available == "100.00" }) {
			w.T.Errorf("%+v, %v", q, err)
		}
		w.WantCode(enterAgain(w, kin, "900.00", "50.00"), code.PossibleDuplicate)
		_, _ = w.Request(shanghai, kin, "next", "1000.00")
		w.WantSpent(beijing, 1000_00, 0)
		w.Pay(shanghai, stranger, "within", "100.00")
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: id})
		w.Pay(beijing, stranger, "rest", "900.00")
	})
}

// TestConversionSpansSeveralPages: pages end among the holds, the lost payments and the bills.
func TestConversionSpansSeveralPages(t *testing.T) {
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		const n = ledger.PageMax + 1
		id := makeWallet(w, "1000.00")
		for i := range n {
			w.Pay(beijing, w.Son, fmt.Sprint(i, " "), "2.00")
		}
		w.TakeBackup()
		for i := range n {
			w.Pay(beijing, w.Niece, fmt.Sprint("lost", i), "1.00")
		}
		w.RecoverFully()
		upgrade()
		for range 8 {
			w.Put(beijing, &ledger.Upgrade{Format: ledger.FormatNewest})
		}
		w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			done, err := v.HasRoutineRecords()
			if !done {
				w.T.Error("the conversion has not ended")
			}
			return err
		}))
		wantLeft(w, id, fmt.Sprint(1000-n, ".00"))
		for i := range n {
			_, err := w.Request(beijing, w.Son, strconv.Itoa(i), "2.00")
			if !strings.Contains(fmt.Sprint(err), string(code.AmountExceedsSelfBorne)) {
				w.T.Fatalf("bill %d: %v", i, err)
			}
		}
	})
}
