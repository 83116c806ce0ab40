package embedded

// This file makes the entries that a region's office enters itself: credits, debits and corrections.

import (
	"encoding/binary"
	"time"

	"gongji/adapters"
)

var _ adapters.Postings = (*Book)(nil)

// posting is the stored form of an entry. Only entries that were made are stored.
type posting struct {
	adapters.Posted

	year int // the business year that it counts in
}

// Post makes one entry; see adapters.Postings.
func (b *Book) Post(t adapters.Txn, at time.Time, ref, name string, p adapters.Posting) (int64, error) {
	if !adapters.ValidRef(ref, name) || ref == adapters.RefOpening || !isPosting(p) || !isMoney(p.Floor) {
		return 0, refuse(adapters.ReasonInvalid)
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	known, ok, err := b.getPosting(s, t, ref)
	if err != nil {
		return 0, err
	}
	if ok {
		p.Floor = 0 // no part of the content
		if known.Posting != p || known.Account != name {
			return 0, refuse(adapters.ReasonConflict)
		}
		return known.Moved, nil
	}
	setName(s, name)
	a, exists, err := getAccount(b, s, t, name)
	if err != nil {
		return 0, err
	}
	var wrong posting // the entry that is corrected
	if exists && p.Kind.Correction() {
		if wrong, err = b.findCorrected(s, t, name, p.Corrects); err != nil {
			return 0, err
		}
	}
	if reason := refusePosting(&a, exists, p, &wrong); reason != "" {
		return 0, refuse(reason)
	}
	a.enterYear(t, at)
	made := posting{Posted: adapters.Posted{Posting: p, Account: name, Moved: a.applyPosting(p, &wrong)}, year: a.Year}
	if made.Moved > 0 {
		b.addMovement(s, t, &a, adapters.Movement{At: at, Kind: p.Kind, Amount: made.Moved, Ref: ref})
	}
	b.putAccount(s, t, &a)
	b.putPosting(s, t, ref, &made)
	if p.Kind.Correction() && p.Corrects != adapters.RefOpening {
		wrong.Net += balanceChange(p.Kind, p.Amount)
		b.putPosting(s, t, p.Corrects, &wrong)
	}
	return made.Moved, nil
}

// isPosting reports whether a posting has the form of one.
func isPosting(p adapters.Posting) bool {
	switch {
	case p.Kind.Correction():
		return adapters.ValidAmount(p.Amount) && adapters.ValidRef(p.Corrects)
	case p.Kind == adapters.KindPayout:
		return p.Amount == 0 && p.Corrects == ""
	}
	return p.Kind.Posting() && adapters.ValidAmount(p.Amount) && p.Corrects == ""
}

// balanceChange is what an entry changes the balance by.
func balanceChange(kind adapters.Kind, amount int64) int64 {
	change, _ := adapters.Movement{Kind: kind, Amount: amount}.Change()
	return change
}

// findCorrected finds the entry that a correction names: none (without a kind) where the account has no such entry. The
// opening balance has no record of its own, and stands before every year.
func (b *Book) findCorrected(s *scratch, r adapters.Reader, name, ref string) (posting, error) {
	if ref == adapters.RefOpening {
		return posting{Posted: adapters.Posted{Posting: adapters.Posting{Kind: adapters.KindCredit}}}, nil
	}
	wrong, _, err := b.getPosting(s, r, ref)
	if err != nil || wrong.Account != name || wrong.Kind.Correction() {
		return posting{}, err
	}
	return wrong, nil
}

// refusePosting says why an entry cannot be made.
func refusePosting(a *account, exists bool, p adapters.Posting, wrong *posting) adapters.Reason {
	change := balanceChange(p.Kind, p.Amount)
	stays := a.Held
	if a.Held > 0 { // the rules retain a floor under what is shared; what is the owner's alone may go to nothing
		stays += p.Floor
	}
	switch {
	case !exists:
		return adapters.ReasonUnknownPerson
	case p.Kind.Correction() && wrong.Kind == "":
		return adapters.ReasonNoEntry
	case p.Kind.Correction() && wrong.wouldTurnSign(change), change > adapters.AmountMax-a.Balance:
		return adapters.ReasonAbove
	case p.Kind == adapters.KindCredit && a.Scheme != adapters.SchemeEmployee:
		return adapters.ReasonScheme
	case a.Status == adapters.StatusTerminated && (change > 0 || a.Balance == 0):
		return adapters.ReasonClosed
	case p.Kind == adapters.KindPayout && a.Held > 0:
		return adapters.ReasonOpenHolds
	case change < 0 && -change > a.Balance-stays:
		return adapters.ReasonBalance
	}
	return ""
}

// wouldTurnSign reports whether a correction would turn the sign of an entry: take more than a credit gave, or give
// back more than was taken. Of the opening balance nothing is known here; the balance bounds it.
func (p *posting) wouldTurnSign(change int64) bool {
	if p.Account == "" {
		return false
	}
	was, net := balanceChange(p.Kind, p.Moved), p.Net+change
	return was >= 0 && was+net < 0 || was <= 0 && was+net > 0 || !isMoney(max(net, -net))
}

// applyPosting changes the account, which has been touched, and returns what was moved.
func (a *account) applyPosting(p adapters.Posting, wrong *posting) int64 {
	if p.Kind == adapters.KindPayout {
		left := a.Balance
		a.Balance, a.Status = 0, adapters.StatusTerminated
		return left
	}
	change := balanceChange(p.Kind, p.Amount)
	a.Balance += change
	countCredited(&a.Account, p.Kind, change, wrong)
	return p.Amount
}

// countCredited counts what came in since the year began: credits and their corrections upwards, and a correction
// downwards only if the credit was of this year too. Spending and its corrections do not count.
func countCredited(a *adapters.Account, kind adapters.Kind, change int64, wrong *posting) {
	if kind == adapters.KindCredit || wrong.Kind == adapters.KindCredit && (change > 0 || wrong.year == a.Year) {
		a.Credited = min(max(a.Credited+change, 0), adapters.AmountMax)
	}
}

// Posted reads the entry of a reference; see adapters.Postings.
func (b *Book) Posted(r adapters.Reader, ref string) (adapters.Posted, error) {
	if !adapters.ValidRef(ref) {
		return adapters.Posted{}, nil
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	p, _, err := b.getPosting(s, r, ref)
	return p.Posted, err
}

func (b *Book) getPosting(s *scratch, r adapters.Reader, ref string) (posting, bool, error) {
	v, ok := r.Get(recordKey(b, s, keyPosting, ref))
	if !ok {
		return posting{}, false, nil
	}
	p, err := decodePosting(v)
	return p, err == nil, err
}

func (b *Book) putPosting(s *scratch, t adapters.Txn, ref string, p *posting) {
	t.Set(recordKey(b, s, keyPosting, ref), appendPosting(s.value[:0], p))
}

func appendPosting(dst []byte, p *posting) []byte {
	dst = append(dst, version, numberIn(kinds[:], p.Kind))
	dst = binary.BigEndian.AppendUint16(dst, uint16(p.year)) //nolint:gosec // a stamp's year
	dst = appendInt(dst, p.Amount)
	dst = appendInt(dst, p.Moved)
	dst = appendInt(dst, p.Net)
	return appendName(appendName(dst, p.Account), p.Corrects)
}

func decodePosting(v []byte) (posting, error) {
	if len(v) < postingSize || v[0] != version || int(v[1]) >= len(kinds) {
		return posting{}, corruptError("posting", "form")
	}
	names := v[postingSize-2:]
	size := 1 + int(names[0])
	if size >= len(names) {
		return posting{}, corruptError("posting", "names")
	}
	account, ok := readName(names[:size], 1)
	corrects, and := readName(names[size:], 0)
	if !ok || !and {
		return posting{}, corruptError("posting", "names")
	}
	p := posting{year: int(binary.BigEndian.Uint16(v[2:])), Posted: adapters.Posted{
		Posting: adapters.Posting{Kind: kinds[v[1]], Amount: readInt(v[4:]), Corrects: string(corrects)},
		Account: string(account), Moved: readInt(v[12:]), Net: readInt(v[20:]),
	}}
	if !p.isConsistent() {
		return posting{}, corruptError("posting", "amounts")
	}
	return p, nil
}

// isConsistent reports whether kind and amounts belong together.
func (p *posting) isConsistent() bool {
	return isPosting(p.Posting) && isMoney(p.Moved) && (p.Kind == adapters.KindPayout || p.Moved == p.Amount) &&
		(p.Net == 0 || isMoney(max(p.Net, -p.Net)) && !p.wouldTurnSign(0))
}
