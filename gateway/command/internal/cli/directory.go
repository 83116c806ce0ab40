package cli

// This file has what commands need to read the federation's directory and to verify signatures.

import (
	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
)

// TwoPersons is the least number of those who decide together: holders of the root's keys, security officers.
const TwoPersons = 2

// ReadDirectory reads a directory without checking its signatures.
func ReadDirectory(path string) (*federation.Directory, error) {
	return ParseFile(path, federation.DirectoryMax, func(signed []byte) (*federation.Directory, error) {
		return federation.LoadDirectory(emm.New().Sum, signed)
	})
}

// SignatureChecker is a federation.Sealer that checks only: it has no key.
type SignatureChecker struct{ crypto.Suite }

var _ federation.Sealer = SignatureChecker{}

// Hash implements federation.Sealer.
func (c SignatureChecker) Hash(parts ...[]byte) [federation.HashSize]byte { return c.Sum(parts...) }

// Verify implements federation.Sealer.
func (c SignatureChecker) Verify(public, message, signature []byte) error {
	v, err := c.Verifier(public)
	if err != nil {
		return err
	}
	return v.Verify(message, signature)
}

// Sign always returns crypto.ErrNoKey.
func (SignatureChecker) Sign([]byte) (string, []byte, error) { return "", nil, crypto.ErrNoKey }

// Seal always returns crypto.ErrNoKey.
func (SignatureChecker) Seal(_, _, _ []byte) ([]byte, []byte, error) {
	return nil, nil, crypto.ErrNoKey
}

// Open always returns crypto.ErrNoKey.
func (SignatureChecker) Open(_ string, _, _, _ []byte) ([]byte, error) { return nil, crypto.ErrNoKey }

// NewChecker returns the checker with the default library.
func NewChecker() SignatureChecker { return SignatureChecker{Suite: emm.New()} }
