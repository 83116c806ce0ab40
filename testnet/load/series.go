package load

// This file measures several loads one after another, for a benchmark.

import (
	"context"
	"time"

	"gongji/testnet/topology"
)

// Load is one of a series.
type Load struct {
	Name    string
	Clients int  // that keep busy, with Rate 0
	Rate    int  // payments a second by the clock
	Hot     bool // all payments are from one account
	WarmUp  time.Duration
	Window  time.Duration
	Profile string // the file for a CPU profile of the window, if the probe can save one; "": none
}

func (l Load) plan(pairs []topology.Pair) stepPlan {
	if l.Hot {
		pairs = pairs[:2]
	}
	return stepPlan{
		name: l.Name, rate: l.Rate, clients: l.Clients, warmUp: l.WarmUp, window: l.Window, pairs: pairs,
		profile: l.Profile,
	}
}

// RunSeries makes the grants, measures each load, and checks the books. It takes few samples, and a profile only on
// request, since both slow the nodes. CountedByClients in each report includes the loads before it. Errors: as Run.
func RunSeries(ctx context.Context, o Options, loads []Load) ([]Report, error) {
	if len(o.Pairs) < 2 {
		return nil, ErrOptions
	}
	d, err := newDriver(o)
	if err != nil {
		return nil, err
	}
	d.undisturbed = true
	if !o.GrantsExist {
		if err = d.makeGrants(ctx); err != nil {
			return nil, err
		}
	}
	reports := make([]Report, len(loads))
	for i, l := range loads {
		r, err := d.measureStep(ctx, l.plan(o.Pairs))
		if err != nil {
			return nil, err
		}
		reports[i].setMain(r)
		reports[i].CountedByClients = d.captured.Load()
	}
	return reports, d.checkBooks(ctx, &Report{})
}
