//go:build integration

package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/simtest/restoretest"
	"gongji/gateway/internal/support/record"
	"gongji/gateway/internal/support/telemetry"
)

// runDays runs reconcilers for one attempt to close days, and for one count of the overdue days after it.
func (w *days) runDays(reconcilers ...*reconcile.Reconciler) {
	ctx, stop := context.WithCancel(w.T.Context())
	defer stop()
	for _, r := range reconcilers {
		gauge := telemetry.NewMetricSet(prometheus.NewRegistry()).GaugeVec("overdue", "Days.", "peer")
		go func() { _ = r.Run(ctx, gauge) }()
	}
	passTime(11*time.Minute + time.Second)
}

// wantDays expects all of a region's day records, each as "peer day state". The first day of the test is day 0.
func (w *days) wantDays(at federation.Region, want ...string) {
	w.T.Helper()
	var got []string
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		for _, peer := range v.ListPastPeers(at) {
			all, err := v.PairDays(peer, 1, date.Of(w.at(at).Now()))
			if err != nil {
				return err
			}
			for _, d := range all {
				got = append(got, fmt.Sprint(peer, " ", int(d.Day-w.first), " ", d.State()))
			}
		}
		return nil
	}))
	if !slices.Equal(got, want) {
		w.T.Fatalf("%s has the days %q, want %q", at, got, want)
	}
}

func (w *days) wantDisputed(at, peer federation.Region, day date.Date) {
	w.T.Helper()
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		alarm, err := v.Alarm(ledger.AlarmDayDisputed, string(peer)+"/"+day.String())
		if alarm == nil {
			return errors.Join(err, fmt.Errorf("%s has no alarm for %s", at, day))
		}
		return err
	}))
}

// countAt has only one region count a capture of 5.00 that Beijing owes Shanghai. It returns the movement's ID.
func (w *days) countAt(at, peer federation.Region, day date.Date) string {
	w.T.Helper()
	m := ledger.PairMovement{ID: fmt.Sprintf("h-%s-%d-2", shanghai, day), Day: day, Of: day, Amount: 5_00}
	_, err := w.Regions[at].Put(w.T.Context(), &ledger.AmendDays{
		Peer: peer, Amendments: []ledger.Amendment{{Old: ledger.PairMovement{ID: m.ID}, New: m}},
	})
	w.Must(err)
	return m.ID
}

// TestEmptyDaysStayUnsigned: idle pairs and idle days cause no query and no record.
func TestEmptyDaysStayUnsigned(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.payInShanghai()
		w.jumpHours(3 * 24)
		var idleQueries atomic.Int32
		all := []*reconcile.Reconciler{w.at(beijing), w.at(shanghai), w.at(fuzhou)}
		for _, r := range all {
			r.Ask = func(ctx context.Context, peer federation.Region, ask []byte) ([]byte, []byte, error) {
				if r.Self == fuzhou || peer == fuzhou {
					idleQueries.Add(1)
				}
				return w.at(r.Self).Ask(ctx, peer, ask)
			}
		}
		w.runDays(all...)
		w.wantDays(beijing, "310000 0 closed")
		w.wantDays(shanghai, "110000 0 closed")
		if w.wantDays(fuzhou); idleQueries.Load() != 0 {
			t.Errorf("%d queries concerned an idle pair", idleQueries.Load())
		}
	})
}

// TestLateMovementOfEmptyDay: only the debtor learns of a capture, in a day that both took as empty and in a
// month that is already cleared. The creditor raises an alarm too, and the money is then cleared exactly once.
func TestLateMovementOfEmptyDay(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.oweOn(w.first-1, beijing, shanghai, 10_00)
		w.clearNow(w.clearAt(beijing))
		id := w.countAt(beijing, shanghai, w.first-5)
		w.runDays(w.at(beijing))
		w.runDays(w.at(shanghai))
		w.wantDisputed(beijing, shanghai, w.first-5)
		w.wantDisputed(shanghai, beijing, w.first-5)
		w.clearNow(w.clearAt(beijing))
		if s := w.wantTransfers("11>31 10.00 due", beijing, shanghai); len(s.Uncleared) != 1 {
			t.Errorf("the month appears cleared: %+v", s.Uncleared)
		}

		accept, err := w.at(shanghai).PlanAcceptance(t.Context(), beijing, id)
		w.Must(err)
		_, err = w.Regions[shanghai].Put(t.Context(), accept)
		w.Must(err)
		w.runDays(w.at(shanghai))
		for range 2 {
			w.clearNow(w.clearAt(beijing))
			if s := w.wantTransfers("11>31 10.00 due, 11>31 5.00 due", beijing, shanghai); len(s.Uncleared) != 0 {
				t.Errorf("the month is not cleared: %+v", s.Uncleared)
			}
		}
	})
}

// TestRestoredRegionFetchesDays: the peer has closed the days that a restore has lost, so it does not begin
// them again. The restored region asks for them once, and an idle peer leaves no day behind.
func TestRestoredRegionFetchesDays(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		lost := &restoretest.LostRegion{ThreeRegions: w.ThreeRegions}
		lost.TakeBackup()
		w.oweOn(w.first-3, shanghai, beijing, 10_00) // no message carries it, so the recovery cannot rebuild it
		w.closeDay(w.first - 2)
		lost.RecoverFully()
		w.wantDays(beijing)
		r, lists := w.at(beijing), atomic.Int32{}
		r.Ask = func(ctx context.Context, peer federation.Region, data []byte) ([]byte, []byte, error) {
			if ask := new(ledger.DayAsk); record.Decode(data, ask) == nil && ask.Days {
				lists.Add(1)
			}
			return w.at(beijing).Ask(ctx, peer, data)
		}
		w.runDays(r)
		w.runDays(r)
		w.wantDays(beijing, "310000 -3 differing", "310000 -2 closed")
		if w.wantDisputed(beijing, shanghai, w.first-3); lists.Load() != 2 {
			t.Errorf("two peers were asked %d times", lists.Load())
		}
	})
}

// TestReportedDaysAreChecked: a peer can open only past days within the limit.
func TestReportedDaysAreChecked(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		for day, want := range map[date.Date]reconcile.Error{
			w.first: reconcile.ErrNotOver, 0: reconcile.ErrForm, w.first - 2*reconcile.DaysMax: reconcile.ErrForm,
			w.first - 1: "",
		} {
			data, _, err := w.at(fuzhou).Ask(t.Context(), beijing, record.Encode(&ledger.DayAsk{Day: day, Differs: true}))
			var tell ledger.DayTell
			if w.Must(errors.Join(err, record.Decode(data, &tell))); tell.Refusal != string(want) {
				t.Errorf("day %d: %+v, want %q", day, tell, want)
			}
		}
		w.wantDays(beijing, "350100 -1 open")
	})
}
