// Package search finds payments for operators, and describes each one's status and who must act next.
//
// It has no index of its own, because an index would add writes to every payment for a few searches a day. Bills,
// visits and statements already have indexes. Other searches use the order of IDs: they sort by time, so a day is one
// range of keys.
package search

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// Bounds of one search.
const (
	FoundMax = 20  // payments: as many as a person looks through
	WordMax  = 512 // bytes: the longest id of a bill or visit

	scanMax    = 2_000_000 // records passed over: seconds of one processor
	decodeCost = 10        // a record that is decoded counts as so many
	idHead     = len("p-310000-")
	idMax      = 64
)

// PaymentOf is the payment that the id of a payment, hold, refund or refund's leg belongs to; empty for any other word.
func PaymentOf(word string) string {
	if refundID, holdID := ledger.SplitRefundLegID(word); holdID != "" && PaymentOf(holdID) == PaymentOf(refundID) {
		word = refundID
	}
	if id, ok := payment.OfHold(word); ok {
		word = id
	} else if id, _, ok = refund.OfID(word); ok {
		word = id
	}
	if OriginOf(word) == "" {
		return ""
	}
	return word
}

// OriginOf is the region that made a payment; empty for what is no payment's id.
func OriginOf(id string) string {
	if len(id) <= idHead || len(id) > idMax || id[:2] != "p-" || id[idHead-1] != '-' ||
		!federation.Region(id[2:idHead-1]).Valid() {
		return ""
	}
	return id[2 : idHead-1]
}

// SortIDs puts the newest payment first.
func SortIDs(ids []string) []string {
	slices.SortFunc(ids, compareIDs)
	return ids
}

// IsOlder reports whether a payment comes after the previous page, which has ended with before. Without a valid ID in
// before, every payment does.
func IsOlder(id, before string) bool { return OriginOf(before) == "" || compareIDs(id, before) > 0 }

func compareIDs(a, b string) int {
	return cmp.Or(cmp.Compare(b[idHead:], a[idHead:]), cmp.Compare(a, b))
}

// Subject is whom a word may name.
type Subject struct {
	Mask    string               // empty: the word is no identity number
	Numbers []string             // of the persons that this region knows by it, under any kind of document
	Certain bool                 // it is a person's number, and not just an id that looks like a passport's
	Known   *wirepb.MaskedPerson // one of Numbers
}

// FindSubject reads a word as the number of each kind of document.
func FindSubject(v ledger.View, keys *vault.Vault, word string) (Subject, error) {
	var s Subject
	for _, kind := range append(person.IDTypes(), person.IDTypeBirth) {
		number, wrong := person.ParseDocument(kind, word)
		if wrong != nil {
			continue
		}
		found, err := keys.Find(v, person.Person{IDType: kind, Number: number})
		if err != nil {
			return s, err
		}
		if p := found.Person; p != nil && !slices.Contains(s.Numbers, found.No) {
			s.Numbers = append(s.Numbers, found.No)
			s.Known = &wirepb.MaskedPerson{Number: p.MaskedNumber, Name: p.MaskedName, Region: p.Region}
		}
		s.Mask, s.Certain = number.Mask(), s.Certain || kind == person.IDTypeResident || len(s.Numbers) > 0
	}
	return s, nil
}

// Finder is one search in one region's state.
type Finder struct {
	View    ledger.View
	Vault   *vault.Vault
	Self    string
	Asker   string   // the region whose operator searches: it gets only what it has a part in
	Origins []string // the regions whose holds are looked through
	Now     time.Time
	Ask     *wirepb.Search

	who   Subject
	ids   map[string]bool
	spent int
	err   error
	// skipped is the error of a payment archive that a scan has passed over.
	skipped error
}

