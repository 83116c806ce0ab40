package trust

// This file verifies signatures and evidence without any key of its own.

import (
	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/audit/evidence"
)

// VerifyEvidence checks a bundle offline, with a directory that the roots have signed, and returns what it proves.
func VerifyEvidence(bundle, directory []byte, roots federation.Roots) (*evidence.Report, error) {
	d, err := federation.NewRootHistory(NewChecker(), roots, directory).Read(directory)
	if err != nil {
		return nil, err
	}
	directories, err := evidence.NewDirectories(d)
	if err != nil {
		return nil, err
	}
	return (&evidence.Verifier{Sealer: NewChecker(), Directories: directories}).Verify(bundle)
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
