package ledgertest

// This file makes synthetic people, their accounts and their grants.

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Someone is a person, in the clear: the tests' vault.
type Someone struct {
	Number, Name string
	Home         federation.Region
}

// Clear returns the identity as a PersonBundle of these tests contains it, without encryption.
func (s Someone) Clear() []byte { return []byte(s.Number + "/" + s.Name + "/" + string(s.Home)) }

// ParsePerson reads what Someone.Clear has written.
func ParsePerson(t testing.TB, persons []byte) Someone {
	t.Helper()
	p := strings.Split(string(persons), "/")
	if len(p) != 3 {
		t.Fatalf("no person: %q", persons)
	}
	return Someone{p[0], p[1], federation.Region(p[2])}
}

// ID makes an id of a region's own.
func (f *Federation) ID(letter string, r federation.Region) string {
	f.Fresh++
	return fmt.Sprintf("%s-%s-%04d", letter, r, f.Fresh)
}

// Request returns a new request of the platform.
func (f *Federation) Request() ledger.Request {
	f.Fresh++
	return ledger.Request{Platform: "platform", ID: fmt.Sprintf("r-%d", f.Fresh), Digest: Hash([]byte{byte(f.Fresh)})}
}

// Person is somebody as a region's vault names them.
func (f *Federation) Person(at federation.Region, s Someone) ledger.Person {
	return ledger.Person{
		Token: Hash([]byte(at), []byte(s.Number)), Name: Hash([]byte(at), []byte(s.Number), []byte(s.Name)),
		Sealed: s.Clear(), Number: f.ID("n", at), MaskedNumber: s.Number[:1] + "***", MaskedName: s.Name[:1] + "*",
		Region: string(s.Home),
	}
}

// Bundle returns a person's identity with a new salt.
func (f *Federation) Bundle(s Someone) ledger.PersonBundle {
	f.Fresh++
	b := ledger.PersonBundle{Sealed: s.Clear(), Salt: [16]byte{byte(f.Fresh), byte(f.Fresh >> 8)}}
	b.Digest = federation.PersonsDigest(Hash, b.Salt, s.Clear())
	return b
}

// Employee returns the facts of an insured employee in 2026.
func Employee(balance, opening money.Amount) ledger.Facts {
	return ledger.Facts{Known: true, Scheme: 310, Status: 1, Balance: balance, Year: 2026, Opening: opening}
}

// Resident returns the facts of an insured resident.
func Resident() ledger.Facts { return ledger.Facts{Known: true, Scheme: 390, Status: 1} }

// Live makes somebody known at home, with an account.
func (f *Federation) Live(name string, home federation.Region, facts ledger.Facts) Someone {
	f.T.Helper()
	f.Fresh++
	s := Someone{fmt.Sprintf("1101011990%04d001X", f.Fresh), name, home}
	f.Must(home, &ledger.OpenAccounts{Accounts: []ledger.NewAccount{{Person: f.Person(home, s), Facts: facts}}})
	return s
}

// Terms are those of a grant from a payer at home, without limits.
func (f *Federation) Terms(home federation.Region) grant.Terms {
	f.T.Helper()
	rules, err := rulebook.LoadBuiltIn(string(home))
	if err != nil {
		f.T.Fatal(err)
	}
	digest := Hash([]byte(rules.Commitment.TextZH))
	return grant.Terms{
		Relation: policy.RelationParent, Channel: policy.ChannelNationalApp,
		Consent:   grant.Consent{Version: rules.Commitment.Version, Digest: hex.EncodeToString(digest[:]), Signature: "c2ln"},
		ValidFrom: date.Of(f.Now), Funding: grant.FundingBalance,
	}
}

