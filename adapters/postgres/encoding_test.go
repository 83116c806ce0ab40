//go:build integration

package postgres_test

import (
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/adapters/postgres"
)

func newEncodedRegion(t *testing.T, encoding string) *region {
	t.Helper()
	return newRegionOn(t, server, " encoding '"+encoding+"' template template0")
}

// chineseStatements compare a status that is stored as Chinese text.
func chineseStatements() postgres.Statements {
	s := testStatements()
	s.Account = strings.Replace(s.Account, "stas AS", "CASE stas WHEN '正常' THEN 1 ELSE 2 END AS", 1)
	return s
}

// TestEncodingEUCCN: the migration, names and Chinese text in statements work in a database in EUC_CN, whatever
// client_encoding the connection names. A name that the encoding lacks is never taken for another one.
func TestEncodingEUCCN(t *testing.T) {
	t.Parallel()
	r := newEncodedRegion(t, "EUC_CN")
	script, err := postgres.MigrationSQL("by_hand", "")
	must(t, err)
	execSQL(t, connect(t, r.options.Connection), script)
	checkConformity(t, r.openCore(t, testStatements()))

	execSQL(t, r.conn, `update insured set stas = '正常' where psn_no = 1;
		update insured set psn_name = '王?' where psn_no = 2;
		update insured set psn_name = convert_from('\xcdf5aaa1', 'EUC_CN') where psn_no = 3`)
	r.options.Connection += " client_encoding=GBK"
	core := r.openCore(t, chineseStatements())
	must(t, holdFen(t.Context(), core, "h", 100))
	r.wantBalance(t, 4900)
	_, err = core.Person(t.Context(), adapters.Person{IDType: "01", Number: boris.Number, Name: "王喆"})
	if adapters.ReasonOf(err) != adapters.ReasonIdentity {
		t.Errorf("a name that was stored with a question mark: %v", err)
	}
	_, err = core.Person(t.Context(), celia)
	wantError(t, err, adapters.ErrUnavailable, "does not exist in the database's encoding")
}

// TestEncodingPlainBytes: databases that convert nothing hold names in GBK, in UTF-8, or both.
func TestEncodingPlainBytes(t *testing.T) {
	t.Parallel()
	for _, encoding := range []string{"SQL_ASCII", "LATIN1"} {
		r := newEncodedRegion(t, encoding)
		core := r.openCore(t, testStatements())
		for name, stored := range map[string]string{
			"王喆": "cdf586b4",         // not in GB 2312
			"谢伟": "d0bbceb0",         // valid UTF-8 too
			"王聽": "cdf5c2a0",         // ends like a no-break space in UTF-8
			"王䶮": "cdf5fe9f2020",     // only in GB 18030, and padded
			"安娜": "e5ae89e5a89c2020", // UTF-8
		} {
			execSQL(t, r.conn, `update insured set psn_name = convert_from('\x`+stored+`', 'SQL_ASCII') where psn_no = 1`)
			if _, err := core.Person(t.Context(), adapters.Person{IDType: "01", Number: anna.Number, Name: name}); err != nil {
				t.Errorf("%s in %s: %v", name, encoding, err)
			}
		}
		execSQL(t, r.conn, `update insured set psn_name = convert_from('\xb0b2c4c8', 'SQL_ASCII'),
			stas = convert_from('\xd5fdb3a3', 'SQL_ASCII') where psn_no = 1`)
		err := holdFen(t.Context(), r.openCore(t, chineseStatements()), "h", 100)
		wantError(t, err, adapters.ErrUnavailable, "add client_encoding=GBK")
		r.options.Connection += " client_encoding=GBK"
		must(t, holdFen(t.Context(), r.openCore(t, chineseStatements()), "h", 100))
		r.wantBalance(t, 4900)
	}
}
