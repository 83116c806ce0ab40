package bench

// This file prints the results of the scenarios, with one column for each side.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gongji/testnet/load"
)

// cell is one side's result in one row.
type cell struct{ row, text string }

// scenarioLines returns the table in Markdown. A side that stopped after an error has empty cells.
func (r *Report) scenarioLines() []string {
	var rows []string
	heading, rule := "| Measure |", "| --- |"
	columns := make([]map[string]string, len(r.Sides))
	for i := range r.Sides {
		heading, rule = heading+" "+r.Sides[i].Name+" |", rule+" ---: |"
		columns[i] = map[string]string{}
		for _, c := range r.Sides[i].cells() {
			if columns[i][c.row] = c.text; !slices.Contains(rows, c.row) {
				rows = append(rows, c.row)
			}
		}
	}
	lines := []string{"One run of each scenario on " + r.Machine + ".\n", heading, rule}
	for _, row := range rows {
		texts := []string{row}
		for _, column := range columns {
			texts = append(texts, column[row])
		}
		lines = append(lines, "| "+strings.Join(texts, " | ")+" |")
	}
	return lines
}

func (s *Side) cells() []cell {
	var cells []cell
	for i := range s.Floods {
		cells = append(cells, floodCells(&s.Floods[i])...)
	}
	if s.Season != nil {
		cells = append(cells, s.Season.cells()...)
	}
	if s.Distance != nil {
		cells = append(cells, s.Distance.cells()...)
	}
	return cells
}

func (s *Season) cells() []cell {
	return addPrefix(fmt.Sprintf("Season with a %g ms core", s.CoreCall), []cell{
		{"premiums paid on the first day", formatShare(s.Paid, s.Mandates)},
		{"of those, paid before the clock was advanced", strconv.Itoa(s.PaidSoon)},
		{"duration of the collection, s", formatFigure(s.Seconds)},
		{"premiums still open", strconv.Itoa(s.Open)},
		{"patients declined or failed", formatShare(s.PatientsDeclined, s.Patients)},
	})
}

func (d *Distance) cells() []cell {
	name := "Embedded broker"
	if d.RealKafka {
		name = "Real broker"
	}
	return addPrefix(fmt.Sprintf("%s %g ms away", name, d.Delay), []cell{
		{"round trips among other payments", d.Busy.format()},
		{fmt.Sprintf("round trips after %g s of silence", d.Silence), d.Silent.format()},
		{"round trips with three payers", d.ThreePayers.format()},
		{"payments that failed", strconv.Itoa(d.Failed)},
	})
}

func (t Trips) format() string {
	if t.Near == 0 || t.Far == 0 {
		return "not measured"
	}
	return fmt.Sprintf("%.1f (%.0f ms instead of %.0f)", t.RoundTrips, t.Far, t.Near)
}

func addPrefix(prefix string, cells []cell) []cell {
	for i := range cells {
		cells[i].row = prefix + ": " + cells[i].row
	}
	return cells
}

func floodCells(f *load.FloodReport) []cell {
	flood, quiet := &f.Flood, &f.Quiet
	shed := func(a, b load.FollowUps) string { return fmt.Sprintf("%d of %d", a.Shed+b.Shed, a.Calls+b.Calls) }
	recovery := formatFigure(f.Recovery)
	if !f.Recovered {
		recovery = "over " + recovery
	}
	cells := []cell{
		{"capacity, payments/s", formatFigure(f.Capacity)},
		{"offered, payments/s", formatFigure(f.Offered)},
		{"due but not sent", formatShare(f.Unsent, f.Unsent+flood.Sent)},
		{"paid, payments/s", formatFigure(f.Paid)},
		{"paid, as a share of the capacity", fmt.Sprintf("%.2f", f.Paid/max(f.Capacity, 1))},
		{"declined or failed, other than with 429", formatShare(flood.Failed+quiet.Failed, flood.Sent+quiet.Sent)},
		{"causes of those", formatCauses(flood.Failures, quiet.Failures)},
		{"rejected with 429", formatShare(flood.Rejected+quiet.Rejected, flood.Sent+quiet.Sent)},
		{"429 without Retry-After", strconv.Itoa(flood.WithoutRetryAfter + quiet.WithoutRetryAfter)},
		{"time to a 429, p95 ms", formatFigure(flood.RejectionP95)},
		{"time to a 429, maximum ms", formatFigure(max(flood.RejectionMax, quiet.RejectionMax))},
		{"the quiet platform's payments that succeeded", formatShare(quiet.Succeeded, quiet.Sent)},
		{"confirmations that got 429", shed(flood.Confirmations, quiet.Confirmations)},
		{"cancellations that got 429", shed(flood.Cancellations, quiet.Cancellations)},
		{"refunds that got 429", shed(flood.Refunds, quiet.Refunds)},
		{"peak memory, MiB", formatFigure(f.PeakRSS)},
		{"cores used by the load generator", fmt.Sprintf("%.2f", f.ClientCores)},
		{"time until latency is normal, s", recovery},
		{"captures counted by the clients", strconv.FormatInt(f.CountedByClients, 10)},
		{"captures in the regions' records", strconv.FormatInt(f.CapturedInBooks, 10)},
		{"invariants", formatInvariants(f.Invariants)},
	}
	name := fmt.Sprintf("%g× load", f.Factor)
	if f.FewConnections {
		name += " from few connections"
	}
	return addPrefix(name, cells)
}

func formatShare(part, whole int) string {
	return fmt.Sprintf("%d of %d (%.1f%%)", part, whole, 100*float64(part)/float64(max(whole, 1)))
}

func formatCauses(counts ...map[string]int) string {
	sums := map[string]int{}
	for _, causes := range counts {
		for cause, n := range causes {
			sums[cause] += n
		}
	}
	var texts []string
	for _, cause := range slices.Sorted(maps.Keys(sums)) {
		texts = append(texts, fmt.Sprintf("%s: %d", cause, sums[cause]))
	}
	return cmp.Or(strings.Join(texts, ", "), "none")
}

func formatInvariants(results map[string]string) string {
	broken := slices.DeleteFunc(slices.Sorted(maps.Keys(results)), func(name string) bool { return results[name] == "ok" })
	switch {
	case len(results) == 0:
		return "not checked"
	case len(broken) > 0:
		return "violated: " + strings.Join(broken, ", ")
	}
	return "all hold"
}
