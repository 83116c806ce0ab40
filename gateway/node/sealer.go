package node

// This file signs, verifies, encrypts and decrypts the messages between regions with this region's keys.

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/crypto/secondopinion"
	"gongji/federation"
)

// wrappersMax bounds the public keys whose wrappers are kept: enough for every member's old and new one.
const wrappersMax = 2 * federation.MembersMax

// sealer is the federation.Sealer of this region: its key ring, the chosen crypto engine, and the other engine for a
// second opinion.
type sealer struct {
	suite   crypto.Suite
	ring    crypto.KeyRing
	opinion *secondopinion.Opinion
	random  func([]byte)
	// ownKeys are the keys that this region may sign with now, the one to take first, as the directory in force lists
	// them; empty while there is no directory.
	ownKeys func() []federation.Key
	// lastKey is the key to sign with if the ring has none of those.
	lastKey func() (string, error)

	// confirm is the second verification of keys.verify_in_module.
	confirm func(public crypto.Public, message, sig []byte) error

	now func() time.Time

	mu         sync.Mutex
	wrappers   map[string]crypto.Wrapper
	reloadedAt time.Time
	reloadErr  error // of the last reading
}

var _ federation.Sealer = (*sealer)(nil)

// errSeal is the same for all causes on purpose: a sender must not learn from it why a message could not be opened.
var errSeal = errors.New("node: failed to encrypt or decrypt")

func newSealer(suite crypto.Suite, ring crypto.KeyRing, opinion *secondopinion.Opinion, random func([]byte)) *sealer {
	return &sealer{
		suite: suite, ring: ring, opinion: opinion, random: random, wrappers: map[string]crypto.Wrapper{},
		ownKeys: func() []federation.Key { return nil }, now: time.Now,
		lastKey: func() (string, error) { return ring.Current(crypto.UseSign) },
		confirm: func(crypto.Public, []byte, []byte) error { return nil },
	}
}

// Hash is SM3.
func (s *sealer) Hash(parts ...[]byte) [federation.HashSize]byte { return s.suite.Sum(parts...) }

// Sign signs with the first key that the directory lists for this moment and the ring has: a new key is published
// beside the old one before anybody signs with it, so no peer meets one that it does not know. Without a directory it
// is the ring's newest.
func (s *sealer) Sign(message []byte) (string, []byte, error) {
	return s.signWithFirst(s.ownKeys(), message)
}

func (s *sealer) signWithFirst(keys []federation.Key, message []byte) (string, []byte, error) {
	for _, k := range keys {
		sig, err := s.useKey(s.ring.Sign, k.ID, message)
		if !errors.Is(err, crypto.ErrNoKey) {
			return k.ID, sig, err
		}
	}
	id, err := s.lastKey()
	if err != nil {
		return "", nil, err
	}
	sig, err := s.ring.Sign(id, message)
	return id, sig, err
}

// Verify checks a signature with the chosen engine. The other engine only gives a second opinion: it cannot make a
// signature valid that the chosen one refuses.
func (s *sealer) Verify(public, message, signature []byte) error {
	err := s.opinion.Verify(crypto.Public(public), message, signature)
	if errors.Is(err, secondopinion.ErrDisagreement) {
		return federation.ErrDisagreement
	}
	return err
}

func (s *sealer) keyWrapper(public []byte) (crypto.Wrapper, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w, ok := s.wrappers[string(public)]; ok {
		return w, nil
	}
	w, err := s.suite.Wrapper(crypto.Public(public))
	if err != nil {
		return nil, err
	}
	if len(s.wrappers) >= wrappersMax {
		clear(s.wrappers) // most are of old keys; those in use are added again at once
	}
	s.wrappers[string(public)] = w
	return w, nil
}

// Seal encrypts under a content key of its own.
func (s *sealer) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	key, wrapped, err := s.wrapNewSecret(public, crypto.KeySize)
	if err != nil {
		return nil, nil, err
	}
	sealed, err := s.sealOnce(nil, key, content, additional)
	return wrapped, sealed, err
}

// Open reverses Seal.
func (s *sealer) Open(keyID string, wrapped, sealed, additional []byte) ([]byte, error) {
	key, err := s.unwrapSecret(keyID, wrapped)
	if err != nil {
		return nil, err
	}
	return s.openOnce(key, sealed, additional)
}

// wrapNewSecret returns a random secret, and the same encrypted for a public key.
func (s *sealer) wrapNewSecret(public []byte, size int) ([]byte, []byte, error) {
	w, err := s.keyWrapper(public)
	if err != nil {
		return nil, nil, errSeal
	}
	secret := make([]byte, size)
	s.random(secret)
	wrapped, err := w.Wrap(secret)
	if err != nil {
		return nil, nil, errSeal
	}
	return secret, wrapped, nil
}

// unwrapSecret decrypts a secret. Errors: errSeal, federation.ErrKeysUnavailable.
func (s *sealer) unwrapSecret(keyID string, wrapped []byte) ([]byte, error) {
	secret, err := s.useKey(s.ring.Unwrap, keyID, wrapped)
	if errors.Is(err, crypto.ErrAway) {
		return nil, fmt.Errorf("%w: %w", federation.ErrKeysUnavailable, err)
	}
	if err != nil {
		return nil, errSeal
	}
	return secret, nil
}

// useKey reads the ring again if it lacks the key. If an outage prevents that, the key does not count as missing.
func (s *sealer) useKey(call func(string, []byte) ([]byte, error), id string, input []byte) ([]byte, error) {
	output, err := call(id, input)
	if !errors.Is(err, crypto.ErrNoKey) {
		return output, err
	}
	if s.reloadRing() {
		return call(id, input)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(s.reloadErr, crypto.ErrAway) {
		return nil, s.reloadErr
	}
	return nil, err
}

// sealOnce appends content, encrypted, to dst. The key seals nothing else, so its only nonce may be zero.
func (s *sealer) sealOnce(dst, key, content, additional []byte) ([]byte, error) {
	aead, err := s.suite.AEAD(key)
	if err != nil {
		return nil, errSeal
	}
	var nonce [crypto.NonceSize]byte
	return aead.Seal(dst, nonce[:], content, additional), nil
}

func (s *sealer) openOnce(key, sealed, additional []byte) ([]byte, error) {
	if len(key) != crypto.KeySize {
		return nil, errSeal
	}
	aead, err := s.suite.AEAD(key)
	if err != nil {
		return nil, errSeal
	}
	var nonce [crypto.NonceSize]byte
	content, err := aead.Open(nil, nonce[:], sealed, additional)
	if err != nil {
		return nil, errSeal
	}
	return content, nil
}

// reloadRing reads the ring again, for keys that another process made: the operator's command, or another node on a
// shared folder. It reports whether it did, at most once in reloadAfter, so that messages for unknown keys cannot make
// a node read its folder all the time.
func (s *sealer) reloadRing() bool {
	ring, ok := s.ring.(interface{ Reload() error })
	now := s.now()
	s.mu.Lock()
	due := ok && (s.reloadedAt.IsZero() || now.Sub(s.reloadedAt) >= reloadAfter || now.Before(s.reloadedAt))
	if due {
		s.reloadedAt = now
	}
	s.mu.Unlock()
	if !due {
		return false
	}
	err := ring.Reload()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reloadErr = err
	return err == nil
}

// reloadAfter is the shortest time between two readings of the ring.
const reloadAfter = 2 * time.Second
