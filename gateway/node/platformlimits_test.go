//go:build integration && !race

package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

// sendBill sends a payment request of the child in newPaidRegion, and returns the status and any problem.
func (c *caller) sendBill(p *testNode, path string, change func(*client.PaymentRequest)) (int, client.Problem) {
	m := household{child: personOf(shanghai, newInsured(shanghai, 2, "郑二", "0.00"))}
	bill := m.newBill(client.NewRequestID())
	change(&bill)
	body, err := json.Marshal(bill)
	p.f.require(err)
	status, text := c.sendSigned(p, http.MethodPost, path, string(body))
	var problem client.Problem
	if status >= http.StatusBadRequest {
		p.f.require(json.Unmarshal(text, &problem))
	}
	return status, problem
}

// TestKeyWithInstitutions: a key pays only under the codes that it lists. A retry of an earlier payment
// still finds it, and no other change of the key removes the list.
func TestKeyWithInstitutions(t *testing.T) {
	t.Parallel()
	p, all, _ := newPaidRegion(t)
	key := all[0]
	register := func(more string) int {
		status, _ := p.callAs(nil, http.MethodPost, "/admin/v1/platforms",
			`{"key_id":"k-first","platform":"first","public":"`+key.public()+`",`+more+`}`)
		return status
	}
	pays := func(path string, want int, change func(*client.PaymentRequest)) {
		t.Helper()
		status, problem := key.sendBill(p, path, change)
		if status != want || want == http.StatusForbidden && !strings.Contains(problem.Detail, "--institution") {
			t.Errorf("%s: %d %+v, want %d", path, status, problem, want)
		}
	}
	earlier := func(b *client.PaymentRequest) { b.RequestID, b.VisitID, b.Bill.ID = "earlier", "earlier", "earlier" }
	fresh := func(*client.PaymentRequest) {}
	pays("/v1/payments", http.StatusCreated, earlier)
	pays("/v1/payments", http.StatusCreated, func(b *client.PaymentRequest) {
		b.RequestID, b.Purpose, b.Amount, b.AllowPartial = "emergency", "emergency", "6000.00", new(false)
	})
	var list client.PaymentList
	_, found := key.sendSigned(p, http.MethodPost, "/v1/payments/search", `{"request_id":"emergency"}`)
	p.f.require(json.Unmarshal(found, &list))
	declined := list.Payments[0]
	until(t, "the list is registered", func() bool {
		return register(`"roles":["payments"],"institutions":["P31000000001"]`) == http.StatusOK
	})
	for _, more := range []string{`"roles":["payments"],"rate_per_second":900`, `"roles":["all"]`} {
		if register(more) != http.StatusOK {
			t.Fatal(more)
		}
		pays("/v1/payments", http.StatusForbidden, fresh)
		pays("/v1/quotes", http.StatusForbidden, fresh)
		pays("/v1/payments", http.StatusOK, earlier)
	}
	if status, _ := key.call(p, http.MethodPost, "/v1/payments/"+declined.PaymentID+"/complete",
		`{"request_id":"complete"}`); status != http.StatusForbidden {
		t.Errorf("a completion gets %d", status)
	}
	for _, list := range []string{`"H31000000001","P31000000001"`, `"all"`} {
		register(`"roles":["payments"],"institutions":[` + list + `]`)
		pays("/v1/payments", http.StatusCreated, fresh)
	}
	for _, wrong := range []string{
		`"roles":["payments"],"institutions":["all","H1"]`, `"roles":["payments"],"institutions":["H 1"]`,
		`"roles":["grants"],"institutions":["H1"]`,
		`"roles":["payments"],"institutions":[` + strings.Repeat(`"H1",`, 256) + `"H1"]`,
	} {
		if status := register(wrong); status != http.StatusUnprocessableEntity {
			t.Errorf("%.70s: %d", wrong, status)
		}
	}
}

func formOfKey(id, platform string, key *caller, rights string) string {
	return `{"key_id":"` + id + `","platform":"` + platform + `","public":"` + key.public() + `",` + rights + `}`
}

const (
	paysForOne = `"roles":["payments"],"institutions":["H31000000001"]`
	paysForAll = `"roles":["payments"],"institutions":["all"]`
	onlyPays   = `"roles":["payments"]`
	onlyBinds  = `"roles":["grants"]`
)

