package ledger

// This file finds persons by their tokens, and reads the pages of a key rotation.

import (
	"bytes"
	"cmp"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// PersonMatch is a person whom a look-up found.
type PersonMatch struct {
	No          string        // empty: the region does not know them
	Person      *PersonRecord // nil for nobody
	NameMatches bool          // the name is theirs too
}

// FindPerson finds a person by tokens: first under the key in force, then under the old one during a rotation. It fails
// with ErrStaleKeys if a needed token is missing.
func (v View) FindPerson(ts Tokens) (PersonMatch, error) {
	k, err := v.Keys()
	if err != nil {
		return PersonMatch{}, err
	}
	if !ts.AreComplete(&k) {
		return PersonMatch{}, ErrStaleKeys
	}
	no, by := ts.LookUp(&k, func(n uint64, token [32]byte) string {
		letter, in := TokenIndexPrefix(n)
		t, failed := state.Value[TokenRecord](v.State, letter, in+string(token[:]))
		err = cmp.Or(err, failed)
		return t.Person
	})
	if err != nil || no == "" {
		return PersonMatch{}, err
	}
	p, err := v.Person(no)
	return PersonMatch{No: no, Person: p, NameMatches: p != nil && p.Name == by.Name}, err
}

// Keys reads which keys are in force, and the newest rotation.
func (v View) Keys() (KeysRecord, error) {
	return state.Value[KeysRecord](v.State, state.KeyKeysRecord, "")
}

// SealedItem is one sealed person in the state.
type SealedItem struct {
	Key    []byte // of the record, without its letter
	Place  int
	Sealed []byte
}

// TokenItem is one person in the old index.
type TokenItem struct {
	Token  [32]byte
	Person string
	Sealed []byte
}

// WalkPage is what a rotation looks at next.
type WalkPage struct {
	Seen   int64
	Tokens []TokenItem
	Sealed []SealedItem // under other keys than the new one
	Next   []byte
	Last   bool
}

// pageBytes bounds the sealed bytes of one page, so that the command that makes them anew is no large entry.
const pageBytes = 128 << 10

// WalkPage reads at most limit records behind where a rotation's walk stands, and not more than PageMax.
func (v View) WalkPage(k *KeysRecord, limit int) (WalkPage, error) {
	r := &k.Rotation
	letter, in := r.Step.prefix(), ""
	if r.Step == StepTokens {
		letter, in = TokenIndexPrefix(k.Generation - 1)
	}
	prefix := state.Key(letter, in)
	lo := bytes.Clone(prefix)
	if len(r.After) > 0 {
		lo = append(append(lo, r.After...), 0)
	}
	page := WalkPage{Last: true}
	var failed error
	size := 0
	v.State.Scan(lo, state.PrefixEnd(prefix), func(key, value []byte) bool {
		if page.Seen >= int64(min(max(limit, 1), PageMax)) || size >= pageBytes {
			page.Last = false
			return false
		}
		page.Seen++
		page.Next = bytes.Clone(key[len(prefix):])
		if r.Step == StepTokens {
			failed = page.addToken(page.Next, value)
		} else {
			failed = page.addSealed(r, page.Next, value)
		}
		size += len(value)
		return failed == nil
	})
	if failed != nil {
		return page, failed
	}
	for i := range page.Tokens {
		p, err := v.Person(page.Tokens[i].Person)
		if err != nil {
			return page, err
		}
		if p != nil {
			page.Tokens[i].Sealed = p.Sealed
		}
	}
	return page, nil
}

func (p *WalkPage) addToken(key, value []byte) error {
	var t TokenRecord
	if err := record.Decode(value, &t); err != nil {
		return err
	}
	if len(key) == 32 {
		p.Tokens = append(p.Tokens, TokenItem{Token: [32]byte(key), Person: t.Person})
	}
	return nil
}

func (p *WalkPage) addSealed(r *RotationRecord, key, value []byte) error {
	all, err := findSealed(r.Step, value)
	for i, at := range all {
		if len(*at) > 0 && EnvelopeKey(*at) != r.New {
			p.Sealed = append(p.Sealed, SealedItem{Key: key, Place: i, Sealed: bytes.Clone(*at)})
		}
	}
	return err
}

// findSealed are the sealed persons of a record.
func findSealed(step WalkStep, value []byte) ([]*[]byte, error) {
	var r SealedRecord
	switch step {
	case StepPersons:
		r = new(PersonRecord)
	case StepPayments:
		r = new(PaymentRecord)
	case StepGrants:
		r = new(GrantRecord)
	case StepOutbox:
		r = new(OutMessage)
	case StepTokens:
		return nil, nil
	}
	err := record.Decode(value, r)
	return r.Envelopes(), err
}

// NodesMax bounds the nodes that confirm a key: more than a group ever has.
const NodesMax = 64

// SealedRecord is a record that has sealed persons. Their order never changes: commands name them by position.
type SealedRecord interface {
	record.Record
	Envelopes() []*[]byte
}

// Envelopes returns the encrypted fields, so that a rotation can replace them.
func (p *PersonRecord) Envelopes() []*[]byte {
	if p.Renumbered != nil {
		return []*[]byte{&p.Sealed, &p.Renumbered.Persons.Sealed}
	}
	return []*[]byte{&p.Sealed}
}

// Envelopes returns the encrypted fields, so that a rotation can replace them.
func (p *PaymentRecord) Envelopes() []*[]byte {
	return []*[]byte{&p.Beneficiary.Sealed, &p.Persons.Sealed}
}

// Envelopes returns the encrypted fields, so that a rotation can replace them.
func (g *GrantRecord) Envelopes() []*[]byte { return []*[]byte{&g.Persons.Sealed} }

// Envelopes returns the encrypted fields, so that a rotation can replace them.
func (m *OutMessage) Envelopes() []*[]byte {
	if m.Persons == nil {
		return nil
	}
	return []*[]byte{&m.Persons.Sealed}
}

// CodeKeyNeeded answers a DestroyKey for a key that something needs; Outcome.Field says what for.
const CodeKeyNeeded code.Code = "key_needed"

// What a key is needed for, by the region's state.
const (
	NeededInForce  = "in_force"
	NeededRotation = "rotation" // the old or the new key of the rotation under way
	NeededPersons  = "persons"  // persons may be sealed under it until a rotation of the data key has ended
	NeededListed   = "listed"   // in the directory, valid and not revoked
)

// KeyNeededFor returns what the region still needs one of its keys for; empty: nothing in its state. Persons in old
// evidence do not count: making them unreadable is the purpose of destroying an old data key.
// Once a key has been destroyed, its ID can never become active again.
func (f InForce) KeyNeededFor(use, id string, now time.Time) string {
	under, on := f.Keys.ActiveRotation()
	switch {
	case KeyUse(use).IsValid() && f.Keys.InForce(KeyUse(use)) == id:
		return NeededInForce
	case on && (under.Old == id || under.New == id):
		return NeededRotation
	case f.Upkeep != nil && f.Upkeep.Issuer.Key == id: // the leader encrypts it again soon after a rotation
		return NeededRotation
	case f.awaitsListing(id):
		return NeededRotation
	case KeyUse(use) == KeyData && !f.Keys.Resealed:
		return NeededPersons
	}
	if f.Directory == nil {
		return ""
	}
	if k, ok := f.Directory.Key(f.Self, id); ok && !k.Revoked && now.Before(k.NotAfter) {
		return NeededListed
	}
	return ""
}

// awaitsListing reports whether a key belongs to the newest renewal, and is neither listed nor vetoed.
func (f InForce) awaitsListing(id string) bool {
	u, isListed := f.Upkeep, false
	if f.Directory != nil {
		_, isListed = f.Directory.Key(f.Self, id)
	}
	return u != nil && (id == u.Renewal.Sign || id == u.Renewal.Seal) && !isListed && !u.IsVetoed(id)
}
