package adaptertest

import (
	"testing"
	"time"

	"gongji/adapters"
)

// RunPostingsContract tests the entries of a Book by each sentence of adapters.Postings. The walks of
// RunBookContract play them beside the Model.
func RunPostingsContract(t *testing.T, book interface {
	adapters.Book
	adapters.Postings
},
) {
	t.Helper()
	for name, run := range map[string]func(b *bookCase, p adapters.Postings){
		"entries": postEntries, "repeats": postRepeats, "held": postHeld, "corrections": postCorrections,
		"closing": postClosing, "year": postYear,
	} {
		t.Run(name, func(t *testing.T) {
			b := &bookCase{T: t, book: book, txn: NewTxn(), at: time.Date(2026, 11, 20, 4, 0, 0, 0, time.UTC)}
			run(b, book)
			if err := CheckBook(b.txn, book); err != nil {
				t.Error(err)
			}
		})
	}
}

// post makes an entry of the account "p"; corrects is empty but for corrections.
func (b *bookCase) post(
	book adapters.Postings, ref string, kind adapters.Kind, amount int64, corrects string, reason adapters.Reason,
) {
	b.Helper()
	moved, err := book.Post(b.txn, b.tick(), ref, "p", adapters.Posting{Kind: kind, Amount: amount, Corrects: corrects})
	b.expectReason("post "+ref, err, reason)
	if reason == "" && kind != adapters.KindPayout && moved != amount || reason != "" && moved != 0 {
		b.Errorf("post %s: moved %d of %d", ref, moved, amount)
	}
}

func postEntries(b *bookCase, p adapters.Postings) {
	b.post(p, "c0", adapters.KindCredit, 10, "", adapters.ReasonUnknownPerson)
	b.open("p", 1000)
	b.post(p, "c0", adapters.KindCredit, 10, "", "") // a refusal leaves no trace
	b.post(p, "s1", adapters.KindSpend, 400, "", "")
	b.expectFunds("p", 610, 0)
	b.post(p, "s2", adapters.KindSpend, 611, "", adapters.ReasonBalance)
	b.post(p, adapters.RefOpening, adapters.KindCredit, 1, "", adapters.ReasonInvalid)
	b.post(p, "h", adapters.KindHold, 1, "", adapters.ReasonInvalid)
	b.post(p, "x", adapters.KindSpend, 1, "c0", adapters.ReasonInvalid)
	b.post(p, "x", adapters.KindCorrectUp, 1, "", adapters.ReasonInvalid)
	b.post(p, "x", adapters.KindCredit, adapters.AmountMax, "", adapters.ReasonAbove)
	b.setStatus(adapters.SchemeResident, adapters.StatusNormal)
	b.post(p, "x", adapters.KindCredit, 1, "", adapters.ReasonScheme)
}

func postRepeats(b *bookCase, p adapters.Postings) {
	b.open("p", 1000)
	b.open("q", 1000)
	b.post(p, "c", adapters.KindCredit, 70, "", "")
	b.expectUnchanged("a repeat", func() { b.post(p, "c", adapters.KindCredit, 70, "", "") })
	b.expectUnchanged("other content", func() {
		b.post(p, "c", adapters.KindCredit, 71, "", adapters.ReasonConflict)
		b.post(p, "c", adapters.KindSpend, 70, "", adapters.ReasonConflict)
		_, err := p.Post(b.txn, b.tick(), "c", "q", adapters.Posting{Kind: adapters.KindCredit, Amount: 70})
		b.expectReason("another account", err, adapters.ReasonConflict)
	})
}

func postHeld(b *bookCase, p adapters.Postings) {
	b.open("p", 1000)
	b.post(p, "c", adapters.KindCredit, 500, "", "")
	b.hold("h", "p", 900, 0, 900, "")
	b.post(p, "s", adapters.KindSpend, 601, "", adapters.ReasonBalance) // what is held stays
	spend := adapters.Posting{Kind: adapters.KindSpend, Amount: 600, Floor: 1}
	_, err := p.Post(b.txn, b.tick(), "s", "p", spend)
	b.expectReason("below the floor under a hold", err, adapters.ReasonBalance)
	down := adapters.Posting{Kind: adapters.KindCorrectDown, Amount: 500, Corrects: "c", Floor: 101}
	_, err = p.Post(b.txn, b.tick(), "d", "p", down)
	b.expectReason("a correction below the floor under a hold", err, adapters.ReasonBalance)
	b.release("h", "")
	_, err = p.Post(b.txn, b.tick(), "d", "p", down)
	b.expectReason("a correction with nothing held", err, "")
	spend.Amount = 1000
	_, err = p.Post(b.txn, b.tick(), "s", "p", spend)
	b.expectReason("the owner's last fen with nothing held", err, "")
	b.expectFunds("p", 0, 0)
	b.post(p, "out", adapters.KindPayout, 0, "", "")
	b.post(p, "k", adapters.KindCorrectDown, 1, "out", adapters.ReasonAbove) // it has moved nothing
}

