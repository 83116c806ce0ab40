package exchange_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

const guangzhou federation.Region = "440100"

// attacker is a member of the federation with good keys and bad intentions, which the test plays.
type attacker struct {
	*restoretest.ThreeRegions

	out map[federation.Region]federation.Out
	ids byte
}

func (x *attacker) laneTo(to federation.Region) federation.Lane {
	return federation.Lane{From: guangzhou, To: to}
}

func (x *attacker) publish(lane federation.Lane, parcel []byte) {
	x.T.Helper()
	x.Must(x.PublishParcel(x.T.Context(), lane, parcel))
}

func (x *attacker) packParcel(to federation.Region, c federation.Content) []byte {
	x.T.Helper()
	c.To = to
	if c.Epoch == 0 {
		c.Epoch = 1
	}
	data, err := x.PackParcel(guangzhou, c)
	x.Must(err)
	return data
}

// newMessage makes a message; a numbered one gets the link's next number.
func (x *attacker) newMessage(
	to federation.Region, class federation.Class, body *wirepb.Body, who *person.Person,
) federation.Message {
	x.ids++
	m := federation.Message{Class: class, Body: wire.Encode(body)}
	m.Salt[0] = x.ids
	if who != nil {
		m.Persons, m.PersonsSalt[0] = vault.EncodeClear(*who), x.ids
		m.PersonsDigest = federation.PersonsDigest(x.Root.Hash, m.PersonsSalt, m.Persons)
	}
	if class != federation.Numbered {
		m.ID[0] = x.ids
		return m
	}
	o, ok := x.out[to]
	if !ok {
		o.Epoch = 1
	}
	o = o.Next(x.Root.Hash, federation.ContentDigest(x.Root.Hash, m.Body, m.PersonsDigest))
	m.Number, m.Chain, x.out[to] = o.Last, o.Chain, o
	return m
}

func (x *attacker) record(to federation.Region, class federation.Class, body *wirepb.Body, who *person.Person) []byte {
	x.T.Helper()
	return x.packParcel(to, federation.Content{Messages: []federation.Message{x.newMessage(to, class, body, who)}})
}

// ownTicket is a ticket for a visit that never was, signed by the visit region itself.
func (x *attacker) ownTicket(payment, grant string, who person.Person) []byte {
	x.T.Helper()
	body := &wirepb.Body{Kind: &wirepb.Body_Ticket{Ticket: &wirepb.Ticket{
		PaymentId: payment, VisitRegion: string(guangzhou), Amount: 500, Expires: time.Now().Add(time.Hour).UnixMicro(),
		Offers: []*wirepb.Offer{{GrantId: grant, Region: string(beijing)}},
	}}}
	c := federation.Content{
		To: guangzhou, Time: time.Now(), Protocol: federation.Version,
		Messages: []federation.Message{x.newMessage(guangzhou, federation.Answer, body, &who)},
	}
	c.ParcelID[0] = 7
	p, err := federation.SignSingle(x.Directory, x.Regions[guangzhou].Sealer, guangzhou, c)
	x.Must(err)
	return federation.EncodeProof(p)
}

// attack is what the member does to a region, and how that region's audit names it.
type attack struct {
	name   string
	at     federation.Region
	lane   federation.Lane
	record []byte
	audit  string
}

// dumpBooks are the accounts of every region, to the fen, and the states of all holds and payments.
func dumpBooks(w *restoretest.ThreeRegions) string {
	w.T.Helper()
	var b strings.Builder
	for _, code := range []federation.Region{beijing, shanghai, fuzhou} {
		w.Must(w.Regions[code].ReadState(func(v ledger.View) error {
			err := v.Accounts(func(no string, a adapters.Account, opening money.Amount) error {
				fmt.Fprintln(&b, code, no, a.Balance, a.Held, opening)
				return nil
			})
			if err != nil {
				return err
			}
			if err = v.Holds(func(h *ledger.HoldRecord) bool {
				if h.Amount > 0 || h.Captured > 0 {
					fmt.Fprintln(&b, code, h.ID, h.State, h.Amount, h.Captured, h.Refunded)
				}
				return true
			}); err != nil {
				return err
			}
			return v.Payments(func(p *ledger.PaymentRecord) bool {
				fmt.Fprintln(&b, code, p.ID, p.State, p.Held, p.CapturedSum(), p.RefundedSum())
				return true
			})
		}))
	}
	return b.String()
}

