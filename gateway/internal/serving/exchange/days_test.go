package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
	"gongji/gateway/internal/support/record"
	"gongji/gateway/internal/support/telemetry"
)

// days are the three regions with a clock that jumps.
type days struct {
	*restoretest.ThreeRegions

	first date.Date
	ahead atomic.Int64
}

func withDays(t *testing.T, act func(t *testing.T, w *days)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &days{first: date.Of(time.Now())}
		f, err := regiontest.New(regiontest.Config{
			ListsPairs: true, Clock: func() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) },
		})
		if err != nil {
			t.Fatal(err)
		}
		w.ThreeRegions = restoretest.StartThreeRegions(t, f)
		act(t, w)
	})
}

func (w *days) jumpHours(n time.Duration) {
	w.ahead.Add(int64(n) * int64(time.Hour))
	passTime(25 * time.Second)
}

func (w *days) at(r federation.Region) *reconcile.Reconciler {
	return w.Regions[r].Exchange.Reconciler()
}

func (w *days) payInShanghai() string {
	return w.ConfirmPayment(shanghai, w.PayAndHold(shanghai, w.Child)).PaymentID
}

func (w *days) closeDay(day date.Date, left ...string) {
	w.T.Helper()
	found, err := w.at(beijing).CloseDay(w.T.Context(), shanghai, day)
	regiontest.WantKinds(w.T, found, err, left...)
}

// wantClosed expects both regions to have both signatures under what Beijing owes, and under nothing else.
func (w *days) wantClosed(day date.Date, want ledger.DayTotals) {
	w.T.Helper()
	for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
			d, err := v.PairDay(peer, day)
			if d.Closed == nil || d.Closed.Sum.AToB != want {
				return fmt.Errorf("%s has %+v, want %+v", at, d.Closed, want)
			}
			changed := *d.Closed
			if changed.Sum.BToA.Corrections++; changed.Verify(w.Directory, w.Root) == nil {
				w.T.Error("other totals verify")
			}
			return errors.Join(err, d.Closed.Verify(w.Directory, w.Root))
		}))
	}
}

// TestDaysClose: the leader closes a day by itself, with what a virtual limit paid and with a movement
// that the origin has behind the cut. A late refund corrects the next day.
func TestDaysClose(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		ctx, sh := t.Context(), w.Regions[shanghai]
		kin := regiontest.NewResident(string(shanghai), "王小华", 5)
		w.Must(sh.OpenAccounts(ctx, kin))
		_, err := w.Regions[beijing].MakeGrant(ctx, w.Father, kin, func(g *client.GrantRequest) {
			g.Funding, g.Limit = "virtual_limit", "50.00"
		})
		w.Must(err)
		passTime(time.Second)
		p, err := sh.MakePayment(ctx, kin, "limit", "10.00")
		w.Must(err)
		w.ConfirmPayment(shanghai, p.PaymentID)
		paid := w.payInShanghai()
		w.ConfirmPayment(beijing, w.PayAndHold(beijing, w.Niece))
		if _, err = w.at(beijing).CloseDay(ctx, shanghai, w.first); !errors.Is(err, reconcile.ErrNotOver) {
			t.Error(err)
		}
		w.jumpHours(30)
		cut := ledger.Amendment{
			Old: ledger.PairMovement{ID: regiontest.HoldOf(paid), Day: w.first, Of: w.first, Amount: 10_00},
			New: ledger.PairMovement{ID: regiontest.HoldOf(paid), Day: w.first + 1, Of: w.first + 1, Amount: 10_00},
		}
		_, err = sh.Put(ctx, &ledger.AmendDays{Peer: beijing, Amendments: []ledger.Amendment{cut}})
		w.Must(err)

		registry := prometheus.NewRegistry()
		running, stop := context.WithCancel(ctx)
		gauge := telemetry.NewMetricSet(registry).GaugeVec("overdue", "Days.", "peer")
		go func() { _ = w.at(beijing).Run(running, gauge) }()
		for _, want := range []float64{1, 0} {
			passTime(6 * time.Minute)
			if all, _ := registry.Gather(); all[0].GetMetric()[0].GetGauge().GetValue() != want {
				t.Errorf("%v, want %v", all, want)
			}
		}
		stop()
		if _, err = sh.Put(ctx, &ledger.AmendDays{Peer: beijing, Amendments: []ledger.Amendment{cut}}); err == nil {
			t.Error("a closed day was changed")
		}
		_, _, err = sh.Service.CreateRefund(ctx, regiontest.RequestKey("r"), paid, client.RefundRequest{}, 3_00)
		w.Must(err)
		passTime(time.Second)
		w.jumpHours(24)
		w.closeDay(w.first + 1)
		w.wantClosed(w.first, ledger.DayTotals{Count: 2, Captured: 20_00})
		w.wantClosed(w.first+1, ledger.DayTotals{Count: 1, Corrections: -3_00})
	})
}

