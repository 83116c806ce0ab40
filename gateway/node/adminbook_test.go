//go:build integration && !race

package node_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/simtest/regiontest"
)

// postEntries posts entries for the only person of the region.
func (p *testNode) postEntries(who *member, entries ...string) entriesAnswer {
	p.f.t.Helper()
	answer := p.want(who, http.MethodPost, "/admin/v1/book/entries", p.entriesBody(entries...), http.StatusOK)
	var out entriesAnswer
	if err := json.Unmarshal(answer, &out); err != nil {
		p.f.t.Fatal(err)
	}
	return out
}

func (p *testNode) entriesBody(entriesBody ...string) string {
	them := newInsured(shanghai, 1, "郑一", "100.00")
	for i, e := range entriesBody {
		entriesBody[i] = fmt.Sprintf(`{"id_number":%q,"name":"郑一",%s}`, them.IDNumber, e)
	}
	return `{"entries":[` + strings.Join(entriesBody, ",") + `]}`
}

// TestBookEntries: one operator can enter contributions and spending; corrections and closings wait for a second one; a
// repeated call changes nothing. Acts that wait contain no identity.
func TestBookEntries(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "wang", "audrey", "olga")
	li, wang := people["li"], people["wang"]
	month := []string{
		`"number":"2026-11-1","kind":"credit","amount":"412.30"`,
		`"number":"2026-11-2","kind":"spend","amount":"12.30"`,
		`"number":"2026-11-3","kind":"spend","amount":"9000.00"`,
		`"number":"2026-11-4","kind":"correct_down","amount":"10.00","corrects":"2026-11-1","reason":"paid in twice"`,
	}
	first := p.postEntries(li, append([]string(nil), month...)...)
	if first.Done != 2 || first.Refused != 1 || first.Waiting != 1 || first.Results[2].Code != "balance" ||
		first.Results[2].Reason.ZH == "" {
		t.Fatalf("%+v", first)
	}
	again := p.postEntries(li, append([]string(nil), month...)...)
	act := again.Act.ID
	if again.Done != 0 || again.Repeated != 2 || act == "" || again.Act != first.Act {
		t.Fatalf("the same again: %+v", again)
	}
	them := newInsured(shanghai, 1, "郑一", "100.00")
	var waits struct{ Digest, Body string }
	shown := p.want(wang, http.MethodGet, "/admin/v1/acts/"+act, "", http.StatusOK)
	if err := json.Unmarshal(shown, &waits); err != nil || waits.Digest != again.Act.Digest ||
		strings.Contains(string(shown), them.IDNumber) ||
		strings.Contains(string(shown), them.Name) || !strings.Contains(waits.Body, "paid in twice") {
		t.Errorf("an act of two persons: %s", shown)
	}
	if seen := p.want(people["olga"], http.MethodGet, "/admin/v1/acts/"+act, "", http.StatusOK); strings.Contains(
		string(seen), "郑") {
		t.Errorf("an observer sees %s", seen)
	}
	done := p.approve(wang, act, waits.Digest)
	if done.Status != http.StatusOK || !strings.Contains(done.Result, `"done":1`) {
		t.Errorf("approved: %+v", done)
	}
	books := string(p.want(people["audrey"], http.MethodGet, "/admin/v1/books", "", http.StatusOK))
	if !strings.Contains(books, `"balance":"490.00"`) { // 100.00 + 412.30 − 12.30 − 10.00
		t.Errorf("the book says %s", books)
	}
	if last := p.postEntries(li, month[3]); last.Repeated != 1 {
		t.Errorf("a correction that was made, again: %+v", last)
	}
}

