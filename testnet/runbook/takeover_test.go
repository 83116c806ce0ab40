//go:build integration && linux

package runbook_test

// This file runs docs/takeover.md in Beijing, whose core system is MariaDB.

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"

	"gongji/adapters/mysql/mysqltest"
	"gongji/gateway/client"
	"gongji/testnet/cores"
)

// importBindings takes over the old system's Excel 97 export, and returns the command that imports it.
func (f *federation) importBindings() string {
	f.t.Helper()
	r := f.beijing
	f.importPeople(f.shanghai, "张海燕,310105195112103577,390,1,,\n")
	// The check of the books begins with the balances after the release of the wallet.
	must(f.t, mysqltest.Exec(f.t.Context(), f.database.MySQL, insertInsured+`
		(11, '110105199412083943', '张国庆', '310', '1', 5000, 5000, 5000),
		(12, '110106199802027767', '刘晓东', '310', '1', 0, 300, 300), (13, '110106194807300563', '刘丽', '390', '1', 0, 0, 0);
		CREATE TABLE old_wallet (psn_no VARCHAR(30), remainder DECIMAL(16,2), released INT);
		INSERT INTO old_wallet VALUES (12, 300, 0)`))
	f.write("bindings.xls", readFile(f.t, filepath.Join("..", "..", "docs", "bindings.xls")))
	steps := readSection(f.t, "takeover.md", "Import the bindings").blocks(4)
	check, run := fill(f.t, steps[1], "2026-12-01", f.today()), fill(f.t, steps[2], "2026-12-01", f.today())

	f.run("", f.as(operator, r.nodes[1], "! "+check), "rows 4: .*has returned this money", "rejected.*: 1")
	for range 2 {
		must(f.t, mysqltest.Exec(f.t.Context(), f.database.MySQL, steps[0]))
	}
	f.run("", f.as(operator, r.nodes[1], check), "valid.*: 2", "ended.*: 1")
	f.run("", f.as(operator, r.nodes[1], "! "+fill(f.t, run, "rows=3", "rows=4")), "rows is 3, not 4")
	f.withApproval(r, operator, secondOperator, run, steps[3])
	f.run("", f.as(operator, r.nodes[1], run), "imported.*: 2, wallet_left 300.00", "ended.*: 1")
	return run
}

// payUnderImportedBindings checks the payments in the core system's own tables, and that a second import changes
// nothing. The first binding has used 750.00 of its 1,000.00 before this month, and 150.00 in it.
func (f *federation) payUnderImportedBindings(run string) {
	f.t.Helper()
	r := f.beijing
	mother, grandmother := person{"310105195112103577", "张海燕", f.shanghai.code}, person{"110106194807300563", "刘丽", r.code}
	partly := func(bill string) string { return strings.Replace(bill, "{", `{"allow_partial":true,`, 1) }
	if p := f.pay(f.shanghai, partly(f.bill(f.shanghai, mother, "400.00", "auto")), "captured"); p.Captured != "100.00" ||
		p.Legs[0].LimitedBy != "grant_annual_limit" {
		f.t.Errorf("want 100.00, limited by the year's spending: %+v", p)
	}
	wallet := f.pay(f.shanghai, f.bill(f.shanghai, grandmother, "120.00", "auto"), "captured").Legs[0].GrantID

	export := readSection(f.t, "takeover.md", "Export the grants").blocks(1)[0]
	f.run("", f.as(auditor, r.nodes[0], export+"mv grants.csv before.csv"), "wallet_left=180.00")
	f.run("", f.as(operator, r.nodes[2], run), "unchanged.*: 2", "ended.*: 1")
	f.run("", f.as(auditor, r.nodes[0], export+"cmp grants.csv before.csv"))
	f.run("", f.as(operator, r.nodes[2], "gateway grants import grants.csv --dry-run"), "unchanged.*: 3")

	var g client.Grant
	must(f.t, f.call(r, http.MethodGet, "/v1/grants/"+wallet, "", &g))
	if g.LimitLeft != "180.00" || g.ConsentReference != "GJ2025000342" {
		f.t.Errorf("the imported wallet is %+v", g)
	}
	f.awaitImportedBalances("4900.00,0.00") // The adapter takes held money out of the account.
	f.correctBindings(g)
	must(f.t, f.call(r, http.MethodDelete, "/v1/grants/"+wallet+"?request_id="+f.newRequestID(), "", &g))
	f.awaitImportedBalances("4900.00,180.00")
	f.run("", f.as(operator, r.nodes[2], run), "unchanged.*: 1", "ended.*: 2")
	f.awaitImportedBalances("4900.00,180.00")
}

