package trust

// This file warns before keys, certificates and revocation lists end: a region without a valid key can neither send nor
// be sent anything.

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/internal/support/telemetry"
)

// lookInterval is how often a Watch looks at the clock.
const lookInterval = time.Minute

// Above fewPeers, a peer's keys are listed only within peerHorizon of their expiry, and only the nearest peerKeysMax of
// them. The metrics and the status therefore do not grow with the federation.
const (
	fewPeers    = telemetry.FewPeersMax
	peerKeysMax = 2 * fewPeers
	peerHorizon = federation.ExpiryWarning // when the first warning is due
)

// warningDays are the days before the end at which operators are warned, the earliest first. A revocation list is valid
// for some days only, so the warning comes on the last one.
func warningDays(k Kind) []int {
	if k == KindList {
		return []int{1, 0}
	}
	return []int{60, 30, 7, 1, 0}
}

// WatchConfig is what a Watch works with.
type WatchConfig struct {
	Self      federation.Region
	Directory func() *federation.Directory // in force; nil while there is none
	Now       func() time.Time
	// Leads reports whether this node leads: every node has the metric, only the leader writes the audit log.
	Leads func() bool
	Audit func(event string, attrs ...slog.Attr)
	// Own returns the other ends that this node knows. It may be nil.
	Own func() []Expiry
}

// Watch knows when keys, certificates and revocation lists of this region and of its peers end: as a metric, as a list
// for the status, and as audited events 60, 30, 7, 1 and 0 days before. Safe for concurrent use.
type Watch struct {
	config WatchConfig
	left   *prometheus.Desc

	mu            sync.Mutex
	directory     *federation.Directory // of which directory the expiries are
	expiries      []Expiry
	manyPeers     bool
	warningCounts map[Expiry]int // how many thresholds were audited
}

var _ prometheus.Collector = (*Watch)(nil)

// NewWatch makes a Watch, and registers its metrics.
func NewWatch(config WatchConfig, registry prometheus.Registerer) (*Watch, error) {
	w := &Watch{config: config, warningCounts: map[Expiry]int{}}
	w.left = prometheus.NewDesc("gongji_certificate_left_seconds",
		"Time until expiry, negative afterwards. The runbook of GongjiEndsSoon lists the kinds.",
		[]string{"kind", "member", "name", "use"}, nil)
	return w, registry.Register(w)
}

// Run looks until ctx ends.
func (w *Watch) Run(ctx context.Context) error {
	ticker := time.NewTicker(lookInterval)
	defer ticker.Stop()
	for {
		w.Look()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// Look writes an audit event for everything that has passed a threshold, each threshold once for each leader.
func (w *Watch) Look() {
	leads, now := w.config.Leads(), w.config.Now()
	all := w.Expiries()
	w.mu.Lock()
	defer w.mu.Unlock()
	told := make(map[Expiry]int, len(all)) // entries that have left the directory are dropped
	for _, e := range all {
		told[e] = w.warningCounts[e]
		passed := 0
		last := 0
		for _, days := range warningDays(e.Kind) {
			if e.DaysLeft(now) <= float64(days) {
				passed, last = passed+1, days
			}
		}
		if passed > told[e] && (leads || !e.Kind.IsReplicated()) {
			told[e] = passed
			w.config.Audit("certificate_expires", slog.String("kind", string(e.Kind)),
				slog.String("member", string(e.Region)), slog.String("name", e.Name), slog.String("use", string(e.Use)),
				slog.Int("within_days", last), slog.Time("not_after", e.At))
		}
	}
	w.warningCounts = told
}

// Expiries are those of this region, of its peers (see fewPeers), of the authorities and of their lists, and
// the node's own; the nearest first.
func (w *Watch) Expiries() []Expiry {
	all := w.listDirectoryExpiries()
	if w.config.Own != nil {
		all = append(all, w.config.Own()...)
		slices.SortStableFunc(all, func(a, b Expiry) int { return a.At.Compare(b.At) })
	}
	return all
}

func (w *Watch) listDirectoryExpiries() []Expiry {
	d := w.config.Directory()
	if d == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.directory != d {
		peers := d.Peers(w.config.Self)
		w.directory, w.expiries, w.manyPeers = d, relevantExpiries(d, w.config.Self, peers), len(peers) > fewPeers
	}
	horizon, peerKeys := w.config.Now().Add(peerHorizon), 0
	var listed []Expiry
	for _, e := range w.expiries {
		if w.manyPeers && e.Kind == KindKey && e.Region != w.config.Self {
			if peerKeys++; peerKeys > peerKeysMax || e.At.After(horizon) {
				continue
			}
		}
		listed = append(listed, e)
	}
	return listed
}

// relevantExpiries returns the expiries that concern a region, the nearest first. It leaves out closed peers, because
// nobody renews the keys of a gateway that is switched off.
func relevantExpiries(d *federation.Directory, self federation.Region, peers []federation.Region) []Expiry {
	data := d.Data()
	data.Members = slices.DeleteFunc(slices.Clone(data.Members), func(m federation.Member) bool {
		_, isPeer := slices.BinarySearch(peers, m.Code)
		return m.Code != self && (!isPeer || m.State == federation.MemberClosed)
	})
	all := Expiries(data)
	slices.SortStableFunc(all, func(a, b Expiry) int { return a.At.Compare(b.At) })
	return all
}

// Describe announces the metric.
func (w *Watch) Describe(out chan<- *prometheus.Desc) {
	out <- w.left
}

// Collect computes the metric.
func (w *Watch) Collect(out chan<- prometheus.Metric) {
	now := w.config.Now()
	seen := map[[4]string]bool{} // two authorities may have one name: the nearest end counts
	for _, e := range w.Expiries() {
		labels := [4]string{string(e.Kind), string(e.Region), e.Name, string(e.Use)}
		if seen[labels] {
			continue
		}
		seen[labels] = true
		out <- prometheus.MustNewConstMetric(w.left, prometheus.GaugeValue, e.At.Sub(now).Seconds(), labels[:]...)
	}
}
