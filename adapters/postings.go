package adapters

import "time"

// Postings is an optional extension of a Book for account entries that do not come from a payment. A region without a
// core system uses them to maintain complete accounts. They record monthly contributions, the owner's own spending,
// corrections, and the closing of an account.
//
// A recorded entry is idempotent by its reference, and postings have their own namespace of references. The same
// reference with the same content always gets the same response and changes nothing. With different content it is
// rejected with ReasonConflict. A rejection is not recorded, so the regional agency can send the entry again after
// fixing the cause. Each entry that changes a balance creates one movement with the entry's kind and reference. The
// errors are those of Book.
type Postings interface {
	// Post records one entry and returns the amount that it moved, in fen. This is the amount of the posting. For
	// KindPayout it is the remaining balance, which may be zero.
	//
	// A credit counts in Credited until the end of the year. A posting never changes Opening, which is the basis of the
	// annual quota. A debit is either taken in full or rejected, and never touches money that is held for others. While
	// any money is held, p.Floor must also remain in the account. KindPayout closes the account. It takes the whole
	// remaining balance and sets StatusTerminated. Calling Open with another status reopens the account.
	//
	// A correction names the entry that it corrects. This is RefOpening, or the reference of a credit, spending or payout
	// of the same account. The sum of all corrections of an entry never reverses the sign of that entry.
	//
	// The first rejection that applies is returned:
	//   - ReasonInvalid, also if the reference is RefOpening, the kind is not a posting kind, a payout has an amount, or
	//     Corrects is set on an entry that is not a correction
	//   - ReasonConflict
	//   - ReasonUnknownPerson
	//   - ReasonNoEntry
	//   - ReasonAbove, if a correction exceeds the remainder of the entry, or a balance or sum would exceed AmountMax
	//   - ReasonScheme, for a credit to a person who is not in the employee scheme
	//   - ReasonClosed, because an account with StatusTerminated accepts no money, and pays out nothing once it is empty
	//   - ReasonOpenHolds, for closing an account that has money held for others
	//   - ReasonBalance
	Post(t Txn, at time.Time, ref, account string, p Posting) (moved int64, err error)
	// Posted returns the entry with the given reference. Its Kind is empty if there is no such entry.
	Posted(r Reader, ref string) (Posted, error)
}

// Posting is one entry.
type Posting struct {
	Kind     Kind   // KindCredit, KindSpend, KindCorrectUp, KindCorrectDown, KindPayout
	Amount   int64  // fen, positive (0 for KindPayout)
	Corrects string // for a correction: the reference of the entry to correct
	// Floor is the minimum balance in fen while money is held. It is not part of the content, because a region's rules
	// can change.
	Floor int64
}

// Posted is the record of a posting. Its Floor is not stored.
type Posted struct {
	Posting

	Account string
	Moved   int64 // fen
	Net     int64 // the total change to the balance by all corrections of this entry, in fen
}

// Correction reports whether a posting of this kind corrects another.
func (k Kind) Correction() bool { return k == KindCorrectUp || k == KindCorrectDown }

// Posting reports whether movements of this kind come only from Postings, apart from an account's initial credit.
func (k Kind) Posting() bool {
	return k == KindCredit || k == KindSpend || k == KindPayout || k.Correction()
}

// Change returns the movement's effect on the balance and on the held amount, in fen.
func (m Movement) Change() (int64, int64) {
	switch m.Kind {
	case KindHold:
		return 0, m.Amount
	case KindRelease:
		return 0, -m.Amount
	case KindCapture:
		return -m.Amount, -m.Amount
	case KindRefund, KindCredit, KindCorrectUp:
		return m.Amount, 0
	case KindSpend, KindCorrectDown, KindPayout:
		return -m.Amount, 0
	}
	return 0, 0
}