// correctBindings exports the wallet's row with the guide's query. Its remainder was 250.00, and 120.00 are spent.
func (f *federation) correctBindings(g client.Grant) {
	f.t.Helper()
	r := f.beijing
	must(f.t, mysqltest.Exec(f.t.Context(), f.database.MySQL, `CREATE TABLE old_binding (id BIGINT, consent_no TEXT,
		payer_name TEXT, payer_certno TEXT, user_name TEXT, user_certno TEXT, user_admdvs TEXT, relation TEXT,
		begin_time DATETIME, deleted INT, remainder DECIMAL(16,2), used DECIMAL(16,2));
		INSERT INTO old_binding VALUES (1, 'GJ2025000342', '刘晓东', '110106199802027767', '刘丽', '110106194807300563',
		'110000', '`+g.Relation+`', '`+g.ValidFrom+` 08:30:00', 0, 250, 40)`))
	f.write("export.sql", readSection(f.t, "takeover.md", "Columns").blocks(1)[0])
	f.run("",
		"mariadb --no-defaults -u root -S core/db.sock --default-character-set=utf8mb4 region <export.sql >final.tsv")
	steps := readSection(f.t, "takeover.md", "Correct an import").blocks(2)
	check, run := fill(f.t, steps[0], "2026-12-01", f.today()), fill(f.t, steps[1], "2026-12-01", f.today())
	const change = "wallet_left 300.00 → 250.00"
	f.run("", f.as(operator, r.nodes[1], "! "+fill(f.t, check, "final.tsv", "grants.csv")), "export of the gateway")
	f.run("", f.as(operator, r.nodes[1], "! "+fill(f.t, check, " --dry-run", "")), "add --reason")
	f.run("", f.as(operator, r.nodes[1], check), change)
	f.withApproval(r, operator, secondOperator, run,
		"gateway acts show ACT > shown\ngateway acts approve ACT --digest DIGEST")
	f.run("", "cat shown", "GJ2025000342: .*"+change, "too early")
	for _, want := range []string{"corrected.*: 1", "unchanged.*: 1"} {
		f.run("", f.as(operator, r.nodes[1], run), want)
		f.awaitImportedBalances("4900.00,50.00")
	}
	if must(f.t, f.call(r, http.MethodGet, "/v1/grants/"+g.GrantID, "", &g)); g.LimitLeft != "130.00" {
		f.t.Errorf("the corrected wallet is %+v", g)
	}
	f.run("", f.as(operator, r.nodes[0], "! gateway alarms list"), "correction_incomplete") // The file has one row.
	f.resolveAlarms()
}

func (f *federation) awaitImportedBalances(want string) {
	f.t.Helper()
	db, err := cores.OpenDatabase(f.database)
	must(f.t, err)
	defer func() { _ = db.Close() }()
	await(f.t, "the balances "+want, func() error {
		var got string
		err = db.QueryRowContext(f.t.Context(),
			"SELECT GROUP_CONCAT(balc ORDER BY psn_no) FROM insured WHERE psn_no IN (11, 12)").Scan(&got)
		if err == nil && got != want {
			err = fmt.Errorf("the balances are %s", got)
		}
		return err
	})
}
