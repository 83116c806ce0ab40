//go:build integration && linux

package runbook_test

// This file gives the core systems their opening balances, and upgrades a region whose queries lack them.

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// insertInsured fills the manual's table, and the column that the check of the books needs.
const insertInsured = "INSERT INTO insured (psn_no, certno, psn_name, insutype, stas, balc, opened, year_balc) VALUES "

// withSample puts a payer who has 5000.00 into the guide's region.yaml.
func withSample(t *testing.T, regionFile string, payer person) string {
	t.Helper()
	return fill(t, regionFile, "110105198506140019", payer.number, "刘洋", payer.name)
}

// carryOver begins a year in a core system, if the region has one.
func (c *country) carryOver(system topology.SessionCore, year int) {
	c.t.Helper()
	if system.Book != nil {
		c.run("", fmt.Sprintf(`python3 -c 'import sqlite3; sqlite3.connect("%s/core.db", isolation_level=None).execute(`+
			`"UPDATE accounts SET year = %d, opening = balance, credited = 0")'`, system.Book[len(system.Book)-1], year))
	}
	if system.Connection() == "" {
		return
	}
	db, err := cores.OpenDatabase(system)
	must(c.t, err)
	defer func() { _ = db.Close() }()
	_, err = db.ExecContext(c.t.Context(), fmt.Sprint("UPDATE insured SET year_balc = balc, balc_year = ", year))
	must(c.t, err)
}

// TestUpgradeWithoutOpeningBalances: the release sets Beijing up with the queries of its own guide, and a
// wide key. One check beside a running node names both. The nodes are upgraded anyway, and every bill is paid.
func TestUpgradeWithoutOpeningBalances(t *testing.T) {
	const columns, failure = "AS opening, balc_year AS year", `FAIL +opening`
	f := newFederation(t)
	f.isLax = true
	self, err := os.Executable()
	must(t, err)
	f.run("", "mkfifo input; ln -s "+self+" gateway")
	f.server = fmt.Sprintf("%s=%s %s=%s %[4]s/gateway <> %[4]s/input", testnetEnv, programs.Release(t), clockEnv, f.dir)
	f.startTrialBroker()
	f.connectPostgres()
	f.write(coreFile, fill(t, readFile(t, f.path(coreFile)), columns, "AS unused"))
	f.setUp()
	f.server = "gateway"

	bj, first := f.beijing, f.beijing.nodes[0]
	f.checkBesideRelease()
	for _, wrong := range []string{"* 0", "/ 100", "* 100"} { // The check finds these before a node uses the query.
		edited := fill(t, readFile(t, f.path(first.folder, "gateway.yaml")), "AS unused", wrong+" "+columns)
		f.write(filepath.Join(first.folder, "edited.yaml"), edited)
		f.run(first.folder, expectFailure("gateway check --config edited.yaml"), `FAIL +opening +most opening balances`)
	}
	edited := fill(t, readFile(t, f.path(first.folder, "gateway.yaml")), "AS unused", columns)
	f.write(filepath.Join(first.folder, "edited.yaml"), edited)
	f.run(first.folder, expectFailure("gateway check --config edited.yaml")+" && ! grep -E ' opening ' said.txt")
	restartAndPay := func() {
		for _, n := range bj.nodes {
			f.whileStopped(n, "")
			f.retry(f.shanghai.nodes[0].folder, "gateway status --lang en | grep -E 'ok +link +reachable'")
			f.pay(f.shanghai, f.bill(f.shanghai, bj.child, "1.00", "auto"), "captured")
		}
	}
	restartAndPay()
	f.retry(first.folder, expectFailure("gateway status")+" && grep -q 'upgrade finishes when' said.txt", failure)

	f.configure("AS unused", columns, bj.nodes...)
	restartAndPay()
	f.awaitEffects(bj)
	f.retry(first.folder, expectFailure("gateway status")+" && ! grep opening said.txt")
}

func expectFailure(command string) string {
	return "! " + command + " --lang en > said.txt && cat said.txt"
}

// wideKey is a section of gateway.yaml. Its public key is the curve's base point.
const wideKey = `platforms:
  - key_id: unimported
    platform: kiosk
    public: BDLEriwfGYEZX5kERmo5yZSP4wu/8mYL4XFaRYkzTHTHvDc2ovT2d5xZvc7ja2khU9Cph3zGKkdAAt8y5SE58KA=
    roles: [payments, grants]
    institutions: [all]
`

// checkBesideRelease adds further things that are due. The check names all, and follows the rules in force.
func (f *federation) checkBesideRelease() {
	f.t.Helper()
	sh := f.shanghai // Its check has failed in setUp, because of a premium without its year.
	f.run("", "gateway rules show 310000 | sed 's/^effective_from:.*/effective_from: "+f.findLastingDay()+"/' > year.yaml")
	f.importAs(sh, sh.nodes[0], "gateway rules apply year.yaml")
	f.run(sh.nodes[2].folder, "gateway check --lang en", `warn +upgrade`)

	staff := f.page("operators.md", "Add, lock and remove operators")
	f.do("lin", fill(f.t, staff.command("operators lock"), "NAME", secondOperator))
	folder := f.beijing.nodes[0].folder
	others := regexp.MustCompile(`(?m)^(rules_file|platforms):.*\n( .*\n)*`).
		ReplaceAllString(readFile(f.t, f.path(folder, "gateway.yaml")), "")
	f.write(filepath.Join(folder, "edited.yaml"), others+wideKey+"rules_file: deleted.yaml\n")
	f.run(folder, expectFailure("gateway check --config edited.yaml"), `FAIL +opening`, `FAIL +safe`, `(ok|warn) +rules`,
		`FAIL +staff .*two operators`, `FAIL +platforms .*any institution`, `FAIL +platforms .*configuration.*unimported`)
	f.byOfficers(fill(f.t, staff.command("operators unlock"), "NAME", secondOperator))
	f.logIn(f.beijing, secondOperator)
}