// TestWideKeysAreRejected: no platform gets both to bind and to pay, and a key pays for every institution only
// if officers have written that out. The region remembers their choice for that key alone.
func TestWideKeysAreRejected(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t)
	one, two, key, other := people["officer.one"], people["officer.two"], newCaller(t, "k"), newCaller(t, "k")
	const path, both, unlisted = "/admin/v1/platforms", "different platforms", "or write all"
	early, earlyDigest := p.propose(one, path+"?new=true", formOfKey("k-early", "hospital", other, onlyBinds))
	for _, c := range []struct{ query, form, why string }{
		{"?new=true", formOfKey("k-1", "hospital", key, onlyPays), unlisted},
		{"?new=true", formOfKey("k-1", "hospital", key, `"roles":["all"],"institutions":["all"]`), both},
		{"?new=true", formOfKey("k-1", "hospital", key, `"roles":["payments","grants"],"institutions":["all"]`), both},
		{"?new=true", formOfKey("k-1", "hospital", key, paysForAll), ""},
		{"", formOfKey("k-1", "hospital", key, onlyPays+`,"rate_per_second":5`), ""},
		{"", formOfKey("k-2", "hospital", other, onlyPays), unlisted},
		{"", formOfKey("k-2", "hospital", other, onlyBinds), both},
		{"?new=true", formOfKey("k-2", "app", key, onlyBinds), both},
		{"?new=true", formOfKey("k-2", "app", other, onlyBinds), ""},
		{"", formOfKey("k-3", "app", newCaller(t, "k"), paysForOne), both},
	} {
		if c.why == "" {
			id, digest := p.propose(one, path+c.query, c.form)
			p.approve(two, id, digest)
			continue
		}
		problem := p.want(one, http.MethodPost, path+c.query, c.form, http.StatusUnprocessableEntity)
		if !strings.Contains(string(problem), c.why) {
			t.Errorf("%s: %s", c.form, problem)
		}
	}
	p.want(two, http.MethodPost, "/admin/v1/acts/"+early+"/approve", `{"digest":"`+earlyDigest+`"}`,
		http.StatusUnprocessableEntity)
	p.awaitStatus(one, 0, "")
}

// TestStoredWideKeys: keys from a time without that rule continue to work, and the status fails until officers
// have narrowed them, one by one. A new wide key in the configuration is not imported, and stops no node.
func TestStoredWideKeys(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p, keys := f.newNodes(shanghai, 1)[0], []*caller{newCaller(t, "k-1"), newCaller(t, "k-2")}
	addKey := func(key *caller) {
		p.cfg.Platforms = append(p.cfg.Platforms,
			config.Platform{KeyID: key.id, Platform: "hospital", Public: key.public(), Roles: []string{"all"}})
	}
	addKey(keys[0])
	addKey(keys[1])
	startAll(t, p) // as a testnet, which may have such keys
	p.stop()
	people := f.startWithStaff([]*testNode{p})
	one := people["officer.one"]
	p.awaitStatus(one, 1, "any institution's name")
	if status, problem := keys[0].sendBill(p, "/v1/quotes", func(*client.PaymentRequest) {}); status ==
		http.StatusForbidden || status == http.StatusUnauthorized {
		t.Errorf("the stored key is rejected: %+v", problem)
	}
	for _, key := range keys {
		p.awaitStatus(one, 1, "both create grants and pay")
		id, digest := p.propose(one, "/admin/v1/platforms", formOfKey(key.id, "hospital", key, paysForAll))
		p.approve(people["officer.two"], id, digest)
	}
	p.awaitStatus(one, 0, "")

	p.stop()
	addKey(newCaller(t, "k-3"))
	startAll(t, p) // It becomes ready.
	p.logIn(one)
	p.awaitStatus(one, 1, "so it was not imported")
	list := p.want(one, http.MethodGet, "/admin/v1/platforms", "", http.StatusOK)
	if strings.Contains(string(list), "k-3") {
		t.Errorf("the key was imported: %s", list)
	}
}

// TestKeysOfOnePlatform: the second officer is warned of the usual mistakes with a further key, and a
// registration that must fail needs no approval.
func TestKeysOfOnePlatform(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t)
	one, key := people["officer.one"], newCaller(t, "k")
	form := func(id, platform, rights string) string { return formOfKey(id, platform, key, rights) }
	const pays = paysForOne
	warnings := []string{"is a new platform", "check them: H3100000002", "is removed"}
	for i, c := range []struct{ form, want string }{
		{form("k-1", "hospital", pays+`,"rate_per_second":5`), warnings[0]},
		{form("k-2", "hospital", pays), ""},
		{form("k-1", "hospital", pays), warnings[2]},
		{form("k-2", "hospital", strings.Replace(pays, "00001", "0002", 1)), warnings[1]},
	} {
		id, digest := p.propose(one, "/admin/v1/platforms?new="+strconv.FormatBool(i == 0), c.form)
		summary := string(p.want(one, http.MethodGet, "/admin/v1/acts/"+id, "", http.StatusOK))
		for _, warning := range warnings {
			if strings.Contains(summary, warning) != (warning == c.want) {
				t.Errorf("%q in %s", warning, summary)
			}
		}
		p.approve(people["officer.two"], id, digest)
	}
	p.want(one, http.MethodPost, "/admin/v1/platforms", form("k-1", "another", pays), http.StatusConflict)
}

