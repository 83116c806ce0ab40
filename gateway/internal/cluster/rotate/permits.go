package rotate

// This file lists the stored people who may have a travel permit, so that the leader can find duplicates.

import (
	"bytes"

	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Limits of one page. The second is lower because the leader decrypts each of those identities.
const (
	permitPagePersons = 2500
	permitPageHolders = 250
)

// permitPage is one page of the stored people.
type permitPage struct {
	Holders []ledger.SealedItem // Key is the person number
	Next    string              // where the next page begins; empty after the last one
}

// findPermitHolders reads the page that begins at a person number. It selects people by their masked numbers.
func findPermitHolders(v ledger.View, from string) (permitPage, error) {
	var page permitPage
	var err error
	seen := 0
	v.State.Scan(state.Key(state.KeyPerson, from), state.PrefixEnd([]byte{state.KeyPerson}), func(key, value []byte) bool {
		if seen++; seen > permitPagePersons || len(page.Holders) == permitPageHolders {
			page.Next = string(key[1:])
			return false
		}
		var p ledger.PersonRecord
		if err = record.Decode(value, &p); err == nil && person.IsPermitMask(p.MaskedNumber) {
			holder := ledger.SealedItem{Key: bytes.Clone(key[1:]), Sealed: bytes.Clone(p.Sealed)}
			page.Holders = append(page.Holders, holder)
		}
		return err == nil
	})
	return page, err
}
