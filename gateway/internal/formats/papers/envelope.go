package papers

// This file encrypts data for the holder of one SM2 key.

import (
	"crypto/rand"

	"gongji/crypto"
)

// Envelope is data that only the holder of one SM2 key can read. It does not say who has written it.
type Envelope struct {
	Wrapped []byte `json:"wrapped"`
	Sealed  []byte `json:"sealed"`
}

// Unwrap decrypts with the recipient's SM2 key.
type Unwrap func(wrapped []byte) ([]byte, error)

// NewSecret returns random bytes.
func NewSecret(size int) []byte {
	secret := make([]byte, size)
	_, _ = rand.Read(secret) // never fails: crypto/rand ends the program instead
	return secret
}

// Enclose encrypts data. The recipient must name the same purpose.
func Enclose(suite crypto.Suite, public []byte, purpose string, data []byte) (Envelope, error) {
	var e Envelope
	key := NewSecret(crypto.KeySize)
	defer clear(key)
	w, err := suite.Wrapper(public)
	if err == nil {
		e.Wrapped, err = w.Wrap(key)
	}
	if err == nil {
		e.Sealed, err = SealOnce(suite, key, purpose, data)
	}
	return e, err
}

// Open decrypts the data. Error: crypto.ErrOpen, or that of unwrap.
func (e Envelope) Open(suite crypto.Suite, unwrap Unwrap, purpose string) ([]byte, error) {
	key, err := unwrap(e.Wrapped)
	if err != nil {
		return nil, err
	}
	defer clear(key)
	return OpenOnce(suite, key, purpose, e.Sealed)
}

// SealOnce encrypts with SM4-GCM and a fixed nonce, so the key must encrypt nothing else.
func SealOnce(suite crypto.Suite, key []byte, purpose string, data []byte) ([]byte, error) {
	aead, err := suite.AEAD(key)
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, make([]byte, crypto.NonceSize), data, []byte(purpose)), nil
}

// OpenOnce decrypts the result of SealOnce.
func OpenOnce(suite crypto.Suite, key []byte, purpose string, sealed []byte) ([]byte, error) {
	aead, err := suite.AEAD(key)
	if err != nil {
		return nil, crypto.ErrOpen
	}
	return aead.Open(nil, make([]byte, crypto.NonceSize), sealed, []byte(purpose))
}
