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

func TestTableWithoutASecondSide(t *testing.T) {
	runs := []bench.Sample{makeSample(10, 1, bench.Upkeep{})}
	r := bench.CompareSamples("", runs, runs)
	wantLines(t, &r, "| 64 clients, CPU ms per payment | 10 | | |\n")
}

// The table includes the quiet platform's failures, and has empty cells for a scenario that a side did not reach.
func TestScenariosHaveAColumnForEachSide(t *testing.T) {
	collapsed := load.FloodReport{
		Factor: 2, Capacity: 300, Paid: 51, Recovery: 96, Invariants: map[string]string{"I-1": "ok", "I-3": "differs"},
		Flood: load.Counts{
			Sent: 90, Failed: 60, Failures: map[string]int{"no response": 60},
			Confirmations: load.FollowUps{Calls: 30, Shed: 4},
		},
		Quiet: load.Counts{
			Sent: 10, Succeeded: 2, Failed: 8, Failures: map[string]int{"504 timeout": 7, "no response": 1},
			Confirmations: load.FollowUps{Calls: 2, Shed: 1},
		},
	}
	healthy := load.FloodReport{
		Factor: 2, Capacity: 300, Paid: 240, Recovered: true, Recovery: 0.5, Invariants: map[string]string{"I-1": "ok"},
		Flood: load.Counts{Sent: 90, Rejected: 50, WithoutRetryAfter: 3}, Quiet: load.Counts{Sent: 10, Succeeded: 10},
	}
	wantLines(t, &bench.Report{Sides: []bench.Side{
		{Name: "release", Floods: []load.FloodReport{collapsed}},
		{
			Name: "tree", Floods: []load.FloodReport{healthy},
			Season:   &bench.Season{CoreCall: 200, Mandates: 400, Paid: 399, Patients: 40, PatientsDeclined: 1},
			Distance: &bench.Distance{Delay: 30, Silence: 35, Busy: bench.Trips{Near: 20, Far: 215, RoundTrips: 6.5}},
		},
	}},
		"| Measure | release | tree |",
		"| 2× load: paid, as a share of the capacity | 0.17 | 0.80 |",
		"other than with 429 | 68 of 100 (68.0%) | 0 of 100 (0.0%) |",
		"causes of those | 504 timeout: 7, no response: 61 | none |",
		"429 without Retry-After | 0 | 3 |",
		"payments that succeeded | 2 of 10 (20.0%) | 10 of 10 (100.0%) |",
		"confirmations that got 429 | 5 of 32 | 0 of 0 |",
		"latency is normal, s | over 96 | 0.5 |",
		"invariants | violated: I-3 | all hold |",
		"| Season with a 200 ms core: premiums paid on the first day |  | 399 of 400 (99.8%) |",
		"patients declined or failed |  | 1 of 40 (2.5%) |",
		"| Embedded broker 30 ms away: round trips among other payments |  | 6.5 (215 ms instead of 20) |",
		"after 35 s of silence |  | not measured |",
	)
}
