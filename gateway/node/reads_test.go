//go:build !race

package node_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// impersonalReads reveal nothing about anybody.
var impersonalReads = []string{
	"getCommitment", "getRules", "listRegions", "getInfo", "getCertificate", "getNoticeKeys", "getNoticeAddresses",
}

// listReaders returns the reads that an auditor finds for a person, as "reader key call".
func (p *testNode) listReaders(auditor *member, number string) map[string]admin.AuditLine {
	p.f.t.Helper()
	body := must(json.Marshal(admin.AuditSearch{Person: number, Kind: "platform_reads"}))
	q := httptest.NewRequestWithContext(p.f.t.Context(), http.MethodPost, "/admin/v1/audit/search", bytes.NewReader(body))
	q.Header.Set(admin.ReasonHeader, "complaint")
	if auditor != nil {
		q.Header.Set("Authorization", "Bearer "+auditor.token)
	}
	w := httptest.NewRecorder()
	p.node.Admin().ServeHTTP(w, q)
	var page admin.AuditLines
	if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil || w.Code != http.StatusOK {
		return map[string]admin.AuditLine{"the search failed: " + w.Body.String(): {}}
	}
	found := map[string]admin.AuditLine{}
	for _, l := range page.Lines {
		found[l.Attrs["platform"]+l.Attrs["peer"]+" "+l.Attrs["key"]+" "+l.Object] = l
	}
	return found
}

// awaitReaders waits until a person's reads are exactly those of one reader's calls.
func (p *testNode) awaitReaders(auditor *member, number, reader string, calls ...string) map[string]admin.AuditLine {
	p.f.t.Helper()
	var want []string
	for _, call := range slices.Sorted(slices.Values(calls)) {
		want = append(want, reader+" "+call)
	}
	var found map[string]admin.AuditLine
	defer func() { p.f.t.Logf("found %q, want %q", slices.Sorted(maps.Keys(found)), want) }()
	until(p.f.t, "the reads are in the audit log", func() bool {
		found = p.listReaders(auditor, number)
		return slices.Equal(slices.Sorted(maps.Keys(found)), want)
	})
	return found
}

