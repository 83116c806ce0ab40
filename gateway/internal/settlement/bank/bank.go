// Package bank ties this region's clearing transfers to its bank account. It makes payment lists, and matches
// bank statements with the transfers of settlements and rounds alike. The gateway has no connection to a bank.
//
// An order records each payment that the bank may make, and an allocation gives a part of a bank entry to a transfer.
// A statement allocates only what is certain, and operators decide about the rest. Money becomes payable again only
// when they cancel an order, or record a fee that a bank has deducted from it.
//
// The command line and the Money page show the same messages. These therefore name an entry by its serial number and a
// region by its name, and name a command only about an ID that somebody has typed.
package bank

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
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
	began     *ledger.ListsBegan

	transfers map[string]*ledger.OwnTransfer // by reference
	entries   map[string]*ledger.BankEntry   // by ID
	naming    map[string][]*ledger.BankEntry // by their remark
	alike     map[likeness][]*ledger.BankEntry
	open      []*ledger.BankEntry            // the oldest first
	accounts  map[federation.Region][]string // present and former
	lists     map[string]money.Amount        // what is unpaid of each, by its number
	listed    map[string]money.Amount        // the total of each
}

// ReadBook reads no archive. The Book is valid as long as v.
func ReadBook(v ledger.View, in ledger.InForce) (*Book, error) {
	b := &Book{
		view: v.Live(), in: in, available: map[*ledger.OwnTransfer]money.Amount{},
		transfers: map[string]*ledger.OwnTransfer{}, entries: map[string]*ledger.BankEntry{},
		naming: map[string][]*ledger.BankEntry{}, accounts: map[federation.Region][]string{},
		alike: map[likeness][]*ledger.BankEntry{},
	}
	var err, unread, undated error
	b.began, undated = b.view.ListsBegan()
	b.Clearings, err = b.view.ListClearings(0)
	b.Transfers, unread = b.view.ListOwnTransfers(in, b.Clearings)
	unlisted := b.view.VisitBankEntries(func(e *ledger.BankEntry) bool {
		b.addEntry(e)
		return true
	})
	if unlisted = cmp.Or(unlisted, b.readAccounts()); unlisted != nil {
		return new(Book), unlisted
	}
	type party struct {
		of     *ledger.Clearing
		region federation.Region
	}
	groups := map[party][]*ledger.OwnTransfer{}
	for _, t := range b.Transfers {
		b.transfers[t.Reference] = t
		b.convert(t)
		p := party{t.Of, t.From}
		if t.Incoming {
			p.region = t.To
		}
		groups[p] = append(groups[p], t)
	}
	for _, transfers := range groups {
		b.shareFunds(transfers)
	}
	b.sumLists()
	b.open = b.listEntries(func(e *ledger.BankEntry) bool { return e.SumOpen() > 0 })
	return b, cmp.Or(err, unread, undated)
}

func (b *Book) addEntry(e *ledger.BankEntry) {
	b.entries[e.ID], b.naming[e.Remark] = e, append(b.naming[e.Remark], e)
	b.alike[makeLikeness(e)] = append(b.alike[makeLikeness(e)], e)
}

// listEntries lists the oldest first.
func (b *Book) listEntries(keep func(*ledger.BankEntry) bool) []*ledger.BankEntry {
	all := slices.DeleteFunc(slices.Collect(maps.Values(b.entries)), func(e *ledger.BankEntry) bool { return !keep(e) })
	slices.SortFunc(all, func(x, y *ledger.BankEntry) int {
		return cmp.Or(cmp.Compare(x.Day, y.Day), cmp.Compare(x.Serial, y.Serial), cmp.Compare(x.ID, y.ID))
	})
	return all
}

func withBook[T any](ctx context.Context, o *Office, work func(*Book) (T, error)) (T, error) {
	return leader.ReadState(ctx, o.Log, o.Ledger, func(v ledger.View) (T, error) {
		var none T
		in := o.Ledger.InForce()
		if in.Directory == nil {
			return none, refuse("This region has no directory yet. Install one first.", "本统筹区尚无目录，请先安装目录。")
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

func (b *Book) findAccount(region federation.Region) federation.BankAccount {
	if b.in.Directory != nil {
		if m, listed := b.in.Directory.Member(region); listed {
			return m.BankAccount()
		}
	}
	return federation.BankAccount{}
}

// NameRegion returns a region's name in the directory, or else its code.
func (b *Book) NameRegion(region federation.Region) string {
	if b.in.Directory != nil {
		if m, listed := b.in.Directory.Member(region); listed {
			return m.Name
		}
	}
	return string(region)
}

// FindSerial returns the bank's serial number of a stored entry, by which a clerk knows it.
func (b *Book) FindSerial(id string) string {
	return cmp.Or(b.entries[id], new(ledger.BankEntry)).Serial
}

func (b *Book) readAccounts() error {
	if b.in.Directory == nil {
		return nil
	}
	for _, m := range b.in.Directory.Members() {
		b.accounts[m.Code] = nil
	}
	for _, t := range b.Transfers {
		b.accounts[t.From], b.accounts[t.To] = nil, nil
		for r := range b.in.Directory.Successors(t.From) {
			b.accounts[r] = nil
		}
	}
	for region := range b.accounts {
		former, err := b.view.FormerAccounts(region)
		if err != nil {
			return err
		}
		if member, listed := b.in.Directory.Member(region); listed {
			former = append(member.BankAccountNumbers(), former...)
		}
		b.accounts[region] = former
	}
	return nil
}

// visibleMin is how many digits of a masked account number must be visible to identify it.
const visibleMin = 4

// isAccountOf reports whether an account number of a statement, which may be masked, belongs to one of some regions.
func (b *Book) isAccountOf(shown string, regions ...federation.Region) bool {
	visible := len(shown) - strings.Count(shown, "*")
	return visible >= visibleMin && slices.ContainsFunc(regions, func(r federation.Region) bool {
		return slices.ContainsFunc(b.accounts[r], func(number string) bool { return bankfile.SameAccount(shown, number) })
	})
}

func findOtherSide(t *ledger.OwnTransfer) federation.Region {
	if t.Incoming {
		return t.From
	}
	return t.To
}

// isWithPeer reports whether an entry has the account of a transfer's other region.
func (b *Book) isWithPeer(t *ledger.OwnTransfer, e *ledger.BankEntry) bool {
	return b.isAccountOf(e.Account, findOtherSide(t), t.Peer)
}
