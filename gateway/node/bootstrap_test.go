package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
)

type booksAnswer struct {
	Accounts []struct {
		IDNumber string `json:"id_number"`
		Opening  string `json:"opening"`
		Balance  string `json:"balance"`
	} `json:"accounts"`
}

func (p *testNode) readBooks() booksAnswer {
	p.f.t.Helper()
	var b booksAnswer
	status, body := p.askAdmin("GET", "/admin/v1/books")
	if err := json.Unmarshal(body, &b); status != 200 || err != nil {
		p.f.t.Fatalf("books: %d %s", status, body)
	}
	return b
}

// TestImportedOnce: rules and persons are imported from the files once; later changes of the files have no effect.
func TestImportedOnce(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1, newInsured(shanghai, 1, "郑一", "100.00"), newInsured(shanghai, 2, "郑二", "200.00"))[0]
	p.cfg.RulesFile = filepath.Join(f.dir, "rules.json")
	p.writeRules("0.55")
	startAll(t, p)
	check := func() {
		t.Helper()
		rules, err := dial(t, p).Rules(t.Context())
		if err != nil || rules.AnnualShare != "0.55" {
			t.Errorf("rules: %+v, %v", rules, err)
		}
		got := p.readBooks()
		if len(got.Accounts) != 2 || got.Accounts[0].Balance != "100.00" || got.Accounts[1].Opening != "200.00" {
			t.Errorf("books: %+v", got)
		}
	}
	check()
	p.stop()
	p.writeRules("0.66")
	f.writeJSON(p.cfg.Adapter.PeopleFile, config.People{People: []config.Person{
		newInsured(shanghai, 1, "郑一", "900.00"), newInsured(shanghai, 3, "郑三", "300.00"),
	}})
	startAll(t, p)
	check()
}

// writeRules writes a rules file with another annual share.
func (p *testNode) writeRules(share string) {
	p.f.t.Helper()
	rules, err := rulebook.LoadBuiltIn(p.cfg.Region)
	if err != nil {
		p.f.t.Fatal(err)
	}
	if rules.AnnualShare, err = money.ParseShare(share); err != nil {
		p.f.t.Fatal(err)
	}
	data, err := policy.EncodeRules(rules)
	if err == nil {
		err = os.WriteFile(p.cfg.RulesFile, data, 0o600)
	}
	if err != nil {
		p.f.t.Fatal(err)
	}
}

// TestManyPeople: more than one batch of persons, imported once each, whoever leads meanwhile.
func TestManyPeople(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	var people []config.Person
	for i := range 700 {
		people = append(people, newInsured(shanghai, i, fmt.Sprintf("冯%d", i), "1.00"))
	}
	people[699] = people[0] // stands twice
	places := f.newNodes(shanghai, 3, people...)
	startAll(t, places...)
	if got := places[2].readBooks(); len(got.Accounts) != 699 {
		t.Errorf("%d accounts", len(got.Accounts))
	}
}

// writeDirectory signs a version of the directory and writes it where the nodes look.
func (f *testbed) writeDirectory(p *testNode, change func(*federation.DirectoryData), signers ...federation.SignFunc) {
	f.t.Helper()
	data := f.keys.Data
	change(&data)
	signed, err := federation.SignDirectory(data, signers...)
	if err == nil {
		err = os.WriteFile(p.cfg.Directory.File, signed, 0o600)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// knowsRegion reports whether the directory in force has a region: the id of a grant there is then refused as foreign.
func (p *testNode) knowsRegion(code string) bool {
	_, err := dial(p.f.t, p).Grant(p.f.t.Context(), "g-"+code+"-none")
	return err != nil && strings.Contains(err.Error(), "not_home_region")
}

// TestDirectoryFollows: a directory that follows the one in force is taken while the node runs; an older one,
// one that nobody of the root has signed and one that does not follow are refused, with an audit line, and change
// nothing.
func TestDirectoryFollows(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai, beijing)
	p := f.newNodes(shanghai, 1, newInsured(shanghai, 1, "郑一", "100.00"))[0]
	startAll(t, p)
	if !p.knowsRegion("110000") || p.knowsRegion("650100") {
		t.Fatal("members of the first directory")
	}
	second := func(d *federation.DirectoryData) {
		d.Version, d.Previous = 2, fmt.Sprintf("%x", f.keys.Directory.Digest())
		m := federation.Member{Code: "650100", Name: "new", State: federation.MemberOpen, Protocol: 1}
		d.Members = append(slices.Clip(d.Members), m)
	}
	refusal := func() int { return bytes.Count(f.log.bytes(), []byte("directory_refused")) }
	refused := func(what string, change func(*federation.DirectoryData), sign federation.SignFunc) {
		t.Helper()
		before := refusal()
		f.writeDirectory(p, change, sign)
		until(t, what+" is refused", func() bool { return refusal() > before })
		if p.knowsRegion("650100") {
			t.Errorf("%s is in force", what)
		}
	}
	stranger := f.keys.Regions[beijing].Sealer.Sign
	refused("a directory that the root has not signed", second, stranger)
	refused("a directory that does not follow", func(d *federation.DirectoryData) {
		second(d)
		d.Previous = strings.Repeat("0", 64)
	}, f.keys.Root.Sign)
	refused("an expired directory", func(d *federation.DirectoryData) {
		second(d)
		d.Expires = d.Issued.Add(time.Hour)
	}, f.keys.Root.Sign)
	f.writeDirectory(p, second, f.keys.Root.Sign)
	until(t, "the second directory is in force", func() bool { return p.knowsRegion("650100") })
	before := refusal()
	f.writeDirectory(p, func(*federation.DirectoryData) {}, f.keys.Root.Sign)
	until(t, "the older directory is refused", func() bool { return refusal() > before })
	if !p.knowsRegion("650100") {
		t.Error("the older directory is in force")
	}
}
