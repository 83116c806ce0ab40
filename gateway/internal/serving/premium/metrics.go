package premium

import (
	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// Metrics shows how far the collection has come. It is registered on what is handed in.
type Metrics struct {
	premiums  *prometheus.GaugeVec
	left      *prometheus.GaugeVec
	undecided prometheus.Counter
}

// NewMetrics makes the gauges and registers them.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	set := telemetry.NewMetricSet(reg)
	m := &Metrics{
		premiums: set.GaugeVec("gongji_premiums",
			"On the leader: premiums of the latest collection season. The state is open, waiting, paid, skipped or failed.",
			"purpose", "state"),
		left: set.GaugeVec("gongji_premium_season_left_seconds",
			"On the leader: whole days until the collection season ends, including today, in seconds. Absent outside the "+
				"season.", "purpose"),
		undecided: set.Counter("gongji_premium_undecided_total",
			"Attempts to process a premium that ended without a known outcome. They are retried."),
	}
	return m, set.Err()
}

const daySeconds = 24 * 60 * 60

// showSeason shows one purpose.
func (m *Metrics) showSeason(p policy.Purpose, s *ledger.SeasonRecord, premium policy.Premium, day date.Date) {
	if s != nil {
		for state, n := range map[string]int{
			"open": s.Open, ledger.PremiumWaiting: s.Waiting, ledger.PremiumPaid: s.Paid,
			ledger.PremiumSkipped: s.Skipped, ledger.PremiumFailed: s.Failed,
		} {
			m.premiums.WithLabelValues(string(p), state).Set(float64(n))
		}
	}
	if premium.Purpose == p && premium.InSeason(day) {
		m.left.WithLabelValues(string(p)).Set(float64(premium.DaysLeft(day) * daySeconds))
	} else {
		m.left.DeleteLabelValues(string(p))
	}
}

// clearSeasons shows nothing on a node that does not lead.
func (m *Metrics) clearSeasons() {
	m.premiums.Reset()
	m.left.Reset()
}
