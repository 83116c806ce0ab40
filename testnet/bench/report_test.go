package bench_test

import (
	"encoding/json"
	"strings"
	"testing"

	"gongji/testnet/bench"
	"gongji/testnet/load"
)

func makeSample(cpu, p50 float64, upkeep bench.Upkeep) bench.Sample {
	r := load.Report{CPUPerPayment: cpu, PaymentsPerSecond: 1000 / cpu, Latency: load.Latency{P50: p50}}
	return bench.Sample{Alone: r, Some: r, Full: r, Upkeep: upkeep}
}

func wantLines(t *testing.T, r *bench.Report, lines ...string) {
	t.Helper()
	var table strings.Builder
	if err := r.Print(&table); err != nil {
		t.Fatal(err)
	}
	for _, want := range lines {
		if !strings.Contains(table.String(), want) {
			t.Errorf("no line %s in\n%s", want, &table)
		}
	}
	if _, err := json.Marshal(r); err != nil {
		t.Error(err)
	}
}

// The cost of a payment includes the deletion of its evidence, and its disk space includes the archives.
func TestTableHasMediansAndRatios(t *testing.T) {
	old, now := bench.Upkeep{CPU: 1, State: 2000, Evidence: 8000}, bench.Upkeep{CPU: 0.5, State: 1000, Evidence: 4000}
	r := bench.CompareSamples("release",
		[]bench.Sample{makeSample(90, 10, old), makeSample(4, 1, old), makeSample(1, 90, old)},
		[]bench.Sample{makeSample(3, 500, now), makeSample(1, 2, now), makeSample(50, 14, now)})
	r.AddWear(&load.Report{PerMinute: []load.Minute{{CPUPerPayment: 2}, {CPUPerPayment: 9}, {CPUPerPayment: 2.2}}})
	wantLines(t, &r,
		"| 64 clients, CPU ms per payment | 3.5 | release: 5 | 0.70 |\n",
		"| 512 clients, CPU ms per payment | 3.5 | release: 5 | 0.70 |\n",
		"| 64 clients, payments/s | 333 | release: 250 | 0.75 |\n",
		"| one client, p50 ms | 14 | release: 10 | 1.40 |\n",
		"| disk kept for a payment, bytes | 5000 | release: 10000 | 0.50 |\n",
		"| minute 3 of full load, CPU ms per payment | 2.2 | first minute: 2 | 1.10 |\n",
		"| 2 | 9.00 | 0 | 0 |",
		"| 512 clients, memory MiB | 0 | release: 0 | 0.00 |",
	)
}

// The capacity table counts on payment archives only if the benchmark has seen payments move.
func TestCapacityFollowsUnitCosts(t *testing.T) {
	runs := []bench.Sample{makeSample(10, 1, bench.Upkeep{State: 1000, Evidence: 4000})}
	r := bench.CompareSamples("release", runs, runs)
	wantLines(t, &r, "No payment moved", "| State, GB | 36.5 | 365 | 1095 |", "| Archives, GB | 146 | 1460 | 4380 |")
	r.Units.Moved = bench.Upkeep{CPU: 2, State: 10, PaymentArchives: 500}
	wantLines(t, &r, "| State, GB | 4.43 | 44.3 | 133 |", "| Archives, GB | 162 | 1622 | 4866 |",
		"| Busy cores at the peak | 0.02 | 0.2 | 0.6 |")
}

func TestUnknownRevisionNamesTheFlag(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	_, err := bench.Run(t.Context(), bench.Options{Against: "no-such-revision", Runs: 1, Progress: new(strings.Builder)})
	if err == nil || !strings.Contains(err.Error(), "--against") {
		t.Errorf("error %v", err)
	}
}
