package people_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestEntries: the month of an account that no core system keeps, and a file that is sent twice.
func TestEntries(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	s := f.Live("王五", beijing, ledgertest.Employee(100_00, 100_00))
	wrong := f.Entry("5", ledger.EntryCorrectDown, s, "10.00")
	wrong.Corrects, wrong.Reason = "1", "paid in twice"
	month := []ledger.Entry{
		f.Entry("1", ledger.EntryCredit, s, "412.30"), f.Entry("2", ledger.EntrySpend, s, "30.00"), wrong,
	}
	f.Enter(beijing, "", month...)
	f.WantAccount(s, "472.30", "0.00")
	before := f.Regions[beijing].Nodes[0].Txn.Clone()
	for i, r := range f.Enter(beijing, "", month...) {
		if !r.Replay || r.Moved != month[i].Amount.Fen() {
			t.Errorf("entry %s again: %+v", month[i].Number, r)
		}
	}
	if !before.Equal(f.Regions[beijing].Nodes[0].Txn) {
		t.Error("a file that was sent twice changed the state")
	}
	f.Enter(beijing, adapters.ReasonConflict, f.Entry("1", ledger.EntryCredit, s, "412.31"))
	f.Enter(beijing, adapters.ReasonBalance, f.Entry("3", ledger.EntrySpend, s, "472.31"))
	f.Enter(beijing, "", f.Entry("3", ledger.EntrySpend, s, "472.30")) // what was refused left no trace
	other := s
	other.Name = "王六"
	f.Enter(beijing, adapters.ReasonIdentity, f.Entry("4", ledger.EntryCredit, other, "1.00"))
	f.Enter(beijing, adapters.ReasonUnknownPerson,
		f.Entry("4", ledger.EntryCredit, ledgertest.Someone{Number: "x", Name: "y", Home: beijing}, "1.00"))
	made, err := f.View(beijing).Entry("5")
	if err != nil || made == nil || made.By != "li" || made.Second != "wang" || made.Reason != wrong.Reason {
		t.Errorf("%+v, %v", made, err)
	}
}

// TestFloorOfEntries: the floor is retained of what is shared. Under a hold the owner leaves it alone; with
// nothing held the whole account is the owner's to spend.
func TestFloorOfEntries(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, fuzhou)
	s := f.Live("林一", fuzhou, ledgertest.Employee(2500_00, 2500_00))
	mother := f.Live("陈二", fuzhou, ledgertest.Resident())
	f.Grants(s, mother)
	p := f.Pays(fuzhou, mother, "100.00")
	f.WantAccount(s, "2500.00", "100.00")
	f.Enter(fuzhou, ledger.ReasonFloor, f.Entry("1", ledger.EntrySpend, s, "400.01"))
	f.Enter(fuzhou, adapters.ReasonBalance, f.Entry("1", ledger.EntrySpend, s, "2400.01"))
	f.Enter(fuzhou, "", f.Entry("1", ledger.EntrySpend, s, "400.00"))
	f.Confirms(p, "100.00")
	f.Flow()
	f.Enter(fuzhou, "", f.Entry("2", ledger.EntrySpend, s, "2000.00"))
	f.WantAccount(s, "0.00", "0.00")
}

// TestEntriesOfTwo: large entries, corrections and closings count at the word of two operators with a key each; what
// one may enter alone goes on.
func TestEntriesOfTwo(t *testing.T) {
	t.Parallel()
	f := ledgertest.Staff(t)
	s := f.Live("王五", beijing, ledgertest.Employee(100_00, 100_00))
	fix := f.Entry("4", ledger.EntryCorrectUp, s, "0.01")
	fix.Corrects = "1"
	entries := []ledger.Entry{
		f.Entry("1", ledger.EntryCredit, s, "10000.00"), f.Entry("2", ledger.EntryCredit, s, "10000.01"),
		f.Entry("3", ledger.EntryClose, s, "0.00"), fix,
	}
	for _, second := range []string{"", "li", "audrey", "officer.one", "nobody"} {
		out := f.Must(beijing, &ledger.PostEntries{Entries: entries, By: "li", Second: second})
		for i, r := range out.Parts {
			if two := r.Refused == string(ledger.ReasonTwoNeeded); two != (i > 0) {
				t.Errorf("entry %s by li and %q: %+v", entries[i].Number, second, r)
			}
		}
	}
	f.Enter(beijing, "", entries[1], fix, entries[2])
	f.WantAccount(s, "0.00", "0.00")
	events := map[string]int{}
	for _, e := range f.Events() {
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
		f := ledgertest.Staff(t)
		s := f.Live("王五", beijing, ledgertest.Employee(40000_00, 40000_00))
		var pieces []ledger.Entry
		for _, number := range []string{"1", "2", "3"} {
			pieces = append(pieces, f.Entry(number, kind, s, "9000.00"))
		}
		out := f.Must(beijing, &ledger.PostEntries{Entries: pieces, By: "li"}).Parts
		if out[0].Refused != "" || out[1].Refused != "" || out[2].Refused != string(ledger.ReasonTwoNeeded) {
			t.Errorf("%s: %+v", kind, out)
		}
		f.Enter(beijing, "", pieces[2])
		f.WantAccount(s, left, "0.00")
		f.Now = f.Now.AddDate(1, 0, 0)
		next := &ledger.PostEntries{Entries: []ledger.Entry{f.Entry("4", kind, s, "9000.00")}, By: "li"}
		if out = f.Must(beijing, next).Parts; out[0].Refused != "" {
			t.Errorf("%s in the next year: %+v", kind, out)
		}
	}
}

