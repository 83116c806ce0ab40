//go:build integration && linux

package runbook_test

// This file runs the procedures that change pairs and members.

import (
	"regexp"
	"strings"
	"testing"
)

const directoryPage = "operations/directory.md"

// TestMemberProcedures runs the procedures for clearing, root keys, external CAs and
// apps, with Beijing's accounts in an HTTP core system.
func TestMemberProcedures(t *testing.T) {
	f := newFederation(t)
	f.startTrialBroker()
	f.connectHTTP()
	f.setUp()
	f.runProcedures([]procedure{
		{"clearing", func(f *federation) { f.nameAgent(); f.matchUnderDualControl() }},
		{"root keys", (*federation).repairThreshold},
		{"national convention", (*federation).acceptNationalApp},
		{"front", (*federation).changeOverToFront},
		{"external CA", func(f *federation) { f.addRegionByFiles("gateway", "") }},
		{"renewal of the directory", (*federation).renewDirectory},
		{"root holder", (*federation).replaceRootHolder},
	})
}

// inRegions runs a script in the first node's folder of each region, until it succeeds.
func (f *federation) inRegions(script string) {
	f.t.Helper()
	for _, r := range f.regions {
		f.retry(r.nodes[0].folder, script)
	}
}

// repairThreshold creates another authority as the page does. It then gives a node the threshold that it lacks.
func (f *federation) repairThreshold() {
	page, n := f.page("directory.md", "Root keys"), f.beijing.nodes[0]
	f.run("", readRootsAloud("mkdir other; cd other\nfor who in wang li zhao; do "+
		fill(f.t, page.command("office key"), "wang", "$who")+" --kek-file $who.kek; done\n"+
		page.command("office init")+" --kek-file authority.kek\ncat office/roots.yaml"), "threshold: 2")
	f.configure(`^ +threshold:.*\n`, "", n)
	f.whileStopped(n, page.command("gateway check")+" | grep 'warn .*roots'")
	f.awaitOutput(operator, page.command("gateway status"), "warn +roots")
	threshold := f.run("", "grep ^threshold: office/roots.yaml")
	f.addSettings("directory:\n  "+threshold, n)
	f.whileStopped(n, page.command("gateway check")+" | grep 'ok .*roots'")
}

// addRegionByFiles lists Fuzhou in the directory without the commands of gateway office. Fuzhou starts no node.
// The program makes the offer and adds it with the given flags.
func (f *federation) addRegionByFiles(program, flags string) {
	page := f.page("directory.md", "Use an external CA")
	f.run("", "gateway keys init --keys keys --kek-file kek; cp office/directory.json live.json; cp office/roots.yaml .")
	f.run("", `gateway cert csr --keys keys --kek-file kek --region 350100 --organization 福州市医疗保障局 --out region.csr
		gateway cert issue --ca office/authority.pem --keys authority --kek-file authority.kek --region 350100 --out . \
			region.csr`)
	prepare, _, _ := strings.Cut(page.blocks(1)[0], "gateway directory sign")
	prepare = fill(f.t, prepare, "gateway directory offer", program+" directory offer",
		"gateway directory add-region", program+" directory add-region "+flags)
	f.run("", page.command("root.kek)")+"\n"+prepare)
	sign := page.command("directory sign")
	f.run("", fill(f.t, sign, "root --kek-file root", "wang --kek-file wang")+"\n"+
		fill(f.t, sign, "next.json", "signed.json", "root --kek-file root", "li --kek-file li"))
	f.run("", fill(f.t, page.command("directory publish"), "--brokers kafka-1.example:9093", "$kafka")+
		"\ncp live.json office/directory.json")
	f.awaitVersion()
}

func (f *federation) renewDirectory() {
	blocks := f.page("directory.md", "Renew the directory").blocks(2)
	f.run("", blocks[1]+blocks[0], `reports read: \d+`, `version \d+ is published`, "ok +directory")
	f.awaitVersion()
}

// replaceRootHolder replaces a holder who has signed all versions so far, and then publishes one that the configured
// roots have not signed. A backup and evidence from before must verify with the old roots and with the new ones.
func (f *federation) replaceRootHolder() {
	n := f.beijing.nodes[0]
	id := f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "1.00", "auto"), "captured").PaymentID
	f.curlAs(auditor, n, fill(f.t, f.page("evidence.md", "Export a bundle").command("curl"), "p-310000-…", id))
	f.run(n.folder, "gateway backup --now --config gateway.yaml --out ../../old-backup")
	replace := readRootsAloud(f.page("directory.md", "Replace a root key holder").blocks(1)[0])
	f.run("", "cp office/roots.yaml old-roots.yaml\n"+replace, "ROOT KEYS CHANGE", `version \d+ is published`)
	f.run("", `gateway office renew --keys authority --kek-file authority.kek
		for who in sun wang; do gateway office sign --keys $who --kek-file $who.kek; done
		gateway office publish $kafka --without-old-roots`)
	f.awaitVersion()
	f.whileStopped(n, "gateway check | grep 'ok .*roots.*2 of 3'")

	roots := regexp.MustCompile(`id: "?(sign-[\w-]+)"?,?\s+public: "?([\w+/]{87}=)`)
	old := roots.FindAllStringSubmatch(readFile(f.t, f.path("old-roots.yaml")), -1)[1]
	added := roots.FindStringSubmatch(readFile(f.t, f.path("sun.root")))
	config := readFile(f.t, f.path(n.folder, "gateway.yaml"))
	f.write(n.folder+"/new-roots.yaml", fill(f.t, config, old[1], added[1], old[2], added[2]))
	for _, file := range []string{"gateway.yaml", "new-roots.yaml"} {
		out := f.run(n.folder, "gateway backup verify --from ../../old-backup --config "+file)
		if strings.Contains(out, "warning") {
			f.t.Errorf("with %s: %s", file, out)
		}
	}
	verify := f.withTrust("gateway evidence verify bundle.json")
	f.run("", verify+"\n"+fill(f.t, verify, f.path("office", "roots.yaml"), "old-roots.yaml"), id)
}

// closeAndReopenPair closes a pair that has no entry, and reopens it.
func (f *federation) closeAndReopenPair() {
	f.t.Helper()
	blocks := readSection(f.t, directoryPage, "Close and reopen a pair").blocks(2)
	f.run("", blocks[0], `pair 110000-310000 CLOSES`)
	f.awaitVersion()
	f.run("", blocks[1], `no longer need an entry \(1\)`, `pair entries: 0`)
	f.awaitVersion()
}
