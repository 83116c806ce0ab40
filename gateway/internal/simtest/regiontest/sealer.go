package regiontest

// This file signs and encrypts parcels for a region under test.

import (
	"errors"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/federation"
)

var errSealer = errors.New("regiontest: refused")

// Sealer signs and encrypts for a region, as a federation.Sealer: one crypto engine and the region's key ring. Unlike
// the gateway it does not check signatures with a second engine.
type Sealer struct {
	suite  crypto.Suite
	ring   *keyfile.Ring
	random func([]byte)
	signed *signatures // All sealers of a federation share them.
}

var _ federation.Sealer = (*Sealer)(nil)

// Hash is SM3.
func (s *Sealer) Hash(parts ...[]byte) [federation.HashSize]byte { return s.suite.Sum(parts...) }

// Sign signs with the newest signing key.
func (s *Sealer) Sign(message []byte) (string, []byte, error) {
	id, err := s.ring.Current(crypto.UseSign)
	if err != nil {
		return "", nil, errSealer
	}
	public, err := s.ring.Public(id)
	if err != nil {
		return "", nil, errSealer
	}
	signature, err := s.ring.Sign(id, message)
	if err == nil {
		s.signed.add(public, message, signature)
	}
	return id, signature, err
}

// Verify checks an SM2 signature, unless a sealer of the federation has recently made exactly this one.
func (s *Sealer) Verify(public, message, signature []byte) error {
	if s.signed.has(public, message, signature) {
		return nil
	}
	v, err := s.suite.Verifier(public)
	if err != nil {
		return errSealer
	}
	return v.Verify(message, signature)
}

// Seal encrypts under a new content key, which it wraps for a public key.
func (s *Sealer) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	w, err := s.suite.Wrapper(public)
	if err != nil {
		return nil, nil, errSealer
	}
	key := make([]byte, crypto.KeySize)
	s.random(key)
	aead, err := s.suite.AEAD(key)
	if err != nil {
		return nil, nil, errSealer
	}
	wrapped, err := w.Wrap(key)
	if err != nil {
		return nil, nil, errSealer
	}
	return wrapped, aead.Seal(nil, make([]byte, crypto.NonceSize), content, additional), nil
}

// Open decrypts what Seal has encrypted.
func (s *Sealer) Open(keyID string, wrapped, sealed, additional []byte) ([]byte, error) {
	key, err := s.ring.Unwrap(keyID, wrapped)
	if err != nil || len(key) != crypto.KeySize {
		return nil, errSealer
	}
	aead, err := s.suite.AEAD(key)
	if err != nil {
		return nil, errSealer
	}
	return aead.Open(nil, make([]byte, crypto.NonceSize), sealed, additional)
}

// MAC is HMAC-SM3, for the tags of inbox records.
func (s *Sealer) MAC(key []byte, parts ...[]byte) [federation.HashSize]byte {
	return s.suite.MAC(key, parts...)
}
