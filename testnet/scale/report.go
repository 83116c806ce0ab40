package scale

// This file has the result of a run, and prints it.

import (
	"fmt"
	"io"
	"strings"
)

// Report is the result of a run. CPU time and memory are those of the leader's process.
type Report struct {
	Peers         int       `json:"peers"`
	IdleCPU       float64   `json:"idle_cpu_percent"`        // of one core
	IdleRecords   float64   `json:"idle_records_per_second"` // in and out
	Idle          Footprint `json:"idle"`
	Loaded        Footprint `json:"after_load"`
	PaymentCPU    float64   `json:"cpu_ms_per_payment"`
	PaymentCPUFew float64   `json:"cpu_ms_per_payment_with_8_peers"`
	Restart       Outcome   `json:"restart"`
	Forgery       Outcome   `json:"forgery"`
	ForgedRecords float64   `json:"forged_records_per_second"` // that the leader counted and did not accept
	Topics        int       `json:"topics"`                    // if all pairs are open
	Captured      int       `json:"captured"`                  // in all phases
	Failed        int       `json:"failed"`
}

// Footprint is what the leader keeps in memory.
type Footprint struct {
	HeapMiB    float64 `json:"live_heap_mib"`
	Series     int     `json:"metric_series"`
	Goroutines int     `json:"goroutines"`
}

// Outcome counts the payments of a phase. A payment has failed if it was declined or got no response.
type Outcome struct {
	Captured int `json:"captured"`
	Failed   int `json:"failed"`
}

// Print writes the table in Markdown.
func (r *Report) Print(w io.Writer) error {
	lines := []string{fmt.Sprintf("| At %d peers | Result |", r.Peers), "| --- | ---: |"}
	row := func(name string, decimals int, value float64) {
		lines = append(lines, fmt.Sprintf("| %s | %.*f |", name, decimals, value))
	}
	row("Idle CPU of the leader, % of a core", 1, r.IdleCPU)
	row("Idle Kafka records a second, in and out", 1, r.IdleRecords)
	row("Live heap when idle, MiB", 0, r.Idle.HeapMiB)
	row("Live heap after load, MiB", 0, r.Loaded.HeapMiB)
	row("Metric series when idle", 0, float64(r.Idle.Series))
	row("Metric series after load", 0, float64(r.Loaded.Series))
	row(fmt.Sprintf("CPU for a payment at %d a second, against %d peers", steadyRate, fewPeers), 2,
		r.PaymentCPU/r.PaymentCPUFew)
	row(fmt.Sprintf("Payments declined after a leader restart, at %d a second", restartRate), 0,
		float64(r.Restart.Failed))
	row(fmt.Sprintf("Payments lost to %d forged records a second", forgedRate), 0, float64(r.Forgery.Failed))
	row(fmt.Sprintf("Topics for %d regions", r.Peers+1), 0, float64(r.Topics))
	lines = append(lines, "",
		fmt.Sprintf("A payment took %.2f ms of the leader's CPU time, and %.2f ms with %d peers.",
			r.PaymentCPU, r.PaymentCPUFew, fewPeers),
		fmt.Sprintf("The leader had %d goroutines when idle, and %d after load.", r.Idle.Goroutines, r.Loaded.Goroutines),
		fmt.Sprintf("%d payments were captured, and %d were declined or got no response.", r.Captured, r.Failed))
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}
