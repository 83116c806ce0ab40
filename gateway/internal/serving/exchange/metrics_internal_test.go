package exchange

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/telemetry"
)

// gatherPeerSeries returns the number of series with the label peer, and the sum of each such counter or gauge by peer.
func gatherPeerSeries(t *testing.T, registry *prometheus.Registry) (int, map[string]float64) {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	count, values := 0, map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if l.GetName() != "peer" {
					continue
				}
				if count++; m.GetHistogram() != nil {
					count += len(m.GetHistogram().GetBucket()) + 2 // +Inf, and the sum or the count
				}
				name := strings.TrimPrefix(f.GetName(), "gongji_")
				values[name+" "+l.GetValue()] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return count, values
}

// TestSeriesOfManyPeers: idle peers have no series, 399 busy or failing peers have a limited number, and no
// event is lost. TestSeriesOfLargeFederation in gateway/node limits the remaining series.
func TestSeriesOfManyPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		m, err := NewMetrics(registry)
		if err != nil {
			t.Fatal(err)
		}
		want := func(when string, most int, values map[string]float64) {
			t.Helper()
			count, got := gatherPeerSeries(t, registry)
			t.Logf("%s: %d series", when, count)
			maps.DeleteFunc(got, func(name string, _ float64) bool { _, ok := values[name]; return !ok })
			if count > most || !maps.Equal(got, values) {
				t.Errorf("%s: %d series with %v, want at most %d with %v", when, count, got, most, values)
			}
		}
		peers, links := make([]federation.Region, 399), make([]admin.Link, 399)
		for i := range peers {
			peers[i] = federation.Region(fmt.Sprint(400000 + i))
			links[i] = admin.Link{Region: string(peers[i]), Reachable: true}
		}
		useAll := func(stages ...string) {
			for _, p := range peers {
				for _, stage := range stages {
					m.timePeer(p, stage)()
				}
				m.countParcel(p, "in", 1)
				m.countParcel(p, "out", 1)
			}
			m.setPeers(links)
		}
		m.DeclarePeers("110000", peers[:telemetry.FewPeersMax])
		want("few peers", 4000, map[string]float64{"tickets_refused_total 400031": 0, "link_stopped 400031": 0})
		m.DeclarePeers("110000", peers)
		useAll("publish", "deliver")
		want("probed", 30, map[string]float64{"parcels_total other": 798})
		useAll("query", "ack", "publish", "deliver")
		want("paying", 1800, map[string]float64{"parcels_total 400000": 2, "parcels_total other": 2*798 - 64})

		for i, p := range peers {
			links[i].Reachable, links[i].Waiting = false, 1
			m.setStopped(p, stopForked, 1)
			for _, c := range []*telemetry.PeerCounter{
				m.delays, m.delaySeconds, m.resends, m.rewinds, m.repeats, m.tickets, m.queries,
			} {
				c.WithLabelValues(string(p)).Inc()
			}
			m.countRefused(p, parcelRefusals[i%len(parcelRefusals)])
			m.countRefusedMessage(p, messageRefusals[i%len(messageRefusals)])
		}
		m.setPeers(links)
		time.Sleep(time.Minute)
		want("first events", 4000, map[string]float64{"tickets_refused_total 400000": 0, "peer_unreachable 400398": 1})
		time.Sleep(time.Minute)
		want("failing", 4000, map[string]float64{
			"tickets_refused_total 400000": 1, "tickets_refused_total other": 399 - eventSeriesMax,
			"messages_resent_total 400398": 1, "outbox_messages 400398": 1, "link_stopped 400398": 1,
		})

		for i, p := range peers {
			links[i].Reachable, links[i].Waiting = true, 0
			m.setStopped(p, stopForked, 0)
		}
		time.Sleep(15 * time.Minute)
		useAll("publish", "deliver")
		want("idle again", 50, nil)
		m.timePeer(peers[398], "query")()
		want("another peer is active", 70, map[string]float64{"peer_duration_seconds 400398": 0})
	})
}
