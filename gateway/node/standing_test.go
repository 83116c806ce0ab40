package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/config"
)

// TestStanding: an operator sets one person's scheme and status, which decide at once; what is not of the form
// or nobody's is refused; all of it is audited without the number.
func TestStanding(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	who := newInsured(shanghai, 1, "郑一", "100.00")
	p := f.newNodes(shanghai, 1, who)[0]
	startAll(t, p)
	body := func(number, name, scheme, status, operator string) string {
		return fmt.Sprintf(`{"id_number":%q,"name":%q,"scheme":%q,"status":%q,"operator":%q}`,
			number, name, scheme, status, operator)
	}
	const path = "/admin/v1/standing"
	for name, c := range map[string]struct {
		body string
		want int
	}{
		"nothing":         {"", 400},
		"behind":          {body(who.IDNumber, who.Name, "310", "2", "li") + "{}", 400},
		"unknown field":   {`{"id":"1"}`, 400},
		"no operator":     {body(who.IDNumber, who.Name, "310", "2", ""), 400},
		"number":          {body("1", who.Name, "310", "2", "li"), 400},
		"scheme":          {body(who.IDNumber, who.Name, "3100", "2", "li"), 400},
		"status":          {body(who.IDNumber, who.Name, "310", "3", "li"), 400},
		"too long":        {body(who.IDNumber, strings.Repeat("郑", 5000), "310", "1", "li"), 400},
		"another name":    {body(who.IDNumber, "郑二", "310", "2", "li"), 422},
		"without account": {body(newInsured(shanghai, 2, "", "").IDNumber, "郑二", "310", "2", "li"), 422},
	} {
		if got := p.postAdmin(path, c.body); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
	if got := p.postAdmin(path, body(who.IDNumber, who.Name, "390", "4", "li")); got != 204 {
		t.Fatalf("%d", got)
	}
	if got := p.readBooks(); len(got.Accounts) != 0 { // only employees have one
		t.Errorf("%+v", got)
	}
	log := string(f.log.bytes())
	if !strings.Contains(log, "standing_set") || !strings.Contains(log, "identity_mismatch") ||
		strings.Contains(log, who.IDNumber) {
		t.Errorf("audited: %s", log)
	}
}

// TestPeopleAgain: an operator imports a people file again.
func TestPeopleAgain(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	who := newInsured(shanghai, 1, "郑一", "100.00")
	p := f.newNodes(shanghai, 1, who)[0]
	startAll(t, p)
	file := func(people ...config.Person) string {
		b, err := json.Marshal(config.People{People: people})
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	const path = "/admin/v1/people"
	wrong, more := newInsured(shanghai, 3, "郑三", "1"), newInsured(shanghai, 2, "郑二", "200.00")
	if got := p.postAdmin(path, file(more, wrong)); got != 400 {
		t.Errorf("a wrong one: %d", got)
	}
	if got := p.postAdmin(path, "{"); got != 400 {
		t.Errorf("no file: %d", got)
	}
	who.Balance = "999.00"
	if got := p.postAdmin(path, file(who, more)); got != 204 {
		t.Fatalf("%d", got)
	}
	got := p.readBooks()
	if len(got.Accounts) != 2 || got.Accounts[0].Balance != "100.00" || got.Accounts[1].Balance != "200.00" {
		t.Errorf("%+v", got)
	}
}

// TestPeopleInOtherForms: a list with two forms of a document is rejected. Another form in a later list opens no
// second account, and entries find the person by it.
func TestPeopleInOtherForms(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	long := newInsured(shanghai, 1, "ANNA EXAMPLE", "500.00")
	long.IDType, long.IDNumber = "04", "H7000000901"
	short := long
	short.IDNumber, short.Name = "ｈ70000009", "Anna Example"
	p := f.newNodes(shanghai, 1, long)[0]
	startAll(t, p)
	for want, people := range map[int][]config.Person{400: {long, short}, 204: {short}} {
		list, err := json.Marshal(config.People{People: people})
		if got := p.postAdmin("/admin/v1/people", string(list)); err != nil || got != want {
			t.Errorf("got %d, want %d: %v", got, want, err)
		}
	}
	p.postAdmin("/admin/v1/book/entries", `{"entries":[{"number":"1","kind":"credit","id_type":"04",`+
		`"id_number":"H7000000902","name":"anna example","amount":"1.00"}]}`)
	if got := p.readBooks(); len(got.Accounts) != 1 || got.Accounts[0].Balance != "501.00" {
		t.Errorf("%+v", got)
	}
}

// TestRebuildByOperator: an operator begins the rebuild of the index and sees how far it has come.
func TestRebuildByOperator(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1)[0]
	startAll(t, p)
	if got := p.postAdmin("/admin/v1/index/rebuild", ""); got != 202 {
		t.Errorf("%d", got)
	}
	if status, body := p.askAdmin("GET", "/admin/v1/index"); status != 200 || !strings.Contains(string(body), "rebuilds") {
		t.Errorf("%d %s", status, body)
	}
}
