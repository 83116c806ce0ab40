//go:build integration && linux

package runbook_test

// This file resolves a person whom release 0.3.0 has stored twice, in Shanghai's embedded account store.

import "regexp"

// importTwoForms imports one travel permit with and without its renewal digits. The release takes them for two people.
func (f *federation) importTwoForms() {
	f.t.Helper()
	for _, row := range []string{"H7000000901,310,1,500.00", "H70000009,310,1,700.00"} {
		f.write("permit.csv", "name,id_type,id_number,scheme,status,balance\n何试卡,04,"+row+"\n")
		f.run("", f.as(operator, f.shanghai.nodes[0], "gateway people import permit.csv"))
	}
}

// resolveDuplicate closes the older form's account, which leaves the other one its money.
func (f *federation) resolveDuplicate() {
	f.t.Helper()
	r, page := f.shanghai, readSection(f.t, "reference/alarms.md", "Links, members and keys")
	f.logIn(r, secondOperator)
	list := f.as(operator, r.nodes[0], page.command("alarms list"))
	out := f.retry("", "{ "+list+" || true; } | grep person_duplicate")
	id := regexp.MustCompile(`n-\w+/n-\w+`).FindString(out)
	if id == "" {
		f.t.Fatalf("the alarm has no ID:\n%s", out)
	}
	f.write("close.csv", "number,kind,id_type,id_number,name,amount\nD-1,close,04,H7000000901,何试卡,\n")
	f.withApproval(r, operator, secondOperator, "gateway book post close.csv",
		"gateway acts approve ACT --digest DIGEST")
	f.run("", f.as(auditor, r.nodes[0], "gateway book export balances --out permits.csv; cat permits.csv"),
		"H7000000901,何试卡,310,4,0.00,", "H70000009,何试卡,310,1,700.00,")
	f.run("", f.as(operator, r.nodes[0],
		fill(f.t, page.command("alarms resolve"), " ID ", " "+id+" ", "TEXT", "closed")))
	f.run("", "! { "+list+" || true; } | grep person_duplicate")
}
