//go:build integration && unix

package scenario_test

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"gongji/federation"
	"gongji/internal/freeport"
	"gongji/testnet/hostile"
	"gongji/testnet/topology"
)

// takeOver stops a region's nodes and reads from the inboxes how far its links are. From then on the insider sends in
// the region's name.
func takeOver(t *testing.T, f *testFederation, thief *hostile.Insider) *insider {
	t.Helper()
	code := string(thief.Self)
	f.signalRegion(t, code, syscall.SIGSTOP)
	bus := f.openLanes(t)
	x := &insider{thief}
	for _, r := range f.session.Regions {
		if r.Code == code {
			continue
		}
		peer := f.openMember(t, r.Code)
		out := federation.Out{Epoch: 1}
		for _, o := range bus.readParcels(t, x.Self, peer) {
			for i := range o.Messages {
				if m := &o.Messages[i]; m.Number > out.Last {
					out.Last, out.Chain = m.Number, m.Chain
				}
			}
		}
		x.SentLinks[peer.Self] = out
		if _, err := x.ReadMessages(t.Context(), peer.Self); err != nil { // skip the earlier messages
			t.Fatal(err)
		}
	}
	return x
}

// insider has all keys of a region, and sends in its name while its nodes are stopped.
type insider struct{ *hostile.Insider }

func (x *insider) send(t *testing.T, to federation.Region, messages ...federation.Message) {
	t.Helper()
	if err := x.Send(t.Context(), to, messages...); err != nil {
		t.Fatal(err)
	}
}

// sendOneByOne sends each message in a parcel of its own.
func (x *insider) sendOneByOne(t *testing.T, to federation.Region, messages ...federation.Message) {
	t.Helper()
	for _, m := range messages {
		x.send(t, to, m)
	}
}

func (x *insider) awaitHoldAnswer(t *testing.T, from federation.Region, id string) (int64, string) {
	t.Helper()
	amount, code, err := x.AwaitHoldAnswer(t.Context(), from, id)
	if err != nil {
		t.Fatal(err)
	}
	return amount, code
}

// genuineTicket finds the ticket of an earlier payment of the region, and returns it with the payment's id. From then
// on persons are sent with the salt that came with that ticket.
func (x *insider) genuineTicket(t *testing.T, f *testFederation, to federation.Region) ([]byte, string) {
	t.Helper()
	for _, o := range f.openLanes(t).readParcels(t, x.Self, f.openMember(t, string(to))) {
		for i := range o.Messages {
			if o.Messages[i].Class != federation.Numbered {
				continue
			}
			texts, _, err := hostile.DecodeFields(o.Messages[i].Body)
			if err != nil {
				t.Fatal(err)
			}
			if raw, ok := texts[hostile.KindHoldRequest]; ok {
				said, _, err := hostile.DecodeFields(raw)
				if err != nil {
					t.Fatal(err)
				}
				x.Salt = o.Messages[i].PersonsSalt
				return said[9], string(said[2])
			}
		}
	}
	t.Fatalf("no hold request on %s", federation.Inbox(to).Topic())
	return nil, ""
}

// TestMemberWithBadIntentions: a member of the federation uses its real keys to ask for money without a visit.
// Each attempt is refused, counted and audited, and changes no account; a correct request of the same member is held.
func TestMemberWithBadIntentions(t *testing.T) {
	r := startTestnet(t, filepath.Join(t.TempDir(), "net"), "--processes", "--base-port", strconv.Itoa(freeport.Base(t)),
		"--load-accounts", "3")
	pair := r.pairs[0]
	grant, otherGrant := r.makeGrant(t, pair), r.makeGrant(t, r.pairs[1])
	r.mustCapture(t, pair, "80.00")
	awaitCondition(t, "the outboxes are empty", r.allDelivered)
	x := takeOver(t, r.testFederation, r.openInsider(t, pair.Visit))
	payerHome := federation.Region(pair.Payer.Region)
	refusedName := fmt.Sprintf(`gongji_tickets_refused_total{peer="%s"}`, x.Self)
	before := r.readBooks(t.Context(), t, pair.Payer.Region)

	ticket, payment := x.genuineTicket(t, r.testFederation, payerHome)
	list, err := x.Attempts(t.Context(), hostile.Target{
		Beneficiary: pair.Beneficiary, PayerHome: payerHome, Grant: grant, OtherGrant: otherGrant,
	}, ticket, payment)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range list {
		x.send(t, payerHome, x.NewNumbered(payerHome, a.Hold.Body(), a.Hold.Persons))
		amount, code := x.awaitHoldAnswer(t, payerHome, a.Hold.ID)
		if amount != 0 || code != "not_found" {
			t.Errorf("%s: %d fen held, code %q, want nothing and not_found", a.Name, amount, code)
		}
		lines := r.findLogLines(t, pair.Payer.Region, `"msg":"audit"`, `"ticket_refused"`, a.Hold.ID, a.Why)
		if len(lines) != 1 {
			t.Errorf("%s: %d audit lines of hold %s with %q", a.Name, len(lines), a.Hold.ID, a.Why)
		}
	}
	if n := r.sumMetric(t.Context(), pair.Payer.Region, refusedName); n != float64(len(list)) {
		t.Errorf("%v tickets counted as refused, want %d", n, len(list))
	}
	after := r.readBooks(t.Context(), t, pair.Payer.Region)
	if !maps.Equal(before.accounts, after.accounts) {
		t.Errorf("accounts have changed:\nbefore %+v\nafter  %+v", before.accounts, after.accounts)
	}
	for _, a := range list {
		h, ok := after.holds[a.Hold.ID]
		if !ok || h.State != "declined" || h.Amount != 0 || h.CoreHeld != 0 || h.Code != "not_found" {
			t.Errorf("%s: the hold is %+v (%v)", a.Name, h, ok)
		}
	}
	x.checkHonestHold(t, r.testFederation, pair, grant)
	x.checkReordering(t, r.testFederation, payerHome)
	x.checkFork(t, r.testFederation, payerHome)
}

