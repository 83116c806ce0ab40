//go:build integration && unix

package scenario_test

// This file pays by the clock during a scenario, and checks afterwards that nothing was lost.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// The payments of the scenarios.
const (
	loadRate     = 100             // payments a second, by the clock
	loadPatience = 5 * time.Minute // for one payment, including a restart of Kafka on a busy machine
	loadAmount   = "1.00"
	underWayMax  = 8192
)

// paymentDrive makes payments by the clock during all faults, and remembers how each ended.
type paymentDrive struct {
	fed   *testFederation
	pairs []topology.Pair
	rate  int // payments a second

	mu      sync.Mutex
	results map[string]paymentEnd // by payment id
	refused map[string]int        // refused requests, by code
	lost    []string              // requests without a final answer within loadPatience
}

// paymentEnd is how a payment ended, when it was requested, and how long it took.
type paymentEnd struct {
	payment     client.Payment
	visit       string
	began, took time.Duration // since the start of the drive
}

// startDrive makes the pairs' grants and starts paying. The returned function stops new payments, and waits until all
// have ended.
func startDrive(t *testing.T, f *testFederation, pairs []topology.Pair) (*paymentDrive, func()) {
	t.Helper()
	return startDriveAt(t, f, pairs, loadRate)
}

// startDriveAt is drove with another rate, in payments a second.
func startDriveAt(t *testing.T, f *testFederation, pairs []topology.Pair, rate int) (*paymentDrive, func()) {
	t.Helper()
	for _, p := range pairs {
		f.makeGrant(t, p)
	}
	d := &paymentDrive{fed: f, pairs: pairs, rate: rate, results: map[string]paymentEnd{}, refused: map[string]int{}}
	driving, enough := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.payByClock(driving, context.WithoutCancel(t.Context()))
	}()
	stop := func() {
		enough()
		<-done
	}
	t.Cleanup(stop)
	return d, stop
}

func (d *paymentDrive) payByClock(driving, whole context.Context) {
	var group errgroup.Group
	group.SetLimit(underWayMax)
	start := time.Now()
	tick := time.NewTicker(time.Second / time.Duration(d.rate))
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
		case <-driving.Done():
			_ = group.Wait() // none returns an error
			return
		}
		pair := d.pairs[n%len(d.pairs)]
		group.Go(func() error {
			ctx, cancel := context.WithTimeout(whole, loadPatience)
			defer cancel()
			d.payOnce(ctx, start, pair)
			return nil
		})
	}
}

func (d *paymentDrive) payOnce(ctx context.Context, start time.Time, pair topology.Pair) {
	began := time.Since(start)
	p, err := d.fed.payToEnd(ctx, pair, loadAmount)
	took := time.Since(start) - began
	d.mu.Lock()
	defer d.mu.Unlock()
	var problem *client.ProblemError
	switch {
	case err == nil:
		d.results[p.PaymentID] = paymentEnd{p, pair.Visit, began, took}
	case errors.As(err, &problem) && p.PaymentID == "" && problem.Problem.Outcome == client.OutcomeNone:
		d.refused[problem.Problem.Code]++
	default:
		d.lost = append(d.lost, fmt.Sprintf("%s: %v", p.PaymentID, err))
	}
}

// countCaptured is how many payments were answered as captured.
func (d *paymentDrive) countCaptured() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := 0
	for _, e := range d.results {
		if e.payment.Status == client.PaymentCaptured {
			n++
		}
	}
	return n
}

// awaitCaptured waits until n more payments are captured.
func (d *paymentDrive) awaitCaptured(t *testing.T, n int) {
	t.Helper()
	n += d.countCaptured()
	awaitCondition(t, fmt.Sprintf("%d payments are captured", n),
		func(context.Context) bool { return d.countCaptured() >= n })
}

