package ledger

// This file finds persons by keyed tokens, since the state has no identity in the clear, also while the key is being
// rotated.

import (
	"encoding/binary"
	"errors"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// CodeStaleKeys answers a command whose persons were tokened or sealed under keys that are not in force when it is
// applied. Nothing has happened, and whoever proposed it makes it again with the present keys. The API never shows this
// code.
const CodeStaleKeys code.Code = "stale_keys"

// ErrStaleKeys: tokens were made under other keys than the state has in force. The caller makes them again.
var ErrStaleKeys = errors.New("ledger: the tokens were created with keys that are no longer current")

// Tokens are what a person is found by: under the key in force and, while tokens are being rotated, under the other.
type Tokens []PersonToken

// ForKey finds the tokens of a key. While the state names no key there is only one, so that any tokens are right.
func (ts Tokens) ForKey(key string) *PersonToken {
	for i := range ts {
		if ts[i].Key == key || key == "" {
			return &ts[i]
		}
	}
	return nil
}

// AreComplete reports whether these tokens are enough to find a person at the present stage of a rotation. If one of
// two keys were missing, a known person could be taken for a new one and get a second number.
func (ts Tokens) AreComplete(k *KeysRecord) bool {
	if ts.ForKey(k.Token) == nil {
		return false
	}
	leaving, needed := k.OtherToken()
	return !needed || ts.ForKey(leaving) != nil
}

// Tokens are those of a person as a command carries them; nil for a person who is named by number.
func (p *Person) Tokens() Tokens {
	if p.Token == ([32]byte{}) {
		return nil
	}
	ts := Tokens{{Key: p.Key, Token: p.Token, Name: p.Name}}
	if p.OtherToken != nil {
		ts = append(ts, *p.OtherToken)
	}
	return ts
}

// SetTokens replaces the tokens of a person.
func (p *Person) SetTokens(ts Tokens) {
	p.Token, p.Name, p.Key, p.OtherToken = [32]byte{}, [32]byte{}, "", nil
	if len(ts) > 0 {
		p.Token, p.Name, p.Key = ts[0].Token, ts[0].Name, ts[0].Key
	}
	if len(ts) > 1 {
		also := ts[1]
		p.OtherToken = &also
	}
}

// WithoutTokens is a person as records keep them. Tokens stand only in the index, so that a rotation of the key finds
// all of them. number is the person's; empty for one whom the region does not know.
func (p *Person) WithoutTokens(number string) Person {
	kept := *p
	kept.SetTokens(nil)
	kept.Number = number
	return kept
}

// EnvelopeKey is the id of the key of a sealed person; empty for bytes that are no envelope.
func EnvelopeKey(sealed []byte) string {
	var e Envelope
	if len(sealed) == 0 || record.Decode(sealed, &e) != nil {
		return ""
	}
	return e.Key
}

// PersonsOf are the persons and bundles that a command carries. They are made again when their keys are stale.
func PersonsOf(cmd state.Command) ([]*Person, []*PersonBundle) {
	switch c := cmd.(type) {
	case *CreatePayment:
		return []*Person{&c.Beneficiary}, []*PersonBundle{&c.Persons}
	case *Complete:
		return c.persons()
	case *EnterLifeEvents:
		return c.persons()
	case *ImportGrants:
		return c.persons()
	case *MakeGrant:
		return []*Person{&c.Payer, &c.Beneficiary}, []*PersonBundle{&c.Persons}
	case *ConfirmName:
		return []*Person{&c.Person}, []*PersonBundle{&c.Persons}
	case *SetOrder:
		return []*Person{&c.Beneficiary}, nil
	case *SetStanding:
		return []*Person{&c.Person}, nil
	case *OpenAccounts:
		persons := make([]*Person, 0, len(c.Accounts))
		for i := range c.Accounts {
			persons = append(persons, &c.Accounts[i].Person)
		}
		return persons, nil
	case *Deliver:
		return c.persons(), nil
	case *DeliverWithoutHolds:
		return c.Deliver.persons(), nil
	case *PostEntries:
		return c.persons(), nil
	}
	return nil, nil
}

func (p *Complete) persons() ([]*Person, []*PersonBundle) {
	var persons []*Person
	var bundles []*PersonBundle
	if p.Beneficiary != nil {
		persons = append(persons, p.Beneficiary)
	}
	if p.Persons != nil {
		bundles = append(bundles, p.Persons)
	}
	return persons, bundles
}

func (d *Deliver) persons() []*Person {
	var persons []*Person
	for i := range d.Parcels {
		for j := range d.Parcels[i].Messages {
			m := &d.Parcels[i].Messages[j]
			for _, p := range []*Person{m.Person, m.FirstPerson} {
				if p != nil {
					persons = append(persons, p)
				}
			}
		}
	}
	return persons
}

// TokenIndexPrefix is where the index of tokens of one generation stands in the state: the first one has its own
// letter.
func TokenIndexPrefix(n uint64) (byte, string) {
	if n == 0 {
		return state.KeyToken, ""
	}
	return state.KeyTokens, string(binary.BigEndian.AppendUint64(nil, n))
}

// LookUp searches the index of tokens for a person. During a rotation the new index is searched first, then the old
// one. find returns the person of a token in the index of a generation.
func (ts Tokens) LookUp(k *KeysRecord, find func(n uint64, token [32]byte) string) (string, *PersonToken) {
	now := ts.ForKey(k.Token)
	if now == nil {
		return "", nil
	}
	if no := find(k.Generation, now.Token); no != "" {
		return no, now
	}
	if leaving, moving := k.OtherToken(); moving {
		if old := ts.ForKey(leaving); old != nil {
			if no := find(k.Generation-1, old.Token); no != "" {
				return no, old
			}
		}
	}
	return "", nil
}
