package bench

// This file runs the scenarios, in which a side may fail to pay. Each starts its own federation, so that a collapse in
// one does not affect the next.

import (
	"context"

	"gongji/testnet/load"
	"gongji/testnet/probe"
)

// Side has the results of one side's scenarios. A scenario that did not run is missing.
type Side struct {
	Name     string             `json:"name"`
	Floods   []load.FloodReport `json:"floods,omitempty"`
	Season   *Season            `json:"season,omitempty"`
	Distance *Distance          `json:"distance,omitempty"`
}

// The durations of a flood, in windows. The default window gives 12 s and 96 s.
const (
	floodHalfWindows = 3
	recoveryWindows  = 12
)

// floods are the overloads of each side. Their factors are multiples of the capacity.
var floods = []struct {
	profile        string
	factor         float64
	fewConnections bool
}{{"flood-2", 2, false}, {"flood-5", 5, false}, {"flood-5-few", 5, true}}

func (o *Options) hasScenarios() bool { return o.Overload || o.Season || o.Delay > 0 }

func (b *benchmark) runScenarios(ctx context.Context, s side, result *Side) error {
	var err error
	if b.Overload {
		err = b.measureFloods(ctx, s, result)
	}
	if err == nil && b.Season {
		err = b.measureSeason(ctx, s, result)
	}
	if err == nil && b.Delay > 0 {
		err = b.measureDistance(ctx, s, result)
	}
	return err
}

func (b *benchmark) measureFloods(ctx context.Context, s side, result *Side) error {
	for _, kind := range floods {
		b.say("Offering %s %g times its capacity.", s.name, kind.factor)
		capacity := b.busyLoad("capacity", clientsFull)
		capacity.WarmUp = b.Window // The limits of admission are still low after a start.
		flood := load.Flood{
			Capacity: capacity, Factor: kind.factor, FewConnections: kind.fewConnections,
			Window: b.Window * floodHalfWindows / 2, RecoveryMax: b.Window * recoveryWindows,
			Profile: b.profileFile(s, kind.profile),
		}
		err := b.useSeed(ctx, s, func(f *federation) error {
			reunite, err := separateCores(f.pid)
			if err != nil {
				b.say("The load generator shares the nodes' cores: %v.", err)
			}
			defer reunite()
			// One node reports the memory of the whole process, at a ninth of the cost.
			one := probe.New([]probe.Node{{API: f.nodes[0].APIURL(), Admin: f.nodes[0].AdminURL()}})
			defer one.Close()
			f.load.Probe = one
			report, err := load.RunFlood(ctx, f.load, flood)
			if report.Flood.Sent > 0 {
				result.Floods = append(result.Floods, report)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
