package chaos

// This file has the fault lose_site, and measures what the distance between a region's sites costs.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/testnet/load"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// leadFromCity returns the leader of a region, after it has moved the leadership out of the remote site.
func (d *drill) leadFromCity(ctx context.Context, region string) (topology.Node, error) {
	var leader topology.Node
	var failed error
	err := await(ctx, "a leader of "+region+" outside the remote site", func() bool {
		if leader, failed = d.awaitLeader(ctx, region, ""); failed != nil || leader.Site != topology.RemoteSite {
			return failed == nil
		}
		failed = d.Runner.Gateway(ctx, "leadership", "hand-over", "--admin", leader.AdminURL(), "--reason", "drill")
		return false
	})
	return leader, errors.Join(err, failed)
}

// loseSite kills the worst site to lose: one with two nodes, of which one leads. It keeps them down until payments
// that began afterwards have succeeded. Every payment of the load needs all three regions.
func (d *drill) loseSite(ctx context.Context, s *Step) (string, error) {
	var err error
	if s.victim, err = d.leadFromCity(ctx, s.Region); err != nil {
		return "", err
	}
	s.Began = time.Now()
	site := slices.DeleteFunc(d.listNodes(s.Region, ""), func(n topology.Node) bool { return n.Site != s.victim.Site })
	return d.killNodes(ctx, site, func() (string, error) {
		lost := time.Now()
		proof, failed := d.awaitSuccessor(ctx, s)
		if failed == nil {
			failed = await(ctx, "payments succeed without the site", func() bool { return d.countPaidSince(lost) >= drillRate })
		}
		s.Lasted = time.Since(s.Began).Seconds()
		return fmt.Sprintf("%d nodes of site %s exited; %s; payments succeeded without them", len(site), s.victim.Site,
			proof), failed
	})
}

func (d *drill) countPaidSince(from time.Time) int {
	return len(slices.DeleteFunc(d.journal.Outcomes(), func(o load.Outcome) bool {
		return o.Began.Before(from) || o.Ended.IsZero() || o.Err != nil
	}))
}

// The two loads of a measurement: a light one shows the latency, and a full one the throughput.
const (
	lightRate   = 20
	fullClients = 256
)

// siteDelays are the round trips that are measured. The others are compared with the first.
var siteDelays = []runner.Disturbance{
	{},
	{CityDelay: 5 * time.Millisecond, RemoteDelay: 5 * time.Millisecond},
	{CityDelay: 5 * time.Millisecond, RemoteDelay: 30 * time.Millisecond},
	{CityDelay: 30 * time.Millisecond, RemoteDelay: 30 * time.Millisecond},
}

// SiteOptions says how the cost of distance is measured.
type SiteOptions struct {
	Runner  runner.Options // with an empty folder, the base port, the accounts, Progress, Self and Gateway
	Rounds  int            // each round measures every delay once
	Window  time.Duration  // of each load
	Connect func() (load.Options, func(), error)
}

// MeasureSites starts three regions of five processes in three sites, pays between them with each delay in turn, and
// writes a table in Markdown. It checks the invariants after each load.
func MeasureSites(ctx context.Context, o SiteOptions, table io.Writer) error {
	o.Runner.Processes, o.Runner.Hooks = true, true
	var codes []string
	for _, r := range topology.Regions() {
		codes = append(codes, r.Code)
	}
	o.Runner.Plan.Sites = strings.Join(codes, ",")
	d := &drill{DrillOptions: DrillOptions{Runner: o.Runner}, federation: runner.New(o.Runner)}
	running, stop := context.WithCancel(ctx)
	defer stop()
	group, running := errgroup.WithContext(running)
	group.Go(func() error { return d.federation.Run(running) })
	group.Go(func() error {
		defer stop()
		select {
		case <-d.federation.Ready():
		case <-running.Done():
			return running.Err()
		}
		// The light load comes first, because nodes keep compacting for a while after a full one.
		latency, err := d.measureDelays(running, o, lightRate, func(r load.Report) float64 { return r.Latency.P50 })
		if err != nil {
			return err
		}
		throughput, err := d.measureDelays(running, o, 0, func(r load.Report) float64 { return r.PaymentsPerSecond })
		if err != nil {
			return err
		}
		return writeSiteTable(table, latency, throughput)
	})
	return group.Wait()
}

// measureDelays returns one figure of a load for each delay and round. The rate 0 is a full load.
func (d *drill) measureDelays(
	ctx context.Context, o SiteOptions, rate int, figure func(load.Report) float64,
) ([][]float64, error) {
	l, done, err := o.Connect()
	if err != nil {
		return nil, err
	}
	defer done()
	l.Duration, l.Clients, l.Probe, l.Rate = o.Window, fullClients, nil, rate
	l.Tolerant = true // an overloaded region declines some payments; only captured ones count
	figures := make([][]float64, len(siteDelays))
	for turn := range o.Rounds * len(siteDelays) {
		i := turn % len(siteDelays)
		if err = d.setDelay(ctx, siteDelays[i]); err != nil {
			return nil, err
		}
		report, failed := load.Run(ctx, l)
		if failed != nil {
			return nil, failed
		}
		figures[i] = append(figures[i], figure(report))
	}
	return figures, nil
}

func (d *drill) setDelay(ctx context.Context, delay runner.Disturbance) error {
	for _, n := range d.Runner.Plan.Nodes() {
		if err := d.federation.Disturb(n.ID, delay); err != nil {
			return err
		}
	}
	for _, r := range topology.Regions() {
		if _, err := d.leadFromCity(ctx, r.Code); err != nil {
			return err
		}
	}
	return nil
}

// writeSiteTable writes the medians of the rounds.
func writeSiteTable(w io.Writer, latency, throughput [][]float64) error {
	var text strings.Builder
	fmt.Fprintf(&text, "| round trip in the city | to the remote site | median latency at %d payments/s | ratio "+
		"| payments/s with %d clients | ratio |\n| --- | --- | --- | --- | --- | --- |\n", lightRate, fullClients)
	for i, delay := range siteDelays {
		fmt.Fprintf(&text, "| %d ms | %d ms | %.0f ms | %s | %.0f | %s |\n", delay.CityDelay.Milliseconds(),
			delay.RemoteDelay.Milliseconds(), medianOf(latency[i]), describeRatios(latency[i], latency[0]),
			medianOf(throughput[i]), describeRatios(throughput[i], throughput[0]))
	}
	_, err := io.WriteString(w, text.String())
	return err
}

func medianOf(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// describeRatios compares each round with the same round of base, and returns the median and the range.
func describeRatios(rounds, base []float64) string {
	ratios := make([]float64, len(rounds))
	for i := range rounds {
		ratios[i] = rounds[i] / base[i]
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", medianOf(ratios), slices.Min(ratios), slices.Max(ratios))
}
