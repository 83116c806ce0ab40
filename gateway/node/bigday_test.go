package node_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/reconcile"
)

var movementsFlag = flag.Int("movements", 10_000_000, "in the day of BenchmarkBigDay")

const bigDayDifferences = 1000

// writeBigDay writes the day's movements through the log. Beijing has another amount for some.
func (p *testNode) writeBigDay(ctx context.Context, peer federation.Region, day date.Date) error {
	c := &ledger.AmendDays{Peer: peer}
	for i := range *movementsFlag {
		m := ledger.PairMovement{ID: fmt.Sprintf("h-310000-%026d-1", i), Day: day, Of: day, Amount: 10_00}
		if peer == shanghai && i < bigDayDifferences {
			m.Amount++
		}
		c.Amendments = append(c.Amendments, ledger.Amendment{Old: ledger.PairMovement{ID: m.ID}, New: m})
		if len(c.Amendments) == 4000 || i == *movementsFlag-1 {
			if out, err := leader.Propose(ctx, p.node.Log(), c); err != nil || out.Code != "" {
				return fmt.Errorf("movement %d: %s: %w", i, out.Code, err)
			}
			c.Amendments = nil
		}
	}
	return nil
}

// startBigDay starts two regions whose families pay across the border, and returns Shanghai.
func startBigDay(b *testing.B, day date.Date) (*testNode, []*household) {
	b.Helper()
	var payers, children []config.Person
	for i := range benchPayers {
		child := newInsured(shanghai, i, "司徒乙", "0.00")
		child.Scheme = "390"
		payers, children = append(payers, newInsured(beijing, i, "欧阳甲", "50000.00")), append(children, child)
	}
	f := newTestbed(b, beijing, shanghai)
	sh, bj := setTuning(f.newNodes(shanghai, 1, children...)[0]), setTuning(f.newNodes(beijing, 1, payers...)[0])
	sh.deps.Logger, bj.deps.Logger = slog.New(slog.DiscardHandler), slog.New(slog.DiscardHandler)
	startAll(b, sh, bj)
	families := make([]*household, benchPayers)
	for i := range families {
		h := &household{sh: dial(b, sh), payer: personOf(beijing, payers[i]), child: personOf(shanghai, children[i])}
		h.createGrant(b, dial(b, bj), h.payer)
		families[i] = h
	}
	var group errgroup.Group
	group.Go(func() error { return sh.writeBigDay(b.Context(), beijing, day) })
	group.Go(func() error { return bj.writeBigDay(b.Context(), shanghai, day) })
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
	return sh, families
}

// BenchmarkBigDay compares a large day of two nodes with their real logs and stores, while payments go on.
func BenchmarkBigDay(b *testing.B) {
	day := date.Of(time.Now()) - reconcile.DaysMax - 2 // the leaders leave it alone
	sh, families := startBigDay(b, day)
	compare := func(most time.Duration) []byte {
		ctx, cancel := context.WithTimeout(b.Context(), most)
		defer cancel()
		w, path := httptest.NewRecorder(), "/admin/v1/reconcile/110000/"+day.String()+"/run"
		sh.node.Admin().ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, path, http.NoBody))
		return w.Body.Bytes()
	}
	for b.Loop() {
		began := time.Now()
		payDuring(b, families, func() {
			var d admin.Day
			if answer := compare(time.Hour); json.Unmarshal(answer, &d) != nil || d.Found != bigDayDifferences {
				b.Errorf("%.300s", answer)
			}
		})
		b.ReportMetric(time.Since(began).Seconds(), "compare-s")
		// In turns, since the machine's pace drifts and the store merges files now and then.
		const turns = 12
		var with, without float64
		for range turns {
			without += payDuring(b, families, func() { <-time.After(benchTime) })
			with += payDuring(b, families, func() { compare(benchTime) })
		}
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		b.ReportMetric(without/turns, "payments/s")
		b.ReportMetric(with/without, "paid-meanwhile")
		b.ReportMetric(float64(memory.HeapSys>>20), "most-heap-MiB")
	}
}