// GrantCommand is the command that makes a grant.
func (f *Federation) GrantCommand(payer, beneficiary Someone, terms grant.Terms) *ledger.MakeGrant {
	f.T.Helper()
	return &ledger.MakeGrant{
		Request: f.Request(), GrantID: f.ID("g", payer.Home), Payer: f.Person(payer.Home, payer),
		Beneficiary: f.Person(payer.Home, beneficiary), Persons: f.Bundle(beneficiary), Terms: terms,
		Standing: policy.Standing{Known: true, Scheme: policy.SchemeResident, Status: policy.StatusNormal},
	}
}

// Grants makes a grant without limits and lets the beneficiary's home know.
func (f *Federation) Grants(payer, beneficiary Someone) string {
	f.T.Helper()
	return f.GrantsWith(payer, beneficiary, func(*grant.Terms) {})
}

// GrantsWith makes a grant with changed terms, and carries its notice.
func (f *Federation) GrantsWith(payer, beneficiary Someone, change func(terms *grant.Terms)) string {
	f.T.Helper()
	terms := f.Terms(payer.Home)
	change(&terms)
	id := f.Must(payer.Home, f.GrantCommand(payer, beneficiary, terms)).ID
	f.Flow()
	return id
}

// FindNumber is the number of a person.
func (f *Federation) FindNumber(v ledger.View, p ledger.Person) (string, error) {
	f.T.Helper()
	found, err := v.FindPerson(p.Tokens())
	return found.No, err
}

// Number is the person number of somebody at a region; empty when the region does not know them.
func (f *Federation) Number(at federation.Region, s Someone) string {
	f.T.Helper()
	no, err := f.FindNumber(f.View(at), f.Person(at, s))
	if err != nil {
		f.T.Fatal(err)
	}
	return no
}

// IndexRecord is a grant as the beneficiary's home, Fuzhou, knows it.
func (f *Federation) IndexRecord(id string) *ledger.IndexRecord {
	f.T.Helper()
	rec, err := f.View(Fuzhou).IndexRecord(id)
	if err != nil || rec == nil {
		f.T.Fatal("not indexed: ", id, err)
	}
	return rec
}

// IndexOf returns the grants that a person's home lists for them.
func (f *Federation) IndexOf(s Someone) []ledger.IndexRecord {
	f.T.Helper()
	list, err := f.View(s.Home).Index(f.Number(s.Home, s))
	if err != nil {
		f.T.Fatal(err)
	}
	return list
}

// Grant is a grant as its payer's home keeps it.
func (f *Federation) Grant(id string) *ledger.GrantRecord {
	f.T.Helper()
	for _, r := range f.Order {
		g, err := f.View(r).Grant(id)
		if err != nil {
			f.T.Fatal(err)
		}
		if g != nil {
			return g
		}
	}
	f.T.Fatalf("no grant %s", id)
	return nil
}

// SetStanding sets what the Book says of somebody.
func (f *Federation) SetStanding(s Someone, scheme policy.Scheme, status policy.InsuredStatus) {
	f.T.Helper()
	f.Must(s.Home, &ledger.SetStanding{Person: f.Person(s.Home, s), Scheme: scheme, Status: status})
}

// Entry is an entry of somebody's account at home.
func (f *Federation) Entry(number string, kind ledger.EntryKind, s Someone, amount string) ledger.Entry {
	f.T.Helper()
	return ledger.Entry{Number: number, Kind: kind, Person: f.Person(s.Home, s), Amount: Yuan(f.T, amount)}
}

// Enter puts entries into the book, by two persons, and compares what came of them.
func (f *Federation) Enter(at federation.Region, refused adapters.Reason, entries ...ledger.Entry) []state.Part {
	f.T.Helper()
	out := f.Must(at, &ledger.PostEntries{Entries: entries, By: "li", Second: "wang"})
	if len(out.Parts) != len(entries) {
		f.T.Fatalf("%d results of %d entries", len(out.Parts), len(entries))
	}
	for i, r := range out.Parts {
		if r.Refused != string(refused) {
			f.T.Fatalf("entry %s: refused %q, want %q", entries[i].Number, r.Refused, refused)
		}
	}
	return out.Parts
}
