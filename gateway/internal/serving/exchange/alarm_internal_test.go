package exchange

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/ledger"
)

// leadershipLog is a region's log that only says whether this node leads.
type leadershipLog struct {
	consensus.Log

	leads bool
}

func (l leadershipLog) Leadership() (consensus.Leadership, <-chan struct{}) {
	return consensus.Leadership{Leader: l.leads}, nil
}

// TestAlarmBeforeTheTerm checks that an alarm of the first entry after a change of leader is audited, though the
// leader's work has not begun yet, and by the leader alone.
func TestAlarmBeforeTheTerm(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		leads bool
		want  []string
	}{{true, []string{"alarm", "parcel_lost"}}, {false, nil}} {
		metrics, err := NewMetrics(prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		s := &Exchange{Deps: Deps{
			Log: leadershipLog{leads: c.leads}, Metrics: metrics,
			Audit: func(event string, _ ...slog.Attr) { got = append(got, event) },
		}}
		s.Notify(ledger.Effects{
			Alarms:    []ledger.Alarm{{What: ledger.AlarmPremiumUndecided, ID: "p-1"}},
			Untrusted: []ledger.UntrustedParcel{{Peer: "310000", Why: "key_revoked"}},
		})
		if !slices.Equal(got, c.want) {
			t.Errorf("leads %v: audited %q, want %q", c.leads, got, c.want)
		}
	}
}
