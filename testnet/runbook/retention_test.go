//go:build integration && linux

package runbook_test

import (
	"strings"
)

const retentionPage = "operations/evidence.md"

// configureRetention sets Beijing's retention period, and gives it a second store. It precedes setUp.
func (f *federation) configureRetention() {
	f.t.Helper()
	f.run("", "mkdir second")
	offload := readSection(f.t, backupPage, "Keep old payment archives only in the stores").blocks(1)[0]
	f.write(coreFile, readFile(f.t, f.path(coreFile))+readSection(f.t, retentionPage, "Set the period").blocks(1)[0]+
		fill(f.t, offload, "/second/110000", f.path("second"), "/backup", f.path("backup")))
}

// deleteExpiredData has two officers order a deletion in Beijing. Nothing is old enough, so all of it stays.
func (f *federation) deleteExpiredData() {
	f.t.Helper()
	bj, steps := f.beijing, readSection(f.t, retentionPage, "Delete expired data").blocks(4)
	f.logIn(bj, "chen", "lin")
	f.run("", f.as("chen", bj.nodes[1], steps[0]), "Payment archives: none", "at most 0 of the [1-9]")
	if out, err := f.try("", f.as(operator, bj.nodes[0], steps[1])); err == nil || !strings.Contains(out, "Your role") {
		f.t.Fatalf("an operator's order: %v\n%s", err, out)
	}
	f.withApproval(bj, "chen", "lin", steps[1], steps[2])
	f.awaitDeletion()
}

// awaitDeletion waits until all nodes and both stores have applied the order. After a restore from a backup that is
// older than the order, only the second store has it.
func (f *federation) awaitDeletion() {
	f.t.Helper()
	status := f.as(operator, f.beijing.nodes[0], readSection(f.t, retentionPage, "Delete expired data").blocks(4)[3])
	f.retry("", status+"("+status+") | grep 'last order.*chen'")
	f.run("", status, "30 years", `bj3 +done`, `backup/110000 +done`, `second +done`)
}
