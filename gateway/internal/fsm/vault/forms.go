package vault

// This file finds a stored person by any form of the name and the document (R-38, ADR 28).

import (
	"errors"
	"slices"

	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// Find looks a person up in a state that the caller is already reading.
func (v *Vault) Find(view ledger.View, who person.Person) (ledger.PersonMatch, error) {
	tokens, err := v.tokensIn(view, who)
	if err != nil {
		return ledger.PersonMatch{}, err
	}
	return view.FindPerson(tokens)
}

// tokensIn returns the tokens of the form under which a person is indexed. The written form has priority, so two
// people who were stored separately stay separate. A new person is indexed without the renewal digits, so two
// concurrent requests with different forms add only one person.
func (v *Vault) tokensIn(view ledger.View, who person.Person) (ledger.Tokens, error) {
	k, err := view.Keys()
	if err != nil {
		return nil, err
	}
	if !who.HasPermit() {
		return v.tokensWith(&k, who)
	}
	found, err := v.findForm(view, &k, who)
	if found != nil || err != nil {
		return found, err
	}
	return v.tokensWith(&k, who.WithoutRenewals())
}

// findForm returns the tokens of the first form that is in the index, or nil. It passes over a form that a life event
// has replaced by another form of the same permit.
// A permit that the region does not store needs about 200 keyed digests for each lookup.
func (v *Vault) findForm(view ledger.View, k *ledger.KeysRecord, who person.Person) (ledger.Tokens, error) {
	var passed []indexedForm
	tried := 0
	for form := range who.Forms {
		if tried++; tried == likelyForms+1 {
			other, _ := k.OtherToken()
			v.prefetchForms(who, k.Token, other)
		}
		tokens, err := v.tokensWith(k, form)
		if err != nil {
			return nil, err
		}
		found, err := view.FindPerson(tokens)
		if err != nil {
			return nil, err
		}
		if found.No == "" {
			continue
		}
		owner, err := view.CurrentPerson(found.No)
		if err != nil || owner == found.No && (passed == nil || owner == passed[0].owner) {
			return tokens, err
		}
		passed = append(passed, indexedForm{tokens, owner})
	}
	if passed == nil {
		return nil, nil
	}
	return passed[0].tokens, nil // The person now has another kind of document, and the old one stays rejected.
}

// likelyForms are the written form of a permit, and the one without the renewal digits.
const likelyForms = 2

// prefetchForms caches the tokens of all forms of a permit, so that a module does not get a call for each.
func (v *Vault) prefetchForms(who person.Person, keys ...string) {
	for _, id := range keys {
		if v.inModule && id != "" {
			_, _ = v.computeTokens(id, slices.Collect(who.Forms)...) // The lookup of each form returns the error.
		}
	}
}

// indexedForm is a form of a permit in the index, with the number of the person who has or had it.
type indexedForm struct {
	tokens ledger.Tokens
	owner  string
}

// ErrOtherIdentity means that a token of the index does not belong to the identity that is stored for it.
var ErrOtherIdentity = errors.New("vault: the sealed identity is not the one of the token")

// ReplaceToken computes, under a new key, the tokens of the form under which a stored person is indexed.
func (v *Vault) ReplaceToken(who person.Person, old ledger.PersonToken, key string) (ledger.PersonToken, error) {
	for form := range who.Forms {
		t, err := v.TokensUnder(old.Key, form)
		if err != nil {
			return ledger.PersonToken{}, err
		}
		if t.Token == old.Token {
			return v.TokensUnder(key, form)
		}
	}
	return ledger.PersonToken{}, ErrOtherIdentity
}

// IsStored reports whether a person whom the tokens have found has the same name. If so, it returns the name and the
// document as they are stored. A command needs that name, because Apply can compare only its token.
func (v *Vault) IsStored(found ledger.PersonMatch, who person.Person) (bool, person.Person, error) {
	if found.Person == nil || found.NameMatches && !who.HasOtherForms() {
		return found.NameMatches, who, nil
	}
	stored, err := v.Open(found.Person.Sealed)
	if errors.Is(err, ErrSealed) { // Its key has been destroyed.
		return found.NameMatches, who, nil
	}
	if err != nil || !stored.SamePerson(who) {
		return false, who, err
	}
	if who.Name = stored.Name; who.HasOtherForms() {
		who.IDType, who.Number = stored.IDType, stored.Number
	}
	return true, who, nil
}
