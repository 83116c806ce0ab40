// Package bank ties this region's clearing transfers to its bank account. It makes payment lists, and matches
// bank statements with the transfers of settlements and rounds alike. The gateway has no connection to a bank.
//
// An entry counts for the transfer whose reference it has, if its other account belongs to that transfer's other
// region. Everything else follows from the sum of a transfer's entries, so the order of the statements does not matter.
package bank

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/bilingual"
)

// Office works for one node. Safe for concurrent use.
type Office struct {
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	Now    func() time.Time
	// MarkRound returns a transfer's first mark in the form that the rounds of all releases pass on.
	MarkRound func(t *ledger.OwnTransfer, serial string) (*ledger.MarkTransfers, error)
}

// Error is a request that cannot be carried out. Nothing has been changed.
type Error struct {
	Text  bilingual.Text
	State bool // the request is well formed, and the region's state is the cause
}

// Error is the cause and the fix in English.
func (e *Error) Error() string { return "bank: " + e.Text.EN }

// Words are the cause and the fix in English and Chinese.
func (e *Error) Words() (string, string) { return e.Text.EN, e.Text.ZH }

func reject(en, zh string, args ...any) error { return &Error{Text: bilingual.Format(en, zh, args...)} }

func refuse(en, zh string, args ...any) error {
	return &Error{Text: bilingual.Format(en, zh, args...), State: true}
}

// Book is this region's transfers of all rounds and settlements, as one state has them.
type Book struct {
	Clearings []ledger.Clearing
	Transfers []*ledger.OwnTransfer

	view      ledger.View
	in        ledger.InForce
	available map[*ledger.OwnTransfer]money.Amount
	loose     []ledger.BankEntry // the unidentified entries
	began     *ledger.ListsBegan
}

// ReadBook reads no archive. The Book is valid as long as v.
func ReadBook(v ledger.View, in ledger.InForce) (*Book, error) {
	b := &Book{view: v.Live(), in: in, available: map[*ledger.OwnTransfer]money.Amount{}}
	var err, unread, unlisted, undated error
	b.began, undated = b.view.ListsBegan()
	b.loose, unlisted = b.view.ListUnidentified(UnidentifiedMax)
	b.Clearings, err = b.view.ListClearings(0)
	b.Transfers, unread = b.view.ListOwnTransfers(in, b.Clearings)
	type party struct {
		of     *ledger.Clearing
		region federation.Region
	}
	groups := map[party][]*ledger.OwnTransfer{}
	for _, t := range b.Transfers {
		p := party{t.Of, t.From}
		if t.Incoming {
			p.region = t.To
		}
		groups[p] = append(groups[p], t)
	}
	for _, transfers := range groups {
		b.shareFunds(transfers)
	}
	return b, cmp.Or(err, unread, unlisted, undated)
}

func withBook[T any](ctx context.Context, o *Office, work func(*Book) (T, error)) (T, error) {
	return leader.ReadState(ctx, o.Log, o.Ledger, func(v ledger.View) (T, error) {
		var none T
		in := o.Ledger.InForce()
		if in.Format < ledger.FormatCenter || in.Directory == nil {
			return none, refuse("This region's upgrade is not finished. Upgrade all its nodes.", "本统筹区尚未完成升级，请升级全部节点。")
		}
		b, err := ReadBook(v, in)
		if err != nil {
			return none, err
		}
		return work(b)
	})
}

// IsInternal reports whether this region has taken over the other side of a transfer, so that no money has to move.
func (b *Book) IsInternal(t *ledger.OwnTransfer) bool { return t.Peer == b.in.Self }

// sumCommitted returns the part of a transfer that this region has received, or that it must not pay again.
func (b *Book) sumCommitted(t *ledger.OwnTransfer) money.Amount {
	switch settled := min(max(t.SumSettled(), 0), t.Amount); {
	case b.IsInternal(t), !t.Incoming && t.Received.Stands() && t.Paid == nil:
		return t.Amount
	case t.Incoming:
		return settled
	default:
		return max(settled, t.Instruction.Amount)
	}
}

// shareFunds decides how much of each outgoing transfer of one party may be paid. An agent or the center cannot check
// what other regions owe, so it passes on only what it has received, and its own debt. The smallest transfers go first.
func (b *Book) shareFunds(transfers []*ledger.OwnTransfer) {
	var funds, ownDebt money.Amount
	var outgoing []*ledger.OwnTransfer
	for _, t := range transfers {
		if t.Incoming {
			funds, ownDebt = funds+b.sumCommitted(t), ownDebt-t.Amount
			continue
		}
		b.available[t] = b.sumCommitted(t)
		if funds, ownDebt = funds-b.available[t], ownDebt+t.Amount; t.IsPayable() {
			outgoing = append(outgoing, t)
		}
	}
	if transfers[0].Of.Verdict.IsPayable() {
		funds += max(ownDebt, 0)
	}
	slices.SortStableFunc(outgoing, func(x, y *ledger.OwnTransfer) int { return cmp.Compare(x.Amount, y.Amount) })
	for _, t := range outgoing {
		more := min(max(funds, 0), t.Amount-b.available[t])
		b.available[t], funds = b.available[t]+more, funds-more
	}
}