// Find returns the newest payments that match. If ctx ends, it returns those so far as incomplete.
func (f *Finder) Find(ctx context.Context) (*wirepb.Found, error) {
	f.ids = map[string]bool{}
	if len(f.Ask.GetWord()) > WordMax || len(f.Ask.GetPayments()) > FoundMax {
		return &wirepb.Found{Incomplete: true}, nil
	}
	if f.who, f.err = FindSubject(f.View, f.Vault, f.Ask.GetWord()); f.err != nil {
		return nil, f.err
	}
	switch {
	case len(f.Ask.GetPayments()) > 0:
		for _, id := range f.Ask.GetPayments() {
			f.tryPayment(id)
		}
	case f.Ask.GetWord() != "":
		f.findWord(ctx)
	case f.Ask.GetPatient().GetNumber() != "":
		f.scanBack(ctx, []string{f.Ask.GetPatient().GetNumber()}, true)
	case f.Ask.GetInstitution() != "" && f.Ask.GetDay() != "":
		f.scanBack(ctx, []string{f.Ask.GetInstitution()}, true)
	}
	ids := SortIDs(slices.Collect(maps.Keys(f.ids)))
	if len(ids) == 0 {
		f.keepError(f.skipped)
	}
	out := &wirepb.Found{More: len(ids) > FoundMax, Incomplete: f.spent >= scanMax || f.skipped != nil}
	for _, id := range ids[:min(len(ids), FoundMax)] {
		f.addFacts(out, id)
	}
	return out, f.err
}

func (f *Finder) keepError(err error) { f.err = cmp.Or(f.err, err) }

func (f *Finder) findWord(ctx context.Context) {
	f.keepError(f.View.VisitPaymentIDs(f.Ask.GetWord(), f.tryPayment))
	for _, no := range f.who.Numbers {
		f.keepError(f.View.VisitPaymentIDsOfPerson(no, f.tryPayment))
	}
	if f.Asker != f.Self {
		return
	}
	requests, err := RequestsWithID(f.View, f.Ask.GetWord())
	f.keepError(err)
	for _, r := range requests {
		if r.Result == ledger.RequestResultPayment {
			f.tryPayment(r.ID)
		}
	}
	rejected, err := ClosedRequestsOfBill(f.View, f.Ask.GetWord(), 1)
	f.keepError(err)
	// No index has declined holds, the visits of holds, or persons of whom a payment keeps only the masked number.
	texts := append([]string{f.Ask.GetWord()}, f.who.Numbers...)
	byMask := f.who.Certain || f.who.Mask != "" && len(f.ids)+len(requests)+len(rejected) == 0
	if byMask {
		texts = append(texts, f.who.Mask)
	}
	f.scanBack(ctx, texts, byMask)
}

// scanBack tries the holds, and the payments if asked to, whose records contain one of the texts. The state is only
// read forwards, so it goes back in spans of time that double.
func (f *Finder) scanBack(ctx context.Context, texts []string, payments bool) {
	first, end := time.Unix(0, 0), f.Now.Add(time.Hour) // an origin's clock may be ahead
	if day, err := date.Parse(f.Ask.GetDay()); err == nil {
		first, end = day.Start().Add(-time.Minute), day.AddDays(1).Start() // an id is made before its payment
	}
	if before := f.Ask.GetBefore(); OriginOf(before) != "" && ledger.IDTime(before).Before(end) {
		end = ledger.IDTime(before).Add(time.Millisecond)
	}
	f.keepError(f.View.TakeArchiveError())
	hits := map[string]bool{}
	for span := time.Minute; end.After(first) && len(hits) <= FoundMax && f.spent < scanMax; span *= 2 {
		begin := end.Add(-min(span, end.Sub(first)))
		lo, hi := f.Vault.FirstIDAt("", begin), f.Vault.FirstIDAt("", end)
		if lo >= hi { // a day outside the years that ids can hold
			return
		}
		for _, prefix := range f.listPrefixes(payments) {
			f.scanRange(ctx, prefix+lo, prefix+hi, texts, hits)
			f.skipped = cmp.Or(f.View.TakeArchiveError(), f.skipped)
		}
		end = begin
	}
}

func (f *Finder) scanRange(ctx context.Context, lo, hi string, texts []string, hits map[string]bool) {
	f.View.State.Scan([]byte(lo), []byte(hi), func(key, value []byte) bool {
		if f.spent++; ctx.Err() != nil {
			f.spent = scanMax
		}
		if slices.ContainsFunc(texts, func(t string) bool { return bytes.Contains(value, []byte(t)) }) {
			id := PaymentOf(string(key[1:]))
			if f.tryPayment(id); f.ids[id] {
				hits[id] = true
			}
		}
		return f.spent < scanMax
	})
}

