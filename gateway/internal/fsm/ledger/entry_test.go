package ledger_test

import (
	"testing"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// entry is an entry of somebody's account at home.
func (f *fed) entry(number string, kind ledger.EntryKind, s someone, amount string) ledger.Entry {
	f.t.Helper()
	return ledger.Entry{Number: number, Kind: kind, Person: f.person(s.home, s), Amount: yuan(f.t, amount)}
}

// enter puts entries into the book, by two persons, and compares what came of them.
func (f *fed) enter(at federation.Region, refused adapters.Reason, entries ...ledger.Entry) []state.Part {
	f.t.Helper()
	out := f.must(at, &ledger.PostEntries{Entries: entries, By: "li", Second: "wang"})
	if len(out.Parts) != len(entries) {
		f.t.Fatalf("%d results of %d entries", len(out.Parts), len(entries))
	}
	for i, r := range out.Parts {
		if r.Refused != string(refused) {
			f.t.Fatalf("entry %s: refused %q, want %q", entries[i].Number, r.Refused, refused)
		}
	}
	return out.Parts
}

// TestEntries: the month of an account that no core system keeps, and a file that is sent twice.
func TestEntries(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing)
	s := f.live("王五", beijing, employee(100_00, 100_00))
	wrong := f.entry("5", ledger.EntryCorrectDown, s, "10.00")
	wrong.Corrects, wrong.Reason = "1", "paid in twice"
	month := []ledger.Entry{
		f.entry("1", ledger.EntryCredit, s, "412.30"), f.entry("2", ledger.EntrySpend, s, "30.00"), wrong,
	}
	f.enter(beijing, "", month...)
	f.wantAccount(s, "472.30", "0.00")
	before := f.regions[beijing].nodes[0].txn.Clone()
	for i, r := range f.enter(beijing, "", month...) {
		if !r.Replay || r.Moved != month[i].Amount.Fen() {
			t.Errorf("entry %s again: %+v", month[i].Number, r)
		}
	}
	if !before.Equal(f.regions[beijing].nodes[0].txn) {
		t.Error("a file that was sent twice changed the state")
	}
	f.enter(beijing, adapters.ReasonConflict, f.entry("1", ledger.EntryCredit, s, "412.31"))
	f.enter(beijing, adapters.ReasonBalance, f.entry("3", ledger.EntrySpend, s, "472.31"))
	f.enter(beijing, "", f.entry("3", ledger.EntrySpend, s, "472.30")) // what was refused left no trace
	other := s
	other.name = "王六"
	f.enter(beijing, adapters.ReasonIdentity, f.entry("4", ledger.EntryCredit, other, "1.00"))
	f.enter(beijing, adapters.ReasonUnknownPerson, f.entry("4", ledger.EntryCredit, someone{"x", "y", beijing}, "1.00"))
	made, err := f.view(beijing).Entry("5")
	if err != nil || made == nil || made.By != "li" || made.Second != "wang" || made.Reason != wrong.Reason {
		t.Errorf("%+v, %v", made, err)
	}
}

// TestFloorOfEntries: the floor is retained of what is shared. Under a hold the owner leaves it alone; with
// nothing held the whole account is the owner's to spend.
func TestFloorOfEntries(t *testing.T) {
	t.Parallel()
	f := federationOf(t, fuzhou)
	s := f.live("林一", fuzhou, employee(2500_00, 2500_00))
	mother := f.live("陈二", fuzhou, resident())
	f.grants(s, mother)
	p := f.pays(fuzhou, mother, "100.00")
	f.wantAccount(s, "2500.00", "100.00")
	f.enter(fuzhou, ledger.ReasonFloor, f.entry("1", ledger.EntrySpend, s, "400.01"))
	f.enter(fuzhou, adapters.ReasonBalance, f.entry("1", ledger.EntrySpend, s, "2400.01"))
	f.enter(fuzhou, "", f.entry("1", ledger.EntrySpend, s, "400.00"))
	f.confirms(p, "100.00")
	f.flow()
	f.enter(fuzhou, "", f.entry("2", ledger.EntrySpend, s, "2000.00"))
	f.wantAccount(s, "0.00", "0.00")
}

// TestEntriesOfTwo: large entries, corrections and closings count at the word of two operators with a key each; what
// one may enter alone goes on.
func TestEntriesOfTwo(t *testing.T) {
	t.Parallel()
	f := staff(t)
	s := f.live("王五", beijing, employee(100_00, 100_00))
	fix := f.entry("4", ledger.EntryCorrectUp, s, "0.01")
	fix.Corrects = "1"
	entries := []ledger.Entry{
		f.entry("1", ledger.EntryCredit, s, "10000.00"), f.entry("2", ledger.EntryCredit, s, "10000.01"),
		f.entry("3", ledger.EntryClose, s, "0.00"), fix,
	}
	for _, second := range []string{"", "li", "audrey", "officer.one", "nobody"} {
		out := f.must(beijing, &ledger.PostEntries{Entries: entries, By: "li", Second: second})
		for i, r := range out.Parts {
			if two := r.Refused == string(ledger.ReasonTwoNeeded); two != (i > 0) {
				t.Errorf("entry %s by li and %q: %+v", entries[i].Number, second, r)
			}
		}
	}
	f.enter(beijing, "", entries[1], fix, entries[2])
	f.wantAccount(s, "0.00", "0.00")
	events := map[string]int{}
	for _, e := range f.events() {
		events[e]++
	}
	if events["book_entries"] != 2 || events["book_entry"] != 3 {
		t.Errorf("audited: %v", events)
	}
}