// TestReplacementKeyKeepsItsPlatform: a key under an unknown name would pay every retry again, so a new platform
// must be declared. A platform whose only key was revoked still exists.
func TestReplacementKeyKeepsItsPlatform(t *testing.T) {
	t.Parallel()
	p, _, _ := newPaidRegion(t)
	admin := httptest.NewServer(p.node.Admin())
	defer admin.Close()
	folder := t.TempDir()
	register := "register --request " + folder + "/first-2.request --role payments"
	for _, c := range []struct {
		line, want string
		fails      bool
	}{
		{"request first-2 --out " + folder, "fingerprint", false},
		{"revoke k-first --reason lost", "revoked", false},
		{register, "--platform", true},
		{register + " --platform first-2", "retries will pay twice", true},
		{register + " --platform first --new", "omit --new", true},
		{register + " --platform first", `"first-2": registered`, false},
		{register + " other --platform other --new", `"other": registered`, false},
		{register + " other --platform other --new", "already registered", false},
	} {
		args := strings.Fields("platforms " + c.line)
		if args[1] != "request" {
			args = append(args, "--admin", admin.URL)
		}
		var out strings.Builder
		err := (&command.Program{Stdout: &out, Stderr: &out}).Run(t.Context(), args)
		if (err != nil) != c.fails || !strings.Contains(fmt.Sprint(out.String(), err), c.want) {
			t.Errorf("%s: %s, %v", c.line, &out, err)
		}
	}
}

// TestNewRegionWithStricterKeys: a new region begins with the first format, and registers the keys of its
// configuration as soon as it can.
func TestNewRegionWithStricterKeys(t *testing.T) {
	t.Parallel()
	p := newTestbed(t, shanghai).newNodes(shanghai, 1)[0]
	hospital, office := newCaller(t, "k-hospital"), newCaller(t, "k-office")
	p.cfg.Platforms = []config.Platform{
		{KeyID: office.id, Platform: "office", Public: office.public(), Roles: []string{"supervision"}},
		{
			KeyID: hospital.id, Platform: "hospital", Public: hospital.public(), Roles: []string{"payments"},
			Institutions: []string{"P31000000001"},
		},
	}
	startAll(t, p)
	until(t, "both keys work", func() bool {
		reads, _ := office.sendSigned(p, http.MethodGet, "/v1/info", "")
		_, problem := hospital.sendBill(p, "/v1/payments", func(*client.PaymentRequest) {})
		return reads == http.StatusOK && problem.Field == "/institution/code"
	})
}

// TestPaidBillIsNamed: a bill that has a payment is rejected with that payment's amount. Only a key that
// may read the payment learns its ID.
func TestPaidBillIsNamed(t *testing.T) {
	t.Parallel()
	p, all, id := newPaidRegion(t)
	all[0].call(p, http.MethodPost, "/v1/payments/"+id+"/confirm", `{"request_id":"confirm"}`)
	for _, c := range []struct {
		key                  *caller
		path, bill, paid, id string
	}{
		{all[0], "/v1/payments", "visit", "300.00", id},
		{all[0], "/v1/quotes", " visit ", "300.00", id},
		{all[1], "/v1/payments", "visit", "300.00", ""},
		{all[0], "/v1/payments", "another", "", ""},
	} {
		_, got := c.key.sendBill(p, c.path, func(b *client.PaymentRequest) { b.Bill.ID, b.Amount = c.bill, "6000.01" })
		if got.Code != "amount_exceeds_self_borne" || got.BillPaid != c.paid || got.PaymentID != c.id ||
			strings.Contains(got.Detail, "Do not collect") != (c.paid != "") {
			t.Errorf("%s %q by %s: %+v", c.path, c.bill, c.key.id, got)
		}
	}
}

// TestGrantOfAnotherPlatform: a counter that may not change an app's grant learns why, and what it needs.
func TestGrantOfAnotherPlatform(t *testing.T) {
	t.Parallel()
	p, all, id := newPaidRegion(t)
	var paid client.Payment
	_, text := all[0].sendSigned(p, http.MethodGet, "/v1/payments/"+id, "")
	p.f.require(json.Unmarshal(text, &paid))
	counter := newCaller(t, "k-counter")
	p.want(nil, http.MethodPost, "/admin/v1/platforms?new=true",
		`{"key_id":"k-counter","platform":"counter","public":"`+counter.public()+`","roles":["grants"]}`, http.StatusOK)
	for grant, isNamed := range map[string]bool{paid.Legs[0].GrantID: true, "g-310000-unknown": false} {
		status, problem := counter.sendSigned(p, http.MethodPost, "/v1/grants/"+grant+"/suspend", `{"request_id":"suspend"}`)
		if status != http.StatusNotFound || strings.Contains(string(problem), "--for") != isNamed {
			t.Errorf("%s: %d %s", grant, status, problem)
		}
	}
}
