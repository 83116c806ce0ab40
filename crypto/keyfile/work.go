package keyfile

// This file has the calls that use the keys of a ring.

import (
	"errors"
	"slices"
	"time"

	"gongji/crypto"
)

// findKey returns the key of an id, if it is of one of the uses. An unknown key may have been made by another process:
// then the folder is read again, at most once a second.
func (r *Ring) findKey(id string, uses ...crypto.Use) (*key, error) {
	k, ok := r.table.Load().keys[id]
	if !ok && validID(id) {
		if err := r.findInFolder(id); errors.Is(err, crypto.ErrAway) {
			return nil, err
		}
		k, ok = r.table.Load().keys[id]
	}
	if !ok || !slices.Contains(uses, k.use) {
		return nil, crypto.ErrNoKey
	}
	return k, nil
}

// acquireKey is findKey for an operation with the secret. The caller has to end the key's use.
func (r *Ring) acquireKey(id string, uses ...crypto.Use) (*key, error) {
	k, err := r.findKey(id, uses...)
	if err == nil {
		err = r.checkUsable(k)
	}
	if err == nil && !k.startUse() {
		err = crypto.ErrNoKey
	}
	return k, err
}

// lookupInterval is the shortest time between two reads of the folder for unknown ids. Ids come from outside, and must
// not cause a read each.
const lookupInterval = time.Second

// findInFolder reads the folder again if that is due, and returns the error of the last read.
func (r *Ring) findInFolder(id string) error {
	if r.dir == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.table.Load().keys[id]; ok {
		return nil // somebody else has looked
	}
	now := r.now()
	if since := now.Sub(r.lastLookup); since < 0 || since >= lookupInterval {
		r.lastLookup, r.lookupErr = now, r.refreshTable(false)
	}
	return r.lookupErr
}

// Current returns the id of the newest key of a use.
func (r *Ring) Current(use crypto.Use) (string, error) {
	k, ok := r.table.Load().current[use]
	if !ok {
		return "", crypto.ErrNoKey
	}
	return k.id, nil
}

// Public returns the public half of a sign or decrypt key.
func (r *Ring) Public(id string) (crypto.Public, error) {
	k, err := r.findKey(id, crypto.UseSign, crypto.UseDecrypt)
	if err != nil {
		return nil, err
	}
	return slices.Clone(k.public), nil
}

// Sign signs with a key of UseSign.
func (r *Ring) Sign(id string, message []byte) ([]byte, error) {
	k, err := r.acquireKey(id, crypto.UseSign)
	if err != nil {
		return nil, err
	}
	defer k.endUse()
	if k.inside != nil {
		return k.inside.Sign(message)
	}
	return k.private.Sign(message)
}

// Unwrap opens a wrapped secret with a key of UseDecrypt.
func (r *Ring) Unwrap(id string, wrapped []byte) ([]byte, error) {
	k, err := r.acquireKey(id, crypto.UseDecrypt)
	if err != nil {
		return nil, err
	}
	defer k.endUse()
	if k.inside != nil {
		return k.inside.Unwrap(wrapped)
	}
	return k.private.Unwrap(wrapped)
}

// MAC returns HMAC-SM3 with a key of UseToken or UseEvidence.
func (r *Ring) MAC(id string, parts ...[]byte) ([crypto.HashSize]byte, error) {
	k, err := r.acquireKey(id, crypto.UseToken, crypto.UseEvidence)
	if err != nil {
		return [crypto.HashSize]byte{}, err
	}
	defer k.endUse()
	return r.suite.MAC(k.secret, parts...), nil
}

// Seal seals with a key of UseData. In software, the result is Overhead bytes longer than plaintext.
func (r *Ring) Seal(id string, plaintext, additional []byte) ([]byte, error) {
	k, err := r.acquireKey(id, crypto.UseData)
	if err != nil {
		return nil, err
	}
	defer k.endUse()
	if k.inside != nil {
		return k.inside.Seal(plaintext, additional)
	}
	return k.subkeys.seal(plaintext, additional)
}

// Open opens what Seal sealed under the same id, here or on another node.
func (r *Ring) Open(id string, sealed, additional []byte) ([]byte, error) {
	k, err := r.acquireKey(id, crypto.UseData)
	if err != nil {
		return nil, err
	}
	defer k.endUse()
	if k.inside != nil {
		return k.inside.Open(sealed, additional)
	}
	return k.subkeys.open(sealed, additional)
}
