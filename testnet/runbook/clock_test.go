//go:build integration && linux

package runbook_test

import (
	"os/exec"
	"time"

	"gongji/testnet/runner"
)

const clockPage = "operations/nodes.md"

// repairWrongClocks: PostgreSQL and a peer hold back a region whose clocks are months ahead. An
// operator confirms the wrong time anyway. The status then fails, and the manual's repair loses no payment.
func (f *federation) repairWrongClocks() {
	t, bj, first := f.t, f.beijing, f.beijing.nodes[0]
	paid := f.pay(f.shanghai, f.bill(f.shanghai, bj.child, "30.00", "auto"), "captured")
	f.awaitCenter()
	f.backUp()
	awaitFailure := func(text string) {
		f.logIn(bj, operator)
		f.retry("", f.as(operator, first, "{ gateway status || true; } | grep -E 'FAIL +clock.*"+text+"'"))
	}

	f.killRegion(bj)
	stop := f.startWithWrongClocks(bj, 100*24*time.Hour)
	awaitFailure("its clock is ahead.*310000.*core")
	f.run("", fill(t, readSection(t, clockPage, "Confirm a clock").blocks(1)[0],
		"URL", first.admin, "cat session", "cat "+f.sessionFile(operator, first)))
	f.awaitReady(bj)
	f.logIn(bj, operator)
	stop()
	f.startBeijing()
	awaitFailure("time is in the future")

	repair := readSection(t, clockPage, "Repair a log time in the future").blocks(2)
	f.retry("", f.as(operator, first, repair[0]))
	f.killRegion(bj)
	for _, n := range bj.nodes {
		f.run(n.folder, repair[1])
	}
	f.startBeijing()
	f.awaitReady(bj)
	f.logIn(bj, operator, secondOperator, auditor, "chen", "lin")
	f.beginRecovery()
	f.finishRecovery()
	f.refund(f.shanghai, paid)
}

// startWithWrongClocks runs a region's nodes in the testnet's program, and returns a function that kills them.
func (f *federation) startWithWrongClocks(r *region, ahead time.Duration) func() {
	f.t.Helper()
	var running []*exec.Cmd
	stop := func() {
		for _, process := range running {
			_, _ = process.Process.Kill(), process.Wait()
		}
	}
	for _, n := range r.nodes {
		running = append(running, f.startDisturbed(n, runner.Disturbance{ClockAhead: ahead}))
	}
	return stop
}
