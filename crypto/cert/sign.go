package cert

// This file lets the library sign certificates with a key that never leaves its ring or module.

import (
	stdcrypto "crypto"
	"crypto/ecdsa"
	"errors"
	"io"

	"github.com/emmansun/gmsm/sm2"

	"gongji/crypto"
	"gongji/crypto/sm"
)

// Signer signs messages with one SM2 key, which it keeps. A crypto.Private is one, and so is a key of a ring.
type Signer interface {
	Public() crypto.Public
	// Sign returns the DER SM2 signature (SM3, crypto.UserID) of message.
	Sign(message []byte) ([]byte, error)
}

type ringSigner struct {
	ring   crypto.KeyRing
	id     string
	public crypto.Public
}

// RingSigner is a key of a ring, by its id. Errors: crypto.ErrNoKey.
func RingSigner(ring crypto.KeyRing, id string) (Signer, error) {
	public, err := ring.Public(id)
	if err != nil {
		return nil, err
	}
	return &ringSigner{ring: ring, id: id, public: public}, nil
}

// Public is the key's public half.
func (s *ringSigner) Public() crypto.Public { return s.public }

// Sign asks the ring. A key of another use than crypto.UseSign is crypto.ErrNoKey.
func (s *ringSigner) Sign(message []byte) ([]byte, error) { return s.ring.Sign(s.id, message) }

// librarySigner adapts a Signer to crypto.MessageSigner, with which smx509 signs certificates. It gets the message and
// never a digest: SM2 hashes the signer's identity (ZA) together with the message, and the engine does that itself.
type librarySigner struct {
	signer Signer
	public *ecdsa.PublicKey
}

var _ stdcrypto.MessageSigner = (*librarySigner)(nil)

var errDigest = errors.New("cert: SM2 signs the whole message and cannot sign a digest")

func newLibrarySigner(s Signer) (*librarySigner, error) {
	if sm.CheckPublic(s.Public()) != nil {
		return nil, refuse(ReasonKey, "the signer's key is not a point on the curve")
	}
	public, err := sm2.NewPublicKey(s.Public())
	if err != nil {
		return nil, refuse(ReasonKey, "the signer's key is not a point on the curve")
	}
	return &librarySigner{signer: s, public: public}, nil
}

// Public is an *ecdsa.PublicKey.
func (s *librarySigner) Public() stdcrypto.PublicKey { return s.public }

// Sign refuses: what it would get is a digest.
func (*librarySigner) Sign(io.Reader, []byte, stdcrypto.SignerOpts) ([]byte, error) {
	return nil, errDigest
}

// SignMessage signs a message.
func (s *librarySigner) SignMessage(_ io.Reader, message []byte, _ stdcrypto.SignerOpts) ([]byte, error) {
	return s.signer.Sign(message)
}
