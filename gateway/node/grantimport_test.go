//go:build !race

package node_test

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

// TestImportNeedsTwoOperators: the approval covers exactly the rows and totals that it has shown.
func TestImportNeedsTwoOperators(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	payer, kin := newInsured(shanghai, 1, "郑一", "100.00"), newInsured(shanghai, 2, "郑二", "0.00")
	p := f.newNodes(shanghai, 1, payer, kin)[0]
	people := f.startWithStaff([]*testNode{p}, "li", "wang", "audrey")
	li := people["li"]
	rows := fmt.Sprintf(`[{"payer":{"id_number":%q,"name":"郑一"},"beneficiary":{"id_number":%q,"name":"郑二"},`+
		`"relation":"sibling","channel":"portal","consent_reference":"A1","status":"active","valid_from":"2020-01-01",`+
		`"funding":"virtual_limit","wallet_left":"90.00"}]`, payer.IDNumber, kin.IDNumber)
	request := func(claimed int) (string, *admin.PendingAct) {
		t.Helper()
		digest := emm.New().Sum([]byte(rows))
		body := fmt.Sprintf(`{"parts":[{"digest":%q,"rows":1,"open":1,"wallet_left_fen":%d}]}`,
			hex.EncodeToString(digest[:]), claimed)
		var state admin.GrantImportState
		response := p.want(li, http.MethodPost, admin.GrantImportsPath, body, http.StatusOK)
		if err := json.Unmarshal(response, &state); err != nil {
			t.Fatal(err)
		}
		return `{"import_id":"` + state.ImportID + `","rows":` + rows + `}`, state.Act
	}
	understated, act := request(1_00)
	p.approve(people["wang"], act.ID, act.Digest)
	p.want(li, http.MethodPost, admin.GrantRowsPath, understated, http.StatusForbidden)

	part, act := request(90_00)
	p.want(li, http.MethodPost, admin.GrantRowsPath, part, http.StatusForbidden)
	p.want(li, http.MethodPost, "/admin/v1/acts/"+act.ID+"/approve", `{"digest":"`+act.Digest+`"}`, http.StatusForbidden)
	shown := string(p.want(people["wang"], http.MethodGet, "/admin/v1/acts/"+act.ID, "", http.StatusOK))
	if _, again := request(90_00); again.ID != act.ID || !strings.Contains(shown, "in wallets ¥90.00") ||
		strings.Contains(shown, "郑") {
		t.Errorf("%+v repeats %s", again, shown)
	}
	p.approve(people["wang"], act.ID, act.Digest)
	p.want(li, http.MethodPost, admin.GrantRowsPath, strings.Replace(part, "sibling", "spouse", 1), http.StatusForbidden)
	p.want(people["audrey"], http.MethodPost, admin.GrantRowsPath, part, http.StatusForbidden)
	p.want(li, http.MethodPost, admin.GrantImportsPath, `{"platform":"nobody","parts":[{}]}`, http.StatusBadRequest)
	for _, want := range []string{`"imported"`, `"unchanged"`} {
		got := string(p.want(li, http.MethodPost, admin.GrantRowsPath, part, http.StatusOK))
		if !strings.Contains(got, want) {
			t.Errorf("the result is %s, want %s", got, want)
		}
	}
	p.want(li, http.MethodGet, admin.GrantExportPath, "", http.StatusForbidden)
	audit := string(p.want(people["audrey"], http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK))
	if strings.Count(audit, `"grants_imported"`) != 1 || strings.Count(audit, `"grant_import_approved"`) != 2 ||
		strings.Contains(audit, "19700101") {
		t.Errorf("the audit log: %s", audit)
	}
}

// TestImportSurvivesTheLeader: the command talks to a follower. The leader stops after it has imported the first
// part, and that response is lost.
func TestImportSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	const persons = 18 // each pays for all the others, which makes two parts
	f := newTestbed(t, shanghai)
	var people []config.Person
	for i := range persons {
		people = append(people, newInsured(shanghai, i, "郑一", "100.00"))
	}
	var text strings.Builder
	text.WriteString("payer_name,payer_id_number,beneficiary_name,beneficiary_id_number,relation,consent_reference," +
		"valid_from,wallet_left,used_year\n")
	for i := range persons * persons {
		if payer, kin := people[i/persons], people[i%persons]; payer != kin {
			fmt.Fprintf(&text, "郑一,%s,郑一,%s,sibling,A%d,2020-01-01,1.00,0\n", payer.IDNumber, kin.IDNumber, i)
		}
	}
	path := filepath.Join(t.TempDir(), "old.csv")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	nodes := f.newNodes(shanghai, 3, people...)
	startAll(t, nodes...)
	var leading int
	until(t, "the accounts are there", func() bool {
		leading = slices.IndexFunc(nodes, func(p *testNode) bool { l, _ := p.node.Log().Leadership(); return l.Leader })
		_, body := nodes[0].callAs(nil, http.MethodGet, "/admin/v1/books", "")
		return leading >= 0 && strings.Count(string(body), `"id_number"`) == persons
	})
	follower := nodes[(leading+1)%3]
	var stopped atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != admin.GrantRowsPath || stopped.Swap(true) {
			follower.node.Admin().ServeHTTP(w, q)
			return
		}
		follower.node.Admin().ServeHTTP(httptest.NewRecorder(), q)
		nodes[leading].stop()
		w.WriteHeader(http.StatusGatewayTimeout)
	}))
	t.Cleanup(front.Close)
	for _, want := range []string{"the result of each row is in", "306, wallet_left 306.00"} {
		var out strings.Builder
		err := (&command.Program{Stdout: &out, Stderr: &out}).Run(t.Context(),
			[]string{"grants", "import", path, "--admin", front.URL, "--expect", "rows=306,wallet_left=306"})
		result, _ := os.ReadFile(path + ".result.csv")
		if err != nil || !strings.Contains(out.String(), want) || strings.Count(string(result), ",g-310000-") != 306 ||
			strings.Contains(string(result), "19700101") {
			t.Fatalf("%v\n%s\n%.500s", err, &out, result)
		}
	}
	_, body := follower.callAs(nil, http.MethodGet, "/admin/v1/books", "")
	if strings.Count(string(body), `"held":"17.00"`) != persons {
		t.Errorf("each account must hold 17 wallets: %s", body)
	}
}
