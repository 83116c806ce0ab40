//go:build !race

package node_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/simtest/regiontest"
)

// lifeBody is a request with one event of the region's only person.
func lifeBody(fields string) string {
	return fmt.Sprintf(`{"events":[{"id_number":%q,"name":"郑一",%s}]}`, newInsured(shanghai, 1, "郑一", "0").IDNumber, fields)
}

func newNumberBody(n int) string {
	return lifeBody(`"number":"e-1","kind":"new_number","new_id_number":"` +
		regiontest.IdentityNumber(string(shanghai), n) + `"`)
}

func (p *testNode) postLifeEvents(who *member, body string) entriesAnswer {
	p.f.t.Helper()
	var out entriesAnswer
	if err := json.Unmarshal(p.want(who, http.MethodPost, admin.LifeEventsPath, body, http.StatusOK), &out); err != nil {
		p.f.t.Fatal(err)
	}
	return out
}

// TestLifeEventsNeedTwoOperators: an event waits for its approval, which shows no identity. A repeated
// call changes nothing, and invalid fields are named.
func TestLifeEventsNeedTwoOperators(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "wang", "audrey", "olga")
	li, wang, body := people["li"], people["wang"], newNumberBody(2)
	p.want(people["audrey"], http.MethodPost, admin.LifeEventsPath, body, http.StatusForbidden)
	wrong := string(p.want(li, http.MethodPost, admin.LifeEventsPath,
		lifeBody(`"number":"e 1","kind":"new_number","new_id_number":"1"`), http.StatusUnprocessableEntity))
	if !strings.Contains(wrong, "events/0/number") || !strings.Contains(wrong, "events/0/new_id_number") {
		t.Errorf("invalid fields: %s", wrong)
	}
	first := p.postLifeEvents(li, body)
	if first.Waiting != 1 || p.postLifeEvents(li, body).Act != first.Act ||
		p.postLifeEvents(li, newNumberBody(3)).Act == first.Act {
		t.Fatalf("each content needs exactly one approval request: %+v", first)
	}
	shown := string(p.want(wang, http.MethodGet, "/admin/v1/acts", "", http.StatusOK))
	if strings.Contains(shown, "19700101") || strings.Contains(shown, "郑一") ||
		!strings.Contains(shown, "new identity number, event e-1, 郑*") {
		t.Errorf("the list of approval requests: %s", shown)
	}
	if seen := p.want(people["olga"], http.MethodGet, "/admin/v1/acts", "", http.StatusOK); strings.Contains(
		string(seen), "郑") {
		t.Errorf("an observer sees %s", seen)
	}
	if done := p.approve(wang, first.Act.ID, first.Act.Digest); !strings.Contains(done.Result, `"done":1`) {
		t.Errorf("approved: %+v", done)
	}
	if again := p.postLifeEvents(li, body); again.Repeated != 1 {
		t.Errorf("the same again: %+v", again)
	}
	if old := p.postLifeEvents(li, lifeBody(`"number":"e-2","kind":"died"`)); old.Results[0].Code != ledger.LifeReplaced {
		t.Errorf("the old number: %+v", old)
	}
	audit := string(p.want(people["audrey"], http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK))
	if strings.Count(audit, `"life_event"`) != 1 {
		t.Errorf("the audit log: %s", audit)
	}
}

