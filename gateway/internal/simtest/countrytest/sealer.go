package countrytest

// This file signs without cryptography.

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"gongji/federation"
	"gongji/federation/federationtest"
)

// CheapSealer makes signatures of the real size that anybody could forge. Its public key is its key ID.
type CheapSealer struct {
	federation.Sealer

	ID string
}

// Hash is the hash of package federationtest.
func (*CheapSealer) Hash(parts ...[]byte) [federation.HashSize]byte {
	return federationtest.Hash(parts...)
}

// SignCheaply returns the signature of a message under a public key.
func SignCheaply(public, message []byte) []byte {
	sum := sha256.Sum256(slices.Concat(public, message))
	return append(sum[:], make([]byte, 40)...)
}

// Sign signs with the region's current key.
func (s *CheapSealer) Sign(message []byte) (string, []byte, error) {
	return s.ID, SignCheaply([]byte(s.ID), message), nil
}

// Verify returns ErrLost unless the signature belongs to the key and the message.
func (*CheapSealer) Verify(public, message, signature []byte) error {
	if !bytes.Equal(signature, SignCheaply(public, message)) {
		return ErrLost
	}
	return nil
}
