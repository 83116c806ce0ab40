package bench

// This file compares keys in a GM/T 0018 device with key files. All sides run the working tree.

import (
	"context"
	"errors"
	"os"
	"strings"

	"gongji/testnet/device"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

// keyPlace is one side of the comparison.
type keyPlace struct {
	name               string
	inDevice, verifies bool
}

// keyPlaces begins with the side that the others are compared with.
var keyPlaces = []keyPlace{
	{name: "key files"},
	{name: "device", inDevice: true},
	{name: "device with verify_in_module", inDevice: true, verifies: true},
}

// compareDevice measures the sides in turns. Each round begins with another side, and the first with the device, so
// that wrong settings are reported early.
func (b *benchmark) compareDevice(ctx context.Context) (Report, error) {
	tree := side{name: "tree", source: b.root}
	b.say("Building the working tree.")
	if err := b.build(ctx, &tree); err != nil {
		return Report{}, err
	}
	report, count := Report{Machine: describeMachine(), Runs: b.Runs}, len(keyPlaces)
	samples := make([][]Sample, count)
	for turn := range count * b.Runs {
		i := (1 + turn + turn/count) % count
		b.say("Run %d of %d: %s.", turn/count+1, b.Runs, keyPlaces[i].name)
		s, err := b.measureKeyPlace(ctx, tree, keyPlaces[i])
		if err != nil {
			return Report{}, err
		}
		samples[i] = append(samples[i], s)
		report.Captured += s.Payments
	}
	for i, place := range keyPlaces[1:] {
		report.addDevice(place.name, samples[0], samples[i+1])
	}
	return report, nil
}

func (r *Report) addDevice(name string, files, runs []Sample) {
	versus := func(what string, f figure) Row {
		return Row{Name: name + ", " + what, Gateway: medianOf(runs, f), Against: keyPlaces[0].name, Base: medianOf(files, f)}
	}
	rate := versus("64 clients, payments/s", func(s *Sample) float64 { return s.Some.PaymentsPerSecond })
	latency := versus("one client, p50 ms", func(s *Sample) float64 { return s.Alone.Latency.P50 })
	r.addRate(rate)
	r.addRate(Row{Name: "  as a share of that with key files", Gateway: rate.Gateway / max(rate.Base, 1)})
	r.addCost(latency)
	r.addCost(Row{Name: "  of which added, ms", Gateway: latency.Gateway - latency.Base})
}

// measureKeyPlace runs one side in a new folder.
func (b *benchmark) measureKeyPlace(ctx context.Context, s side, place keyPlace) (Sample, error) {
	if !place.inDevice {
		if err := b.makeFolder(ctx, s, nil); err != nil {
			return Sample{}, err
		}
		return b.driveKeyPlace(ctx, s, place)
	}
	modules, err := device.New(ctx, b.dataDir(), b.Device)
	if err != nil {
		return Sample{}, err
	}
	settings := topology.Settings{}
	if place.verifies {
		settings["keys"] = topology.Settings{"verify_in_module": true}
	}
	if err = os.RemoveAll(b.dataDir()); err == nil {
		err = modules.Make(ctx, b.plan())
	}
	if err == nil {
		err = b.configureFolder(s, settings)
	}
	var sample Sample
	if err == nil {
		sample, err = b.driveKeyPlace(ctx, s, place)
	}
	return sample, errors.Join(err, modules.Close())
}

func (b *benchmark) driveKeyPlace(ctx context.Context, s side, place keyPlace) (Sample, error) {
	s.name = strings.ReplaceAll(place.name, " ", "-")
	some := b.busyLoad("usual", clientsSome)
	some.Profile = b.profileFile(s, "64-clients")
	var sample Sample
	err := b.use(ctx, s, 0, func(f *federation) error {
		reports, failed := load.RunSeries(ctx, f.load, []load.Load{b.loneLoad(), some})
		if failed == nil {
			sample = Sample{Alone: reports[0], Some: reports[1], Payments: int(reports[1].CountedByClients)}
		}
		return failed
	})
	return sample, err
}
