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
)

// TestPeopleImport: an office's list, as its spreadsheet saves it in GBK, opens the accounts of a running region once
// however often it is sent. If the region knows one of the numbers under another name, nobody is imported.
func TestPeopleImport(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	known := newInsured(shanghai, 1, "郑一", "100.00")
	first, second := newInsured(shanghai, 2, "", ""), newInsured(shanghai, 3, "", "")
	p := f.newNodes(shanghai, 1, known)[0]
	startAll(t, p)
	listener := httptest.NewServer(p.node.Admin())
	t.Cleanup(listener.Close)
	books := func() string {
		_, body := p.callAs(nil, http.MethodGet, "/admin/v1/books", "")
		return string(body)
	}
	until(t, "the account is there", func() bool { return strings.Contains(books(), known.IDNumber) })
	send := func(name, want string, refused bool) {
		t.Helper()
		text, err := simplifiedchinese.GBK.NewEncoder().String("姓名,证件号码,险种,参保状态,账户余额,年初余额\r\n" +
			name + "," + known.IDNumber + ",职工医保,正常,999,\r\n" +
			"买买提·吐尔逊," + first.IDNumber + ",职工医保,正常,\"4,084.10\",3000\r\n" +
			"陈二," + second.IDNumber + ",居民医保,暂停,,\r\n")
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "名单.csv")
		if err = os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		err = program.Run(t.Context(), []string{"people", "import", path, "--admin", listener.URL})
		if errors.Is(err, command.ErrRefused) != refused || !refused && err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("want %q: %s, %v", want, out.String(), err)
		}
	}
	send("郑二", "row 2: the region has this identity number under a different name", true)
	if strings.Contains(books(), first.IDNumber) {
		t.Error("a part of a refused list was imported")
	}
	send("郑一", "imported 3 persons", false)
	send("郑一", "已有账户的人数: 3\nbalances that differ from the stored ones and are NOT changed: 1 (rows 2)", false)
	got := books()
	if strings.Count(got, first.IDNumber) != 1 || !strings.Contains(got, `"4084.10"`) ||
		!strings.Contains(got, `"100.00"`) || strings.Contains(got, "999") {
		t.Errorf("the book says %s", got)
	}
}
