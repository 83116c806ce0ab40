//go:build integration && linux

package runbook_test

// This file runs the procedures for a node whose state is not the region's.

import (
	"fmt"
	"strings"

	"gongji/testnet/runner"
)

// investigateDivergence finds the payment that a stopped node has recorded wrongly, and replaces that node.
func (f *federation) investigateDivergence() {
	page := readSection(f.t, "reference/alarms.md", "Recovery after a restore")
	r, odd := f.beijing, f.beijing.nodes[2]
	f.stopNodes(odd)
	f.awaitOutput(operator, "gateway status", `ok +link`)
	// The regular comparison must not stop the node again before the test has read its audit.
	for f.status(r.nodes[0]).Log.AppliedIndex%256 > 64 {
		for range 4 {
			f.pay(r, f.bill(r, f.shanghai.child, "0.01", "auto"), "captured")
		}
	}
	paid := f.pay(r, strings.ReplaceAll(f.bill(r, f.shanghai.child, "1.00", "auto"), "request-", "flipped-"), "captured")
	memory := runner.Disturbance{FlipWord: "flipped-"}
	faulty := f.startDisturbed(odd, memory)
	f.awaitReady(r)
	await(f.t, "the node does not stop", func() error {
		_, err := f.try(odd.folder, "grep -E 'at index [0-9]+: bj3 has' gateway.log")
		for _, n := range r.nodes[:2] { // A new leader compares its state at once. The hand-over itself may fail.
			if err != nil {
				_, _ = f.try("", f.as(operator, n, "gateway leadership hand-over --to bj3 --reason test"))
			}
		}
		return err
	})
	f.awaitOutput(operator, "gateway status", "FAIL.*"+page.command("node_diverged"))

	if faulty.Wait() == nil {
		f.t.Error("the node has exited without an error")
	}
	f.run(odd.folder, "cp -a data saved")
	for _, n := range r.nodes[:2] {
		f.stopNodes(n)
		f.run(n.folder, "cp -a data saved")
		f.startNodes(n)
		f.awaitResponse("", n, "/readyz", isOK)
	}
	faulty = f.startDisturbed(odd, memory)
	var fetch strings.Builder
	for _, n := range r.nodes {
		for _, what := range []string{"digest", "audit"} {
			fmt.Fprintf(&fetch, "curl -s --fail --cacert ca.crt -H \"Authorization: Bearer $(cat %s)\" -o %s.%s %s\n",
				f.sessionFile(auditor, n), n.id, what, fill(f.t, page.command("/v1/"+what), "GET ", n.admin))
		}
	}
	// A node keeps earlier digests only in memory, so restarted nodes can list different ones. All have the newest.
	f.retry("", fetch.String()+`for n in bj1 bj2 bj3; do
			python3 -c 'import json; d = json.load(open(0)); print(d["applied"], d["digests"][str(d["applied"])])' \
				<$n.digest >$n.newest
		done
		cmp bj1.newest bj2.newest
		{ diff bj1.audit bj3.audit || true; } | grep '^>.*glipped-' | grep `+paid.PaymentID+`
		! cmp bj1.newest bj3.newest`)
	f.run("", "grep "+paid.PaymentID+" bj1.audit", "flipped-") // The hospital's record agrees with the majority.

	_, _ = faulty.Process.Kill(), faulty.Wait()
	f.whileStopped(odd, "rm -r data; mkdir data; cp -a ../bj1/data/{evidence,audit} data")
	f.resolveAlarms()
}

// removeForeignFolder starts a node with the folder "earlier", which is from before the region's fresh start.
func (f *federation) removeForeignFolder() {
	page, n := f.page("recovery.md", "A node has another cluster's folder"), f.beijing.nodes[2]
	f.stopNodes(n)
	f.run(n.folder, "rm -r data; mv earlier data")
	f.startNodes(n)
	f.awaitOutput(operator, page.command("gateway status"), "FAIL.*another history: "+n.id)
	f.awaitText(n, "/readyz", "another history")
	f.whileStopped(n, "mv data earlier")
}