// TestDaysAfterRestores: two regions restored from backups of different ages close their day again. A lost
// capture heals; a payment that one has forgotten altogether waits for people.
func TestDaysAfterRestores(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		ctx := t.Context()
		w.payInShanghai()
		decided := w.PayAndHold(shanghai, w.Child)
		older := w.Regions[beijing].Group.Backup()
		w.ConfirmPayment(shanghai, decided)
		forgotten := w.payInShanghai()
		passTime(2 * time.Second)
		newer := w.Regions[shanghai].Group.Backup()
		w.jumpHours(24)
		w.closeDay(w.first)
		for _, lane := range w.Directory.Routes(beijing) {
			w.Bus.Trim(lane, len(w.Bus.Records(lane)))
		}
		w.Must(w.Restore(ctx, beijing, older))
		w.Must(w.Restore(ctx, shanghai, newer))
		passTime(joining)
		w.BeginNewEpochs()
		w.closeDay(w.first, reconcile.MissingHere)
		accept, err := w.at(beijing).PlanAcceptance(ctx, shanghai, regiontest.HoldOf(forgotten))
		w.Must(err)
		_, err = w.Regions[beijing].Put(ctx, accept)
		w.Must(err)
		w.closeDay(w.first)
		w.jumpHours(24)
		w.closeDay(w.first + 1)
		w.wantClosed(w.first, ledger.DayTotals{Count: 2, Captured: 20_00})
		w.wantClosed(w.first+1, ledger.DayTotals{Count: 1, Captured: 10_00}) // when the home captured it anew
	})
}

// TestDayHealsByMessages: a comparison brings a lost capture back long before the hold is in doubt.
func TestDayHealsByMessages(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		decided := w.PayAndHold(shanghai, w.Child)
		backup := w.Regions[beijing].Group.Backup()
		w.ConfirmPayment(shanghai, decided)
		passTime(2 * time.Second)
		for _, lane := range w.Directory.Routes(beijing) {
			w.Bus.Trim(lane, len(w.Bus.Records(lane)))
		}
		w.Must(w.Restore(t.Context(), beijing, backup))
		passTime(joining)
		w.BeginNewEpochs()
		found, _, err := w.at(beijing).ExplainMovements(t.Context(), shanghai, regiontest.HoldOf(decided))
		regiontest.WantKinds(t, found, err, reconcile.State)
		found, err = w.at(beijing).CompareDay(t.Context(), shanghai, w.first)
		regiontest.WantKinds(t, found, err)
	})
}

// TestDayRefusals: no day closes without the peer's signature, a third region learns nothing, and an empty response
// is rejected.
func TestDayRefusals(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		ctx, r := t.Context(), w.at(beijing)
		for want, closed := range map[reconcile.Error]*ledger.ClosedDay{
			reconcile.ErrSignature: {Chain: make([]byte, 32)}, reconcile.ErrDowngrade: {},
		} {
			data, _, err := r.Ask(ctx, shanghai, record.Encode(&ledger.DayAsk{Day: w.first - 1, Close: closed}))
			var tell ledger.DayTell
			if w.Must(errors.Join(err, record.Decode(data, &tell))); tell.Refusal != string(want) {
				t.Errorf("%+v, want %s", tell, want)
			}
		}
		named, _, err := w.at(fuzhou).ExplainMovements(ctx, shanghai, regiontest.HoldOf(w.payInShanghai()))
		if w.Must(err); named[0].There != named[0].Here {
			t.Errorf("%+v", named)
		}
		ask := r.Ask
		r.Ask = func(ctx context.Context, to federation.Region, _ []byte) ([]byte, []byte, error) {
			return ask(ctx, to, nil)
		}
		if _, err = r.CompareDay(ctx, shanghai, w.first); !errors.Is(err, reconcile.ErrForm) {
			t.Error(err)
		}
	})
}

// earlyCore has every entry on the day before.
type earlyCore struct{ adapters.Core }

func (c earlyCore) Entries(ctx context.Context, day time.Time, cursor string) ([]adapters.Movement, string, error) {
	return c.Core.Entries(ctx, day.AddDate(0, 0, 1), cursor)
}

// TestDayWithCore: the adapter's entries agree with the log, also across a cut; a file's faults are named.
func TestDayWithCore(t *testing.T) {
	t.Parallel()
	withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
		var file []adapters.Movement
		for range 4 {
			p := c.decidePayment(t, c.payBill(t), "60.00")
			file = append(file, adapters.Movement{
				Kind: adapters.KindCapture, Ref: regiontest.HoldOf(p.PaymentID), Amount: 60_00,
			})
			if len(file) == 1 {
				_, _, err := c.fz.Service.CreateRefund(t.Context(), regiontest.RequestKey("r"), p.PaymentID,
					client.RefundRequest{}, 3_00)
				regiontest.WantKinds(t, nil, err)
			}
		}
		passTime(time.Second)
		r, today := c.fz.Exchange.Reconciler(), date.Of(time.Now())
		for _, r.Core = range []adapters.Core{c.sim, earlyCore{c.sim}} {
			for _, day := range []date.Date{today - 1, today} {
				found, err := r.CompareCore(t.Context(), day, nil)
				regiontest.WantKinds(t, found, err)
			}
		}
		file[1].Amount++
		file[2].Ref += "0"
		file = append(file, file[3])
		found, err := r.CompareCore(t.Context(), today, func(take func([]adapters.Movement) error) error {
			return take(file)
		})
		regiontest.WantKinds(t, found, err, "amount", "amount", "missing_here", "missing_there", "refund")
	})
}