// tryPayment keeps a payment's id if it matches, and reports whether the search goes on.
func (f *Finder) tryPayment(id string) bool {
	if f.spent += decodeCost; OriginOf(id) != "" && !f.ids[id] && IsOlder(id, f.Ask.GetBefore()) {
		p, holds := f.readRecords(id)
		if p != nil && f.matchesPayment(p) || slices.ContainsFunc(holds, f.matchesHold) {
			f.ids[id] = true
		}
	}
	return f.spent < scanMax && f.err == nil
}

// readRecords reads those of a payment that the asking region may know of.
func (f *Finder) readRecords(id string) (*ledger.PaymentRecord, []*ledger.HoldRecord) {
	p, err := f.View.Payment(id)
	f.keepError(err)
	holds, err := f.View.HoldsOf(id)
	f.keepError(err)
	atAsker := func(l payment.Leg) bool { return l.Region == f.Asker }
	if f.Asker == f.Self || p != nil && (p.Beneficiary.Region == f.Asker || slices.ContainsFunc(p.Legs, atAsker)) {
		return p, holds
	}
	return nil, slices.DeleteFunc(holds, func(h *ledger.HoldRecord) bool { return !f.mayKnowPayer(h) })
}

// mayKnowPayer reports whether the asking region is shown a hold's payer anyway, in answers or statements.
func (f *Finder) mayKnowPayer(h *ledger.HoldRecord) bool {
	if f.Asker == f.Self || f.Asker == h.Origin {
		return true
	}
	g, err := f.View.Grant(h.GrantID)
	f.keepError(err)
	return g != nil && h.Account != "" && g.BeneficiaryRegion == f.Asker
}

func (f *Finder) passesFilters(institution string, at time.Time, amounts ...money.Amount) bool {
	a := f.Ask
	return (a.GetInstitution() == "" || a.GetInstitution() == institution) &&
		(a.GetDay() == "" || a.GetDay() == date.Of(at).String()) &&
		(a.GetAmount() == 0 || slices.Contains(amounts, money.Amount(a.GetAmount())))
}

func (f *Finder) matchesID(ids ...string) bool {
	return f.Ask.GetWord() == "" || len(f.Ask.GetPayments()) > 0 || slices.Contains(ids, f.Ask.GetWord())
}

func (f *Finder) matchesPayment(p *ledger.PaymentRecord) bool {
	if who, b := f.Ask.GetPatient(), &p.Beneficiary; who != nil &&
		(b.Region != f.Asker || b.MaskedNumber != who.GetNumber() || !person.SameName(b.MaskedName, who.GetName())) {
		return false
	}
	// A mask of stars alone would fit everybody with a short number.
	fits := func(mask string) bool { return mask == f.who.Mask && strings.Trim(mask, "*") != "" }
	named := slices.Contains(f.who.Numbers, p.Beneficiary.Number) ||
		p.Beneficiary.Number == "" && fits(p.Beneficiary.MaskedNumber)
	amounts := []money.Amount{p.Amount, p.Held, p.CapturedSum(), p.Bill.Total}
	for i := range p.Legs {
		l := &p.Legs[i]
		named = named || l.Region != f.Self && fits(l.Payer)
		amounts = append(amounts, l.Amount, l.Captured)
	}
	named = named || f.matchesID(p.Request.ID)
	return (named && f.Asker == f.Self || f.matchesID(p.Bill.ID, p.VisitID)) &&
		f.passesFilters(p.Institution, p.Created, amounts...)
}

func (f *Finder) namesPersonOf(h *ledger.HoldRecord) bool {
	return slices.Contains(f.who.Numbers, h.Beneficiary) || slices.Contains(f.who.Numbers, h.Account) && f.mayKnowPayer(h)
}

func (f *Finder) matchesHold(h *ledger.HoldRecord) bool {
	created, _ := spanOf(h.StateChanges)
	return f.Ask.GetPatient() == nil && (f.namesPersonOf(h) || f.matchesID(h.VisitID)) &&
		f.passesFilters(h.Institution, created, h.Asked, h.Amount, h.Captured)
}
