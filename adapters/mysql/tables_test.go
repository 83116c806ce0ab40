//go:build integration

package mysql_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/adapters/mysql"
)

// replaceIn changes a text in all statements.
func replaceIn(s mysql.Statements, pairs ...string) mysql.Statements {
	replace := strings.NewReplacer(pairs...).Replace
	changed := mysql.Statements{Account: replace(s.Account), AtCapture: s.AtCapture}
	for _, text := range s.Take {
		changed.Take = append(changed.Take, replace(text))
	}
	for _, text := range s.Give {
		changed.Give = append(changed.Give, replace(text))
	}
	return changed
}

func (r *region) wantSetupError(t *testing.T, s mysql.Statements, words string) {
	t.Helper()
	core, err := mysql.Open(t.Context(), r.options, s)
	if wantError(t, err, mysql.ErrSetup, words); err == nil {
		must(t, core.Close())
	}
}

// TestNonTransactionalTableIsRefused: a named table is found at the start, and one behind a view or a trigger
// before the first hold. The balance stays as it was.
func TestNonTransactionalTableIsRefused(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.execSQL(t, `create table old engine = MyISAM as select * from insured; create view hidden as select * from old;
			create table audit (n int) engine = MyISAM; grant select, update on `+r.name+".* to "+r.name+"@localhost")
		r.wantSetupError(t, replaceIn(testStatements(), "insured", "`old`"), "non-transactional table "+r.name+".old")
		r.execSQL(t, "alter table "+r.options.Schema+".movement engine = MyISAM")
		r.wantSetupError(t, testStatements(), "the adapter writes to the non-transactional table")
		r.execSQL(t, "alter table "+r.options.Schema+".movement engine = InnoDB")

		r.execSQL(t, "create trigger a after update on insured for each row insert into audit values (1)")
		for _, table := range []string{"hidden", "insured"} {
			core := r.openCore(t, replaceIn(testStatements(), "insured", table))
			for range 2 {
				wantError(t, holdFen(t.Context(), core, "h", 100), adapters.ErrUnavailable, "non-transactional")
			}
			wantError(t, core.Probe(t.Context()), adapters.ErrUnavailable, "non-transactional")
		}
		r.wantBalance(t, 5000)
		if fen := r.queryNumber(t, "select floor(balc * 100) from old where psn_no = 1"); fen != 5000 {
			t.Errorf("the table behind the view has %d fen", fen)
		}
	})
}

// TestColumnsAndTriggersCannotChangeValues runs on servers whose own SQL mode would truncate silently.
func TestColumnsAndTriggersCannotChangeValues(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		const trigger = "create trigger a before update on insured for each row "
		for _, c := range []struct{ change, undo, words string }{
			{"alter table flow modify ref varbinary(14)", "alter table flow modify ref varbinary(64)", "does not fit"},
			{"alter table flow modify amt decimal(3,2)", "alter table flow modify amt decimal(16,2)", "does not fit"},
			{
				"alter table insured modify balc decimal(16,1)", "alter table insured modify balc decimal(16,2)",
				"changed the balance by 0 fen",
			},
			{trigger + "set new.balc = new.balc - (old.balc - new.balc > 1)", "drop trigger a", "by -1334 fen"},
			{trigger + "set new.balc = old.balc", "drop trigger a", "by 0 fen"},
			{trigger + "signal sqlstate '45000' set message_text = old.certno", "drop trigger a", "1644"},
		} {
			r.execSQL(t, c.change)
			err := holdFen(t.Context(), r.openCore(t, testStatements()), "a long reference", 1234)
			if wantError(t, err, adapters.ErrUnavailable, c.words); strings.Contains(fmt.Sprint(err), anna.Number) {
				t.Errorf("the error has a stored value: %v", err)
			}
			r.wantBalance(t, 5000)
			r.execSQL(t, c.undo)
		}
	})
}

