package exchange_test

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/simtest/regiontest"
)

const fakeWallet = "g-110000-1"

// announceWallet tells Shanghai about a wallet of a payer in Beijing.
func (p *fakePeer) announceWallet() {
	p.t.Helper()
	if err := p.sh.OpenAccounts(p.t.Context(), beneficiary()); err != nil {
		p.t.Fatal(err)
	}
	m := p.personQuery(&wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: &wirepb.GrantNotice{
		GrantId: fakeWallet, Revision: 1, Relation: "parent", Status: "active", ValidFrom: "2000-01-01",
		Created: time.Now().UnixMicro(), Payer: "110000********0011", PayerName: "王**", Channel: "national_app",
		Funding: "virtual_limit", Limit: "500.00", Hotline: "010-12393",
	}}}, beneficiary().Identity())
	p.link = p.link.Next(p.Root.Hash, federation.ContentDigest(p.Root.Hash, m.Body, m.PersonsDigest))
	m.Class, m.ID, m.Number, m.Chain = federation.Numbered, [federation.IDSize]byte{}, p.link.Last, p.link.Chain
	p.sendParcel(federation.Content{Messages: []federation.Message{m}})
	passTime(200 * time.Millisecond)
}

// summarize requests the beneficiary's summary, and lets Beijing respond with states.
func (p *fakePeer) summarize(states ...*wirepb.GrantState) client.Summary {
	p.t.Helper()
	result := make(chan client.Summary, 1)
	go func() {
		s, _ := p.sh.Service.Summary(p.t.Context(), beneficiary().Identity())
		result <- s
	}()
	passTime(200 * time.Millisecond)
	body := wire.Encode(&wirepb.Body{
		Kind: &wirepb.Body_SummaryAnswer{SummaryAnswer: &wirepb.SummaryAnswer{Grants: states}},
	})
	for _, parcel := range p.sentParcels() {
		for _, m := range parcel.Messages {
			if m.Class == federation.Query {
				p.sendParcel(federation.Content{
					Messages: []federation.Message{{Class: federation.Answer, ID: m.ID, Body: body}},
				})
			}
		}
	}
	s := <-result
	if len(s.Grants) != 1 {
		p.t.Fatalf("%+v", s)
	}
	return s
}

// TestSummaryChecksResponses: a region whose response is not valid counts as missing.
func TestSummaryChecksResponses(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.announceWallet()
		for name, change := range map[string]func(*wirepb.GrantState){
			"valid":          func(*wirepb.GrantState) {},
			"another grant":  func(g *wirepb.GrantState) { g.GrantId = "g-110000-2" },
			"negative":       func(g *wirepb.GrantState) { g.Available = -1 },
			"more than left": func(g *wirepb.GrantState) { g.Available = 201 },
			"unknown status": func(g *wirepb.GrantState) { g.Status = "asleep" },
			"unknown code":   func(g *wirepb.GrantState) { g.LimitedBy = "weather" },
			"a quota":        func(g *wirepb.GrantState) { g.LimitedBy = "annual_quota" },
		} {
			state := &wirepb.GrantState{
				GrantId: fakeWallet, Status: "active", Usable: true, Left: 200, Available: 100, LimitedBy: "payment_limit",
			}
			change(state)
			s := p.summarize(state)
			if valid := name == "valid"; (s.Grants[0].Available == "1.00") != valid ||
				slices.Contains(s.Missing, string(beijing)) == valid {
				t.Errorf("%s: %+v", name, s)
			}
		}
	})
}

// TestSummaryOnlyForTheHome: a payer's region tells no other region about a grant, even one that claims the
// beneficiary as its own.
func TestSummaryOnlyForTheHome(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		payer, who := regiontest.NewEmployee(string(shanghai), "王建国", 7, 1000_00), beneficiary()
		if err := p.sh.OpenAccounts(t.Context(), payer, who); err != nil {
			t.Fatal(err)
		}
		id, err := p.sh.MakeGrant(t.Context(), payer, who)
		if err != nil {
			t.Fatal(err)
		}
		claimed := who
		claimed.Region = string(beijing)
		ask := &wirepb.Body{Kind: &wirepb.Body_SummaryAsk{SummaryAsk: &wirepb.SummaryAsk{Grants: []string{id}}}}
		p.sendParcel(federation.Content{Messages: []federation.Message{
			p.personQuery(ask, who.Identity()), p.personQuery(ask, claimed.Identity()),
		}})
		passTime(time.Second)
		var got []*wirepb.GrantState
		for _, parcel := range p.sentParcels() {
			for _, m := range parcel.Messages {
				body, _ := wire.Decode(m.Body)
				got = append(got, body.GetSummaryAnswer().GetGrants()...)
			}
		}
		if len(got) != 1 || got[0].GetLimitedBy() != "not_found" || got[0].GetStatus() != "" || got[0].GetUsable() {
			t.Errorf("%v", got)
		}
	})
}
