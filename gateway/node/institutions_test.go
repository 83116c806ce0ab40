package node_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/command"
)

// TestInstitutionsImport: operators import a list, daily changes and a complete list, and read the table.
// An import that is rejected changes nothing, and a removal that would not stop the payments is rejected.
func TestInstitutionsImport(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1)[0]
	startAll(t, p)
	listener := httptest.NewServer(p.node.Admin())
	t.Cleanup(listener.Close)
	post := func(path, body string) (int, string) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		p.node.Admin().ServeHTTP(w, r)
		return w.Code, w.Body.String()
	}
	until(t, "the rules and the data format are there", func() bool {
		status, body := post("/admin/v1/institutions/check", `{"remove":["H31000000001"]}`)
		return status == http.StatusOK && strings.Contains(body, `"still_in_rules":["H31000000001"]`)
	})
	path := filepath.Join(t.TempDir(), "list.csv")
	const two = "H1,甲医院,医院,门诊,,\nH2,乙医院,医院,门诊,2020-01-01,\n"
	for _, c := range []struct{ rows, line, want string }{
		{two + "H3,丙医院,诊所,门诊,,\n", "import", "nothing was imported"},
		{two, "import --compare", "nothing was changed"},
		{"", "list", "0 in the table"},
		{two, "import", "added / 新增: 2\nchanged / 变更: 0"},
		{two, "import", "unchanged / 未变: 2"},
		{"", "list --limit 1", "--after H1"},
		{"", "list --after H1 --contains 医院 --output json", `{"institutions":[{"code":"H2",`},
		{"", "show H2", "NOT valid today"},
		{"", "show H31000000001", "来源: rules"},
		{"", "show H3", "Neither the table nor the rules"},
		{"H1,甲医院,医院,住院,,变更\nH2,,,,,删除\n", "import", "变更: 1\nunchanged / 未变: 0\nremoved / 删除: 1"},
		{"H1,,,,,删除\nH31000000001,,,,,删除\n", "import", "still designate H31000000001, so nothing was imported"},
		{"H3,丙医院,医院,门诊,,\n", "import --replace --max-removals 0", "add --max-removals 1"},
		{"", "show H1", "inpatient"},
		{"H3,丙医院,医院,门诊,,\n", "import --replace", "删除: 1\ninstitutions in the table / 表内机构数: 1"},
		{"H31000000001,丁医院,医院,门诊,2020-01-01,\n", "import", "the import is complete"},
		{"H3,丙医院,医院,门诊,,\n", "import --replace", "still designate H31000000001"},
		{"", "show H31000000001", "NOT valid today"},
	} {
		args := append(strings.Fields("institutions "+c.line), "--admin", listener.URL)
		if c.rows != "" {
			args = append(args, path)
			if err := os.WriteFile(path, []byte("code,name,kind,purposes,valid_until,action\n"+c.rows), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var out strings.Builder
		err := (&command.Program{Stdout: &out, Stderr: &out}).Run(t.Context(), args)
		if got := fmt.Sprint(out.String(), err); !strings.Contains(got, c.want) {
			t.Errorf("%s: want %q:\n%s", c.line, c.want, got)
		}
	}
	entry := `{"code":"H4","name":"丁医院","kind":"hospital","purposes":["outpatient"]`
	for body, want := range map[string]string{
		`{"replace":true,"max_removals":9}`:           "at least one",
		`{"put":[` + entry + `,"valid_from":"1.1"}]}`: "put[0].valid_from",
		`{"put":[` + entry + `}],"remove":["H4"]}`:    "appears twice",
		`{"remove":["H31000000001"]}`:                 "payments would continue",
	} {
		if status, got := post("/admin/v1/institutions", body); status < 400 || !strings.Contains(got, want) {
			t.Errorf("%s: %d %s", body, status, got)
		}
	}
	_, log := p.askAdmin(http.MethodGet, "/admin/v1/audit/log")
	for _, want := range []string{"institutions_imported", "institutions_removed", "H1 H2"} {
		if !strings.Contains(string(log), want) {
			t.Errorf("the audit log lacks %q", want)
		}
	}
}
