package load

// This file measures several loads one after another, for a benchmark.

import (
	"context"
	"time"
)

// Load is one of a series.
type Load struct {
	Name    string
	Clients int  // that keep busy, with Rate 0
	Rate    int  // payments a second by the clock
	Hot     bool // all payments are from one account
	WarmUp  time.Duration
	Window  time.Duration
}

// RunSeries makes the grants, measures each load, and checks the books. It takes no profile and few samples, since
// both slow the nodes. CountedByClients in each report includes the loads before it. Errors: as Run.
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
		s := stepPlan{name: l.Name, rate: l.Rate, clients: l.Clients, warmUp: l.WarmUp, window: l.Window, pairs: o.Pairs}
		if l.Hot {
			s.pairs = o.Pairs[:2]
		}
		r, err := d.measureStep(ctx, s)
		if err != nil {
			return nil, err
		}
		reports[i].setMain(r)
		reports[i].CountedByClients = d.captured.Load()
	}
	return reports, d.checkBooks(ctx, &Report{})
}