// deliverGrant brings a grant to the region's only person from a peer with the given protocol.
func deliverGrant(t *testing.T, p *testNode, protocol uint16) {
	t.Helper()
	hash := emm.New().Sum
	v, err := vault.New(p.deps.Ring, hash, func(b []byte) { _, _ = rand.Read(b) })
	if err != nil {
		t.Fatal(err)
	}
	number := newInsured(shanghai, 1, "郑一", "0").IDNumber
	who, err := v.Person(person.AsWritten("01", number, "郑一", string(shanghai)), v.NewPersonNumber())
	if err != nil {
		t.Fatal(err)
	}
	notice := wire.Encode(&wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: &wirepb.GrantNotice{
		GrantId: "g-110000-1", Revision: 1, Status: "active", ValidFrom: "2026-01-01",
	}}})
	out := federation.Out{Epoch: 1}.Next(hash, federation.ContentDigest(hash, notice, [federation.HashSize]byte{}))
	open := &ledger.OpenAccounts{Accounts: []ledger.NewAccount{{
		Person: who, Facts: ledger.Facts{Known: true, Scheme: 310, Status: 1},
	}}}
	deliver := &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{{
		Epoch: 1, Protocol: protocol,
		Messages: []ledger.InMessage{{Number: 1, Chain: out.Chain, Body: notice, Person: &who}},
	}}}
	until(t, "the grant has arrived", func() bool {
		_, failed := v.Propose(t.Context(), p.node.Log(), open)
		o, lost := v.Propose(t.Context(), p.node.Log(), deliver)
		return failed == nil && lost == nil && o.Code == ""
	})
}

// TestNewNumberWithAnOlderRegion: a new number is rejected while a region that keeps one of the person's grants
// has an older protocol. A death is not.
func TestNewNumberWithAnOlderRegion(t *testing.T) {
	t.Parallel()
	p := newTestbedWith(t, regiontest.Config{
		Absent: []federation.Region{shanghai, beijing}, ListsPairs: true, Directory: regiontest.RemoveInboxes,
	}).newNodes(shanghai, 1)[0]
	startAll(t, p)
	deliverGrant(t, p, federation.ProtocolWallet-1)
	r := p.postLifeEvents(nil, newNumberBody(2)).Results[0]
	if r.Code != "not_supported" || !strings.Contains(r.Reason.EN, "region 110000") {
		t.Errorf("a new number: %+v", r)
	}
	if died := p.postLifeEvents(nil, lifeBody(`"number":"e-2","kind":"died"`)); died.Done != 1 {
		t.Errorf("a death: %+v", died)
	}
}

// TestLaterEventConfirmsAnEarlierOne: the core system knows only the result of two changes.
func TestLaterEventConfirmsAnEarlierOne(t *testing.T) {
	t.Parallel()
	p := newTestbed(t, shanghai, beijing).newNodes(shanghai, 1)[0]
	core := adaptertest.NewCore(1, time.Now, adaptertest.Faults{})
	p.deps.Core, p.cfg.Adapter.PeopleFile = core, ""
	number := func(n int) string { return regiontest.IdentityNumber(string(shanghai), n) }
	core.AddPerson(adapters.Person{IDType: "01", Number: number(3), Name: "郑一"}, adapters.Account{Scheme: 310, Status: 1})
	startAll(t, p)
	deliverGrant(t, p, federation.ProtocolWallet)
	first := newNumberBody(2)
	if got := p.postLifeEvents(nil, first); got.Results[0].Code != ledger.LifeNotConfirmed {
		t.Fatalf("the first event alone: %+v", got)
	}
	withSecond := func(n int) string {
		return strings.TrimSuffix(first, "]}") + fmt.Sprintf(
			`,{"number":"e-2","kind":"new_number","name":"郑一","id_number":%q,"new_id_number":%q}]}`, number(2), number(n))
	}
	if got := p.postLifeEvents(nil, withSecond(4)); got.Done != 0 {
		t.Fatalf("with an unconfirmed second event: %+v", got)
	}
	p.postLifeEvents(nil, withSecond(3))
	if got := p.postLifeEvents(nil, withSecond(3)); got.Repeated != 1 || got.Done != 1 {
		t.Errorf("both events, sent twice: %+v", got)
	}
}

// entriesAnswer is the answer to a call with entries.
type entriesAnswer struct {
	Done, Repeated, Refused, Waiting int
	Act                              struct{ ID, Digest string }
	Results                          []struct {
		Number, State, Moved, Code string
		Reason                     struct{ EN, ZH string }
	}
}