// TestWrongEntries: the answer names everything that is wrong, none of the entries is made, and no person is quoted.
func TestWrongEntries(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "audrey")
	body := p.entriesBody(`"number":"1","kind":"credit","amount":"412.30"`, `"number":"2","kind":"credit","amount":"0.00"`,
		`"number":"3","kind":"correct_up","amount":"1.00"`, `"number":"4","kind":"paid","amount":"1.00"`)
	answer := string(p.want(people["li"], http.MethodPost, "/admin/v1/book/entries", body, http.StatusUnprocessableEntity))
	for _, want := range []string{"entries/1/amount", "entries/2/corrects", "entries/2/reason", "entries/3/kind"} {
		if !strings.Contains(answer, want) {
			t.Errorf("%s is not told: %s", want, answer)
		}
	}
	if one := p.postEntries(people["li"], `"number":"1","kind":"credit","amount":"412.30"`); one.Done != 1 {
		t.Errorf("a refused call entered something: %+v", one)
	}
	p.want(people["audrey"], http.MethodPost, "/admin/v1/book/entries", body, http.StatusForbidden)
}

// TestEntriesOfOldNames: an account whose owner's name was stored in another spelling is found by the present one.
func TestEntriesOfOldNames(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1)[0]
	startAll(t, p)
	v, err := vault.New(p.deps.Ring, emm.New().Sum, func(b []byte) { _, _ = rand.Read(b) })
	if err != nil {
		t.Fatal(err)
	}
	number := regiontest.IdentityNumber(string(shanghai), 9)
	who, err := v.Person(person.AsWritten("01", number, "买买提•吐尔逊", string(shanghai)), v.NewPersonNumber())
	if err != nil {
		t.Fatal(err)
	}
	open := &ledger.OpenAccounts{Accounts: []ledger.NewAccount{{
		Person: who, Facts: ledger.Facts{Known: true, Scheme: 310, Status: 1},
	}}}
	until(t, "the account is open", func() bool {
		o, err := v.Propose(t.Context(), p.node.Log(), open)
		return err == nil && o.Code == ""
	})
	for name, want := range map[string]string{"买买提·吐尔逊": `"done":1`, "买买提·买买提": `"code":"identity"`} {
		answer := p.want(nil, http.MethodPost, "/admin/v1/book/entries", fmt.Sprintf(
			`{"entries":[{"number":%q,"kind":"credit","id_number":%q,"name":%q,"amount":"1.00"}]}`, name, number, name,
		), http.StatusOK)
		if !strings.Contains(string(answer), want) {
			t.Errorf("%s: %s", name, answer)
		}
	}
}

// TestReviewedEntryShowsItsPerson: the first operator cannot make up the person whom the second one sees. An entry that
// names another person than its account's is refused, and becomes no act.
func TestReviewedEntryShowsItsPerson(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li")
	li := people["li"]
	path := "/admin/v1/book/reviewed-entries"
	first := p.postEntries(li, `"number":"1","kind":"correct_up","amount":"1.00","corrects":"opening","reason":"x"`)
	var act struct{ Body string }
	if err := json.Unmarshal(p.want(li, http.MethodGet, "/admin/v1/acts/"+first.Act.ID, "", http.StatusOK),
		&act); err != nil {
		t.Fatal(err)
	}
	var shown struct{ Entries []map[string]string }
	if err := json.Unmarshal([]byte(act.Body), &shown); err != nil || len(shown.Entries) != 1 {
		t.Fatalf("%s, %v", act.Body, err)
	}
	account, them := shown.Entries[0]["account"], shown.Entries[0]["person"]
	body := func(account, them string) string {
		return fmt.Sprintf(`{"entries":[{"number":"2","kind":"credit","amount":"90000.00","account":%q,"person":%q}]}`,
			account, them)
	}
	for _, wrong := range []string{body(account, "张* 110105********3943"), body(account, ""), body("n-none", them)} {
		if refusal := p.want(li, http.MethodPost, path, wrong, http.StatusUnprocessableEntity); !strings.Contains(
			string(refusal), "entries/0/person") {
			t.Errorf("%s is refused as %s", wrong, refusal)
		}
	}
	var list struct{ Acts []struct{ State string } }
	err := json.Unmarshal(p.want(li, http.MethodGet, "/admin/v1/acts", "", http.StatusOK), &list)
	if err != nil || len(list.Acts) == 0 || list.Acts[0].State != "pending" ||
		len(list.Acts) > 1 && list.Acts[1].State == "pending" {
		t.Errorf("only the first act waits: %+v, %v", list, err)
	}
	p.propose(li, path, body(account, them))
}