// The reasons for which a transfer may have been paid without a record here.
const (
	doubtRestore = "restore@"
	doubtLeft    = "left"
	doubtBetween = "left@" // followed by a successor that has left in turn
)

func (b *Book) nameRestore() string {
	return doubtRestore + b.in.History.Began.UTC().Format(time.RFC3339Nano)
}

// listDoubts lists why a transfer may have been paid although this region has no record of that. A restore may have
// lost the record, and a region that has left may have paid before it did.
func (b *Book) listDoubts(t *ledger.OwnTransfer) []string {
	var doubts []string
	if b.IsInternal(t) || t.Mark(t.Incoming).Stands() {
		return nil
	}
	if h := b.in.History; h.InRecovery() || t.Of.At.Before(h.Began) {
		doubts = append(doubts, b.nameRestore())
	}
	if t.TakenOver && !t.Incoming {
		doubts = append(doubts, doubtLeft)
		for r := range b.in.Directory.Successors(t.From) {
			if r != b.in.Self {
				doubts = append(doubts, doubtBetween+string(r))
			}
		}
	}
	return slices.DeleteFunc(doubts, func(d string) bool {
		return !b.in.History.InRecovery() && slices.Contains(strings.Fields(t.Check.Doubt), d)
	})
}

// makeCheck removes some doubts about a transfer. Those that were removed before stay so.
func (b *Book) makeCheck(t *ledger.OwnTransfer, removed []string) ledger.BankCheck {
	earlier := slices.DeleteFunc(strings.Fields(t.Check.Doubt), func(old string) bool {
		return slices.Contains(removed, old) || strings.HasPrefix(old, doubtRestore) && old != b.nameRestore()
	})
	return ledger.BankCheck{Transfer: t.Reference, Doubt: strings.Join(slices.Concat(removed, earlier), " ")}
}

// mayLackRecords reports whether a transfer is older than this region's records of its payment lists. No statement can
// prove that it is unpaid, because an order may be pending, part of a batch, or on another account.
func (b *Book) mayLackRecords(t *ledger.OwnTransfer) bool {
	return t.TakenOver || t.Of.At.Before(b.in.History.Began) ||
		b.began != nil && (b.began.At.IsZero() || t.Of.At.Before(b.began.At))
}

// findPayer returns the region whose account may have paid a transfer, according to a doubt.
func (b *Book) findPayer(t *ledger.OwnTransfer, doubt string) federation.Region {
	switch between, found := strings.CutPrefix(doubt, doubtBetween); {
	case found:
		return federation.Region(between)
	case doubt == doubtLeft:
		return t.From
	}
	return b.in.Self
}

func (b *Book) findTransfer(reference string) *ledger.OwnTransfer {
	// A settlement that was replaced has left nothing, so a reference names at most one transfer.
	if at := slices.IndexFunc(b.Transfers, func(t *ledger.OwnTransfer) bool { return t.Reference == reference }); at >= 0 {
		return b.Transfers[at]
	}
	return nil
}

func (b *Book) findAccount(region federation.Region) federation.BankAccount {
	if b.in.Directory != nil {
		if m, listed := b.in.Directory.Member(region); listed {
			return m.BankAccount()
		}
	}
	return federation.BankAccount{}
}

// addMark adds this region's next mark of a transfer to a command.
func (o *Office) addMark(c *ledger.BookBank, t *ledger.OwnTransfer, serial string, reversed bool) error {
	now, old := o.Now().Truncate(time.Microsecond), t.Mark(t.Incoming)
	m := ledger.BankMark{
		Transfer: t.Reference, Received: t.Incoming, Reversed: reversed, Serial: serial, Signer: o.Ledger.InForce().Self,
		Revision: max(now.Unix(), cmp.Or(old, new(ledger.BankMark)).Revision+1), By: ledger.DaySignature{At: now},
	}
	var err error
	if m.By.KeyID, m.By.Value, err = o.Sealer.Sign([]byte(m.Text(t.Transfer))); err != nil {
		return err
	}
	if c.Marks = append(c.Marks, m); t.Of.Settlement == nil && old == nil && !reversed && !t.TakenOver {
		first, failed := o.MarkRound(t, serial)
		if failed != nil {
			return failed
		}
		c.Rounds = append(c.Rounds, *first)
	}
	return nil
}
