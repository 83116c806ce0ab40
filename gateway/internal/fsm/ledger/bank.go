package ledger

// This file names clearing transfers for the bank, and reads what this region knows about each of its own.

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
)

// The parts of state.KeyBank.
const (
	PartBankEntry    = "e" // ID → BankEntry
	PartUnidentified = "u" // ID of an entry → nothing, while it is open work
	PartBankTransfer = "t" // reference → BankTransfer
	PartBankMark     = "m" // reference, p or r → BankMark
	PartSerial       = "s" // p or r, serial → the last BankMark of this region with that serial
	PartInstruction  = "i" // reference → Instruction
	PartPayee        = "p" // region → the last Instruction to it
	PartBankCheck    = "c" // reference → BankCheck
	PartFormer       = "a" // region → FormerAccounts
	PartListsBegan   = "b" // → ListsBegan
)

// The kinds of BookBank.
const (
	BookMatch   = "match"
	BookAssign  = "assign"
	BookConfirm = "confirm"
	BookReverse = "reverse"
)

// What can be wrong with the bank entries of a transfer. The words are part of the operators' API.
const (
	IssuePartial      = "partial"
	IssueDouble       = "double"
	IssueReturned     = "returned"
	IssueOverordered  = "overordered"
	IssueUnidentified = "unidentified"
)

// A transfer's reference has one of two prefixes, 16 digits and two check digits.
const (
	SettlementPrefix = "GJ"
	RoundPrefix      = "GR"
	ReferenceLength  = 20
)

// addCheckDigits appends the two check digits of ISO 7064 MOD 97-10, as an IBAN has them.
func addCheckDigits(text string) string {
	const modulus, letterBase = 97, 10
	rest := 0
	for _, c := range text + "00" {
		if c >= 'A' {
			rest = (rest*100 + int(c-'A') + letterBase) % modulus
		} else {
			rest = (rest*10 + int(c-'0')) % modulus
		}
	}
	return fmt.Sprintf("%s%02d", text, modulus+1-rest)
}

// IsReference reports whether letters and digits have the length and the check digits of a transfer's reference.
func IsReference(text string) bool {
	return len(text) == ReferenceLength && addCheckDigits(text[:ReferenceLength-2]) == text
}

func formatShortMonth(month date.Date) string {
	return strings.Replace(FormatMonth(month)[2:], "-", "", 1)
}

// NameTransfer returns a transfer's reference. It stays the same if another center closes the month again.
func (h *SettlementHead) NameTransfer(t Transfer) string {
	return addCheckDigits(SettlementPrefix + formatShortMonth(h.Month) + string(t.From+t.To))
}

// NameTransfer returns a transfer's reference.
func (c *Clearing) NameTransfer(t Transfer) string {
	if c.Settlement != nil {
		return c.Settlement.Head.NameTransfer(t)
	}
	const twelveDigits = 1_000_000_000_000
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(c.ID + string(t.From+t.To))) // a hash returns no error
	return addCheckDigits(fmt.Sprintf("%s%s%012d", RoundPrefix, formatShortMonth(c.Month), sum.Sum64()%twelveDigits))
}

// serialMax is the longest serial number or reference of a bank entry, in bytes.
const serialMax = 64

// IsSerial reports whether a text can be the serial number or reference of a bank entry.
func IsSerial(text string) bool {
	return strings.TrimSpace(text) != "" && len(text) <= serialMax && utf8.ValidString(text) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
}

// SideKey stands for the payee's side of a transfer in a key, or for the payer's.
func SideKey(received bool) string {
	if received {
		return "r"
	}
	return "p"
}

// Text is what the signer of a mark signs.
func (m *BankMark) Text(t Transfer) string {
	word := "paid"
	if m.Received {
		word = "received"
	}
	if m.Reversed {
		word = "not " + word
	}
	return fmt.Sprintf("gongji transfer 2\nreference %s\n%s pays %s %d\n%s says %s revision %d at %s bank entry %s\n",
		m.Transfer, t.From, t.To, t.Amount.Fen(), m.Signer, word, m.Revision, m.By.At.UTC().Format(time.RFC3339), m.Serial)
}

// Stands reports whether there is a mark that has not been taken back. m may be nil.
func (m *BankMark) Stands() bool { return m != nil && !m.Reversed }

// BankMark reads the newest mark of one side of a transfer, or returns nil.
func (v View) BankMark(reference string, received bool) (*BankMark, error) {
	return state.Read[BankMark](v.State, state.KeyBank, PartBankMark+reference+SideKey(received))
}

// BankEntry reads an entry, or returns nil.
func (v View) BankEntry(id string) (*BankEntry, error) {
	return state.Read[BankEntry](v.State, state.KeyBank, PartBankEntry+id)
}

// VisitBankEntries visits all stored entries.
func (v View) VisitBankEntries(visit func(*BankEntry) bool) error {
	return state.Each(v.State, state.Key(state.KeyBank, PartBankEntry), visit)
}

