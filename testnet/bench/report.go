package bench

// This file makes the table of a benchmark: medians, ratios and goals.

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"strings"
	"time"

	"gongji/testnet/load"
)

// Report is the result of a benchmark.
type Report struct {
	Machine   string        `json:"machine"`
	Runs      int           `json:"runs"`
	Rows      []Row         `json:"rows"`
	Captured  int           `json:"captured"`             // by the gateway, in all windows
	Failed    int           `json:"failed"`               // declined or unanswered there
	PerMinute []load.Minute `json:"per_minute,omitempty"` // of the long load
}

// Row compares one figure of the gateway with another figure.
type Row struct {
	Name    string  `json:"name"`
	Gateway float64 `json:"gateway"`
	Against string  `json:"against"` // what Base is
	Base    float64 `json:"base"`
	Ratio   float64 `json:"ratio"` // above 1 the gateway's figure is the worse one; 0: not measured
	Goal    float64 `json:"goal"`  // the highest ratio that is wanted; 0: there is none
	Reached bool    `json:"reached"`
}

// The goals.
const (
	goalSkeleton = 1.3
	goalSteady   = 1.1
	goalFlat     = 1.02
	aloneMax     = 20  // ms
	memoryMax    = 953 // MiB in a GB
	startMax     = time.Minute
)

// Minutes of the long load.
const (
	wearMinutes   = 10 // after which its pace is compared, as at its end
	memoryMinutes = 5  // in which caches fill
)

// figure is one of the measurements of a load.
type figure func(*load.Report) float64

func rateOf(r *load.Report) float64   { return r.PaymentsPerSecond }
func p50Of(r *load.Report) float64    { return r.Latency.P50 }
func p99Of(r *load.Report) float64    { return r.Latency.P99 }
func cpuOf(r *load.Report) float64    { return r.CPUPerPayment }
func memoryOf(r *load.Report) float64 { return r.PeakRSS }

func medianOf(runs [][]load.Report, which int, f figure) float64 {
	values := make([]float64, len(runs))
	for i := range runs {
		values[i] = f(&runs[i][which])
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// Compare makes the table of both sides' runs. Each run has the loads in their order: one client, 100/s, 16 clients,
// 1,024 clients, and for the gateway one hot account.
func Compare(skeleton, gateway [][]load.Report) Report {
	r := Report{
		Machine: fmt.Sprintf("%d cores, %s/%s, %s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, runtime.Version()),
		Runs:    len(gateway),
	}
	for _, l := range slices.Concat(gateway...) {
		r.Captured, r.Failed = r.Captured+l.Payments, r.Failed+l.Errors
	}
	versus := func(name string, which int, f figure, goal float64) Row {
		return Row{
			Name: name, Gateway: medianOf(gateway, which, f), Against: "skeleton", Base: medianOf(skeleton, which, f),
			Goal: goal,
		}
	}
	r.addRate(versus("1,024 clients, payments/s", loadFull, rateOf, goalSkeleton))
	r.addCost(versus("1,024 clients, CPU ms per payment", loadFull, cpuOf, 0))
	r.addRate(versus("16 clients, payments/s", loadFew, rateOf, goalSkeleton))
	r.addCost(versus("fixed rate of 100/s, p50 ms", loadPaced, p50Of, goalSkeleton))
	r.addCost(versus("fixed rate of 100/s, p99 ms", loadPaced, p99Of, goalSkeleton))
	r.addCost(versus("one client, p50 ms", loadAlone, p50Of, goalSkeleton))
	r.addLimit("one client, p50 ms", medianOf(gateway, loadAlone, p50Of), aloneMax)
	r.addRate(Row{
		Name: "one hot account, payments/s", Gateway: medianOf(gateway, loadHot, rateOf), Against: "many accounts",
		Base: medianOf(gateway, loadFull, rateOf), Goal: goalSteady,
	})
	r.addLimit("1,024 clients, memory MiB", medianOf(gateway, loadFull, memoryOf), memoryMax)
	return r
}

// AddWear adds the rows of a long load.
func (r *Report) AddWear(long *load.Report) {
	minutes := long.PerMinute
	r.PerMinute, r.Captured, r.Failed = minutes, r.Captured+long.Payments, r.Failed+long.Errors
	for _, n := range slices.Compact([]int{min(wearMinutes, len(minutes)), len(minutes)}) {
		if n > 1 {
			r.addRate(Row{
				Name: fmt.Sprintf("minute %d of full load, payments/s", n), Gateway: minutes[n-1].PaymentsPerSecond,
				Against: "first minute", Base: minutes[0].PaymentsPerSecond, Goal: goalSteady,
			})
		}
	}
	r.addLimit("soak test, peak memory MiB", long.PeakRSS, memoryMax)
	if len(minutes) >= 2*memoryMinutes {
		r.addCost(Row{
			Name: "peak memory in the last five minutes, MiB", Gateway: findMostMemory(minutes[len(minutes)-memoryMinutes:]),
			Against: "first five minutes", Base: findMostMemory(minutes[:memoryMinutes]), Goal: goalFlat,
		})
	}
}

func findMostMemory(minutes []load.Minute) float64 {
	return slices.MaxFunc(minutes, func(a, b load.Minute) int { return cmp.Compare(a.RSS, b.RSS) }).RSS
}

func (r *Report) addStart(took time.Duration, payments int) {
	r.addLimit(fmt.Sprintf("start of nine nodes after %d payments, s", payments), took.Seconds(), startMax.Seconds())
}

func (r *Report) addLimit(name string, value, limit float64) {
	r.addCost(Row{Name: name, Gateway: value, Against: "limit", Base: limit, Goal: 1})
}

// addRate adds a row in which more is better, addCost one in which less is.
func (r *Report) addRate(row Row) { r.addRow(row, row.Base/row.Gateway) }
func (r *Report) addCost(row Row) { r.addRow(row, row.Gateway/row.Base) }

func (r *Report) addRow(row Row, ratio float64) {
	if row.Gateway > 0 && row.Base > 0 {
		row.Ratio, row.Reached = math.Round(ratio*100)/100, ratio <= row.Goal
	}
	r.Rows = append(r.Rows, row)
}

// Print writes the table in Markdown.
func (r *Report) Print(w io.Writer) error {
	lines := []string{
		fmt.Sprintf("Medians of %d runs on %s. A ratio above 1 means that the gateway's result is worse.\n",
			r.Runs, r.Machine),
		"| load | gateway | against | ratio | goal |", "| --- | ---: | --- | ---: | --- |",
	}
	for _, row := range r.Rows {
		goal := ""
		if row.Reached {
			goal = fmt.Sprintf("%g, reached", row.Goal)
		} else if row.Goal > 0 {
			goal = fmt.Sprintf("%g, missed", row.Goal)
		}
		lines = append(lines, fmt.Sprintf("| %s | %s | %s: %s | %.2f | %s |",
			row.Name, formatFigure(row.Gateway), row.Against, formatFigure(row.Base), row.Ratio, goal))
	}
	lines = append(lines, fmt.Sprintf("\n%d payments were captured, and %d were declined or got no response.",
		r.Captured, r.Failed))
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

func formatFigure(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}
