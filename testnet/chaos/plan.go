// Package chaos sends payments through a running federation while nodes are killed or frozen, or while a hostile member
// attacks. The fault plan is derived from a seed, so the same seed and duration give the same faults.
//
// Run needs a testnet that was started with --processes, because it reads the process IDs from the session. A kill
// sends SIGKILL, and the testnet then restarts the node. A freeze suspends the process for a few seconds. To the other
// nodes this looks like a network partition, and a frozen leader still believes that it is the leader when it resumes.
//
// RunDrill starts its own federation, so it can also inject faults into the network, disks, clocks, the broker and core
// systems. It injects one fault at a time and measures each.
package chaos

import (
	"math/rand/v2"
	"time"
)

// Kind says what a fault does.
type Kind string

// The kinds.
const (
	KillOne    Kind = "kill_one"    // any node
	KillRegion Kind = "kill_region" // all nodes of a region at once
	FreezeOne  Kind = "freeze_one"  // any node, for a while
	FreezeTwo  Kind = "freeze_two"  // a majority of a region, for a while
)

// Fault is one planned fault. Region and Node are indexes from 0 into the session; Node is the first node that it
// hits.
type Fault struct {
	At     time.Duration `json:"at_ns"`
	Kind   Kind          `json:"kind"`
	Region int           `json:"region"`
	Node   int           `json:"node"`
	Length time.Duration `json:"length_ns"` // of a freeze
}

// Times of faults. A fault may begin before the last one has ended.
const (
	firstFault = 2 * time.Second
	faultEvery = 4 * time.Second // on average
	freezeMin  = 500 * time.Millisecond
	freezeMax  = 5 * time.Second
	calmAtEnd  = 5 * time.Second
)

// PlanFaults makes the plan of a run over some regions of some nodes each.
func PlanFaults(seed uint64, length time.Duration, regions, nodes int) []Fault {
	r := rand.New(rand.NewPCG(seed, 7)) //nolint:gosec // a plan that can be repeated
	kinds := []Kind{KillOne, KillOne, KillOne, FreezeOne, FreezeOne, FreezeTwo, KillRegion}
	var plan []Fault
	for at := firstFault; at < length-calmAtEnd; at += time.Duration(r.Int64N(2 * int64(faultEvery))) {
		f := Fault{At: at, Kind: kinds[r.IntN(len(kinds))], Region: r.IntN(regions), Node: r.IntN(nodes)}
		freeze := freezeMin + time.Duration(r.Int64N(int64(freezeMax-freezeMin)))
		if f.Kind == FreezeOne || f.Kind == FreezeTwo {
			f.Length = freeze
		}
		plan = append(plan, f)
	}
	return plan
}

// targetNodes are the indexes of the nodes that a fault hits.
func (f Fault) targetNodes(nodes int) []int {
	switch f.Kind {
	case KillOne, FreezeOne:
		return []int{f.Node}
	case FreezeTwo:
		return []int{f.Node, (f.Node + 1) % nodes}
	case KillRegion:
		all := make([]int, nodes)
		for i := range all {
			all[i] = i
		}
		return all
	}
	return nil
}
