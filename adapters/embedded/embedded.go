package embedded

// This file has accounts and holds of the embedded book. They are part of the region's replicated state, so all nodes
// agree on every balance.

import (
	"encoding/binary"
	"sync"
	"time"

	"gongji/adapters"
)

// Book is an adapters.Book. It holds nothing but its prefix and spare buffers.
//
// An act on a hold costs two reads and at most four writes: of its account, its hold and one or two
// movements. A refusal costs one write, a repeat none.
type Book struct {
	prefix byte
	spare  sync.Pool // of *scratch: keys and values go through an interface, and would be allocated
}

var _ adapters.Book = (*Book)(nil)

// scratch holds the bytes of one act.
type scratch struct {
	key      [keyMax]byte
	value    [recordMax]byte
	name     [adapters.RefMax]byte // the account of this act, kept beyond the next write
	nameSize int                   // bytes of name
}

// setName sets the account of this act.
func setName[T ~string | ~[]byte](s *scratch, name T) []byte {
	s.nameSize = copy(s.name[:], name)
	return s.name[:s.nameSize]
}

// New returns a Book whose keys all begin with prefix. Nothing else may write such keys.
func New(prefix byte) *Book {
	return &Book{prefix: prefix, spare: sync.Pool{New: func() any { return new(scratch) }}}
}

func (b *Book) takeScratch() *scratch {
	if s, ok := b.spare.Get().(*scratch); ok {
		return s
	}
	return new(scratch)
}

func refuse(reason adapters.Reason) error { return &adapters.RefusedError{Reason: reason} }

// recordKey builds a key of a kind with a name.
func recordKey[T ~string | ~[]byte](b *Book, s *scratch, kind byte, name T) []byte {
	return appendName(append(s.key[:0], b.prefix, kind), name)
}

func getAccount[T ~string | ~[]byte](b *Book, s *scratch, r adapters.Reader, name T) (account, bool, error) {
	v, ok := r.Get(recordKey(b, s, keyAccount, name))
	if !ok {
		return account{}, false, nil
	}
	a, err := decodeAccount(v)
	return a, err == nil, err
}

// putAccount writes the account whose name is in the scratch.
func (b *Book) putAccount(s *scratch, t adapters.Txn, a *account) {
	t.Set(recordKey(b, s, keyAccount, s.name[:s.nameSize]), appendAccount(s.value[:0], a))
}

// getHold returns HoldNone for a reference never seen. The account's name is copied.
func (b *Book) getHold(s *scratch, r adapters.Reader, ref string) (hold, error) {
	v, ok := r.Get(recordKey(b, s, keyHold, ref))
	if !ok {
		return hold{}, nil
	}
	h, err := decodeHold(v)
	if err != nil {
		return hold{}, err
	}
	h.account = setName(s, h.account)
	return h, nil
}

func (b *Book) putHold(s *scratch, t adapters.Txn, ref string, h *hold) {
	t.Set(recordKey(b, s, keyHold, ref), appendHold(s.value[:0], h))
}

// addMovement appends the next movement of an account, which already holds what the movement leaves. The
// account's name is the one in the scratch.
func (b *Book) addMovement(s *scratch, t adapters.Txn, a *account, m adapters.Movement) {
	a.movements++
	m.Balance, m.Held = a.Balance, a.Held
	k := binary.BigEndian.AppendUint64(recordKey(b, s, keyMovement, s.name[:s.nameSize]), a.movements)
	t.Set(k, appendMovement(s.value[:0], &m))
}

// enterYear sets the opening of a new business year before the first act of that year.
func (a *account) enterYear(t adapters.Txn, at time.Time) {
	a.Account = a.InYear(adapters.YearIn(t, at))
}

