package bench_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"gongji/testnet/bench"
	"gongji/testnet/load"
)

func makeRun(rate, p50 float64) []load.Report {
	return slices.Repeat([]load.Report{{PaymentsPerSecond: rate, Latency: load.Latency{P50: p50}}}, 5)
}

func TestTableHasMediansAndRatios(t *testing.T) {
	r := bench.Compare(
		[][]load.Report{makeRun(9000, 10), makeRun(1200, 1), makeRun(100, 90)},
		[][]load.Report{makeRun(1000, 500), makeRun(1, 2), makeRun(5000, 14)})
	var long load.Report
	for i := range 12 {
		long.PerMinute = append(long.PerMinute, load.Minute{PaymentsPerSecond: float64(1000 - 10*i), RSS: float64(800 + 4*i)})
	}
	r.AddWear(&long)
	var table strings.Builder
	if err := r.Print(&table); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"| 1,024 clients, payments/s | 1000 | skeleton: 1200 | 1.20 | 1.3, reached |",
		"| one client, p50 ms | 14 | skeleton: 10 | 1.40 | 1.3, missed |",
		"| one client, p50 ms | 14 | limit: 20 | 0.70 | 1, reached |",
		"| minute 10 of full load, payments/s | 910 | first minute: 1000 | 1.10 | 1.1, reached |",
		"| minute 12 of full load, payments/s | 890 | first minute: 1000 | 1.12 | 1.1, missed |",
		"| peak memory in the last five minutes, MiB | 844 | first five minutes: 816 | 1.03 | 1.02, missed |",
		"| 1,024 clients, memory MiB | 0 | limit: 953 | 0.00 | 1, missed |", // what was not measured reaches no goal
	} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("no row %s in\n%s", want, &table)
		}
	}
	if _, err := json.Marshal(r); err != nil {
		t.Error(err)
	}
}

func TestMissingSkeletonNamesTheCure(t *testing.T) {
	_, err := bench.Run(t.Context(), bench.Options{Skeleton: t.TempDir()})
	if err == nil || !strings.Contains(err.Error(), "--against") {
		t.Errorf("error %v", err)
	}
}
