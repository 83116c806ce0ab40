package load

// This file offers a federation more payments than it can make, while a quiet platform pays at a low rate.

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"gongji/testnet/poll"
)

const (
	// InFlightMax limits the flood's payments in progress, each of which has a connection. A payment that is due
	// above the limit is not sent, and the report counts it.
	InFlightMax = 8192
	// Before a flood, each platform opens a connection for each payment of poolSeconds, but at most connectionsMax. An
	// admitted payment and its confirmation take about that long.
	poolSeconds    = 3
	connectionsMax = 3000
	connectionsFew = 64
	handshakesMax  = 16 // at the same time

	floodPause = 250 * time.Millisecond // between queries, which must not become a second flood

	leadInPart = 6  // The first sixth of a flood fills the queues, and its captures are not counted.
	calmPart   = 4  // Latency is judged over a quarter of the flood's duration.
	quietRate  = 10 // payments a second

	// Latency is normal if every payment succeeds, and at most one in slowPart takes longer than twice the median
	// before the flood plus normalMargin.
	slowPart     = 10
	normalMargin = 100 * time.Millisecond

	backlogMax   = 2 * time.Minute // of the wait for consistent records
	backlogPause = 10 * time.Second
)

// Flood describes an overload.
type Flood struct {
	Capacity    Load          // measures the capacity before the flood
	Factor      float64       // the offered rate, as a multiple of the capacity
	Window      time.Duration // of the flood
	RecoveryMax time.Duration // of the wait for normal latency
	Profile     string        // the file for a CPU profile of the flood; "": none
	// FewConnections sends the flood through Options.Pooled, which starts with 64 open connections.
	FewConnections bool
}

// FloodReport is the result of an overload.
type FloodReport struct {
	Factor   float64 `json:"factor"`
	Capacity float64 `json:"capacity_per_second"`
	Offered  float64 `json:"offered_per_second"`
	Paid     float64 `json:"paid_per_second"`
	Unsent   int     `json:"unsent"` // were due, but the generator was late or had too many in progress

	FewConnections bool `json:"few_connections,omitempty"`

	Flood Counts `json:"flood"`
	Quiet Counts `json:"quiet_platform"` // during the flood

	PeakRSS      float64 `json:"peak_rss_mb"`     // during the flood and the recovery
	ClientCores  float64 `json:"generator_cores"` // that this process used during the flood
	NormalWithin float64 `json:"normal_within_ms"`
	Recovered    bool    `json:"recovered"`
	Recovery     float64 `json:"recovery_seconds"` // the length of the wait, if Recovered is false

	Invariants       map[string]string `json:"invariants"`
	CountedByClients int64             `json:"counted_by_clients"`
	CapturedInBooks  int64             `json:"captured_in_books"`
}

// RunFlood measures the capacity, sends the flood, waits for the recovery, and checks the records. The grants must
// exist, and all clients need a Witness as their transport. A payment that fails is counted, and is not an error. After
// an error, the report has what was measured before it. Errors: as Run.
func RunFlood(ctx context.Context, o Options, f Flood) (FloodReport, error) {
	report := FloodReport{Factor: f.Factor, FewConnections: f.FewConnections}
	if len(o.Pairs) < 2 || len(o.Quiet) < len(o.Regions) || f.Factor <= 0 || f.Window < time.Second ||
		f.FewConnections && len(o.Pooled) < len(o.Regions) {
		return report, ErrOptions
	}
	d, err := newDriver(o)
	if err != nil {
		return report, err
	}
	d.undisturbed = true
	run := &floodRun{driver: d, plan: f, report: &report}
	run.openConnections(ctx, o.Regions, f.Capacity.Clients)
	began := time.Now()
	capacity, err := d.measureStep(ctx, f.Capacity.plan(o.Pairs))
	if err != nil {
		return report, err
	}
	// Busy clients finish in waves, and a window that misses one would make the flood too easy.
	overall := round(float64(d.captured.Load()) / time.Since(began).Seconds())
	report.Capacity, d.pause = max(capacity.summarize().PaymentsPerSecond, overall), floodPause
	if err = run.measure(ctx); err != nil {
		return report, err
	}
	return report, run.checkRecords(ctx)
}

