package check

// This file has the form into which the tables of outside core systems are read.

import (
	"fmt"
	"iter"
	"strings"
	"time"

	"gongji/gateway/client"
)

// CoreAccount is one account of a core system. Money is fen.
type CoreAccount struct {
	Name        string // by which the core system knows it
	IDNumber    string
	Opening     int64 // balance when the account was opened
	Balance     int64 // the held amount included
	Held        int64
	YearOpening int64
	Year        int // to which YearOpening belongs
}

// CoreMovement is one change of an account, as a core system recorded it.
type CoreMovement struct {
	Account string
	At      time.Time
	Kind    string // hold, capture, release, refund, credit
	Ref     string // id of the hold, or of the refund
	Amount  int64
	Balance int64 // after it
	Held    int64 // after it
}

// holdSums has the amounts of one hold, or of all holds of a virtual limit, summed from the core system's movements.
type holdSums struct {
	account                        string
	placed, freed, taken, returned int64
}

// CoreBook has a core system's accounts, movements and holds, read from its own tables.
type CoreBook struct {
	accounts  []*client.AuditAccount
	byName    map[string]*client.AuditAccount
	movements []client.AuditMovement
	last      map[string]client.AuditMovement
	holds     map[string]*holdSums
	numbers   map[string]string // identity number by account
}

// NewCoreBook returns an empty book.
func NewCoreBook() *CoreBook {
	return &CoreBook{
		byName: map[string]*client.AuditAccount{}, last: map[string]client.AuditMovement{},
		holds: map[string]*holdSums{}, numbers: map[string]string{},
	}
}

// AddAccount adds an account, and its opening balance as the first movement.
func (b *CoreBook) AddAccount(a CoreAccount) {
	line := &client.AuditAccount{
		Account: a.Name, Opening: a.Opening, Balance: a.Balance, Held: a.Held, YearOpening: a.YearOpening,
		Year: a.Year,
	}
	b.accounts = append(b.accounts, line)
	b.byName[a.Name], b.numbers[a.Name] = line, a.IDNumber
	if a.Opening > 0 {
		b.appendMovement(client.AuditMovement{
			Account: a.Name, Kind: kindCredit, Ref: refOpening, Amount: a.Opening, Balance: a.Opening,
		})
	}
}

func (b *CoreBook) appendMovement(m client.AuditMovement) {
	m.Seq = b.last[m.Account].Seq + 1
	b.last[m.Account] = m
	b.movements = append(b.movements, m)
}

// AddMovement adds a movement that followed the opening. It returns an error if its account or kind is unknown.
func (b *CoreBook) AddMovement(m CoreMovement) error {
	a := b.byName[m.Account]
	if a == nil {
		return fmt.Errorf("check: a movement refers to account %s, which does not exist", m.Account)
	}
	b.appendMovement(client.AuditMovement{
		Account: m.Account, At: m.At, Kind: m.Kind, Ref: m.Ref, Amount: m.Amount, Balance: m.Balance, Held: m.Held,
	})
	if m.Kind == kindCredit {
		a.Credits += m.Amount
		return nil
	}
	h := b.holds[subjectOf(m.Ref)]
	if h == nil {
		h = &holdSums{account: m.Account}
		b.holds[subjectOf(m.Ref)] = h
	}
	if !h.add(m.Kind, m.Amount) {
		return fmt.Errorf("check: a movement has the unknown kind %s", m.Kind)
	}
	switch m.Kind {
	case kindCapture:
		a.Captured += m.Amount
	case kindRefund:
		a.Refunded += m.Amount
	}
	return nil
}

// AddOwnChange adds what a core system has credited or paid without the gateway, after an account's movements so far.
func (b *CoreBook) AddOwnChange(account string, change int64) {
	last := b.last[account]
	if a := b.byName[account]; a != nil && change != 0 {
		m := client.AuditMovement{
			Account: account, At: last.At, Kind: kindCredit, Ref: refOwn, Amount: change, Balance: last.Balance + change,
			Held: last.Held,
		}
		if change < 0 {
			m.Kind, m.Amount = kindSpend, -change
		}
		a.Credits += change
		b.appendMovement(m)
	}
}

// MeasureGap returns by how much an account's balance has changed between its last movement and the next one.
func (b *CoreBook) MeasureGap(next CoreMovement) int64 {
	gap := next.Balance - b.last[next.Account].Balance
	switch next.Kind {
	case kindCapture:
		return gap + next.Amount
	case kindRefund, kindCredit:
		return gap - next.Amount
	}
	return gap
}

// subjectOf returns the hold or grant that a movement's reference belongs to.
func subjectOf(ref string) string {
	id, _, _ := strings.Cut(ref, "/")
	return id
}

// add counts a movement, and reports whether it is of a kind that belongs to a hold.
func (h *holdSums) add(kind string, amount int64) bool {
	switch kind {
	case kindHold:
		h.placed += amount
	case kindCapture:
		h.taken += amount
	case kindRelease:
		h.freed += amount
	case kindRefund:
		h.returned += amount
	default:
		return false
	}
	return true
}

// open is the amount that is still held.
func (h *holdSums) open() int64 { return h.placed - h.freed - h.taken }

// Accounts yields each account with its owner's identity number.
func (b *CoreBook) Accounts() iter.Seq2[string, *client.AuditAccount] {
	return func(yield func(string, *client.AuditAccount) bool) {
		for _, a := range b.accounts {
			if !yield(b.numbers[a.Account], a) {
				return
			}
		}
	}
}

// completeHold adds the core system's state and amounts to a hold of the gateway's audit; false if the core system does
// not know the hold.
func (b *CoreBook) completeHold(h *client.AuditHold) bool {
	known := b.holds[h.ID]
	if known == nil {
		h.CoreState = coreNone
		return false
	}
	h.Account = known.account
	h.CoreHeld, h.CoreCaptured, h.CoreRefunded = known.placed, known.taken, known.returned
	switch {
	case known.open() != 0:
		h.CoreState = coreOpen
	case known.taken > 0:
		h.CoreState = captured
	default:
		h.CoreState = released
	}
	return true
}