// TestReferencesAreBytes: no collation makes two references equal, and no reference is read as SQL.
func TestReferencesAreBytes(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		s := replaceIn(testStatements(), "WHERE", "/* it's ? $9 */ WHERE -- \" ? $9\n '?$1\\';' <> \"'?\" AND # ?'\n")
		r.options.Connection += "?character_set_client=gbk"
		core := r.openCore(t, s)
		refs := []string{"a", "A", "a ", "á", "a\x00", "'", `\`, `\'`, `"`, "?", "$1", "-- ", "\xff", "\xfe", "\xbf'", "𠮷"}
		for i, ref := range refs {
			must(t, holdFen(t.Context(), core, ref, int64(i+2)))
			must(t, captureFen(t.Context(), core, ref, 1))
			if r.queryNumber(t, fmt.Sprintf("select count(*) from flow where ref = x'%x'", ref)) != 1 {
				t.Errorf("the region's table lacks the reference %q", ref)
			}
		}
		r.execSQL(t, "alter table flow add plain varchar(64) collate utf8mb4_general_ci invisible unique; "+
			"create trigger a before insert on flow for each row set new.plain = new.ref")
		must(t, holdFen(t.Context(), core, "b", 1))
		wantError(t, holdFen(t.Context(), core, "B", 1), adapters.ErrUnavailable, "VARBINARY")
		r.wantBalance(t, int64(5000-len(refs)-1))
	})
}

// TestSimilarAccountKeysStayApart: the second key would equal the first as a floating-point number, or without
// letter case or trailing spaces. Money leaves the second account, or none.
func TestSimilarAccountKeysStayApart(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.execSQL(t, "grant select, update on "+r.name+".* to "+r.name+"@localhost")
		for i, c := range []struct{ column, other, own, words string }{
			{"bigint primary key", "9007199254740992", "9007199254740993", ""},
			{"decimal(30) primary key", "100000000000000000000000", "100000000000000000000001", ""},
			{"decimal(30)", "100000000000000000000000", "100000000000000000000001", ""},
			{"varbinary(9) primary key", "'a'", "'a '", ""},
			{"varchar(9) collate utf8mb4_bin primary key", "'a'", "'A'", ""},
			{"varchar(9) collate utf8mb4_general_ci", "'a'", "'A'", "more than one row"},
			{"varchar(9) collate utf8mb4_bin", "'a'", "'a '", "more than one row"},
		} {
			table := fmt.Sprint("keys", i)
			r.execSQL(t, fmt.Sprintf(`create table %[1]s (psn_no %[2]s) as select if(psn_no = 1, %[3]s, %[4]s) as psn_no,
				certno, psn_name, insutype, stas, balc from insured where psn_no < 3`, table, c.column, c.own, c.other))
			s := replaceIn(testStatements(), "insured", table)
			s.Take, s.Give = []string{s.Take[0], s.Take[2]}, []string{s.Give[0], s.Give[2]}
			core, want := r.openCore(t, s), int64(4930)
			if err := holdFen(t.Context(), core, table, 100); c.words != "" {
				wantError(t, err, adapters.ErrUnavailable, c.words)
				want = 5000
			} else if err = errors.Join(err, captureFen(t.Context(), core, table, 70)); err != nil {
				t.Errorf("%s: %v", c.column, err)
			}
			query := "select floor(balc * 100) from " + table + " where stas = "
			if own, other := r.queryNumber(t, query+"1"), r.queryNumber(t, query+"2"); own != want || other != 5000 {
				t.Errorf("%s: the account has %d fen, and the other one %d", c.column, own, other)
			}
		}
	})
}

// TestNamesInChineseCharacterSets: the name matches, and one with another rare character does not.
func TestNamesInChineseCharacterSets(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		cases := []struct{ charset, stored, read, name, other string }{
			{"gbk", "'朱镕誠'", "psn_name", "朱镕誠", "朱熔誠"},
			{"utf8mb4", "'𠮷䶮'", "psn_name", "𠮷䶮", "𠮶䶮"},
			{"latin1", "x'd6ece946'", "CONVERT(CAST(psn_name AS BINARY) USING gbk)", "朱镕", "朱熔"},
			{"gb18030", "'𠮷䶮'", "psn_name", "𠮷䶮", "𠮶䶮"},
			{"latin1", "x'9534b235fe9f'", "CONVERT(CAST(psn_name AS BINARY) USING gb18030)", "𠮷䶮", "𠮶䶮"},
		}
		if r.server != servers[0] { // MariaDB has no GB 18030
			cases = cases[:3]
		}
		for _, c := range cases {
			r.execSQL(t, "update insured set psn_name = ''; alter table insured convert to character set "+c.charset+
				"; update insured set psn_name = "+c.stored)
			core, person := r.openCore(t, replaceIn(testStatements(), "psn_name", c.read)), anna
			for name, want := range map[string]adapters.Reason{c.name: "", c.other: adapters.ReasonIdentity} {
				person.Name = name
				if _, err := core.Person(t.Context(), person); adapters.ReasonOf(err) != want || want == "" && err != nil {
					t.Errorf("%s in %s: %v", name, c.charset, err)
				}
			}
		}
	})
}