// floodRun is a flood in progress.
type floodRun struct {
	*driver

	plan   Flood
	report *FloodReport
	// payments has every payment in progress. They all end with their context.
	payments sync.WaitGroup
}

// measure returns when no payment is in progress.
func (r *floodRun) measure(ctx context.Context) error {
	rate := max(int(math.Round(r.plan.Factor*r.report.Capacity)), 1)
	connections := min(poolSeconds*rate, connectionsMax)
	if r.plan.FewConnections {
		r.o.Regions, connections = r.o.Pooled, min(connections, connectionsFew)
	}
	r.openConnections(ctx, r.o.Regions, connections)
	r.openConnections(ctx, r.o.Quiet, poolSeconds*quietRate)
	paying, giveUp := context.WithCancel(ctx)
	defer giveUp()
	// The limit leaves the last confirmations some time even after a late recovery.
	defer time.AfterFunc(2*r.plan.Window+r.plan.RecoveryMax+settleWait, giveUp).Stop()
	before := r.newStream(r.o.Quiet)
	r.offer(paying, before, quietRate, r.plan.Window/calmPart)
	r.payments.Wait()
	limit := 2*time.Duration(before.latency.quantile(0.5)*float64(time.Millisecond)) + normalMargin
	r.report.NormalWithin = float64(limit.Milliseconds())

	var watcher sync.WaitGroup
	watching, stopWatching := context.WithCancel(ctx)
	watcher.Go(func() { r.watchMemory(watching) })
	profiled := r.takeProfile(ctx, r.plan.Window, r.plan.Profile)
	flood, quiet := r.flood(paying, rate)
	r.awaitRecovery(paying, limit)
	stopWatching()
	watcher.Wait()
	r.payments.Wait()

	r.report.Flood, r.report.Quiet = flood.summarize(), quiet.summarize()
	r.report.Offered = round(float64(flood.counts.Sent) / r.plan.Window.Seconds())
	r.report.Paid = round(float64(flood.paidInTime) / flood.until.Sub(flood.from).Seconds())
	if err := (<-profiled).err; err != nil {
		return err
	}
	return ctx.Err()
}

// openConnections fills a platform's pool of connections, so that the flood measures payments and not TLS handshakes.
// Each request keeps its connection until all have one. After an error, the flood opens that connection itself.
func (r *floodRun) openConnections(ctx context.Context, regions map[string]API, count int) {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	var all sync.WaitGroup
	connecting, complete := make(chan struct{}, handshakesMax), make(chan struct{})
	for i := range count {
		connecting <- struct{}{}
		all.Go(func() {
			c := call{keep: sync.OnceFunc(func() {
				<-connecting
				<-complete
			})}
			_, _ = regions[r.o.Pairs[i%len(r.o.Pairs)].Visit].Commitment(c.attach(ctx))
			c.keep()
		})
	}
	for range handshakesMax { // waits for the last responses
		connecting <- struct{}{}
	}
	close(complete)
	all.Wait()
}

// flood sends the payments of both platforms, and returns at the end of the window.
func (r *floodRun) flood(ctx context.Context, rate int) (*stream, *stream) {
	flood, quiet := r.newStream(r.o.Regions), r.newStream(r.o.Quiet)
	window, began, own := r.plan.Window, time.Now(), ownCPU()
	flood.reverses, flood.from, flood.until = true, began.Add(window/leadInPart), began.Add(window)
	var second sync.WaitGroup
	second.Go(func() { r.offer(ctx, quiet, quietRate, window) })
	r.report.Unsent = r.offer(ctx, flood, rate, window)
	second.Wait()
	r.report.ClientCores = round((ownCPU() - own) / time.Since(began).Seconds())
	return flood, quiet
}

