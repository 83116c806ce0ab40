package load

// This file measures one load for a caller that has made the grants and checks the results itself.

import (
	"context"

	"gongji/testnet/topology"
)

// Measure drives one load through the visit regions of o.Pairs, and takes no profile. A failed payment is not an error.
// Errors and CountedByClients in the report include the warm-up.
func Measure(ctx context.Context, o Options, l Load) (Report, error) {
	s := l.plan(o.Pairs)
	o.Pairs = nil // the other regions of a pair need no client
	d, err := newDriver(o)
	if err != nil {
		return Report{}, err
	}
	d.undisturbed = true
	r, err := d.measureStep(ctx, s)
	if err != nil {
		return Report{}, err
	}
	var report Report
	report.setMain(r)
	report.Errors, report.ErrorSamples = int(d.failures.Load()), d.copyErrorTexts()
	report.CountedByClients = d.captured.Load()
	return report, nil
}

// Pay makes one payment, and returns when it is captured. The pair's grant must exist.
func Pay(ctx context.Context, o Options, pair topology.Pair) error {
	o.Pairs = []topology.Pair{pair}
	d, err := newDriver(o)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	_, err = d.makePayment(ctx, pair, d.visitID(1))
	return err
}