// checkHonestHold makes a correct request with its own ticket. It must be held, which shows that the refusals before
// had their reasons.
func (x *insider) checkHonestHold(t *testing.T, f *testFederation, pair topology.Pair, grant string) {
	t.Helper()
	payerHome, home := federation.Region(pair.Payer.Region), federation.Region(pair.Beneficiary.Region)
	h := x.NewHold(grant, hostile.ClearPerson(pair.Beneficiary))
	var err error
	if h.Ticket, err = x.LookUp(t.Context(), home, h.Payment, h.Persons, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	x.send(t, payerHome, x.NewNumbered(payerHome, h.Body(), h.Persons))
	if amount, code := x.awaitHoldAnswer(t, payerHome, h.ID); amount != hostile.HoldFen || code != "" {
		t.Errorf("an honest request: %d fen held, code %q; want %d", amount, code, hostile.HoldFen)
	}
	got := f.readBooks(t.Context(), t, pair.Payer.Region).holds[h.ID]
	if got.State != "placed" || got.CoreState != "open" || got.CoreHeld != hostile.HoldFen {
		t.Errorf("an honest request: %+v", got)
	}
	x.send(t, payerHome, x.NewNumbered(payerHome, hostile.EncodeBody(hostile.KindRelease,
		hostile.EncodeFields(hostile.FieldValues{
			1: h.ID, 2: h.Payment, 3: h.ID + "-r",
		})), nil))
	awaitCondition(t, "the hold is released", func(ctx context.Context) bool {
		got = f.readBooks(ctx, t, pair.Payer.Region).holds[h.ID]
		return got.State == "released" && got.CoreState == "released"
	})
	if held := f.readBooks(t.Context(), t, pair.Payer.Region).accounts[got.Account].Held; held != 0 {
		t.Errorf("after the release %d fen are held", held)
	}
}

// checkReordering sends two messages in the wrong order. The second one is dropped, since a number is missing before
// it; the first is applied, and the second when it comes again.
func (x *insider) checkReordering(t *testing.T, f *testFederation, to federation.Region) {
	t.Helper()
	release := func() []byte { // of an unknown hold, which is recorded as released
		return hostile.EncodeBody(hostile.KindRelease, hostile.EncodeFields(hostile.FieldValues{
			1: x.NewID("h"),
			2: x.NewID("p"), 3: "act",
		}))
	}
	applied := func(ctx context.Context) uint64 {
		links, err := f.readLinks(ctx, string(to))
		if err != nil {
			return 0
		}
		return links[string(x.Self)].Applied
	}
	one := x.NewNumbered(to, release(), nil)
	two := x.NewNumbered(to, release(), nil)
	x.sendOneByOne(t, to, two, one)
	awaitCondition(t, "the earlier of two is applied",
		func(ctx context.Context) bool { return applied(ctx) >= one.Number })
	if n := applied(t.Context()); n != one.Number {
		t.Errorf("applied up to %d, want %d: what lies beyond a gap is dropped", n, one.Number)
	}
	x.send(t, to, two)
	awaitCondition(t, "the later of two is applied", func(ctx context.Context) bool { return applied(ctx) == two.Number })
}

// checkFork sends another message under the last number: the region must stop the link and raise an alarm.
func (x *insider) checkFork(t *testing.T, f *testFederation, to federation.Region) {
	t.Helper()
	last := x.SentLinks[to].Last
	before := x.SentLinks[to]
	before.Last--
	x.SentLinks[to] = before // the chain's digest differs in any case
	x.send(t, to, x.NewNumbered(to, hostile.EncodeBody(hostile.KindRelease, hostile.EncodeFields(hostile.FieldValues{
		1: x.NewID("h"), 2: x.NewID("p"), 3: "another act",
	})), nil))
	awaitCondition(t, "the link is stopped", func(ctx context.Context) bool {
		links, err := f.readLinks(ctx, string(to))
		return err == nil && links[string(x.Self)].Forked && links[string(x.Self)].Applied == last
	})
	x.send(t, to) // an empty parcel
	alarm := fmt.Sprintf(`gongji_link_stopped{peer="%s",reason="forked"}`, x.Self)
	awaitCondition(t, "the alarm is raised", func(ctx context.Context) bool {
		return f.sumMetric(ctx, string(to),
			alarm) == 1
	})
	if lines := f.findLogLines(t, string(to), `"msg":"audit"`, `"link_stopped"`, `"reason":"forked"`); len(lines) != 1 {
		t.Errorf("the fork is audited %d times", len(lines))
	}
}