// Open makes an account or sets its person data; see adapters.Book.
func (b *Book) Open(t adapters.Txn, at time.Time, name string, a adapters.Account) error {
	year := adapters.YearIn(t, at)
	if !adapters.ValidRef(name) || !isPersonData(a) || a.Year < 0 || a.Year > year || !isMoney(a.Opening) ||
		!isMoney(a.Balance) {
		return refuse(adapters.ReasonInvalid)
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	setName(s, name)
	now, ok, err := getAccount(b, s, t, name)
	if err != nil {
		return err
	}
	if !ok {
		return b.openAccount(s, t, at, name, a)
	}
	before := now
	now.enterYear(t, at)
	now.Scheme, now.Status = a.Scheme, a.Status
	if now.Provisional && !a.Provisional && a.Year == now.Year {
		now.Account = now.Publish(a.Opening)
	}
	if now != before {
		b.putAccount(s, t, &now)
	}
	return nil
}

// isPersonData reports whether scheme and status fit into their fields.
func isPersonData(a adapters.Account) bool {
	const schemeMax, statusMax = 1<<16 - 1, 1<<8 - 1
	return a.Scheme >= 0 && a.Scheme <= schemeMax && a.Status >= 0 && a.Status <= statusMax
}

// openAccount makes a new account, numbered after those before it.
func (b *Book) openAccount(s *scratch, t adapters.Txn, at time.Time, name string, a adapters.Account) error {
	count, err := b.countAccounts(s, t)
	if err != nil {
		return err
	}
	fresh := account{Account: a}
	year := adapters.YearIn(t, at)
	fresh.Held, fresh.Credited = 0, 0
	fresh.Year, fresh.Opening, fresh.Provisional = year, a.Balance, true
	if a.Year == year && !a.Provisional {
		fresh.Account = fresh.Publish(a.Opening)
	}
	if a.Balance > 0 {
		b.addMovement(s, t, &fresh, adapters.Movement{
			At: at, Kind: adapters.KindCredit, Amount: a.Balance,
			Ref: adapters.RefOpening,
		})
	}
	b.putAccount(s, t, &fresh)
	t.Set(b.orderKey(s, count+1), append(s.value[:0], name...))
	t.Set(append(s.key[:0], b.prefix, keyCount), binary.BigEndian.AppendUint64(s.value[:0], count+1))
	return nil
}

func (b *Book) orderKey(s *scratch, number uint64) []byte {
	return binary.BigEndian.AppendUint64(append(s.key[:0], b.prefix, keyOrder), number)
}

func (b *Book) countAccounts(s *scratch, r adapters.Reader) (uint64, error) {
	v, ok := r.Get(append(s.key[:0], b.prefix, keyCount))
	if !ok {
		return 0, nil
	}
	if len(v) != 8 {
		return 0, corruptError("count", "form")
	}
	return binary.BigEndian.Uint64(v), nil
}

// Hold places up to amount above floor; see adapters.Book.
func (b *Book) Hold(
	t adapters.Txn, at time.Time, ref, name string, amount, floor int64,
) (int64, error) {
	if !adapters.ValidRef(ref, name) || !adapters.ValidAmount(amount) || !isMoney(floor) {
		return 0, refuse(adapters.ReasonInvalid)
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	h, err := b.getHold(s, t, ref)
	if err != nil {
		return 0, err
	}
	if h.State != adapters.HoldNone {
		return h.repeatAnswer(name, amount, floor)
	}
	a, ok, err := getAccount(b, s, t, name)
	if err != nil {
		return 0, err
	}
	h = hold{asked: amount, floor: floor, account: setName(s, name)}
	if h.Reason = holdRefusal(&a, ok, floor); h.Reason != "" {
		h.State = adapters.HoldRefused
		b.putHold(s, t, ref, &h)
		return 0, refuse(h.Reason)
	}
	a.enterYear(t, at)
	h.State, h.Held = adapters.HoldOpen, min(amount, a.Balance-a.Held-floor)
	a.Held += h.Held
	b.addMovement(s, t, &a, adapters.Movement{At: at, Kind: adapters.KindHold, Amount: h.Held, Ref: ref})
	b.putAccount(s, t, &a)
	b.putHold(s, t, ref, &h)
	return h.Held, nil
}

// repeatAnswer is what a Hold gets whose reference is known.
func (h *hold) repeatAnswer(name string, amount, floor int64) (int64, error) {
	switch {
	case h.isDead() && h.State == adapters.HoldReleased:
		return 0, refuse(adapters.ReasonReleased)
	case h.isDead():
		return 0, refuse(h.Reason)
	case string(h.account) != name || h.asked != amount || h.floor != floor:
		return 0, refuse(adapters.ReasonConflict)
	case h.State == adapters.HoldRefused:
		return 0, refuse(h.Reason)
	}
	return h.Held, nil
}

// holdRefusal says why nothing can be held.
func holdRefusal(a *account, exists bool, floor int64) adapters.Reason {
	switch {
	case !exists:
		return adapters.ReasonUnknownPerson
	case a.Scheme != adapters.SchemeEmployee:
		return adapters.ReasonScheme
	case a.Status != adapters.StatusNormal:
		return adapters.ReasonStatus
	case a.Balance-a.Held-floor < 1: // three amounts of 14 digits cannot overflow
		return adapters.ReasonBalance
	}
	return ""
}

// Capture takes amount of a hold and frees the rest; see adapters.Book.
func (b *Book) Capture(t adapters.Txn, at time.Time, ref string, amount int64) error {
	if !adapters.ValidRef(ref) || !adapters.ValidAmount(amount) {
		return refuse(adapters.ReasonInvalid)
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	h, err := b.getHold(s, t, ref)
	if err != nil {
		return err
	}
	switch {
	case h.State == adapters.HoldNone:
		h.State, h.Reason = adapters.HoldRefused, adapters.ReasonNotHeld
		b.putHold(s, t, ref, &h)
		return refuse(adapters.ReasonNotHeld)
	case h.State == adapters.HoldRefused:
		return refuse(adapters.ReasonNotHeld)
	case h.Held > 0 && amount > h.Held: // before the state, so that the answer never changes
		return refuse(adapters.ReasonAbove)
	case h.State == adapters.HoldReleased:
		return refuse(adapters.ReasonReleased)
	case h.State == adapters.HoldCaptured && amount != h.Captured:
		return refuse(adapters.ReasonConflict)
	case h.State == adapters.HoldCaptured:
		return nil
	}
	a, err := b.accountOfHold(s, t, &h)
	if err != nil {
		return err
	}
	a.enterYear(t, at)
	a.Balance -= amount
	a.Held -= amount
	b.addMovement(s, t, &a, adapters.Movement{At: at, Kind: adapters.KindCapture, Amount: amount, Ref: ref})
	if rest := h.Held - amount; rest > 0 {
		a.Held -= rest
		b.addMovement(s, t, &a, adapters.Movement{At: at, Kind: adapters.KindRelease, Amount: rest, Ref: ref})
	}
	b.putAccount(s, t, &a)
	h.State, h.Captured = adapters.HoldCaptured, amount
	b.putHold(s, t, ref, &h)
	return nil
}

// accountOfHold returns the account of an open hold.
func (b *Book) accountOfHold(s *scratch, r adapters.Reader, h *hold) (account, error) {
	a, ok, err := getAccount(b, s, r, h.account)
	if err != nil {
		return account{}, err
	}
	if !ok || a.Held < h.Held {
		return account{}, corruptError("account", "the held amount is less than the sum of its holds")
	}
	return a, nil
}

// Release frees a hold or makes its reference dead; see adapters.Book.
func (b *Book) Release(t adapters.Txn, at time.Time, ref string) error {
	if !adapters.ValidRef(ref) {
		return refuse(adapters.ReasonInvalid)
	}
	s := b.takeScratch()
	defer b.spare.Put(s)
	h, err := b.getHold(s, t, ref)
	if err != nil {
		return err
	}
	switch h.State {
	case adapters.HoldNone:
		h.State = adapters.HoldReleased
		b.putHold(s, t, ref, &h)
		return nil
	case adapters.HoldCaptured:
		return &adapters.RefusedError{Reason: adapters.ReasonCaptured, Captured: h.Captured}
	case adapters.HoldReleased, adapters.HoldRefused:
		return nil
	case adapters.HoldOpen:
	}
	a, err := b.accountOfHold(s, t, &h)
	if err != nil {
		return err
	}
	a.enterYear(t, at)
	a.Held -= h.Held
	b.addMovement(s, t, &a, adapters.Movement{At: at, Kind: adapters.KindRelease, Amount: h.Held, Ref: ref})
	b.putAccount(s, t, &a)
	h.State = adapters.HoldReleased
	b.putHold(s, t, ref, &h)
	return nil
}
