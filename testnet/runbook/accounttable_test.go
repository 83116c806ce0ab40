//go:build integration && linux

package runbook_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/client"
)

// TestPostgresProcedures runs the procedures for wrong clocks, a changed account table
// and the daily check, with Beijing's accounts in PostgreSQL.
func TestPostgresProcedures(t *testing.T) {
	f := newFederation(t)
	f.startTrialBroker()
	f.connectPostgres()
	f.setUp()
	f.runProcedures([]procedure{
		{"wrong clocks at the start", (*federation).repairWrongClocks},
		{"changed account table", (*federation).changeAccountTable},
		{"daily check waits for operators", (*federation).continueDailyCheck}, // Its nodes end with it.
	})
}

// changeAccountTable: the agency reloads its table in PostgreSQL with other keys, garbles the names, and
// freezes the balances.
func (f *federation) changeAccountTable() {
	t := f.t
	change := func(sql string) { must(t, pgtest.Exec(t.Context(), f.database.Postgres, sql)) }
	sibling := person{"310101195001010030", "林老", f.shanghai.code}
	f.importPeople(f.shanghai, sibling.name+","+sibling.number+",390,1,,\n")
	var wallet string
	for i, end := range []string{"015", "023", "031", "04X", "058", "066", "074"} {
		name := "测试" + string([]rune("甲乙丙丁戊己庚")[i])
		wallet = f.addWalletPayer(10+i, person{"110101198001019" + end, name, f.beijing.code}, sibling)
	}
	f.awaitBalance(16, 4000)

	const swap = `UPDATE insured SET psn_no = '99' WHERE psn_no = '16';
		UPDATE insured SET psn_no = '16' WHERE psn_no = '15'; UPDATE insured SET psn_no = '15' WHERE psn_no = '99'`
	change("ALTER TABLE flow DROP CONSTRAINT flow_psn_no_fkey; " + swap)
	must(t, f.call(f.beijing, http.MethodDelete, "/v1/grants/"+wallet+"?request_id=revocation", "", new(client.Grant)))
	f.awaitBalance(15, 5000)
	f.awaitBalance(16, 4000)
	change(swap + "; UPDATE flow SET psn_no = '16' WHERE psn_no = '15' AND kind = 'back release'")

	change("UPDATE insured SET psn_name = psn_name || '?'")
	f.awaitCoreFailure("only by other names")
	change("UPDATE insured SET psn_name = rtrim(psn_name, '?')")
	f.awaitLinks(f.beijing)

	change("ALTER TABLE insured ADD CONSTRAINT frozen CHECK (balc < 0) NOT VALID")
	for _, patient := range []person{f.beijing.child, sibling} {
		if p, err := f.send(f.shanghai, f.bill(f.shanghai, patient, "10.00", "auto")); err != nil || p.Captured != "0.00" {
			t.Fatalf("%+v, %v", p, err)
		}
	}
	f.awaitCoreFailure("failed to place the last holds")
	change("ALTER TABLE insured DROP CONSTRAINT frozen")
	f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "10.00", "auto"), "captured")
}

func (f *federation) awaitBalance(account, yuan int) {
	f.t.Helper()
	await(f.t, "a balance", func() error {
		if got := f.queryCore("SELECT balc::int FROM insured WHERE psn_no = $1", strconv.Itoa(account)); got != yuan {
			return fmt.Errorf("account %d has %d, want %d", account, got, yuan)
		}
		return nil
	})
}

// awaitCoreFailure waits until gateway status fails with a cause, whichever node of Beijing it asks.
func (f *federation) awaitCoreFailure(cause string) {
	f.t.Helper()
	for _, n := range f.beijing.nodes {
		await(f.t, "a failing status", func() error {
			if out, err := f.try("", f.as(operator, n, "gateway status")); err == nil ||
				!strings.Contains(out, cause) {
				return fmt.Errorf("no failure with %q:\n%s", cause, out)
			}
			return nil
		})
	}
}