// TestWrongStatementIsExplainedAtStart also shows that the check changes nothing.
func TestWrongStatementIsExplainedAtStart(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		for _, c := range [][3]string{
			{"certno =", "number =", "account fails in query 1: Error 1054"},
			{"SET balc", "SETT balc", "take fails in query 1: Error 1064"},
			{"AS account,", "AS account，", "account: the query has the character ，(U+FF0C)"},
			{"INTO flow", "INTO missing", "grant the gateway's user"},
			{"stas AS status", "stas", "returns no column status"},
			{"FLOOR(balc * 100)", "balc", "integer amount in fen"},
			{"/ 100 WHERE psn_no = $1", "/ 100 WHERE $1 IS NULL OR psn_no = $1", "give affects rows even"},
			{"certno = $1", "certno = certno OR $1", "account affects rows even"},
			{"certno = $1", "certno = ?", "name the parameters"},
		} {
			r.wantSetupError(t, replaceIn(testStatements(), c[0], c[1]), c[2])
		}
		r.wantBalance(t, 5000)
		for _, login := range []string{r.name + ":secret", "secret"} {
			r.options.Connection = r.server.Connection(login, r.name)
			_, err := mysql.Open(t.Context(), r.options, testStatements())
			if wantError(t, err, mysql.ErrSetup, "请检查连接文件"); strings.Contains(fmt.Sprint(err), "secret") {
				t.Errorf("the error has the password: %v", err)
			}
		}
		r.options.Connection = r.server.Connection(r.name, "")
		r.wantSetupError(t, testStatements(), "names no database")
	})
}

// TestTriggerCannotChangeLaterMovements: the trigger is created after the first hold has passed its trial.
func TestTriggerCannotChangeLaterMovements(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		s, ctx := testStatements(), t.Context()
		core := r.openCore(t, s)
		s.AtCapture = true
		late := r.openCore(t, s)
		must(t, errors.Join(holdFen(ctx, core, "paid", 500), captureFen(ctx, core, "paid", 500),
			holdFen(ctx, core, "open", 500), holdFen(ctx, late, "late", 500)))
		calls := []func() error{
			func() error { return captureFen(ctx, core, "open", 200) },
			func() error { return captureFen(ctx, late, "late", 200) },
			func() error { return core.Refund(ctx, adapters.Call{Ref: "f"}, "paid", 300) },
		}
		r.execSQL(t, `create trigger a before update on insured for each row
			set new.balc = new.balc - (abs(old.balc - new.balc) > 1) / 100`)
		for _, call := range calls {
			wantError(t, call(), adapters.ErrUnavailable, "changed the balance by")
		}
		r.wantBalance(t, 4000)
		r.execSQL(t, "drop trigger a")
		for _, call := range calls {
			must(t, call())
		}
		r.wantBalance(t, 4400)
	})
}

// TestFloatingPointBalanceMovesExactAmounts: a DOUBLE works, and a FLOAT that is too coarse moves nothing.
func TestFloatingPointBalanceMovesExactAmounts(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		const fen = "CAST(ROUND(balc * 100) AS SIGNED)"
		r.execSQL(t, "alter table insured modify balc double not null")
		core := r.openCore(t, replaceIn(testStatements(), "FLOOR(balc * 100)", fen))
		must(t, errors.Join(holdFen(t.Context(), core, "h", 1237), captureFen(t.Context(), core, "h", 1001)))
		if got := r.queryNumber(t, "select "+fen+" from insured where psn_no = 1"); got != 3999 {
			t.Errorf("the account has %d fen, want 3999", got)
		}
		r.execSQL(t, "alter table insured modify balc float not null; update insured set balc = 5000000")
		wantError(t, holdFen(t.Context(), core, "coarse", 1237), adapters.ErrUnavailable, "changed the balance by")
		if got := r.queryNumber(t, "select "+fen+" from insured where psn_no = 1"); got != 500_000_000 {
			t.Errorf("the account has %d fen, want 500000000", got)
		}
	})
}