func grantOf(w *restoretest.ThreeRegions, payment string) string {
	w.T.Helper()
	grant := ""
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		h, err := v.Hold(regiontest.HoldOf(payment))
		if h != nil {
			grant = h.GrantID
		}
		return err
	}))
	return grant
}

func captureOf(hold, payment string) *wirepb.Body {
	return &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
		HoldId: hold, PaymentId: payment, ActId: "a", Amount: 1000,
	}}}
}

// forgedMessages are messages in the member's own lanes about what is not its own, each with the audit line that it
// must cause.
func (x *attacker) forgedMessages(open, taken string) []attack {
	child := x.Child.Identity()
	grant := grantOf(x.ThreeRegions, open)
	decide := time.Now().Add(10 * time.Minute).UnixMicro()
	request := func(id string, ticket []byte) *wirepb.Body {
		return &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
			HoldId: "h-440100-" + id + "-1", PaymentId: "p-440100-" + id, GrantId: grant, Amount: 500, DecideBy: decide,
			Purpose: "outpatient", Institution: "H44010000001", VisitId: "v-" + id, Ticket: ticket,
		}}}
	}
	home := func(name string, body *wirepb.Body, who *person.Person, audit string) attack {
		return attack{name, beijing, x.laneTo(beijing), x.record(beijing, federation.Numbered, body, who), audit}
	}
	release := &wirepb.Body{
		Kind: &wirepb.Body_Release{Release: &wirepb.Release{HoldId: regiontest.HoldOf(open), PaymentId: open}},
	}
	back := &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: &wirepb.Refund{
		RefundId: "r-440100-x-1", HoldId: regiontest.HoldOf(taken), PaymentId: taken, Amount: 500,
	}}}
	notice := &wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: &wirepb.GrantNotice{
		GrantId: grant, Revision: 99, Status: "revoked", ValidFrom: "2000-01-01",
	}}}
	placed := &wirepb.Body{
		Kind: &wirepb.Body_HoldAnswer{HoldAnswer: &wirepb.HoldAnswer{HoldId: regiontest.HoldOf(open), Amount: 1}},
	}
	failed := &wirepb.Body{Kind: &wirepb.Body_Outcome{Outcome: &wirepb.Outcome{
		HoldId: regiontest.HoldOf(open), State: "capture_failed",
	}}}
	nosy := &wirepb.Body{Kind: &wirepb.Body_LookUp{LookUp: &wirepb.LookUp{
		Amount: 100, SelfBorne: 100, Credential: "none",
	}}}
	return []attack{
		home("a visit invented for a real beneficiary, with the right grant and no ticket", request("a", nil), &child,
			"ticket_refused peer=440100 hold=h-440100-a-1 reason=evidence: ticket refused: there is none"),
		home("the same with a ticket of its own", request("b", x.ownTicket("p-440100-b", grant, child)), &child,
			"ticket_refused peer=440100 hold=h-440100-b-1 reason=evidence: ticket refused: not signed by the home"),
		home("a capture of another's hold", captureOf(regiontest.HoldOf(open), open), nil,
			"message_refused peer=440100 reason=hold_not_own"),
		home("a release of another's hold", release, nil, "message_refused peer=440100 reason=hold_not_own"),
		home("a refund of what another took", back, nil, "message_refused peer=440100 reason=refund_not_own"),
		home("a query on the link", nosy, &child, "message_refused peer=440100 reason=not_understood"),
		{
			"a notice of another's grant", fuzhou, x.laneTo(fuzhou), x.record(fuzhou, federation.Numbered, notice, &child),
			"message_refused peer=440100 reason=grant_not_own",
		},
		{
			"an answer for another's leg", shanghai, x.laneTo(shanghai), x.record(shanghai, federation.Numbered, placed, nil),
			"message_refused peer=440100 reason=payment_not_own",
		},
		{
			"an outcome of another's leg", shanghai, x.laneTo(shanghai), x.record(shanghai, federation.Numbered, failed, nil),
			"message_refused peer=440100 reason=payment_not_own",
		},
		{
			"a look-up without a credential", fuzhou, x.laneTo(fuzhou), x.record(fuzhou, federation.Query, nosy, &child),
			"message_refused peer=440100 reason=look_up id=remote_use_required",
		},
	}
}

