//go:build integration && linux

package runbook_test

// This file connects a region to MariaDB, and later moves it to another core system.

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/adapters/mysql/mysqltest"
	"gongji/testnet/cores"
)

// TestMySQLGuide runs the commands of docs/core-sql.md in an empty folder, and gives the result to
// Beijing's nodes. Then it imports an old system's bindings, and changes the core system. After each procedure it
// changes every leader, and pays between the regions.
func TestMySQLGuide(t *testing.T) {
	f := newFederation(t)
	f.startTrialBroker()
	f.followMySQLGuide()
	f.setUp()
	importAgain := f.importBindings()
	f.verify("connecting MariaDB, and importing bindings")
	f.payUnderImportedBindings(importAgain)
	f.changePassword()
	f.verify("changing the database password")
	f.changeCore()
}

// followMySQLGuide leaves the guide's server running, and adds Beijing's family to its table. The replacements
// are pairs of old and new text.
func (f *federation) followMySQLGuide(replacements ...string) {
	f.t.Helper()
	script := strings.Join(readSection(f.t, "core-sql.md", "Try MariaDB").blocks(4), "")
	f.write(filepath.Join("core", "output"), "")
	f.t.Cleanup(func() { f.kill(filepath.Join("core", "db.pid")) })
	_, err := f.try("core", "exec > output 2>&1\n"+fill(f.t, fill(f.t, script, replacements...), "gongji=$HOME/gongji", "",
		"server=$!", "server=$!; echo $server > db.pid", "kill $server", ""))
	out := readFile(f.t, f.path("core", "output"))
	if err != nil || !regexp.MustCompile(`(?s)\nconforms: it can be connected.*\n50\.00\n$`).MatchString(out) {
		f.t.Fatalf("%v\n%s", err, out)
	}
	f.database.MySQL = "root@unix(" + f.path("core", "db.sock") + ")/region"
	payer, child := f.beijing.payer, f.beijing.child
	// The check of the books needs the first balance. A production system has no traces of gateway core check.
	must(f.t, mysqltest.Exec(f.t.Context(), f.database.MySQL, fmt.Sprintf(`DELETE FROM flow; DELETE FROM insured;
		ALTER TABLE insured ADD opened DECIMAL(16,2); `+insertInsured+`
		(1, '%s', '%s', '310', '1', 5000, 5000, 5000), (2, '%s', '%s', '390', '1', 0, 0, 0)`,
		payer.number, payer.name, child.number, child.name)))
	f.recreateGatewayTables()
}

func (f *federation) recreateGatewayTables() {
	f.t.Helper()
	must(f.t, mysqltest.Exec(f.t.Context(), f.database.MySQL, "DROP DATABASE gongji"))
	f.run("core", readSection(f.t, "core-sql.md", "Try MariaDB").command("core migrate"))
}

func (f *federation) readPayerBalance() int64 { return f.readBalance(1) }

func (f *federation) readBalance(person int) int64 {
	f.t.Helper()
	db, err := cores.OpenDatabase(f.database)
	must(f.t, err)
	defer func() { _ = db.Close() }()
	var fen int64
	query := fmt.Sprintf("SELECT FLOOR(balc * 100) FROM insured WHERE psn_no = '%d'", person)
	must(f.t, db.QueryRowContext(f.t.Context(), query).Scan(&fen))
	return fen
}

// changeCore gives Beijing a database with the same accounts but without the gateway's rows. The nodes reject it until
// new_core is set.
func (f *federation) changeCore() {
	f.t.Helper()
	page, first := readSection(f.t, "connect.md", "Change the core system"), f.beijing.nodes[0]
	f.retry("", f.as(operator, first, page.command("pause begin")))
	must(f.t, mysqltest.Exec(f.t.Context(), f.database.MySQL, page.command("SELECT ref")))
	before := f.readPayerBalance()
	f.killRegion(f.beijing)
	f.recreateGatewayTables()
	f.startBeijing()
	f.logIn(f.beijing, operator)
	status := f.as(operator, first, "{ "+page.command("gateway status")+" || true; } | grep -E ") // the pause fails it
	f.retry("", status+"'FAIL +core .*set new_core'")

	f.killRegion(f.beijing)
	for _, n := range f.beijing.nodes {
		file := filepath.Join(n.folder, "gateway.yaml")
		setting := fill(f.t, page.command("new_core:"), "2026-12-01", f.findLastingDay())
		f.write(file, readFile(f.t, f.path(file))+setting+"\n")
	}
	f.startBeijing()
	f.awaitReady(f.beijing)
	f.logIn(f.beijing, operator, secondOperator)
	f.retry("", status+"'ok +core'")
	f.withApproval(f.beijing, operator, secondOperator, page.command("pause reopen"),
		"gateway acts approve ACT --digest DIGEST")
	f.changeLeader(f.beijing)
	f.awaitLinks(f.beijing)
	f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "0.01", "auto"), "captured")
	if taken := before - f.readPayerBalance(); taken != 1 {
		f.t.Errorf("%d fen were taken, want 1", taken)
	}
}
