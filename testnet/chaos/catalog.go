package chaos

// This file lists the faults of a drill, and plans one.

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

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
	othersGoOn = "another node leads; the node comes back by itself"
	busMends   = "payments between regions wait or are declined; the links go on by themselves"
	coreMends  = "payments that need it wait or are declined; the region goes on by itself"
)

var methods = []method{
	{"kill", "SIGKILL to a leader, which is started again afterwards", othersGoOn, needsNothing, (*drill).killLeader},
	{
		"kill_region", "SIGKILL to all nodes of a region", "the region comes back with all that it has answered",
		needsNothing, (*drill).killRegion,
	},
	{
		"lose_site", "SIGKILL to both nodes of the leader's site. For the whole run that region has five nodes in " +
			"three sites",
		"a node of another site leads; nothing is lost", needsSites, (*drill).loseSite,
	},
	{
		"lose_region", "SIGKILL to all nodes of a region, whose data folders are then deleted. `gateway restore` fills " +
			"them from the continuous backup, and `gateway recovery begin`, `show` and `finish` reopen the region",
		"every captured payment is rebuilt; the other regions' operators have nothing to do", needsBackup,
		(*drill).loseRegion,
	},
	{"freeze", "SIGSTOP to a leader, then SIGCONT", othersGoOn, needsNothing, (*drill).freezeLeader},
	{
		"cut", "nftables drops all packets between a leader and its peers; platforms and Kafka still reach it. The nodes " +
			"share the run's network namespace, each with a source address of its own",
		othersGoOn, needsFirewall, (*drill).cutLeader,
	},
	{
		"disk_slow", "a hook in the testnet's node process delays each sync of a leader's log and state by 200 ms",
		"payments are slow, and some are declined", needsNothing, (*drill).slowDisk,
	},
	{"disk_stall", "the hook of `disk_slow` lets no sync of a leader end", othersGoOn, needsNothing, (*drill).stallDisk},
	{
		"disk_full", "a file fills a leader's disk until ENOSPC. For the whole run each node of that region has a tmpfs, " +
			"in the run's mount namespace",
		othersGoOn, needsMounts, (*drill).fillDisk,
	},
	{
		"flip", "a leader is killed, and one byte of an entry in its log file is inverted",
		"the node finds the damage, and mends it from the others", needsNothing, (*drill).damageLog,
	},
	{
		"clock", "a hook in the testnet's node process puts a leader's clock 10 minutes ahead (its timers stay right), " +
			"then back; the run acknowledges the jump",
		"another node leads; the node waits for an operator", needsNothing, (*drill).jumpClock,
	},
	{
		"clock_step", "as `clock`, by 20 seconds, which only the other nodes' clocks reveal", othersGoOn, needsNothing,
		(*drill).stepClock,
	},
	{"kafka_kill", "SIGKILL to the broker, which starts again on its files", busMends, needsNothing, (*drill).killBroker},
	{
		"kafka_empty", "SIGKILL to the broker, which starts again without its files; the topics are made again", busMends,
		needsNothing, (*drill).emptyBroker,
	},
	{
		"kafka_topics", "the six topics between the regions are deleted and at once made anew, on the running broker",
		busMends, needsNothing, (*drill).renewTopics,
	},
	{
		"core_rest", "SIGSTOP to Shanghai's core system, the Java reference server", coreMends, needsCores,
		(*drill).freezeCore,
	},
	{"core_sql", "a transaction locks Beijing's accounts in PostgreSQL", coreMends, needsCores, (*drill).lockCore},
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
			return nil, fmt.Errorf("--faults %q: 没有这种故障，可选 / no such fault; take %s, or some of %s",
				name, AllFaults, strings.Join(FaultNames(), ","))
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
