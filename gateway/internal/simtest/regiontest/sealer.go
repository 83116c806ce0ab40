package regiontest

// This file signs and encrypts parcels for a region under test.

import (
	"errors"
	"slices"
	"sync"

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

	sent     sync.Map // one wrappedSecret for each public key of a peer
	received sync.Map // one secret for each peer and own key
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

// saltSize is the length of the random salt with which encrypted content begins.
const saltSize = 16

// wrappedSecret is a secret, and its encryption for one recipient.
type wrappedSecret struct{ secret, wrapped []byte }

// Seal encrypts under a new content key. Like the gateway (ADR 20), it derives that key from a secret that many parcels
// share. Wrapping and unwrapping a key for each parcel would take a seventh of the tests' CPU time.
func (s *Sealer) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	shared, err := s.findSecret(public)
	if err != nil {
		return nil, nil, errSealer
	}
	salt := make([]byte, saltSize)
	s.random(salt)
	key := s.suite.MAC(shared.secret, salt)
	aead, err := s.suite.AEAD(key[:crypto.KeySize])
	if err != nil {
		return nil, nil, errSealer
	}
	return slices.Clone(shared.wrapped), aead.Seal(salt, make([]byte, crypto.NonceSize), content, additional), nil
}

// findSecret returns the secret for a public key, which it creates on first use.
func (s *Sealer) findSecret(public []byte) (wrappedSecret, error) {
	stored, _ := s.sent.Load(string(public))
	if shared, ok := stored.(wrappedSecret); ok {
		return shared, nil
	}
	w, err := s.suite.Wrapper(public)
	if err != nil {
		return wrappedSecret{}, err
	}
	shared := wrappedSecret{secret: make([]byte, crypto.KeySize)}
	s.random(shared.secret)
	if shared.wrapped, err = w.Wrap(shared.secret); err == nil {
		s.sent.Store(string(public), shared)
	}
	return shared, err
}

// Open decrypts what Seal has encrypted.
func (s *Sealer) Open(keyID string, wrapped, sealed, additional []byte) ([]byte, error) {
	secret, err := s.unwrapSecret(keyID, wrapped)
	if err != nil || len(secret) != crypto.KeySize || len(sealed) < saltSize {
		return nil, errSealer
	}
	key := s.suite.MAC(secret, sealed[:saltSize])
	aead, err := s.suite.AEAD(key[:crypto.KeySize])
	if err != nil {
		return nil, errSealer
	}
	return aead.Open(nil, make([]byte, crypto.NonceSize), sealed[saltSize:], additional)
}

// unwrapSecret unwraps each secret once. It fails as soon as the ring no longer has the key.
func (s *Sealer) unwrapSecret(keyID string, wrapped []byte) ([]byte, error) {
	if _, err := s.ring.Public(keyID); err != nil {
		return nil, err
	}
	id := [2]string{keyID, string(wrapped)}
	stored, _ := s.received.Load(id)
	if secret, ok := stored.([]byte); ok {
		return secret, nil
	}
	secret, err := s.ring.Unwrap(keyID, wrapped)
	if err == nil {
		s.received.Store(id, secret)
	}
	return secret, err
}

// MAC is HMAC-SM3, for the tags of inbox records.
func (s *Sealer) MAC(key []byte, parts ...[]byte) [federation.HashSize]byte {
	return s.suite.MAC(key, parts...)
}