// TestClosing: an account whose money is held for a payment is not closed; once it is, it takes no new hold, and its
// owner's grants end.
func TestClosing(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(t)
	p := f.Pays(shanghai, f.Mother, "100.00")
	end := f.Entry("9", ledger.EntryClose, f.Son, "0.00")
	f.Enter(f.Son.Home, adapters.ReasonOpenHolds, end)
	f.Confirms(p, "100.00")
	f.Flow()
	if r := f.Enter(f.Son.Home, "", end); r[0].Moved == 0 {
		t.Errorf("nothing was paid out: %+v", r)
	}
	f.WantAccount(f.Son, "0.00", "0.00")
	f.Enter(f.Son.Home, adapters.ReasonClosed, f.Entry("10", ledger.EntryCredit, f.Son, "1.00"))
	for _, l := range f.Pays(shanghai, f.Mother, "100.00").Legs {
		if l.Region == string(f.Son.Home) && l.Amount > 0 {
			t.Errorf("a closed account gave %s", l.Amount)
		}
	}
	grants, err := f.View(f.Son.Home).GrantsOfPayer(f.Number(f.Son.Home, f.Son), 10)
	if err != nil || len(grants) != 1 || !grants[0].Status.Final() {
		t.Errorf("the grants of a closed account: %+v, %v", grants, err)
	}
}

// TestRename: a person is found under the new name alone, with the account as it was.
func TestRename(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	s := f.Live("王五", beijing, ledgertest.Employee(100_00, 100_00))
	renamed := s
	renamed.Name = "王伍"
	p := f.Person(beijing, renamed)
	e := f.Entry("1", ledger.EntryRename, s, "0.00")
	e.Renamed = &p
	f.Enter(beijing, "", e)
	if r := f.Enter(beijing, "", e); !r[0].Replay {
		t.Error("the same change again is one more")
	}
	f.Enter(beijing, adapters.ReasonIdentity, f.Entry("2", ledger.EntryCredit, s, "1.00"))
	f.Enter(beijing, "", f.Entry("2", ledger.EntryCredit, renamed, "1.00"))
	f.WantAccount(renamed, "101.00", "0.00")
	third := s
	third.Number, third.Name = "110101199012310039", "王伍"
	q := f.Person(beijing, third)
	e = f.Entry("3", ledger.EntryRename, renamed, "0.00")
	e.Renamed = &q
	f.Enter(beijing, adapters.ReasonInvalid, e)
	found, err := f.View(beijing).FindPerson(p.Tokens())
	if err != nil || !found.NameMatches || found.Person.MaskedName != p.MaskedName {
		t.Errorf("%+v, %v", found, err)
	}
}

// TestNoEntriesOutside: a region whose core system keeps the money has no book to enter anything in.
func TestNoEntriesOutside(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, "core:"+beijing)
	s := ledgertest.Someone{Number: "110101199012310039", Name: "王五", Home: beijing}
	f.Refuses(beijing, &ledger.PostEntries{Entries: []ledger.Entry{f.Entry("1", ledger.EntryCredit, s, "1.00")}},
		code.NotSupported)
}

// TestEntryWithLostZerosIsPostedOnce: a file that is sent again with or without the leading zeros of its numbers
// changes nothing, also if an earlier release posted it. Another entry with such a number is posted.
func TestEntryWithLostZerosIsPostedOnce(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(ledgertest.AtFormat(t, ledger.FormatFirst), beijing)
	s := f.Live("王五", beijing, ledgertest.Employee(100_00, 100_00))
	f.Enter(beijing, "", f.Entry("123", ledger.EntryCredit, s, "1.00"))
	f.Upgrade()
	for _, number := range []string{"000123", "000456", "456", "0456"} {
		f.Enter(beijing, "", f.Entry(number, ledger.EntryCredit, s, "1.00"))
	}
	f.Enter(beijing, "", f.Entry("0123", ledger.EntryCredit, s, "5.00"))
	f.WantAccount(s, "107.00", "0.00")
}