// TestEveryReadIsAudited makes every read of the API at a follower, and asks who has read about each person. It
// fails if the API has a new read that is in neither of its lists.
func TestEveryReadIsAudited(t *testing.T) {
	t.Parallel()
	f, app := newTestbed(t, beijing, shanghai), newCaller(t, "k-app")
	payer, child := newInsured(shanghai, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑小", "0.00")
	remote, idle := newInsured(beijing, 3, "郑三", "5000.00"), newInsured(shanghai, 4, "王四", "1.00")
	child.Scheme = "390"
	places, bj := f.newNodes(shanghai, 3, payer, child, idle), f.newNodes(beijing, 1, remote)[0]
	startAll(t, bj)
	people := f.startWithStaff(places, "li", "wang", "audrey")
	sh, audrey := places[0], people["audrey"]
	id, digest := sh.propose(people["officer.one"], "/admin/v1/platforms?new=true",
		`{"key_id":"k-app","platform":"app","public":"`+app.public()+`","for":["all"],`+
			`"roles":["payments","read","supervision"],"institutions":["all"]}`)
	sh.approve(people["officer.two"], id, digest)
	m := &household{sh: dial(t, places...), child: personOf(shanghai, child)}
	grant := m.createGrant(t, m.sh, personOf(shanghai, payer))
	m.createGrant(t, dial(t, bj), personOf(beijing, remote))
	bill := m.newBill("visit-1")
	paid := must(m.sh.CreatePayment(t.Context(), bill)).PaymentID
	must(m.sh.Confirm(t.Context(), paid, client.Confirmation{RequestID: client.NewRequestID()}, 10*time.Second))
	refund := must(m.sh.CreateRefund(t.Context(), paid,
		client.RefundRequest{RequestID: client.NewRequestID(), Amount: "1.00", Reason: "returned"}))

	day, large := bill.VisitDate, m.newBill("visit-2")
	large.Amount = "6000.00" // It needs both payers.
	ofChild, ofPayer := string(must(json.Marshal(m.child))), string(must(json.Marshal(personOf(shanghai, payer))))
	reads := map[string]string{ // the body, or the query
		"getGrant": "", "listTopUps": "", "listMandates": "", "getPayment": "", "listRefunds": "", "getRefund": "",
		"getTrace": "", "getEvidence": "", "getDailyBill": "?platform=unsigned", "listMovements": "",
		"listNotices": "", "listPayments": "?platform=unsigned&day=" + day, "quote": string(must(json.Marshal(large))),
		"listRefundsOfDay": "?platform=unsigned&day=" + day, "searchPayments": `{"bill_id":"visit-1"}`,
		"searchGrants": `{"payer":` + ofPayer + `}`, "summarizeGrants": `{"beneficiary":` + ofChild + `}`,
		"quotas":     `{"person":` + ofPayer + `}`,
		"statements": `{"person":` + ofChild + `,"role":"beneficiary","from":"` + day + `","to":"` + day + `"}`,
	}
	follower := places[slices.IndexFunc(places, func(p *testNode) bool {
		l, _ := p.node.Log().Leadership()
		return !l.Leader
	})]
	read := func(method, target, body string) {
		until(t, target+" succeeds", func() bool {
			status, code := app.call(follower, method, target, body)
			t.Log(target, status, code)
			return status == http.StatusOK
		})
	}
	ended := m.newBill("visit-4")
	own := m.newBill("visit-3") // The platform gets notices only of its own payments.
	if status, code := app.call(follower, http.MethodPost, "/v1/payments", string(must(json.Marshal(own)))); code != "" {
		t.Fatal(status, code)
	}
	read(http.MethodPost, "/v1/payments", string(must(json.Marshal(own)))) // A retry returns the current state.
	for _, path := range []string{"/v1/payments/settle", "/v1/payments/reverse"} {
		read(http.MethodPost, path, string(must(json.Marshal(ended))))
		read(http.MethodPost, path, string(must(json.Marshal(ended))))
	}
	fill := strings.NewReplacer("{grant_id}", grant, "{payment_id}", paid, "{refund_id}", refund.RefundID, "{day}", day)
	for _, op := range api.Operations() {
		text, isPersonal := reads[op.ID]
		switch {
		case !isPersonal && !op.Write && !slices.Contains(impersonalReads, op.ID):
			t.Errorf("add the read %s to this test, or to the impersonal reads here and in api/reads.go", op.ID)
		case isPersonal && op.Method == http.MethodGet:
			read(op.Method, fill.Replace(op.Path)+text, "")
		case isPersonal:
			read(op.Method, op.Path, text)
		}
	}
	read(http.MethodGet, "/v1/rules", "")

	calls := append(slices.Collect(maps.Keys(reads)), "createPayment", "settlePayment", "reversePayment")
	found := sh.awaitReaders(audrey, payer.IDNumber, "app k-app", calls...)
	for call, number := range map[string]string{
		"quotas": payer.IDNumber, "getGrant": payer.IDNumber, "getPayment": child.IDNumber, "statements": child.IDNumber,
	} {
		if l := found["app k-app "+call]; !strings.Contains(l.Attrs["persons"], number[:6]+"********"+number[14:]) {
			t.Errorf("%s lacks the masked person: %+v", call, l)
		}
	}
	sh.awaitReaders(audrey, child.IDNumber, "app k-app", calls...)
	sh.awaitReaders(audrey, idle.IDNumber, "")
	checkPeerReads(t, bj, remote.IDNumber, child.IDNumber)
	checkLaterReads(t, places, people, app, idle)
	logs := slices.Concat(f.log.bytes(), sh.want(audrey, http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK))
	for _, who := range []config.Person{payer, child, remote, idle} {
		if bytes.Contains(logs, []byte(who.IDNumber)) || bytes.Contains(logs, []byte(who.Name)) {
			t.Error("a log has an identity in plaintext")
		}
	}
}

// checkPeerReads finds the reads that the other region has served, also after it has rotated its token key.
func checkPeerReads(t *testing.T, bj *testNode, numbers ...string) {
	t.Helper()
	find := func() {
		for _, number := range numbers {
			bj.awaitReaders(nil, number, string(shanghai)+" ", "quote", "statements", "summarizeGrants")
		}
	}
	find()
	must(bj.f.keys.Regions[beijing].Ring.Generate("token"))
	until(t, "a rotation begins", func() bool {
		return bj.postAdmin("/admin/v1/keys/rotate", `{"use":"token","operator":"li"}`) == http.StatusOK
	})
	until(t, "it has ended", func() bool {
		_, answer := bj.askAdmin(http.MethodGet, "/admin/v1/keys/rotation")
		return strings.Contains(string(answer), `"stage":"done"`)
	})
	find()
}

// checkLaterReads finds a read after the person's number has changed, and a rejected read about an unknown person. It
// does not find them for somebody with the same masked number.
func checkLaterReads(t *testing.T, places []*testNode, people map[string]*member, app *caller, who config.Person) {
	t.Helper()
	sh, audrey, stranger := places[0], people["audrey"], newInsured(shanghai, 5, "李五", "0.00")
	for _, p := range []config.Person{who, stranger} {
		app.call(sh, http.MethodPost, "/v1/quotas", `{"person":`+string(must(json.Marshal(personOf(shanghai, p))))+`}`)
	}
	sh.awaitReaders(audrey, who.IDNumber, "app k-app", "quotas")
	sh.awaitReaders(audrey, stranger.IDNumber, "app k-app", "quotas")
	for _, number := range []string{who.IDNumber, stranger.IDNumber} {
		// The last two digits of the year of birth have the weights 6 and 3, so the check digit stays the same.
		twin := []byte(number)
		twin[8], twin[9] = number[8]-1, number[9]+2
		sh.awaitReaders(audrey, string(twin), "")
	}
	changed := regiontest.IdentityNumber(string(shanghai), 6)
	asked := sh.postLifeEvents(people["li"], `{"events":[{"id_number":"`+who.IDNumber+`","name":"`+who.Name+
		`","number":"e-1","kind":"new_number","new_id_number":"`+changed+`"}]}`)
	sh.approve(people["wang"], asked.Act.ID, asked.Act.Digest)
	sh.awaitReaders(audrey, changed, "app k-app", "quotas")
}
