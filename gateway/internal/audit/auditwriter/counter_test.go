package auditwriter_test

import (
	"context"
	"log/slog"
	"maps"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters/adaptertest"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/audit/auditwriter"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
)

// TestWhoCountsAnEvent: every node counts the events that it queues, and their overflow. Only the leader counts
// the other lines, so a follower or a node that replays its log does not.
func TestWhoCountsAnEvent(t *testing.T) {
	t.Parallel()
	for leads, want := range map[bool]map[string]float64{
		false: {"platform_refused": 130, "audit_overflow": 2},
		true:  {"platform_refused": 130, "audit_overflow": 2, "operator_act": 1, "paused": 1},
	} {
		g, registry := &group{lead: leads, now: time.Now, txn: adaptertest.NewTxn()}, prometheus.NewRegistry()
		a := newCountingWriter(t, g, registry)
		for i := range 130 {
			a.QueueEvent(t.Context(), "platform_refused", slog.Int("key", i))
		}
		ended, end := context.WithCancel(t.Context())
		end()
		_ = a.Run(ended) // It proposes the queued batch before it returns.
		direct := ledger.EncodeCommand(&access.WriteAudit{
			Node: "n2" + access.DirectSuffix, Lines: []auditlog.Line{{Event: "operator_act"}},
		})
		pause := ledger.EncodeCommand(&access.OperatorCommand{
			Line: auditlog.Line{Event: "paused"}, Command: ledger.EncodeCommand(&ledger.Pause{Region: "110000"}),
		})
		for _, command := range [][]byte{direct, direct, pause} { // The second one is a retry.
			if _, err := g.Propose(t.Context(), command); err != nil {
				t.Fatal(err)
			}
			g.ledger.Applied(g.index)
		}
		if got := gatherCounts(t, registry); !maps.Equal(got, want) || len(g.entries(t)) != 131 {
			t.Errorf("leader %t: counted %v for %d lines, want %v", leads, got, len(g.entries(t)), want)
		}
	}
}

func newCountingWriter(t *testing.T, g *group, registry *prometheus.Registry) *auditwriter.Writer {
	t.Helper()
	var a *auditwriter.Writer
	var err error
	g.ledger, err = machine.New(ledger.Config{
		Self: "110000", Hash: emm.New().Sum, Notify: func(e ledger.Effects) { a.Notify(e) },
	})
	if err == nil {
		err = g.ledger.Reset(g.txn)
	}
	if err == nil {
		a, err = auditwriter.New(auditwriter.Deps{
			Region: "110000", Node: "n1", Log: g, Ledger: g.ledger.Ledger, Now: time.Now, Random: func([]byte) {},
			Sign:   func([]byte) (string, []byte, error) { return "", nil, nil },
			Logger: slog.New(slog.DiscardHandler), Registerer: registry,
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// gatherCounts returns the counters that are not zero, by their label.
func gatherCounts(t *testing.T, registry *prometheus.Registry) map[string]float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if n := m.GetCounter().GetValue(); n > 0 {
				counts[m.GetLabel()[0].GetValue()] = n
			}
		}
	}
	return counts
}
