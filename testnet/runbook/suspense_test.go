//go:build integration && linux

package runbook_test

import (
	"regexp"

	"gongji/adapters/postgres/pgtest"
)

// paySuspenseItem refunds a payment while the account of Beijing's payer is closed, and records the payout.
func (f *federation) paySuspenseItem() {
	f.t.Helper()
	bj := f.beijing
	setStatus := func(status string) {
		must(f.t, pgtest.Exec(f.t.Context(), f.database.Postgres,
			"UPDATE insured SET stas = '"+status+"' WHERE psn_no = '1'"))
	}
	p := f.pay(f.shanghai, f.bill(f.shanghai, bj.child, "33.00", "auto"), "captured")
	setStatus("4")
	f.refund(f.shanghai, p)
	setStatus("1")

	blocks := readSection(f.t, "operations/payments.md", "Pay out a suspense item").blocks(4)
	show := f.as(operator, bj.nodes[0], blocks[0])
	out := f.run("", show, `suspense .*open .*33\.00`)
	item := regexp.MustCompile(regexp.QuoteMeta(p.Legs[0].HoldID) + `/\d+`).FindString(out)
	f.run("", f.as(operator, bj.nodes[0], fill(f.t, blocks[1], "HOLD", p.Legs[0].HoldID)), p.PaymentID)
	settle := fill(f.t, blocks[2], "ITEM", item)
	f.withApproval(bj, operator, secondOperator, settle, blocks[3])
	if again, err := f.try("", f.as(operator, bj.nodes[0], settle)); err == nil ||
		!regexp.MustCompile("settled only once").MatchString(again) {
		f.t.Fatalf("a second payout: %v\n%s", err, again)
	}
}
