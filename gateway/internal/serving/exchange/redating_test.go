//go:build integration

package exchange_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/record"
	"gongji/gateway/internal/support/telemetry"
)

// redate has Beijing move a movement in its own log.
func (w *days) redate(m ledger.PairMovement, day date.Date) ledger.PairMovement {
	w.T.Helper()
	to := m
	to.Day, to.Of = day, day
	_, err := w.Regions[beijing].Put(w.T.Context(), &ledger.AmendDays{
		Peer: shanghai, Amendments: []ledger.Amendment{{Old: m, New: to}},
	})
	w.Must(err)
	return to
}

// wantOpenAlarms compares a region's open alarms of the kinds that begin with prefix.
func (w *days) wantOpenAlarms(at federation.Region, prefix string, want ...string) {
	w.T.Helper()
	var got []string
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			if strings.HasPrefix(a.What, prefix) {
				got = append(got, a.What+" "+a.ID)
			}
			return true
		})
		return nil
	}))
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		w.T.Errorf("%s has the open alarms %q, want %q", at, got, want)
	}
}

func (w *days) countMoves(at federation.Region, id string) int {
	moves := 0
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		return v.AuditLines(1, func(e *auditlog.Entry) bool {
			if e.Line.Event == "movement_moved" && e.Line.Object == id {
				moves++
			}
			return true
		})
	}))
	return moves
}

// TestDebtorCannotMoveItsDebtAway: the debtor re-dates a capture of the morning in its own log. The creditor
// does not follow, does not sign the day, and raises alarms for the day and the month.
func TestDebtorCannotMoveItsDebtAway(t *testing.T) {
	t.Parallel()
	for _, by := range []date.Date{-500, -1, 1, 20} {
		t.Run(fmt.Sprint(int(by), " days"), func(t *testing.T) {
			withDays(t, func(t *testing.T, w *days) {
				m := ledger.PairMovement{ID: regiontest.HoldOf(w.payInShanghai()), Day: w.first, Of: w.first, Amount: 10_00}
				passTime(time.Second)
				w.jumpHours(24 * 45)
				w.redate(m, w.first+by)
				w.closeDay(w.first, reconcile.Timing)
				found, err := w.at(shanghai).CloseDay(t.Context(), beijing, w.first)
				regiontest.WantKinds(t, found, err, reconcile.Timing)

				running, stop := context.WithCancel(t.Context())
				gauge := telemetry.NewMetricSet(prometheus.NewRegistry()).GaugeVec("overdue", "Days.", "peer")
				go func() { _ = w.at(shanghai).Run(running, gauge) }()
				go func() { _ = w.clearAt(shanghai).Run(running) }()
				passTime(time.Minute)
				stop()
				w.wantOpenAlarms(shanghai, "", "day_disputed 110000/"+w.first.String(), "clearing_late 110000/2000-01")
				s := w.wantTransfers("", shanghai)
				if u := s.Uncleared; len(u) != 1 || u[0].OpenSums.Receivable != "10.00" || w.countMoves(shanghai, m.ID) != 0 {
					t.Errorf("%+v", u)
				}
			})
		})
	}
}

// TestMoveAtCutOffIsAuditedAndLimited: a capture shortly before midnight follows the home to the next day, with
// an audit line. It does not follow a second step.
func TestMoveAtCutOffIsAuditedAndLimited(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		w.ahead.Add(int64(time.Until((w.first + 1).Start()) - 10*time.Minute))
		passTime(25 * time.Second)
		m := ledger.PairMovement{ID: regiontest.HoldOf(w.payInShanghai()), Day: w.first, Of: w.first, Amount: 10_00}
		passTime(time.Second)
		w.jumpHours(24 * 3)
		m = w.redate(m, w.first+1)
		w.closeDay(w.first)
		w.redate(m, w.first+2)
		w.closeDay(w.first+1, reconcile.Timing)
		if w.countMoves(shanghai, m.ID) != 1 || !w.HasAudit(shanghai, "cut_off_corrected") {
			t.Errorf("%d moves, %q", w.countMoves(shanghai, m.ID), w.Regions[shanghai].Audits.List())
		}
	})
}

// changeChains returns Beijing's reconciler with a peer whose responses about hash chains are replaced.
func (w *days) changeChains(chain []byte) *reconcile.Reconciler {
	r := w.at(beijing)
	r.Ask = func(ctx context.Context, to federation.Region, data []byte) ([]byte, []byte, error) {
		if ask := new(ledger.DayAsk); record.Decode(data, ask) == nil && ask.Chain {
			return record.Encode(&ledger.DayTell{Chain: chain}), nil, nil
		}
		return w.at(beijing).Ask(ctx, to, data)
	}
	return r
}

func (w *days) signedText(day date.Date) string {
	var text string
	w.Must(w.Regions[shanghai].ReadState(func(v ledger.View) error {
		d, err := v.PairDay(beijing, day)
		text = d.Closed.Text()
		return errors.Join(err, d.Closed.Verify(w.Directory, w.Root))
	}))
	return text
}

// TestSignedDayCommitsToItsMovements: the signed digest is the documented hash chain, also over several pages.
// No day is signed without that digest.
func TestSignedDayCommitsToItsMovements(t *testing.T) {
	withDays(t, func(t *testing.T, w *days) {
		ctx, day := t.Context(), w.first-1
		var err error
		var lines []string
		for page := range 6 {
			var some []ledger.Amendment
			for i := range 3500 {
				m := ledger.PairMovement{ID: fmt.Sprintf("h-310000-%d-%d", i, page), Day: day, Of: day, Amount: 1}
				some = append(some, ledger.Amendment{Old: ledger.PairMovement{ID: m.ID}, New: m})
				lines = append(lines, fmt.Sprintf("%s%s %s 1\n", m.Place(w.Root.Hash), m.ID, day))
			}
			for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
				_, err = w.Regions[at].Put(ctx, &ledger.AmendDays{Peer: peer, Amendments: some})
				w.Must(err)
			}
		}
		var want [32]byte
		for _, line := range slices.Sorted(slices.Values(lines)) {
			want = w.Root.Hash(append(want[:], line[ledger.PlaceLength:]...))
		}
		w.closeDay(day)
		if text := w.signedText(day); !strings.HasSuffix(text, fmt.Sprintf("digest %x\n", want)) {
			t.Errorf("%s, want %x", text, want)
		}
		for want, chain := range map[error][]byte{reconcile.ErrDowngrade: nil, reconcile.ErrDigest: {1}} {
			if _, err = w.changeChains(chain).CloseDay(ctx, shanghai, day-2); !errors.Is(err, want) {
				t.Errorf("%v, want %v", err, want)
			}
		}
	})
}