// LastInstruction reads the last payment list's row for a payee. It is empty if there was none.
func (v View) LastInstruction(payee federation.Region) (Instruction, error) {
	return state.Value[Instruction](v.State, state.KeyBank, PartPayee+string(payee))
}

// FormerAccounts lists the numbers of a member's earlier bank accounts.
func (v View) FormerAccounts(member federation.Region) ([]string, error) {
	a, err := state.Value[FormerAccounts](v.State, state.KeyBank, PartFormer+string(member))
	return a.Numbers, err
}

// ListsBegan returns nil if this region has had payment lists for all its rounds.
func (v View) ListsBegan() (*ListsBegan, error) {
	return state.Read[ListsBegan](v.State, state.KeyBank, PartListsBegan)
}

// OwnTransfer is a transfer that this region pays or collects, for itself or as a successor.
type OwnTransfer struct {
	Transfer

	Of        *Clearing
	Index     int // in Of.Transfers
	Reference string
	Incoming  bool
	Peer      federation.Region // that acts for the other side. It is this region if it has taken over both sides.
	TakenOver bool              // this region's side is that of a region that has left
	// Paid and Received are the newest marks, or nil. A mark that only a round has is given revision 0.
	Paid, Received *BankMark
	Book           BankTransfer
	Entries        []BankEntry // those of Book.Entries
	Instruction    Instruction
}

// ListOwnTransfers lists this region's transfers of some rounds and settlements.
func (v View) ListOwnTransfers(f InForce, clearings []Clearing) ([]*OwnTransfer, error) {
	var all []*OwnTransfer
	for i := range clearings {
		c := &clearings[i]
		marks, err := v.TransferMarks(c.ID)
		for index, t := range c.Transfers {
			own := &OwnTransfer{Transfer: t, Of: c, Index: index}
			switch from, to := f.Successor(t.From), f.Successor(t.To); {
			case t.From == f.Self || from == f.Self && t.To != f.Self:
				own.Peer, own.TakenOver = to, t.From != f.Self
			case t.To == f.Self || to == f.Self:
				own.Peer, own.TakenOver, own.Incoming = from, t.To != f.Self, true
			default:
				continue
			}
			all, err = append(all, own), cmp.Or(err, v.readOwnTransfer(own, marks))
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (v View) readOwnTransfer(t *OwnTransfer, marks []TransferMark) error {
	t.Reference = t.Of.NameTransfer(t.Transfer)
	var errs [4]error
	t.Paid, errs[0] = v.BankMark(t.Reference, false)
	t.Received, errs[1] = v.BankMark(t.Reference, true)
	t.Book, errs[2] = state.Value[BankTransfer](v.State, state.KeyBank, PartBankTransfer+t.Reference)
	t.Instruction, errs[3] = state.Value[Instruction](v.State, state.KeyBank, PartInstruction+t.Reference)
	t.Book.Reference = t.Reference
	if m := FindMark(marks, t.Index, false); m != nil && t.Paid == nil {
		t.Paid = &BankMark{Transfer: t.Reference, Serial: m.Reference, Signer: t.From, By: m.By}
	}
	if m := FindMark(marks, t.Index, true); m != nil && t.Received == nil {
		t.Received = &BankMark{Transfer: t.Reference, Received: true, Serial: m.Reference, Signer: t.To, By: m.By}
	}
	for _, id := range t.Book.Entries {
		e, err := v.BankEntry(id)
		if e == nil {
			return cmp.Or(err, errors.Join(errs[:]...))
		}
		if t.Entries = append(t.Entries, *e); !t.Book.Converted && e.Transfer == t.Reference && !e.Void {
			a := Allocation{Entry: id, Amount: e.Amount}
			if e.Incoming != t.Incoming {
				a.Amount, a.Undecided = -e.Amount, !e.Accepted
			}
			t.Book.Allocations = append(t.Book.Allocations, a)
		}
	}
	return errors.Join(errs[:]...)
}

// Mark returns the newest mark of one side, or nil.
func (t *OwnTransfer) Mark(received bool) *BankMark {
	if received {
		return t.Received
	}
	return t.Paid
}

// NeedsVerifying reports whether this region would pay a settlement's transfer for a region that has left, and has not
// checked that region's extract yet.
func (t *OwnTransfer) NeedsVerifying() bool {
	s := t.Of.Settlement
	return s != nil && t.TakenOver && !t.Incoming && !t.Paid.Stands() && !t.Received.Stands() && !s.Accepted &&
		!slices.Contains(s.Verified, t.From)
}

// IsPayable reports whether the transfer may be made. A wrong extract stops only this region's own transfer toward the
// center. As an agent or the center, it still collects from other regions and passes their money on.
func (t *OwnTransfer) IsPayable() bool {
	s := t.Of.Settlement
	if t.NeedsVerifying() {
		return false
	}
	if s == nil || t.Of.Verdict.Why != RoundDisputed {
		return t.Of.Verdict.IsPayable()
	}
	own, other := t.From, t.To
	if t.Incoming {
		own, other = other, own
	}
	return s.Head.FindRoute(other).Via == own && s.Fault != FaultRoute
}