// checkNothingLost checks after the load that nothing was lost: every request was answered and every payment has
// ended, no message waits, and the books have exactly the payments and the money that the clients know.
func (d *paymentDrive) checkNothingLost(t *testing.T) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, text := range d.lost {
		if i < 5 {
			t.Errorf("lost: %s", text)
		}
	}
	statuses := map[string]int{}
	for _, e := range d.results {
		statuses[e.payment.Status]++
	}
	t.Logf("ends: %v, refused at the door: %v, lost: %d", statuses, d.refused, len(d.lost))
	awaitCondition(t, "the outboxes are empty", d.fed.allDelivered)
	inBooks, fen := 0, int64(0)
	for _, r := range d.fed.session.Regions {
		b := d.fed.readBooks(t.Context(), t, r.Code)
		for _, p := range b.payments {
			if !isFinal(p.State) {
				t.Errorf("payment %s of %s is %s", p.ID, r.Code, p.State)
			}
			known, ok := d.results[p.ID]
			if ok && known.payment.Status != p.State {
				t.Errorf("payment %s was answered as %s and is %s", p.ID, known.payment.Status, p.State)
			}
			if p.State == client.PaymentCaptured {
				inBooks++
			}
		}
		for _, a := range b.accounts {
			fen += a.Captured
			if a.Held != 0 {
				t.Errorf("%d fen are still held on account %s of %s", a.Held, a.Account, r.Code)
			}
		}
	}
	const fenEach = 100
	if n := statuses[client.PaymentCaptured]; inBooks != n || fen != int64(n)*fenEach {
		t.Errorf("the clients know %d payments captured; the books have %d, and %d fen taken", n, inBooks, fen)
	}
}

// allDelivered reports whether every message on every link is in the receiver's log.
func (f *testFederation) allDelivered(ctx context.Context) bool {
	for _, r := range f.session.Regions {
		links, err := f.readLinks(ctx, r.Code)
		if err != nil || len(links) != len(f.session.Regions)-1 {
			return false
		}
		for _, l := range links {
			if l.Waiting != 0 || l.Forked {
				return false
			}
		}
	}
	return true
}

// sumByLane sums a metric with the label peer over the nodes of each receiving region, by lane. format has %s in place
// of the peer.
func (f *testFederation) sumByLane(ctx context.Context, format string) map[federation.Lane]float64 {
	var mu sync.Mutex
	var group sync.WaitGroup
	out := map[federation.Lane]float64{}
	for _, to := range f.session.Regions {
		for _, n := range to.Nodes {
			group.Go(func() {
				m, err := readMetrics(ctx, n)
				if err != nil {
					return // the node is down
				}
				mu.Lock()
				defer mu.Unlock()
				for _, lane := range lanesTo(to.Code) {
					out[lane] += m[fmt.Sprintf(format, lane.From)]
				}
			})
		}
	}
	group.Wait()
	return out
}

// lanesTo are the directions from each peer to a region. They all share the region's inbox.
func lanesTo(code string) []federation.Lane {
	var out []federation.Lane
	for _, from := range topology.Regions() {
		if from.Code != code {
			out = append(out, federation.Lane{From: federation.Region(from.Code), To: federation.Region(code)})
		}
	}
	return out
}

// countArrivals is how many parcels were received on each lane.
func (f *testFederation) countArrivals(ctx context.Context) map[federation.Lane]float64 {
	return f.sumByLane(ctx, `gongji_parcels_total{direction="in",peer="%s"}`)
}

// awaitArrivals waits until a parcel has arrived on every lane, and logs how long each lane took.
func (f *testFederation) awaitArrivals(t *testing.T, since time.Time, before map[federation.Lane]float64) {
	t.Helper()
	waiting := maps.Clone(before)
	awaitCondition(t, "parcels flow on every lane", func(ctx context.Context) bool {
		for lane, n := range f.countArrivals(ctx) {
			if old, ok := waiting[lane]; ok && n > old {
				t.Logf("parcels from %s to %s again after %s", lane.From, lane.To, time.Since(since).Round(time.Millisecond))
				delete(waiting, lane)
			}
		}
		return len(waiting) == 0
	})
}
