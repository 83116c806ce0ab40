package command_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// readOfficeFile runs the command for a kind of file (p, b or c) and returns all its output. The output of c includes
// what was sent to the node.
func readOfficeFile(t *testing.T, kind byte, path string, flags ...string) (string, error) {
	t.Helper()
	sent := make(chan []byte, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			sent <- body
			_, err = io.WriteString(w, `{"peer":"core","day":"2026-12-26","state":"closed"}`)
		}
		if err != nil {
			t.Error(err)
		}
	}))
	defer node.Close()
	args := map[byte][]string{
		'p': {"people", "import", "--dry-run", path}, 'b': {"book", "post", "--dry-run", path},
		'c': {"reconcile", "run", "--admin", node.URL, "--session", filepath.Join(t.TempDir(), "none"), "--file", path},
	}[kind]
	out, errs, err := run(t, append(args, flags...)...)
	if out += errs; err != nil {
		out += err.Error()
	}
	if len(sent) > 0 {
		if out += string(<-sent); err != nil {
			t.Errorf("a rejected file was sent: %s", out)
		}
	}
	return out, err
}

// each sample file gives the result that its spreadsheet shows, or an error with row, column and cause.
func TestOfficeFilesAreReadAsShownOrRejected(t *testing.T) {
	t.Parallel()
	const both, rejected = "余额合计: 4596.44", true
	cases := map[string]struct {
		rejected    bool
		want, flags string
	}{
		"b-approval-100-entries.csv":        {want: "correct_up: 100, "},
		"b-hidden-row.xlsx":                 {rejected, "row 3: the row is hidden", ""},
		"b-kind-column-unknown.csv":         {rejected, "row 2, column B (收支类型): this contradicts", "--kind=credit"},
		"b-kind-reversal.csv":               {rejected, "row 2, column B (业务类型): the text in brackets", ""},
		"b-number-after-excel-next-day.csv": {rejected, "row 2, column A (业务流水号): a spreadsheet program converted", ""},
		"b-number-after-excel.csv":          {rejected, "row 2, column A (业务流水号): a spreadsheet program converted", ""},
		"b-number-text.csv":                 {want: "credit: 1, 100.00"},
		"b-number-zeros.csv":                {want: "credit: 1, 100.00"},
		"b-number-zeros.xlsx":               {want: "credit: 1, 100.00"},
		"b-reason-and-remark.csv":           {want: "未使用的列: H 备注"},
		"b-void-status.csv":                 {rejected, "row 2, column H (状态): the row is marked as void", ""},
		"c-heading.csv":                     {want: `"kind":"capture","fen":12050`},
		"c-reversed.csv":                    {rejected, "row 2, column B (类型): the text in brackets", ""},
		"p-balance-bracket-year-start.csv":  {rejected, "row 1, column E (账户余额（年初）): the text in brackets", ""},
		"p-curly-apostrophe.csv":            {want: both},
		"p-date-in-amount.xlsx":             {rejected, "row 2, column E (个人账户余额): the cell has a date", ""},
		"p-excel97.xls":                     {want: "余额合计: 4596.44"},
		"p-float-noise.xlsx":                {want: "余额合计: 596.44"},
		"p-formula-uncached.xlsx":           {rejected, "row 2, column E (个人账户余额): the formula has no stored result", ""},
		"p-id15.csv":                        {rejected, "row 2, column B (证件号码): this is an old 15-digit", ""},
		"p-idtype-national.csv":             {want: "人数: 2"},
		"p-idtype-national2.csv":            {want: "人数: 3"},
		"p-merged-2row.xlsx":                {want: both},
		"p-merged-down-suspended.xlsx":      {want: "2 暂停参保: 2", flags: "--status=1"},
		"p-name-gbk-lost.csv":               {rejected, "row 2, column A (姓名): characters of the name are lost", ""},
		"p-second-sheet-other-heading.xlsx": {rejected, "several sheets have a list", ""},
		"p-status-bracket.csv":              {rejected, "row 2, column D (参保状态): the text in brackets", ""},
		"p-title-bracket.csv":               {want: both},
		"p-totals.csv":                      {want: "已核对的合计行: 4\npersons / 人数: 2"},
		"p-unit-fen.csv":                    {want: "余额合计: 4084.10"},
		"p-zhanghu.csv":                     {want: both},
	}
	files, err := os.ReadDir("testdata/office")
	if err != nil || len(files) != len(cases) {
		t.Fatalf("%d files for %d cases, %v", len(files), len(cases), err)
	}
	for name, c := range cases {
		out, err := readOfficeFile(t, name[0], "testdata/office/"+name, strings.Fields(c.flags)...)
		if (err != nil) != c.rejected || !strings.Contains(out, c.want) {
			t.Errorf("%s: want %q, got %s", name, c.want, out)
		}
	}
}

// the core's own rows are left out and count only for the totals, and a doubtful movement stops the comparison.
func TestCoreFileSendsOnlyCertainMovements(t *testing.T) {
	t.Parallel()
	const ref = "h-110000-1marb77vsgwybsz8ggjvrd-1"
	for _, c := range []struct {
		rows, want string
		rejected   bool
	}{
		{ref + ",扣款,8000,成功\nX1,其他,2000,作废\n合计,,10000,", `"fen":8000`, false},
		{ref + ",扣款,8000,\nX1,扣款,2000,\n", "begin with h-: 1 (rows 3)", false},
		{ref + ",扣款,8000,\n" + ref + "-r1,退款,3000,退款成功\n合计,,5000,", `"kind":"refund","fen":3000`, false},
		{ref + ",扣款,8000,\n合计,,9000,", "row 3, column C (金额（分）): the total is 90.00 yuan", true},
		{ref + ",扣款,8000,失败", "row 2, column D (交易状态)", true},
		{strings.ToUpper(ref) + ",扣款,8000,", "the reference was changed", true},
		{ref + "（作废）,扣款,8000,", "the reference was changed", true},
		{"#REF!,扣款,8000,", "the formula does not return a value", true},
	} {
		out, err := readOfficeFile(t, 'c', writeFile(t, "core.csv", "流水号,类型,金额（分）,交易状态\n"+c.rows))
		if (err != nil) != c.rejected || !strings.Contains(out, c.want) || strings.Contains(out, "X1") {
			t.Errorf("%s: want %q, got %s", c.rows, c.want, out)
		}
	}
	path := writeFile(t, "core.csv", "流水号,类型,金额,状态\n"+ref+",扣款,80,S\n")
	if out, err := readOfficeFile(t, 'c', path, "--ignore-column", "状态"); err != nil || !strings.Contains(out, "D 状态") {
		t.Errorf("an ignored column: %s", out)
	}
}
