package bench

// This file computes the capacity that a region needs from the measured unit costs. docs/capacity.md explains the
// formulas and the assumptions.

import (
	"fmt"
	"math"
)

// Units are the working tree's costs for one payment.
type Units struct {
	AloneCPU   float64 `json:"cpu_ms_without_batching"` // of all nodes and the broker, with one client and PostgreSQL
	NodeMemory float64 `json:"node_memory_mib"`         // of one node with production's sizes; not for one payment
	Kept       Upkeep  `json:"after_evidence_is_deleted"`
	Moved      Upkeep  `json:"after_the_move_to_a_payment_archive"`
}

// The assumptions of the capacity table.
const (
	horizonDays   = 3650
	stateDays     = 411  // A payment may leave after 401 days, and a payment archive is cut every 10 days.
	peakHourShare = 0.2  // of a day's payments
	burst         = 3    // the busiest seconds against the peak hour
	coresMin      = 2    // One core would delay Raft's heartbeats during a compaction.
	grantsPerDay  = 10   // grants for each daily payment
	grantBytes    = 1400 // in memory, with its two persons
	residentMax   = gib  // the default of tuning.resident_mib
	largeHeap     = 2.2  // memory for each byte of that table, including the heap of a large state
	stateCopies   = 3    // on a node: the live state, a snapshot, and room for compaction
	logBytes      = 4 * gib
	diskFull      = 0.8
	backupStates  = 8    // six monthly snapshots, and two more for the daily and hourly ones, which share files
	copyRate      = 50e6 // bytes a second to a new node

	mib = 1 << 20
	gib = 1 << 30
	gb  = 1e9
)

// need is what one node of a region needs after ten years. Sizes are in bytes.
type need struct {
	peak, busy, memory, state, archives float64
}

func (u *Units) hasMoved() bool { return u.Moved.PaymentArchives > 0 }

func (u *Units) needFor(daily float64) need {
	n := need{
		peak:     daily * peakHourShare / 3600 * burst,
		memory:   2 * (u.NodeMemory*mib + largeHeap*min(daily*grantsPerDay*grantBytes, residentMax)),
		state:    daily * horizonDays * u.Kept.State,
		archives: daily * horizonDays * u.Kept.Evidence,
	}
	n.busy = n.peak * (u.AloneCPU + u.Kept.CPU + u.Moved.CPU) / 1000
	if old := daily * (horizonDays - stateDays); u.hasMoved() {
		n.state = daily*stateDays*u.Kept.State + old*u.Moved.State
		n.archives += old * u.Moved.PaymentArchives
	}
	return n
}

// lines returns the unit costs and the capacity table in Markdown.
func (u *Units) lines() []string {
	out := []string{"", "| Unit cost | Value |", "| --- | ---: |"}
	unit := func(name string, v float64) { out = append(out, fmt.Sprintf("| %s | %s |", name, formatFigure(v))) }
	unit("CPU for a payment without batching, ms", u.AloneCPU)
	unit("CPU for deleting its evidence, ms", u.Kept.CPU)
	unit("CPU for clearing it and moving it to a payment archive, ms", u.Moved.CPU)
	unit("State before the move, bytes", u.Kept.State)
	unit("State after the move, bytes", u.Moved.State)
	unit("Evidence and audit archives, bytes", u.Kept.Evidence)
	unit("Payment archive, bytes", u.Moved.PaymentArchives)
	unit("Memory of a node, MiB", u.NodeMemory)
	if !u.hasMoved() {
		out = append(out, "", "No payment moved to a payment archive. The next table keeps all payments in the state.")
	}
	out = append(out, "", "| Payments a day, after ten years | 10,000 | 100,000 | 300,000 |",
		"| --- | ---: | ---: | ---: |")
	row := func(name string, f func(n need) float64) {
		cell := func(daily float64) string { return formatFigure(f(u.needFor(daily))) }
		out = append(out, fmt.Sprintf("| %s | %s | %s | %s |", name, cell(10_000), cell(100_000), cell(300_000)))
	}
	row("Peak rate, payments/s", func(n need) float64 { return n.peak })
	row("Busy cores at the peak", func(n need) float64 { return n.busy })
	row("Cores of a node", func(n need) float64 { return max(math.Ceil(2*n.busy), coresMin) })
	row("Memory of a node, GiB", func(n need) float64 { return math.Ceil(n.memory / gib) })
	row("State, GB", func(n need) float64 { return n.state / gb })
	row("Archives, GB", func(n need) float64 { return n.archives / gb })
	row("Disk of a node, GB",
		func(n need) float64 { return (stateCopies*n.state + n.archives + logBytes) / diskFull / gb })
	row("One backup store, GB", func(n need) float64 { return (backupStates*n.state + n.archives) / gb })
	row("Copying the state to a new node, minutes", func(n need) float64 { return n.state / copyRate / 60 })
	row("Copying the archives to a new node, hours", func(n need) float64 { return n.archives / copyRate / 3600 })
	return out
}