// forgedRecords are parcels that are replayed, sent back, changed, or meant for another region. Those that do
// not name their real sender are only counted.
func (x *attacker) forgedRecords() []attack {
	good := x.packParcel(beijing, federation.Content{})
	bent := x.record(beijing, federation.Query, lookUp(), nil)
	bent[len(bent)-1] ^= 1
	back := x.Bus.Records(federation.Lane{From: beijing, To: guangzhou})
	stray := x.Bus.Records(federation.Lane{From: shanghai, To: fuzhou})
	refused := "parcel_refused peer=440100 reason="
	return []attack{
		{"a parcel", beijing, x.laneTo(beijing), good, ""},
		{"the same once more", beijing, x.laneTo(beijing), good, ""},
		{"a parcel sent back", beijing, x.laneTo(beijing), back[len(back)-1].Value[federation.TagSize:], ""},
		{"sealed content changed", beijing, x.laneTo(beijing), bent, refused + "seal"},
		{"a huge one", beijing, x.laneTo(beijing), make([]byte, federation.RecordMax-federation.TagSize), ""},
		{
			"one of the day after tomorrow", beijing, x.laneTo(beijing),
			x.packParcel(beijing, federation.Content{Time: time.Now().Add(time.Hour)}), refused + "clock_skew",
		},
		{"a third region's stray parcel", beijing, x.laneTo(beijing), stray[len(stray)-1].Value[federation.TagSize:], ""},
	}
}

// TestHostileMember: a fourth member with good keys lies, replays, reflects, speaks for others, invents
// visits, wants what is not its own, forks and jumps epochs. No fen moves, each attack stands in the audit log under
// its own reason, and the others' business goes on.
func TestHostileMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{
			ListsPairs: true,
			Codes:      []federation.Region{beijing, shanghai, fuzhou}, Absent: []federation.Region{guangzhou},
		})
		if err != nil {
			t.Fatal(err)
		}
		w := restoretest.StartThreeRegions(t, f)
		x := &attacker{ThreeRegions: w, out: map[federation.Region]federation.Out{}}
		open, taken := w.PayAndHold(shanghai, w.Child), w.PayAndHold(shanghai, w.Child)
		w.ConfirmPayment(shanghai, taken)
		passTime(time.Second)
		before := dumpBooks(w)
		attacks := append(x.forgedMessages(open, taken), x.forgedRecords()...)
		for _, a := range attacks {
			x.publish(a.lane, a.record)
		}
		passTime(3 * time.Second)
		for _, a := range attacks {
			list := w.Regions[a.at].Audits.List()
			if n := countAudits(list, a.audit); a.audit != "" && n == 0 {
				t.Errorf("%s: not in the audit log as %q: %q", a.name, a.audit, list)
			} else if a.audit != "" {
				t.Logf("%s: %s: %s (%d)", a.at, a.name, a.audit, n)
			}
		}
		for result, want := range map[string]int{"replayed": 1, "malformed": 2, "forged": 1} {
			if got := inboxCount(t, w.Regions[beijing], result); got != want {
				t.Errorf("%v records are %s, want %v", got, result, want)
			}
		}
		wantNoBlame(w, shanghai)
		fork := x.newMessage(fuzhou, federation.Numbered, captureOf("h-440100-x-1", "p-440100-x"), nil)
		fork.Chain[0] ^= 1
		x.publish(x.laneTo(fuzhou), x.packParcel(fuzhou, federation.Content{Messages: []federation.Message{fork}}))
		x.publish(x.laneTo(beijing), x.packParcel(beijing, federation.Content{Epoch: 77}))
		passTime(3 * time.Second)
		if !w.HasAudit(fuzhou, "link_stopped peer=440100 reason=forked") ||
			!w.HasAudit(beijing, "link_stopped peer=440100 reason=new_epoch") {
			t.Errorf("a fork and a new epoch do not stop the links: %q", w.Regions[beijing].Audits.List())
		}
		if after := dumpBooks(w); after != before {
			t.Errorf("the books have changed:\nbefore\n%s\nafter\n%s", before, after)
		}
		if p := w.ConfirmPayment(shanghai, open); p.Status != "captured" {
			t.Errorf("the others' payment: %+v", p)
		}
		w.ConfirmPayment(beijing, w.PayAndHold(beijing, w.Niece))
	})
}

func countAudits(list []string, prefix string) int {
	return len(slices.DeleteFunc(list, func(s string) bool { return !strings.HasPrefix(s, prefix) }))
}
