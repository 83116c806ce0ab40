//go:build integration && linux

package runbook_test

import (
	"path/filepath"
	"slices"
	"testing"
)

// TestUpgradeProcedures: one node of each region holds the effects version back. Shanghai finishes its
// upgrade. Beijing loses that node, and finishes without it. Two procedures that need a restart follow.
func TestUpgradeProcedures(t *testing.T) {
	f := newFederation(t)
	f.startTrialBroker()
	f.stopAtEnd()
	bj, sh := f.beijing, f.shanghai
	f.createRegions()
	f.configure(`\z`, f.page("upgrade.md", "Keep the option to roll back").blocks(1)[0], bj.nodes[2], sh.nodes[2])
	f.startNodes(slices.Concat(bj.nodes, sh.nodes)...)
	for _, r := range []*region{bj, sh} {
		f.retry("", "curl -s "+r.nodes[2].admin+"/metrics | grep '^consensus_commands_total [1-9]'")
		f.retry("", "curl -s "+r.nodes[0].admin+"/readyz | grep 'start "+r.nodes[2].id+" with'")
	}
	f.kill(filepath.Join(bj.nodes[2].folder, "gateway.pid"))
	bj.nodes = bj.nodes[:2]

	f.awaitEffects(sh, "<")
	f.configure(`^upgrade:.*\n`, "", sh.nodes[2])
	f.stopNodes(sh.nodes[2])
	f.startNodes(sh.nodes[2])
	f.awaitEffects(sh, "==")

	f.awaitEffects(bj, "<")
	f.configure(`\z`, f.page("upgrade.md", "A member is lost").command("without")+"\n", bj.nodes...)
	f.stopNodes(bj.nodes...)
	f.startNodes(bj.nodes...)
	f.awaitEffects(bj, "==")
	f.awaitReady(bj)
	f.awaitReady(sh)
	f.addPeople()
	n := f.prepareNode("bj4", 130)
	bj.nodes = append(bj.nodes, n)
	f.setMembers(bj.nodes...)
	f.startNodes(n)
	f.changeMembers(fill(f.t, f.page("nodes.md", "Replace a node").command("members replace"),
		"--fingerprint FINGERPRINT", "--peer "+n.peer()), n)
	f.configure(`^upgrade:.*\n`, "", bj.nodes...)
	f.grant(bj, "child", bj.child)
	f.verify("upgrading without a member")

	f.configure(`\z`, "notices: {allow_local: true}\n", bj.nodes...)
	f.isolatePair()
	f.skipRejectedNotice()
	f.verify("isolating a pair and repairing a webhook")
}

// awaitEffects waits until a comparison of a region's effects version with the newest known one is true.
func (f *federation) awaitEffects(r *region, comparison string) {
	f.t.Helper()
	f.retry("", "curl -s "+r.nodes[0].admin+`/metrics | awk '{v[$1] = $2} END {known = v["gongji_effects_version_known"]
		exit !(known && v["gongji_effects_version"] `+comparison+` known)}'`)
}
