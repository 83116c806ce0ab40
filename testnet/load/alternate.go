package load

// This file measures how something slows down a federation, by alternating windows with it and without.

import (
	"context"
	"errors"
	"fmt"
	"math"

	"gongji/testnet/topology"
)

// Alternation alternates windows without a disturbance and with it, in the order 0, 1, 1, 0. So a federation that
// slows down or speeds up by itself does so equally in both.
type Alternation struct {
	Windows int // of Options.Duration each; an even number
	// Begin starts the disturbance before the warm-up of a window. End ends it, and returns when no effect is left.
	Begin, End func(ctx context.Context) error
}

// IsDisturbed reports whether a window, counted from 0, has the disturbance.
func IsDisturbed(window int) bool { return window%4 == 1 || window%4 == 2 }

// Alternate drives payments in windows, and returns one step for each. With Options.Rate 0 it makes as many payments
// as it can. The report's first figures are those of all windows together; the books are checked at the end.
func Alternate(ctx context.Context, o Options, a Alternation) (Report, []Step, error) {
	if o.Rate < 0 || o.Clients < 1 || len(o.Pairs) < 2 || a.Windows < 2 || a.Windows%2 != 0 {
		return Report{}, nil, ErrOptions
	}
	d, err := newDriver(o)
	if err != nil {
		return Report{}, nil, err
	}
	if err = d.makeGrants(ctx); err != nil {
		return Report{}, nil, err
	}
	report := Report{}
	var steps []Step
	for i := range a.Windows {
		r, err := d.measureWindow(ctx, a, i)
		if err != nil {
			return report, steps, err
		}
		steps = append(steps, r.summarize())
		report.Payments += r.payments
		report.Seconds = round(report.Seconds + r.seconds)
		report.PeakRSS = math.Max(report.PeakRSS, round(r.peak/mebibyte))
	}
	report.PaymentsPerSecond = round(ratio(float64(report.Payments), report.Seconds))
	return report, steps, d.checkBooks(ctx, &report)
}

// measureWindow measures one window. The disturbance ends also when the measurement fails.
func (d *driver) measureWindow(ctx context.Context, a Alternation, i int) (*result, error) {
	s := stepPlan{
		name: fmt.Sprintf("window %d without", i+1), rate: d.o.Rate, clients: d.o.Clients, warmUp: sweepWarmUp,
		window: d.o.Duration, pairs: d.o.Pairs,
	}
	if !IsDisturbed(i) {
		return d.measureStep(ctx, s)
	}
	s.name = fmt.Sprintf("window %d with", i+1)
	if err := a.Begin(ctx); err != nil {
		return nil, err
	}
	r, err := d.measureStep(ctx, s)
	return r, errors.Join(err, a.End(ctx))
}

// MakeGrant makes the grant of one pair, waits until the beneficiary's home has it, and returns its id.
func MakeGrant(ctx context.Context, regions map[string]API, pair topology.Pair) (string, error) {
	d, err := newDriver(Options{Regions: regions, Pairs: []topology.Pair{pair}})
	if err != nil {
		return "", err
	}
	text, err := regions[pair.Payer.Region].Commitment(ctx)
	if err != nil {
		return "", fmt.Errorf("load: fetch the commitment of %s: %w", pair.Payer.Region, err)
	}
	id, err := d.makeGrant(ctx, pair, text)
	if err != nil {
		return "", fmt.Errorf("load: create a grant: %w", err)
	}
	return id, d.awaitGrant(ctx, pair, id)
}
