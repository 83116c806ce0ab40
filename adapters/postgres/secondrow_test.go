//go:build integration

package postgres_test

import (
	"testing"

	"gongji/adapters"
	"gongji/adapters/postgres"
)

// withSecondEmployer makes a region whose table has one row for each person and employer. No key ever changes.
func withSecondEmployer(t *testing.T, atCapture bool, current string) (*region, *postgres.Core) {
	t.Helper()
	r, s := newRegion(t), namedStatements()
	execSQL(t, r.conn, "alter table insured drop constraint insured_certno_key, alter balc drop not null")
	s.AtCapture = atCapture
	s.Account += current
	return r, r.openCore(t, s)
}

const secondEmployersRow = "insert into insured select 4, certno, psn_name, '310', '1', "

// TestCaptureAfterANewEmployer: the held money is still in the first row, and the new one is empty.
func TestCaptureAfterANewEmployer(t *testing.T) {
	t.Parallel()
	r, core := withSecondEmployer(t, true, " ORDER BY psn_no DESC LIMIT 1")
	ctx := adapters.WithAccountExpected(adapters.WithOwner(t.Context(), anna))
	must(t, holdFen(ctx, core, "bill", 300))
	execSQL(t, r.conn, secondEmployersRow+"0 from insured where psn_no = 1; "+
		"update insured set stas = '2' where psn_no = 1")
	if err := core.Capture(ctx, adapters.Call{Ref: "c"}, "bill", 300); err != nil {
		t.Error(err)
	}
	r.wantBalance(t, 4700)
}

// returnAfter changes the region between three holds and their release, refund and partial capture.
func returnAfter(t *testing.T, r *region, core *postgres.Core, change string) {
	t.Helper()
	ctx, _ := adapters.WithUnreturned(adapters.WithAccountExpected(adapters.WithOwner(t.Context(), anna)))
	for ref, fen := range map[string]int64{"wallet": 1000, "paid": 300, "open": 200} {
		must(t, holdFen(ctx, core, ref, fen))
	}
	must(t, core.Capture(ctx, adapters.Call{Ref: "c"}, "paid", 300))
	execSQL(t, r.conn, change)
	for name, err := range map[string]error{
		"release": core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"),
		"refund":  core.Refund(ctx, adapters.Call{Ref: "f"}, "paid", 300),
		"capture": core.Capture(ctx, adapters.Call{Ref: "d"}, "open", 50),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if got := r.queryNumber(t, "select floor(sum(balc) * 100) from insured where psn_no in (1, 4)"); got != 4950 {
		t.Errorf("the payer has %d fen", got)
	}
}

// TestMoneyReturnsBeforeTheNewEmployersFirstCredit: the new row has no balance yet.
func TestMoneyReturnsBeforeTheNewEmployersFirstCredit(t *testing.T) {
	t.Parallel()
	r, core := withSecondEmployer(t, false, " ORDER BY psn_no DESC LIMIT 1")
	returnAfter(t, r, core, secondEmployersRow+"null from insured where psn_no = 1")
}

// TestMoneyReturnsWhileTwoRowsAreCurrent: the new employer registers the payer before the former one has
// reported the end. An update moves a row behind the other one, so the statement then selects the other.
func TestMoneyReturnsWhileTwoRowsAreCurrent(t *testing.T) {
	t.Parallel()
	r, core := withSecondEmployer(t, false, " ORDER BY stas LIMIT 1")
	returnAfter(t, r, core, secondEmployersRow+"0 from insured where psn_no = 1")
}

// TestMoneyReturnsIfTheLookupFails: the payer gets a second row in a table that only the lookup reads.
func TestMoneyReturnsIfTheLookupFails(t *testing.T) {
	t.Parallel()
	r, s := newRegion(t), namedStatements()
	execSQL(t, r.conn, "create table job as select psn_no, stas from insured; grant select on job to public")
	s.Account = `SELECT psn_no AS account, psn_name AS name, insutype AS scheme, (balc * 100)::bigint AS balance,
		(SELECT stas FROM job WHERE job.psn_no = insured.psn_no) AS status FROM insured WHERE certno = $1`
	returnAfter(t, r, r.openCore(t, s), "insert into job values (1, '1')")
}

// TestClosedAccountIsNotReplacedByADormantRow: the payer has a suspended row of a former employer, and
// dies. The money must become suspense items, because the heirs have received the account that has paid.
func TestClosedAccountIsNotReplacedByADormantRow(t *testing.T) {
	t.Parallel()
	r, core := withSecondEmployer(t, false, " ORDER BY stas, psn_no DESC LIMIT 1")
	execSQL(t, r.conn, "insert into insured select 0, certno, psn_name, '310', '2', 0 from insured where psn_no = 1")
	ctx, kept := adapters.WithUnreturned(adapters.WithOwner(t.Context(), anna))
	must(t, holdFen(ctx, core, "wallet", 1000))
	must(t, holdFen(ctx, core, "paid", 300))
	must(t, core.Capture(ctx, adapters.Call{Ref: "c"}, "paid", 300))
	execSQL(t, r.conn, "update insured set stas = '4', balc = 0 where psn_no = 1")
	if err := core.Refund(ctx, adapters.Call{Ref: "f"}, "paid", 300); adapters.ReasonOf(err) != adapters.ReasonClosed {
		t.Errorf("the refund returns %v", err)
	}
	must(t, core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"))
	dormant := r.queryNumber(t, "select floor(balc * 100) from insured where psn_no = 0")
	if kept.Load() != 1000 || dormant != 0 {
		t.Errorf("%d fen are kept for the heirs, and the dormant row has %d", kept.Load(), dormant)
	}
}

// TestMoneyReturnsToARenamedPayer: the gateway still has the former name.
func TestMoneyReturnsToARenamedPayer(t *testing.T) {
	t.Parallel()
	r := newRegion(t)
	core, ctx := r.openCore(t, namedStatements()), adapters.WithOwner(t.Context(), anna)
	must(t, holdFen(ctx, core, "wallet", 1000))
	execSQL(t, r.conn, "update insured set psn_name = '安妮' where psn_no = 1")
	must(t, core.Release(ctx, adapters.Call{Ref: "r"}, "wallet"))
	r.wantBalance(t, 5000)
}

// TestMoneyReturnsToARenamedPayerWithTwoRows: the lookup fails, and both rows have the new name.
func TestMoneyReturnsToARenamedPayerWithTwoRows(t *testing.T) {
	t.Parallel()
	r, core := withSecondEmployer(t, false, "")
	returnAfter(t, r, core, "update insured set psn_name = '安妮' where psn_no = 1; "+
		secondEmployersRow+"0 from insured where psn_no = 1")
}

// TestMoneyReturnsIfNameIsNotThePersons: a statement from before the upgrade returns an unrelated column name.
func TestMoneyReturnsIfNameIsNotThePersons(t *testing.T) {
	t.Parallel()
	r, s := newRegion(t), testStatements()
	execSQL(t, r.conn, "alter table insured drop constraint insured_certno_key, add name text default 'personal account'")
	s.Account = `SELECT psn_no AS account, psn_name AS name, insutype AS scheme, stas AS status,
		(balc * 100)::bigint AS balance FROM insured WHERE certno = $1 ORDER BY psn_no DESC LIMIT 1`
	s.Give = `UPDATE insured SET balc = balc + $2::bigint / 100.0 WHERE psn_no = $1
		RETURNING *, (balc * 100)::bigint AS balance`
	returnAfter(t, r, r.openCore(t, s), secondEmployersRow+"0 from insured where psn_no = 1")
}
