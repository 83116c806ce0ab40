//go:build !race

package node_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"gongji/gateway/command"
	"gongji/gateway/internal/formats/spreadsheet"
)

// TestBookFile: an office's daily file, in GBK as its spreadsheet saves it, is entered once however often it is sent.
// Refusals name the row.
func TestBookFile(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	them := newInsured(shanghai, 1, "郑一", "100.00")
	p := f.newNodes(shanghai, 1, them)[0]
	startAll(t, p)
	listener := httptest.NewServer(p.node.Admin())
	t.Cleanup(listener.Close)
	until(t, "the account is there", func() bool {
		_, body := p.callAs(nil, http.MethodGet, "/admin/v1/books", "")
		return strings.Contains(string(body), them.IDNumber)
	})
	text, err := simplifiedchinese.GBK.NewEncoder().String("业务流水号,业务类型,证件号码,姓名,金额,原流水号,事由\r\n" +
		"1101,划入," + them.IDNumber + ",郑一,412.30,,十一月\r\n" +
		"1102,支出," + them.IDNumber + ",郑一,600.00,,\r\n" +
		"1103,冲正," + them.IDNumber + ",郑一,12.30,1101,=1+1\r\n")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "十一月.csv")
	if err = os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	post := func(want string) {
		t.Helper()
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		err := program.Run(t.Context(), []string{"book", "post", path, "--admin", listener.URL})
		if !errors.Is(err, command.ErrRefused) || !strings.Contains(out.String(), want) ||
			!strings.Contains(out.String(), "row 3, 1102: the available balance") {
			t.Errorf("want %q: %s, %v", want, out.String(), err)
		}
	}
	post("posted 2, already posted 0, rejected 1, waiting 0, of 3")
	post("posted 0, already posted 2, rejected 1, waiting 0, of 3")
	if _, body := p.callAs(nil, http.MethodGet, "/admin/v1/books", ""); !strings.Contains(string(body), `"500.00"`) {
		t.Errorf("the book says %s", body)
	}
	checkExports(t, listener.URL, them.IDNumber)
	checkReusedNumber(t, listener.URL, them.IDNumber)
}

// checkReusedNumber checks that a voucher number of another period or reason is a conflict, and a repeat is not.
func checkReusedNumber(t *testing.T, admin, number string) {
	t.Helper()
	for _, c := range [][2]string{
		{"202611,十一月划入", "posted 1,"},
		{"2026年11月,十一月划入", "already posted 1,"},
		{",十一月划入", "already posted 1,"},
		{"202612,十一月划入", "different content"},
		{"202612,", "different content"},
		{",十二月划入", "different content"},
	} {
		path := filepath.Join(t.TempDir(), "vouchers.csv")
		text := "凭证号,业务类型,证件号码,姓名,金额,所属期,事由\n记-1,划入," + number + ",郑一,120.00," + c[0] + "\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		err := program.Run(t.Context(), []string{"book", "post", path, "--admin", admin})
		if (err != nil) != (c[1] == "different content") || !strings.Contains(out.String(), c[1]) {
			t.Errorf("%s: want %q: %s, %v", c[0], c[1], out.String(), err)
		}
	}
}

// checkExports checks that spreadsheets show both exported files correctly, and that the files can be read back like
// those of an office.
func checkExports(t *testing.T, admin, number string) {
	t.Helper()
	for name, want := range map[string][]string{
		"balances": {number + "\t", ",500.00,0.00,500.00,"},
		"movements": {
			",credit,期初余额,100.00,", ",credit,划入,412.30,0.00,512.30,0.00,1101\t,,,十一月,",
			",correct_down,更正减少,-12.30,0.00,500.00,0.00,1103\t,,1101\t,'=1+1,",
		},
	} {
		path := filepath.Join(t.TempDir(), name+".csv")
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		args := []string{"book", "export", name, "--out", path, "--admin", admin}
		if err := program.Run(t.Context(), args); err != nil || !strings.Contains(out.String(), "sum 500.00") {
			t.Fatalf("%s, %v", out.String(), err)
		}
		data, err := os.ReadFile(path)
		if err != nil || !strings.HasPrefix(string(data), "\ufeff账户编号") {
			t.Fatalf("%.40q, %v", data, err)
		}
		for _, line := range want {
			if !strings.Contains(string(data), line) {
				t.Errorf("%s lacks %q:\n%s", name, line, data)
			}
		}
		table, err := spreadsheet.Open(path, spreadsheet.Options{Columns: []spreadsheet.Column{
			{Name: "id_number", Headings: []string{"证件号码"}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		row, err := table.Next()
		if back, wrong := row.Cell("id_number").IDNumber(""); err != nil || wrong != nil || back.Clear() != number {
			t.Errorf("read back: %v, %v", err, wrong)
		}
		if err = table.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestBookFileOfTwo: corrections and closings in the file wait for another operator, who approves them with the command
// that the first one was shown.
func TestBookFileOfTwo(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "wang", "audrey")
	listener := httptest.NewServer(p.node.Admin())
	t.Cleanup(listener.Close)
	dir, them := t.TempDir(), newInsured(shanghai, 1, "郑一", "100.00")
	by := func(name string, want error, args ...string) string {
		t.Helper()
		session := filepath.Join(dir, name)
		if err := os.WriteFile(session, []byte(people[name].token), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		err := program.Run(t.Context(), append(args, "--admin", listener.URL, "--session", session))
		if !errors.Is(err, want) {
			t.Fatalf("%s: %q: %v, %s", name, args, err, out.String())
		}
		return out.String()
	}
	file := filepath.Join(dir, "day.csv")
	text := "郑一的业务（2026-06-30，20260701）\n流水号,类型,身份证号,姓名,金额,来源\n1,划入," + them.IDNumber +
		",郑一,20,窗口\n2,销户," + them.IDNumber + ",郑一,,补录\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out := by("li", nil, "book", "post", file, "--ignore-column", "来源")
	m := approvalPattern.FindStringSubmatch(out)
	if m == nil || !strings.Contains(out, "posted 1, already posted 0, rejected 0, waiting 1, of 2") {
		t.Fatalf("%s", out)
	}
	out = by("wang", nil, "acts", "show", m[1], "-o", "table")
	if !strings.Contains(out, `[1] "郑*的业务（2026-06-30，20260701）"`) || !strings.Contains(out, `来源: "窗口" ×1, "补录" ×1`) {
		t.Errorf("the approver does not see what was skipped: %s", out)
	}
	by("li", command.ErrRefused, "acts", "approve", m[1], "--digest", m[2])
	if out = by("wang", nil, "acts", "approve", m[1], "--digest", m[2]); !strings.Contains(out, `120.00`) {
		t.Errorf("the closing paid out: %s", out)
	}
	by("li", command.ErrRefused, "book", "export", "balances", "--out", filepath.Join(dir, "no.csv"))
	path := filepath.Join(dir, "movements.csv")
	by("audrey", nil, "book", "export", "movements", "--out", path)
	data, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(data), ",payout,销户清退,-120.00,0.00,0.00,0.00,2\t,,,,li,wang") {
		t.Errorf("%s, %v", data, err)
	}
}
