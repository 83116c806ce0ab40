//go:build integration && linux

package runbook_test

// This file runs the notes on grants_ending of docs/reference/alarms.md in Beijing.

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/client"
)

// continueDailyCheck: a batch job terminates everybody in PostgreSQL. That ends no grant. One
// payer revokes his wallet meanwhile, and operators return its money from suspense.
func (f *federation) continueDailyCheck() {
	t, bj := f.t, f.beijing
	var wallet string
	for i, number := range []string{
		"110101198101019012", "110101198101019020", "110101198101019039", "110101198101019047", "110101198101019055",
	} {
		wallet = f.addWalletPayer(20+i, person{number, "测试员", bj.code}, f.shanghai.payer)
	}
	f.awaitBalance(24, 4000)
	must(t, pgtest.Exec(t.Context(), f.database.Postgres, "UPDATE insured SET stas = '4'"))
	for _, patient := range []person{f.shanghai.payer, bj.child} {
		if p, err := f.send(f.shanghai, f.bill(f.shanghai, patient, "10.00", "auto")); err == nil && p.Captured != "0.00" {
			t.Fatalf("a terminated account has paid: %+v", p)
		}
	}
	f.passMidnight(f.today())

	page := readSection(t, "reference/alarms.md", "Payments and holds")
	as := func(command string) string { return f.as(operator, bj.nodes[0], command) }
	listed := f.retry("", "("+as(page.command("alarms list"))+" || true) | grep grants_ending")
	if out, err := f.try("", as("gateway status")); err == nil || !strings.Contains(out, "grants_ending") {
		t.Fatalf("the status does not fail: %v\n%s", err, out)
	}
	must(t, pgtest.Exec(t.Context(), f.database.Postgres, "UPDATE insured SET stas = '1' WHERE psn_no <> '24'"))
	id := regexp.MustCompile(`\d{4}-\d\d-\d\d/\d+`).FindString(listed)
	f.run("", as(fill(t, page.command("alarms resolve"), "DAY/COUNT", id)))

	var g client.Grant
	if must(t, f.call(bj, http.MethodGet, "/v1/grants/"+wallet, "", &g)); g.Status != client.GrantActive {
		t.Fatalf("the status has ended the wallet: %+v", g)
	}
	must(t, f.call(bj, http.MethodDelete, "/v1/grants/"+wallet+"?request_id="+f.newRequestID(), "", &g))
	payout := readSection(t, "operations/payments.md", "Pay out a suspense item").blocks(4)
	items := f.retry("", "("+as(payout[0])+"\n) | grep -E 'suspense .*open .*1,?000.00'")
	if strings.Count(items, " suspense ") != 1 {
		t.Fatalf("exactly one wallet must have ended:\n%s", items)
	}
	f.logIn(bj, secondOperator)
	must(t, pgtest.Exec(t.Context(), f.database.Postgres, "UPDATE insured SET stas = '1'"))
	f.awaitBalance(24, 4000)
	back := readSection(t, "operations/payments.md", "Return a suspense item")
	settle := fill(t, back.command("clearing settle"), "ITEM", wallet+"/v1/r")
	f.withApproval(bj, operator, secondOperator, settle, payout[3])
	f.awaitBalance(24, 5000)
	show := fill(t, back.command("clearing show"), "MONTH", id[:len("2006-01")])
	f.retry("", "("+as(show)+"\n) | grep -E 'suspense .*returned .*1,?000.00'")
	f.retry("", as("gateway status"))
}

// addWalletPayer insures a payer in Beijing, and returns a wallet of 1000.00 for a beneficiary.
func (f *federation) addWalletPayer(account int, payer, beneficiary person) string {
	f.t.Helper()
	must(f.t, pgtest.Exec(f.t.Context(), f.database.Postgres, fmt.Sprintf(
		insertInsured+"(%d, '%s', '%s', '310', '1', 5000, 5000, 5000)", account, payer.number, payer.name)))
	var commitment client.Commitment
	must(f.t, f.call(f.beijing, http.MethodGet, "/v1/commitment", "", &commitment))
	body := fmt.Sprintf(`{"request_id":%q,"relation":"sibling","channel":"portal","proofs":[],"valid_from":%q,"payer":%s,
		"beneficiary":%s,"consent":{"version":%q,"signature":"c2lnbmVk","digest":%q},"funding":"virtual_limit",
		"limit":"1000.00"}`,
		f.newRequestID(), f.today(), payer.json(), beneficiary.json(), commitment.Version, commitment.Digest)
	var g client.Grant
	await(f.t, "a wallet", func() error { return f.call(f.beijing, http.MethodPost, "/v1/grants", body, &g) })
	must(f.t, f.journal.AddGrant(f.beijing.code, g.GrantID, client.Person{IDNumber: payer.number}))
	return g.GrantID
}