func postCorrections(b *bookCase, p adapters.Postings) {
	b.open("p", 1000)
	b.post(p, "c", adapters.KindCredit, 300, "", "")
	b.post(p, "s", adapters.KindSpend, 200, "", "")
	b.post(p, "k1", adapters.KindCorrectDown, 100, "none", adapters.ReasonNoEntry)
	b.post(p, "k1", adapters.KindCorrectDown, 301, "c", adapters.ReasonAbove)
	b.post(p, "k1", adapters.KindCorrectDown, 300, "c", "")
	b.post(p, "k2", adapters.KindCorrectDown, 1, "c", adapters.ReasonAbove) // all together
	b.post(p, "k2", adapters.KindCorrectUp, 201, "s", adapters.ReasonAbove)
	b.post(p, "k2", adapters.KindCorrectUp, 50, "s", "")
	b.post(p, "k3", adapters.KindCorrectUp, 1, "k1", adapters.ReasonNoEntry) // the entry itself is corrected again
	b.post(p, "k3", adapters.KindCorrectUp, 20, adapters.RefOpening, "")
	b.expectFunds("p", 870, 0)
	posted, err := p.Posted(b.txn, "s")
	want := adapters.Posted{
		Posting: adapters.Posting{Kind: adapters.KindSpend, Amount: 200}, Account: "p", Moved: 200, Net: 50,
	}
	if err != nil || posted != want {
		b.Errorf("the corrected entry: %+v, %v", posted, err)
	}
}

func postClosing(b *bookCase, p adapters.Postings) {
	b.open("p", 1000)
	b.hold("h", "p", 100, 0, 100, "")
	b.post(p, "end", adapters.KindPayout, 0, "", adapters.ReasonOpenHolds)
	b.capture("h", 100, "")
	b.post(p, "end", adapters.KindPayout, 0, "", "")
	b.expectFunds("p", 0, 0)
	b.hold("h2", "p", 1, 0, 0, adapters.ReasonStatus)
	b.refund("f", "h", 100, adapters.ReasonClosed)
	b.post(p, "c", adapters.KindCredit, 1, "", adapters.ReasonClosed)
	b.post(p, "s", adapters.KindSpend, 1, "", adapters.ReasonClosed)
	b.post(p, "end2", adapters.KindPayout, 0, "", adapters.ReasonClosed)
	b.expectUnchanged("a repeat", func() {
		moved, err := p.Post(b.txn, b.tick(), "end", "p", adapters.Posting{Kind: adapters.KindPayout})
		b.expectReason("the end again", err, "")
		if moved != 900 {
			b.Errorf("paid out %d", moved)
		}
	})
	b.setStatus(adapters.SchemeEmployee, adapters.StatusNormal) // closed by mistake: opened, and given back
	b.post(p, "k", adapters.KindCorrectUp, 900, "end", "")
	b.expectFunds("p", 900, 0)
}

// postYear: what came in since the year began, which a region may not share.
func postYear(b *bookCase, p adapters.Postings) {
	b.open("p", 1000)
	b.post(p, "old", adapters.KindCredit, 200, "", "")
	b.at = b.at.AddDate(0, 2, 0)
	b.post(p, "new", adapters.KindCredit, 50, "", "")
	want := adapters.Account{
		Scheme: 310, Status: 1, Balance: 1250, Year: 2027, Opening: 1200, Provisional: true, Credited: 50,
	}
	if got := b.account("p"); got != want {
		b.Errorf("%+v, want %+v", got, want)
	}
	b.post(p, "k1", adapters.KindCorrectDown, 200, "old", "") // leaves what came in this year
	b.post(p, "k2", adapters.KindCorrectDown, 10, "new", "")
	b.post(p, "s", adapters.KindSpend, 500, "", "")
	want.Balance, want.Credited = 540, 40
	if got := b.account("p"); got != want {
		b.Errorf("%+v, want %+v", got, want)
	}
}
