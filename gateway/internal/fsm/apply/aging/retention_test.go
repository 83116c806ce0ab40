package aging_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

const retentionYear = 366 * 24 * time.Hour

// deleteExpired orders and signs a deletion with the shortest period, and walks through all persons.
func deleteExpired(f *ledgertest.Federation, at federation.Region) ledger.Deletion {
	f.T.Helper()
	f.Must(at, &ledger.OrderDeletion{Before: f.Now.AddDate(-ledger.RetentionYearsMin, 0, 0)})
	for signed := false; ; signed = true {
		d, err := f.View(at).Deletion()
		page, _, failed := f.View(at).FindExpiredPersons(&d)
		switch {
		case err != nil || failed != nil:
			f.T.Fatal(err, failed)
		case !d.Finished.IsZero():
			f.Refuses(at, page, code.WrongState)
			return d
		case !signed:
			f.Refuses(at, page, code.WrongState)
			f.Must(at, &ledger.SignDeletion{Ordered: d.Ordered, KeyID: "k1"})
		default:
			f.Must(at, page)
		}
	}
}

func isKnown(f *ledgertest.Federation, at federation.Region, s ledgertest.Someone) bool {
	f.T.Helper()
	no, err := f.FindNumber(f.View(at), f.Person(at, s))
	if err != nil {
		f.T.Fatal(err)
	}
	return no != ""
}

// TestExpiredPersons: only a person without an account, a recent grant and a retained payment is deleted. The
// walk takes several pages, and a leader cannot delete anybody else.
func TestExpiredPersons(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing, fuzhou)
	son := f.Live("Son", beijing, ledgertest.Employee(100000, 100000))
	revoke := func(id string) {
		f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: id})
		f.Flow()
	}
	active, recent := f.Live("A", fuzhou, ledgertest.Resident()), f.Live("R", fuzhou, ledgertest.Resident())
	paid := f.Live("P", fuzhou, ledgertest.Resident())
	f.Grants(son, active)
	recentGrant, paidGrant := f.Grants(son, recent), f.Grants(son, paid)
	f.Confirms(f.Pays(fuzhou, paid, "10.00"), "10.00")
	revoke(paidGrant)
	var expired []ledgertest.Someone
	var ended string
	for range 40 {
		expired = append(expired, f.Live("Old", fuzhou, ledgertest.Resident()))
		ended = f.Grants(f.Live("Payer", beijing, ledgertest.Employee(100000, 100000)), expired[len(expired)-1])
		revoke(ended)
	}
	f.Pass(2 * retentionYear)
	revoke(recentGrant)
	f.Refuses(beijing, &ledger.OrderDeletion{Before: f.Now.Add(-retentionYear)}, code.InvalidRequest)
	if d := deleteExpired(f, beijing); d.Persons != 0 {
		t.Fatalf("deleted too early: %+v", d)
	}

	f.Pass(2 * retentionYear)
	f.Must(beijing, &ledger.OrderDeletion{Before: f.Now.AddDate(-ledger.RetentionYearsMin, 0, 0)})
	ordered := f.Now
	f.Must(beijing, &ledger.SignDeletion{Ordered: ordered, KeyID: "k1"})
	wrong := &ledger.DeletePersons{Ordered: ordered, Last: true}
	for _, s := range []ledgertest.Someone{son, active, recent, paid} {
		wrong.Tokens = append(wrong.Tokens, ledger.DeletedToken{Token: f.Person(beijing, s).Token})
	}
	f.Must(beijing, wrong)
	if d := deleteExpired(f, beijing); d.Persons != len(expired) || d.Grants != len(expired) {
		t.Fatalf("%+v", d)
	}
	if d := deleteExpired(f, fuzhou); d.Persons != 0 {
		t.Fatalf("an account was deleted: %+v", d)
	}
	if g, err := f.View(beijing).Grant(ended); g != nil || err != nil || isKnown(f, beijing, expired[0]) {
		t.Errorf("%+v, %v", g, err)
	}
	for _, s := range []ledgertest.Someone{son, active, recent, paid} {
		if !isKnown(f, beijing, s) {
			t.Errorf("%s was deleted", s.Name)
		}
	}
	f.Must(fuzhou, &ledger.RebuildIndex{Peer: beijing}) // it sends every grant with its persons
	f.Flow()
	f.WantAccount(son, "990.00", "0.00")
}

// TestDeletedEntryIsNotPostedAgain: a file of entries that is sent again after the deletion of its archive moves
// no money. New entries are posted, whatever their numbers are.
func TestDeletedEntryIsNotPostedAgain(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	var file []ledger.Entry
	for i := range 200 {
		file = append(file, f.Entry(fmt.Sprintf("%04d", 100+i), ledger.EntryCredit, f.Son, "1.00"))
	}
	f.Enter(beijing, "", file...)
	f.Age(440)
	f.Pass(3 * retentionYear)
	f.Must(beijing, &ledger.OrderDeletion{
		Before: f.Now.AddDate(-ledger.RetentionYearsMin, 0, 0), Through: ledger.ArchiveMarks{Payments: 1},
	})
	file[0].Number = "100" // a spreadsheet has removed the zero
	c := &ledger.PostEntries{Entries: append(file, f.Entry("1", ledger.EntryCredit, f.Son, "1.00")), By: "li"}
	c.Drops, _ = f.View(beijing).EntryDrops()
	for i, r := range f.Must(beijing, c).Parts {
		if r.Refused != "" || r.Replay != (i < len(file)) || r.Moved != 100 {
			t.Fatalf("entry %d: %+v", i, r)
		}
	}
	f.WantAccount(f.Son, "10201.00", "0.00")
}

// TestWaitingRotationDelaysNoDeletion: a scheduled rotation waits for as long as a node is down.
func TestWaitingRotationDelaysNoDeletion(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(ledgertest.AtFormat(t, ledger.FormatCenter), beijing)
	f.Must(beijing, &ledger.NameKeys{Token: "token-1"})
	f.Must(beijing, &ledger.StartRotation{Use: ledger.KeyToken, New: "token-next"})
	order := func(generation uint64) *ledger.DeletePersons {
		f.Pass(time.Hour)
		f.Must(beijing, &ledger.OrderDeletion{Before: f.Now.AddDate(-ledger.RetentionYearsMin, 0, 0)})
		page := &ledger.DeletePersons{Ordered: f.Now, Generation: generation, Last: true}
		f.Must(beijing, &ledger.SignDeletion{Ordered: page.Ordered, KeyID: "k1"})
		return page
	}
	page := order(0)
	f.Refuses(beijing, page, code.WrongState) // as earlier releases did
	f.Upgrade()
	f.Must(beijing, page)

	f.Must(beijing, &ledger.ConfirmKey{Rotation: 1, Node: "a"})
	f.Must(beijing, &ledger.StageRotation{Rotation: 1, Nodes: []string{"a"}})
	f.Refuses(beijing, order(1), code.WrongState)
}
