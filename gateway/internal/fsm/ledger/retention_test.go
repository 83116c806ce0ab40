package ledger_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

const retentionYear = 366 * 24 * time.Hour

// deleteExpired orders and signs a deletion with the shortest period, and walks through all persons.
func (f *fed) deleteExpired(at federation.Region) ledger.Deletion {
	f.t.Helper()
	f.must(at, &ledger.OrderDeletion{Before: f.now.AddDate(-ledger.RetentionYearsMin, 0, 0)})
	for signed := false; ; signed = true {
		d, err := f.view(at).Deletion()
		page, _, failed := f.view(at).FindExpiredPersons(&d)
		switch {
		case err != nil || failed != nil:
			f.t.Fatal(err, failed)
		case !d.Finished.IsZero():
			f.refuses(at, page, code.WrongState)
			return d
		case !signed:
			f.refuses(at, page, code.WrongState)
			f.must(at, &ledger.SignDeletion{Ordered: d.Ordered, KeyID: "k1"})
		default:
			f.must(at, page)
		}
	}
}

func (f *fed) isKnown(at federation.Region, s someone) bool {
	f.t.Helper()
	no, err := f.findNumber(f.view(at), f.person(at, s))
	if err != nil {
		f.t.Fatal(err)
	}
	return no != ""
}

// TestExpiredPersons: only a person without an account, a recent grant and a retained payment is deleted. The
// walk takes several pages, and a leader cannot delete anybody else.
func TestExpiredPersons(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing, fuzhou)
	for _, r := range f.order {
		f.must(r, &ledger.Upgrade{Format: ledger.FormatNewest})
	}
	son := f.live("Son", beijing, employee(100000, 100000))
	revoke := func(id string) {
		f.must(beijing, &ledger.RevokeGrant{Request: f.request(), GrantID: id})
		f.flow()
	}
	active, recent := f.live("A", fuzhou, resident()), f.live("R", fuzhou, resident())
	paid := f.live("P", fuzhou, resident())
	f.grants(son, active)
	recentGrant, paidGrant := f.grants(son, recent), f.grants(son, paid)
	f.confirms(f.pays(fuzhou, paid, "10.00"), "10.00")
	revoke(paidGrant)
	var expired []someone
	var ended string
	for range 40 {
		expired = append(expired, f.live("Old", fuzhou, resident()))
		ended = f.grants(f.live("Payer", beijing, employee(100000, 100000)), expired[len(expired)-1])
		revoke(ended)
	}
	f.pass(2 * retentionYear)
	revoke(recentGrant)
	f.refuses(beijing, &ledger.OrderDeletion{Before: f.now.Add(-retentionYear)}, code.InvalidRequest)
	if d := f.deleteExpired(beijing); d.Persons != 0 {
		t.Fatalf("deleted too early: %+v", d)
	}

	f.pass(2 * retentionYear)
	f.must(beijing, &ledger.OrderDeletion{Before: f.now.AddDate(-ledger.RetentionYearsMin, 0, 0)})
	ordered := f.now
	f.must(beijing, &ledger.SignDeletion{Ordered: ordered, KeyID: "k1"})
	wrong := &ledger.DeletePersons{Ordered: ordered, Last: true}
	for _, s := range []someone{son, active, recent, paid} {
		wrong.Tokens = append(wrong.Tokens, ledger.DeletedToken{Token: f.person(beijing, s).Token})
	}
	f.must(beijing, wrong)
	if d := f.deleteExpired(beijing); d.Persons != len(expired) || d.Grants != len(expired) {
		t.Fatalf("%+v", d)
	}
	if d := f.deleteExpired(fuzhou); d.Persons != 0 {
		t.Fatalf("an account was deleted: %+v", d)
	}
	if g, err := f.view(beijing).Grant(ended); g != nil || err != nil || f.isKnown(beijing, expired[0]) {
		t.Errorf("%+v, %v", g, err)
	}
	for _, s := range []someone{son, active, recent, paid} {
		if !f.isKnown(beijing, s) {
			t.Errorf("%s was deleted", s.name)
		}
	}
	f.must(fuzhou, &ledger.RebuildIndex{Peer: beijing}) // it sends every grant with its persons
	f.flow()
	f.wantAccount(son, "990.00", "0.00")
}

// TestDeletedEntryIsNotPostedAgain: a file of entries that is sent again after the deletion of its archive moves
// no money. New entries are posted, whatever their numbers are.
func TestDeletedEntryIsNotPostedAgain(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	var file []ledger.Entry
	for i := range 200 {
		file = append(file, f.entry(fmt.Sprintf("%04d", 100+i), ledger.EntryCredit, f.son, "1.00"))
	}
	f.enter(beijing, "", file...)
	f.age(440)
	f.pass(3 * retentionYear)
	f.must(beijing, &ledger.OrderDeletion{
		Before: f.now.AddDate(-ledger.RetentionYearsMin, 0, 0), Through: ledger.ArchiveMarks{Payments: 1},
	})
	file[0].Number = "100" // a spreadsheet has removed the zero
	c := &ledger.PostEntries{Entries: append(file, f.entry("1", ledger.EntryCredit, f.son, "1.00")), By: "li"}
	c.Drops, _ = f.view(beijing).EntryDrops()
	for i, r := range f.must(beijing, c).Parts {
		if r.Refused != "" || r.Replay != (i < len(file)) || r.Moved != 100 {
			t.Fatalf("entry %d: %+v", i, r)
		}
	}
	f.wantAccount(f.son, "10201.00", "0.00")
}