// TestManySmallEntries: nobody gets past the second operator by cutting a large contribution into pieces, or by
// emptying an account so. The next year begins anew.
func TestManySmallEntries(t *testing.T) {
	t.Parallel()
	for kind, left := range map[ledger.EntryKind]string{ledger.EntryCredit: "67000.00", ledger.EntrySpend: "13000.00"} {
		f := staff(t)
		s := f.live("王五", beijing, employee(40000_00, 40000_00))
		var pieces []ledger.Entry
		for _, number := range []string{"1", "2", "3"} {
			pieces = append(pieces, f.entry(number, kind, s, "9000.00"))
		}
		out := f.must(beijing, &ledger.PostEntries{Entries: pieces, By: "li"}).Parts
		if out[0].Refused != "" || out[1].Refused != "" || out[2].Refused != string(ledger.ReasonTwoNeeded) {
			t.Errorf("%s: %+v", kind, out)
		}
		f.enter(beijing, "", pieces[2])
		f.wantAccount(s, left, "0.00")
		f.now = f.now.AddDate(1, 0, 0)
		next := &ledger.PostEntries{Entries: []ledger.Entry{f.entry("4", kind, s, "9000.00")}, By: "li"}
		if out = f.must(beijing, next).Parts; out[0].Refused != "" {
			t.Errorf("%s in the next year: %+v", kind, out)
		}
	}
}

// TestClosing: an account whose money is held for a payment is not closed; once it is, it takes no new hold, and its
// owner's grants end.
func TestClosing(t *testing.T) {
	t.Parallel()
	f := family(t)
	p := f.pays(shanghai, f.mother, "100.00")
	end := f.entry("9", ledger.EntryClose, f.son, "0.00")
	f.enter(f.son.home, adapters.ReasonOpenHolds, end)
	f.confirms(p, "100.00")
	f.flow()
	if r := f.enter(f.son.home, "", end); r[0].Moved == 0 {
		t.Errorf("nothing was paid out: %+v", r)
	}
	f.wantAccount(f.son, "0.00", "0.00")
	f.enter(f.son.home, adapters.ReasonClosed, f.entry("10", ledger.EntryCredit, f.son, "1.00"))
	for _, l := range f.pays(shanghai, f.mother, "100.00").Legs {
		if l.Region == string(f.son.home) && l.Amount > 0 {
			t.Errorf("a closed account gave %s", l.Amount)
		}
	}
	grants, err := f.view(f.son.home).GrantsOfPayer(f.number(f.son.home, f.son), 10)
	if err != nil || len(grants) != 1 || !grants[0].Status.Final() {
		t.Errorf("the grants of a closed account: %+v, %v", grants, err)
	}
}

// TestRename: a person is found under the new name alone, with the account as it was.
func TestRename(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing)
	s := f.live("王五", beijing, employee(100_00, 100_00))
	renamed := s
	renamed.name = "王伍"
	p := f.person(beijing, renamed)
	e := f.entry("1", ledger.EntryRename, s, "0.00")
	e.Renamed = &p
	f.enter(beijing, "", e)
	if r := f.enter(beijing, "", e); !r[0].Replay {
		t.Error("the same change again is one more")
	}
	f.enter(beijing, adapters.ReasonIdentity, f.entry("2", ledger.EntryCredit, s, "1.00"))
	f.enter(beijing, "", f.entry("2", ledger.EntryCredit, renamed, "1.00"))
	f.wantAccount(renamed, "101.00", "0.00")
	third := s
	third.number, third.name = "110101199012310039", "王伍"
	q := f.person(beijing, third)
	e = f.entry("3", ledger.EntryRename, renamed, "0.00")
	e.Renamed = &q
	f.enter(beijing, adapters.ReasonInvalid, e)
	found, err := f.view(beijing).FindPerson(p.Tokens())
	if err != nil || !found.NameMatches || found.Person.MaskedName != p.MaskedName {
		t.Errorf("%+v, %v", found, err)
	}
}

// TestNoEntriesOutside: a region whose core system keeps the money has no book to enter anything in.
func TestNoEntriesOutside(t *testing.T) {
	t.Parallel()
	f := federationOf(t, "core:"+beijing)
	s := someone{"110101199012310039", "王五", beijing}
	f.refuses(beijing, &ledger.PostEntries{Entries: []ledger.Entry{f.entry("1", ledger.EntryCredit, s, "1.00")}},
		code.NotSupported)
}

// TestEntryWithLostZerosIsPostedOnce: a file that is sent again with or without the leading zeros of its numbers
// changes nothing, also if an earlier release posted it. Another entry with such a number is posted.
func TestEntryWithLostZerosIsPostedOnce(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing)
	s := f.live("王五", beijing, employee(100_00, 100_00))
	f.enter(beijing, "", f.entry("123", ledger.EntryCredit, s, "1.00"))
	f.upgrade()
	for _, number := range []string{"000123", "000456", "456", "0456"} {
		f.enter(beijing, "", f.entry(number, ledger.EntryCredit, s, "1.00"))
	}
	f.enter(beijing, "", f.entry("0123", ledger.EntryCredit, s, "5.00"))
	f.wantAccount(s, "107.00", "0.00")
}
