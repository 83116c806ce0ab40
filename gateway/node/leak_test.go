//go:build integration && !race

package node_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/internal/leaktest"
)

// leakScenario is a federation of two regions in which package leaktest plays a story with marked persons, whose names
// and numbers are then searched for.
type leakScenario struct {
	*leaktest.Scenario

	f     *testbed
	hunt  *leaktest.LeakSearch
	books *leaktest.LeakSearch // for the one answer that may have clear numbers
	nodes []*testNode
}

// newLeakScenario starts two regions of three nodes. Premiums are collected all year, and archives of evidence are made
// often. Every answer is searched.
func newLeakScenario(t testing.TB) *leakScenario {
	t.Helper()
	f := newTestbed(t, beijing, shanghai)
	cast := leaktest.NewTestPersons(string(shanghai), string(beijing))
	sh := f.newNodes(shanghai, 3, cast.AccountsIn(string(shanghai))...)
	bj := f.newNodes(beijing, 3, cast.AccountsIn(string(beijing))...)
	m := &leakScenario{
		f: f, hunt: leaktest.NewLeakSearch(cast.Child.MaskNumber(), cast.ClearTexts()...),
		nodes: append(sh, bj...),
	}
	m.books = leaktest.NewLeakSearch("", cast.ClearTexts()...)
	rules := allYear(t, f.dir)
	for _, p := range m.nodes {
		p.cfg.Evidence.ArchiveMessages, p.deps.ArchiveEvery = 4, 300*time.Millisecond
		p.cfg.Adapter.REST.URL = "http://user:" + addressSecret + "@unused.example/?key=" + addressSecret
		if p.cfg.Region == string(beijing) {
			p.cfg.RulesFile = rules
		}
	}
	startAll(t, m.nodes...)
	m.Scenario = &leaktest.Scenario{
		Persons: cast, Visit: m.newWatchedClient(t, sh), Home: m.newWatchedClient(t, bj), AllYear: true, Raw: m.sendRaw,
	}
	return m
}