// offer begins payments by the clock for a while, and returns how many of those that were due it has not begun.
func (r *floodRun) offer(ctx context.Context, s *stream, rate int, length time.Duration) int {
	offering, stop := context.WithTimeout(ctx, length)
	defer stop()
	places, unsent := make(chan struct{}, InFlightMax), int(math.Ceil(float64(rate)*length.Seconds()))
	tick(offering, nil, rate, func(int, time.Time) {
		if unsent == 0 || len(places) == cap(places) {
			return
		}
		unsent--
		places <- struct{}{}
		r.payments.Go(func() {
			s.pay(ctx)
			<-places
		})
	})
	return unsent
}

// probeResult is the outcome of one payment after the flood.
type probeResult struct{ paid, slow bool }

// awaitRecovery lets the quiet platform pay until an unbroken series of its payments is normal. The recovery ends when
// the first payment of that series begins.
func (r *floodRun) awaitRecovery(ctx context.Context, limit time.Duration) {
	series := max(int(quietRate*r.plan.Window.Seconds()/calmPart), 1)
	waiting, stop := context.WithTimeout(ctx, r.plan.RecoveryMax)
	defer stop()
	s := r.newStream(r.o.Quiet)
	var mu sync.Mutex
	var results []probeResult // A payment in progress has the zero value.
	r.report.Recovery = r.plan.RecoveryMax.Seconds()
	tick(waiting, nil, quietRate, func(n int, due time.Time) {
		mu.Lock()
		defer mu.Unlock()
		if first := findNormalSeries(results, series); first >= 0 {
			r.report.Recovered, r.report.Recovery = true, float64(first)/quietRate
			stop()
			return
		}
		results = append(results, probeResult{})
		r.payments.Go(func() {
			result := probeResult{paid: s.pay(ctx), slow: time.Since(due) > limit}
			mu.Lock()
			defer mu.Unlock()
			results[n] = result
		})
	})
}

// findNormalSeries returns the index at which the first normal series of that length begins, or -1.
func findNormalSeries(results []probeResult, length int) int {
	for first := 0; first+length <= len(results); first++ {
		paid, slow := 0, 0
		for _, r := range results[first : first+length] {
			if r.paid {
				paid++
			}
			if r.slow {
				slow++
			}
		}
		if paid == length && slow <= length/slowPart && !results[first].slow {
			return first
		}
	}
	return -1
}

// watchMemory notes the peak memory until ctx ends. It ignores errors, because an overloaded node may not respond.
func (r *floodRun) watchMemory(ctx context.Context) {
	for poll.Pause(ctx, sampleEvery) {
		if f, err := r.readFigures(ctx); err == nil {
			r.report.PeakRSS = max(r.report.PeakRSS, round(f.RSS/mebibyte))
		}
	}
}

// checkRecords checks the invariants and the clients' count. It retries, because the two sides of a payment differ
// until the regions have worked off their backlog.
func (r *floodRun) checkRecords(ctx context.Context) error {
	r.o.Tolerant = true
	var checked Report
	deadline := time.Now().Add(backlogMax)
	err := r.checkBooks(ctx, &checked)
	for err != nil && time.Now().Before(deadline) && poll.Pause(ctx, backlogPause) {
		err = r.checkBooks(ctx, &checked)
	}
	report := r.report
	report.Invariants = checked.Invariants
	report.CountedByClients, report.CapturedInBooks = checked.CountedByClients, checked.CapturedInBooks
	if err != nil {
		return fmt.Errorf("%w: %v", err, checked.Invariants)
	}
	// Only a confirmation without a final response can have captured a payment that the clients did not count.
	if unknown := r.unconfirmed.Load(); report.CapturedInBooks > report.CountedByClients+unknown {
		return fmt.Errorf("%w: the clients counted %d captured payments and %d with an unknown outcome, but the regions "+
			"recorded %d", ErrFailed, report.CountedByClients, unknown, report.CapturedInBooks)
	}
	return nil
}
