package chaos

// This file lists the faults of a drill, and plans one.

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"

	"gongji/internal/bilingual"
	"gongji/testnet/topology"
)

// need is what a fault asks of the machine.
type need int

const (
	needsNothing need = iota
	needsFirewall
	needsMounts
	needsCores
	needsSites  // the region has five nodes in three sites
	needsBackup // the region has continuous backup
)

// method says how one fault of a drill is made.
type method struct {
	name, how, promise string
	need               need
	// strike makes the fault, lets it last, and ends it. It returns what shows that the fault took effect.
	strike func(d *drill, ctx context.Context, s *Step) (string, error)
}

const (
	othersGoOn = "Another node becomes the leader, and the affected node rejoins automatically."
	busMends   = "Cross-region payments wait or are declined. The links resume automatically."
	coreMends  = "Payments that need this core system wait or are declined. The region recovers automatically."
)

var methods = []method{
	{
		"kill",
		"The leader is killed with SIGKILL and later restarted.",
		othersGoOn,
		needsNothing, (*drill).killLeader,
	},
	{
		"kill_region",
		"All nodes of a region are killed with SIGKILL.",
		"The region restarts with every change that it has acknowledged.",
		needsNothing, (*drill).killRegion,
	},
	{
		"lose_site",
		"Both nodes in the leader's site are killed with SIGKILL. This region has five nodes in three sites for " +
			"the whole test.",
		"A node in another site becomes the leader, and no data is lost.",
		needsSites, (*drill).loseSite,
	},
	{
		"lose_region",
		"All nodes of a region are killed with SIGKILL, and their data folders are deleted. `gateway restore` " +
			"restores them from the continuous backup. `gateway recovery begin`, `show` and `finish` then reopen " +
			"the region.",
		"Every captured payment is rebuilt. The operators of the other regions do not need to do anything.",
		needsBackup, (*drill).loseRegion,
	},
	{
		"freeze",
		"The leader is paused with SIGSTOP and later resumed with SIGCONT.",
		othersGoOn,
		needsNothing, (*drill).freezeLeader,
	},
	{
		"cut",
		"nftables drops all packets between the leader and the other nodes. Platforms and Kafka can still reach " +
			"the leader. The nodes share the test's network namespace, and each has its own source address.",
		othersGoOn,
		needsFirewall, (*drill).cutLeader,
	},
	{
		"disk_slow",
		"A hook in the testnet's node process delays each sync of the leader's log and state by 200 ms.",
		"Payments are slow, and some are declined.",
		needsNothing, (*drill).slowDisk,
	},
	{
		"disk_stall",
		"The same hook as in `disk_slow` blocks every sync of the leader.",
		othersGoOn,
		needsNothing, (*drill).stallDisk,
	},
	{
		"disk_full",
		"A file fills the leader's disk until writes fail with ENOSPC. For the whole test, each node of this " +
			"region uses a tmpfs in the test's mount namespace.",
		othersGoOn,
		needsMounts, (*drill).fillDisk,
	},
	{
		"flip",
		"The leader is killed, and one byte of an entry in its log file is inverted.",
		"The node detects the corruption and repairs it from the other nodes.",
		needsNothing, (*drill).damageLog,
	},
	{
		"clock",
		"A hook in the testnet's node process sets the leader's clock 10 minutes ahead and later resets it. " +
			"Timers are not affected. The test then acknowledges the clock jump.",
		"Another node becomes the leader, and the affected node waits for an operator.",
		needsNothing, (*drill).jumpClock,
	},
	{
		"clock_step",
		"The leader's clock is set 20 seconds ahead, with the same hook as in `clock`. Only a comparison with " +
			"the other nodes' clocks reveals such a small jump.",
		othersGoOn,
		needsNothing, (*drill).stepClock,
	},
	{
		"kafka_kill",
		"The broker is killed with SIGKILL and restarted with its data.",
		busMends,
		needsNothing, (*drill).killBroker,
	},
	{
		"kafka_empty",
		"The broker is killed with SIGKILL and restarted without its data. The topics are recreated.",
		busMends,
		needsNothing, (*drill).emptyBroker,
	},
	{
		"kafka_topics",
		"The inboxes of the three regions are deleted and immediately recreated while the broker runs.",
		busMends,
		needsNothing, (*drill).renewTopics,
	},
	{
		"core_rest",
		"Shanghai's core system, the Java reference server, is paused with SIGSTOP.",
		coreMends,
		needsCores, (*drill).freezeCore,
	},
	{
		"core_sql",
		"A transaction locks Beijing's accounts in PostgreSQL.",
		coreMends,
		needsCores, (*drill).lockCore,
	},
}

// AllFaults stands for every name of FaultNames.
const AllFaults = "all"

// FaultNames are the faults that a drill can make.
func FaultNames() []string {
	var names []string
	for _, m := range methods {
		names = append(names, m.name)
	}
	return names
}

// PlanDrill draws the order of the named faults and their regions. A name that is repeated is a fault that is repeated.
func PlanDrill(seed uint64, names []string) ([]Step, error) {
	if slices.Equal(names, []string{AllFaults}) {
		names = FaultNames()
	}
	r := rand.New(rand.NewPCG(seed, 8)) //nolint:gosec // a plan that can be repeated
	regions := topology.Regions()
	var steps []Step
	for _, name := range names {
		i := slices.Index(FaultNames(), name)
		if i < 0 {
			return nil, bilingual.ChineseFirst.Errorf("no such fault; take %[2]s, or some of %[3]s",
				"--faults %q: 没有这种故障，可选", name, AllFaults, strings.Join(FaultNames(), ","))
		}
		steps = append(steps, Step{Fault: name, method: methods[i], Region: regions[r.IntN(len(regions))].Code})
	}
	r.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	return steps, nil
}

// listRegions returns the regions whose faults have a need, as topology.Plan has them.
func listRegions(steps []Step, n need) string {
	var codes []string
	for _, s := range steps {
		if s.method.need == n {
			codes = append(codes, s.Region)
		}
	}
	return strings.Join(codes, ",")
}

func hasNeed(steps []Step, n need) bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return s.method.need == n })
}