// allYear writes Beijing's rules with a season for premiums that lasts all year.
func allYear(t testing.TB, dir string) string {
	t.Helper()
	rules, err := os.ReadFile("../internal/formats/rulebook/regions/110000.yaml")
	if err != nil {
		t.Fatal(err)
	}
	changed := strings.ReplaceAll(string(rules), `insured_year: 2028, season_from: "09-01"`,
		fmt.Sprintf(`insured_year: %d, season_from: "01-01"`, time.Now().In(date.Beijing()).Year()+1))
	path := filepath.Join(dir, "110000.yaml")
	if changed == string(rules) {
		t.Fatal("the season is written otherwise")
	}
	if err := os.WriteFile(path, []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// newWatchedClient returns a client whose answers are searched.
func (m *leakScenario) newWatchedClient(t testing.TB, places []*testNode) *client.Client {
	t.Helper()
	var nodes []string
	for _, p := range places {
		nodes = append(nodes, "http://"+p.cfg.NodeID)
	}
	c, err := client.New(client.Options{
		Nodes: nodes, HTTP: &http.Client{Transport: &leaktest.AnswerSearch{Search: m.hunt, Next: handlerTransport(places)}},
		AllowPlaintext: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// sendRaw sends bytes to the first node.
func (m *leakScenario) sendRaw(ctx context.Context, method, path, body string) (int, error) {
	r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	w := httptest.NewRecorder()
	m.nodes[0].node.Handler().ServeHTTP(w, r)
	m.hunt.Search("answers", fmt.Sprintf("a refusal with status %d", w.Code), w.Body.Bytes())
	return w.Code, nil
}

// TestNoClearIdentity: the whole story is played with marked identities, while the keys for tokens and for
// sealed persons are rotated. Their numbers and names are nowhere in clear: not in log, state, snapshots, archives of
// evidence and audit files, not on the bus, not in metrics, profiles, answers, problems and support bundles, and not in
// what was logged.
func TestNoClearIdentity(t *testing.T) {
	t.Parallel()
	m := newLeakScenario(t)
	ctx := t.Context()
	for _, act := range []func(context.Context) error{
		m.MakePayments, m.RefundPart, m.PayPremium, m.ReadEverything,
		m.CompleteEmergency,
	} {
		if err := act(ctx); err != nil {
			t.Fatal(err)
		}
	}
	m.rotateKeys(t)
	for _, act := range []func(context.Context) error{m.EndMandate, m.SendRefused} {
		if err := act(ctx); err != nil {
			t.Fatal(err)
		}
	}
	for _, lane := range []federation.Lane{federation.Inbox(beijing), federation.Inbox(shanghai)} {
		for _, r := range m.f.bus.Records(lane) {
			m.hunt.Search("bus", lane.Topic(), r.Value)
		}
	}
	m.searchBundle(t, m.nodes[0])
	m.searchBundle(t, m.nodes[3])
	for _, p := range m.nodes {
		m.searchAdminAnswers(t, p)
		until(t, "a snapshot is taken", func() bool { return p.node.Log().Status().Snapshot > 0 })
		until(t, "an archive of evidence is sealed", func() bool { return p.countSealedArchives() > 0 })
		p.stop()
	}
	m.hunt.Search("logged", "log output", m.f.log.bytes())
	if err := m.hunt.SearchFiles(filepath.Join(m.f.dir, "data")); err != nil {
		t.Fatal(err)
	}
	for _, found := range m.hunt.Findings() {
		t.Error(found)
	}
	if m.books.CountClear("books") == 0 {
		t.Error("the marked numbers are not the ones that the regions know")
	}
	for _, place := range []string{"log", "state", "snapshots", "tables", "answers"} {
		if m.hunt.CountControl(place) == 0 {
			t.Errorf("of %d places not one in the %s has even the masked number", m.hunt.CountPieces(), place)
		}
	}
}

// searchBundle searches a region's support bundle. It must not even have a masked number or a payment's ID, nor the
// login in a configured address.
func (m *leakScenario) searchBundle(t testing.TB, p *testNode) {
	t.Helper()
	_, data := p.askAdmin(http.MethodGet, "/admin/v1/bundle")
	files := readBundle(t, data)
	for name, text := range files {
		m.hunt.Search("bundle", name, text)
		if len(text) == 0 || strings.Contains(string(text), m.PaymentWithRefund()) ||
			strings.Contains(string(text), addressSecret) {
			t.Errorf("%s is empty, or has a payment or a secret", name)
		}
	}
	if len(files) != 15 || m.hunt.CountControl("bundle") > 0 ||
		!strings.Contains(string(files[p.cfg.NodeID+"/settings.yaml"]), "http://unused.example") {
		t.Errorf("the bundle has %d files, a masked number, or no settings", len(files))
	}
}

// addressSecret is part of an address in the configuration. The embedded account store does not call it.
const addressSecret = "marked-secret"

// searchAdminAnswers searches the answers that a node gives its operators.
func (m *leakScenario) searchAdminAnswers(t testing.TB, p *testNode) {
	t.Helper()
	m.hunt.Search("metrics", p.cfg.NodeID, p.askAPI("/metrics"))
	for _, path := range []string{
		"/admin/v1/status", "/admin/v1/audit", "/admin/v1/audit/log", "/admin/v1/digest", "/admin/v1/keys/rotation",
		"/admin/v1/index", "/debug/pprof/heap?debug=1", "/debug/pprof/heap", "/debug/pprof/allocs",
		"/debug/pprof/goroutine?debug=2",
		"/admin/v1/evidence?payment=" + m.PaymentWithRefund(),
		"/admin/v1/evidence?opening=true&payment=" + m.PaymentWithRefund(),
		"/admin/v1/trace?payment=" + m.PaymentWithRefund(),
	} {
		code, body := p.askAdmin(http.MethodGet, path)
		if code == http.StatusNotFound && !strings.Contains(path, m.PaymentWithRefund()) {
			t.Errorf("%s is not there", path)
		}
		m.hunt.Search("operators", path, body)
	}
	_, body := p.askAdmin(http.MethodGet, "/admin/v1/books")
	m.books.Search("books", p.cfg.NodeID, body)
}

// countSealedArchives returns how many sealed archives of evidence are in a node's folder.
func (p *testNode) countSealedArchives() int {
	found, err := filepath.Glob(filepath.Join(p.cfg.DataDir, "evidence", "*.seal*"))
	if err != nil {
		p.f.t.Fatal(err)
	}
	return len(found)
}

// rotateKeys replaces the keys of tokens and of sealed persons of both regions; payments go on.
func (m *leakScenario) rotateKeys(t testing.TB) {
	t.Helper()
	for _, use := range []string{"token", "data"} {
		for _, p := range []*testNode{m.nodes[0], m.nodes[3]} {
			body := `{"use":"` + use + `","operator":"li"}`
			until(t, "the rotation begins", func() bool { return p.postAdmin("/admin/v1/keys/rotate", body) == http.StatusOK })
			until(t, "the rotation has ended", func() bool {
				_, answer := p.askAdmin(http.MethodGet, "/admin/v1/keys/rotation")
				return strings.Contains(string(answer), `"stage":"done"`)
			})
		}
		visit := m.PaymentRequest("after-" + use)
		visit.Confirm = client.ConfirmAuto
		if got, err := m.Visit.CreatePayment(t.Context(), visit); err != nil || got.Status == client.PaymentDeclined {
			t.Fatalf("%+v, %v", got, err)
		}
	}
}
