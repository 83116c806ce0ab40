// Package crypto defines the contract for the gateway's cryptography. It covers SM2 signatures and key wrapping, the
// SM3 hash, SM4-GCM encryption, and a key ring that identifies keys by ID and never returns a secret key.
//
// Two engines implement Suite: crypto/sm/emm (the default) and crypto/sm/gmsm. Both use the input checks of crypto/sm,
// and both pass the test vectors and the contract test of crypto/cryptotest.
//
// Errors are deliberately opaque. A caller learns that a signature or a ciphertext was rejected, but never why.
package crypto

import (
	"crypto/cipher"
	"errors"
	"hash"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Sizes in bytes.
const (
	HashSize    = 32 // SM3
	KeySize     = 16 // SM4
	NonceSize   = 12 // SM4-GCM
	TagSize     = 16 // SM4-GCM
	PublicSize  = 65 // 04 ‖ x ‖ y
	PrivateSize = 32 // d, big endian
	SigMax      = 72 // DER of an SM2 signature
	WrapMax     = 512
)

// UserID is the default SM2 user ID of GB/T 35276. It is fixed, and a Suite supports no other.
const UserID = "1234567812345678"

// Errors. None of them reveals the detailed cause.
var (
	// ErrSignature means that the signature does not verify, or is not strict DER.
	ErrSignature = errors.New("crypto: invalid signature")
	// ErrOpen means that a ciphertext is not authentic or is malformed.
	ErrOpen = errors.New("crypto: decryption failed")
	// ErrKey means that a key is malformed (not on the curve, out of range, or of the wrong length).
	ErrKey = errors.New("crypto: invalid key")
	// ErrNoKey means that the ring has no key with that ID and use.
	ErrNoKey = errors.New("crypto: no such key")
	// ErrDestroyed means that the key was permanently destroyed.
	ErrDestroyed = errors.New("crypto: key was destroyed")
	// ErrFull means that the ring has reached its limit of keys.
	ErrFull = errors.New("crypto: the key ring is full")
	// ErrUse means that the key use is unknown.
	ErrUse = errors.New("crypto: unknown key use")
	// ErrOrder means that a request to destroy a key does not say who ordered it and why.
	ErrOrder = errors.New("crypto: destroying a key requires the name of the person who ordered it and a reason")
	// ErrAccess means that the caller has no permission for this operation in the key module.
	ErrAccess = errors.New("crypto: permission denied")
	// ErrAway means that the key module is unreachable or did not respond. The outcome of the call is unknown. Every call
	// except Generate and Destroy is safe to retry.
	ErrAway = errors.New("crypto: the key module does not respond")
)

// Public is an SM2 public key in the form 04 ‖ x ‖ y (PublicSize bytes).
type Public []byte

// Verifier verifies SM2 signatures for one public key. It is safe for concurrent use. Create one for each peer and
// reuse it.
type Verifier interface {
	// Verify returns nil or ErrSignature. sig must be strict DER, so each (r, s) has exactly one encoding.
	Verify(message, sig []byte) error
}

// Wrapper encrypts short secrets to one public key. It is safe for concurrent use.
type Wrapper interface {
	// Wrap encrypts secret with SM2, in the ASN.1 format of GB/T 35276. It returns ErrKey unless secret has 1 to 64
	// bytes.
	Wrap(secret []byte) ([]byte, error)
}

// AEAD is SM4-GCM with one key, a 12-byte nonce and a 16-byte tag. It is safe for concurrent use.
type AEAD interface {
	// Seal encrypts plaintext and appends the ciphertext and tag to dst. A nonce must never be used twice with the same
	// key. The nonce must have NonceSize bytes. Any other length is a programming error and causes a panic.
	Seal(dst, nonce, plaintext, additional []byte) []byte
	// Open decrypts ciphertext and appends the plaintext to dst. On failure it returns ErrOpen and no data.
	Open(dst, nonce, ciphertext, additional []byte) ([]byte, error)
}

// Private is an SM2 private key in memory. Only key rings and tests hold one. The gateway's logic never sees it.
type Private interface {
	Public() Public
	// Sign returns the DER-encoded SM2 signature (SM3, UserID) of message. It returns ErrSignature for an empty message,
	// which no engine signs or accepts.
	Sign(message []byte) ([]byte, error)
	// Unwrap decrypts a secret that a Wrapper encrypted to Public, or returns ErrOpen.
	Unwrap(wrapped []byte) ([]byte, error)
	// Bytes returns d (PrivateSize bytes), so that it can be written to an encrypted file.
	Bytes() []byte
}

// Digester computes digests and MACs. It is safe for concurrent use, but the hash that Hash returns is not.
type Digester interface {
	// Hash returns a new SM3 hash.
	Hash() hash.Hash
	// Sum returns the SM3 digest of the concatenation of parts.
	Sum(parts ...[]byte) [HashSize]byte
	// MAC returns the HMAC-SM3 of the concatenation of parts, using key.
	MAC(key []byte, parts ...[]byte) [HashSize]byte
}

// Suite is a cryptographic engine. It is safe for concurrent use.
type Suite interface {
	Digester
	// Name returns the engine's name, emm or gmsm.
	Name() string
	// AEAD returns SM4-GCM with key (KeySize bytes), or ErrKey.
	AEAD(key []byte) (AEAD, error)
	// Verifier returns a Verifier for a public key, or ErrKey if the key is not a point on the curve.
	Verifier(public Public) (Verifier, error)
	// Wrapper returns a Wrapper for a public key, or ErrKey if the key is not a point on the curve.
	Wrapper(public Public) (Wrapper, error)
	// Generate creates a private key from the system's random source.
	Generate() (Private, error)
	// Private parses a private key (1 <= d <= n-2), or returns ErrKey.
	Private(d []byte) (Private, error)
	// SelfTest runs the built-in test vectors, including those that detect known bugs of the libraries.
	SelfTest() error
}

// Blocks provides the raw SM4 block cipher, without a mode of operation. It is deliberately not part of Suite, because
// the gateway encrypts none of its own data with it. It is needed only for an external wire format that prescribes a
// weak mode.
type Blocks interface {
	// Block returns SM4 with key (KeySize bytes), or ErrKey.
	Block(key []byte) (cipher.Block, error)
}

// Use is the purpose of a key in the ring. Each key has exactly one use.
type Use string

// The uses.
const (
	UseSign     Use = "sign"     // SM2: parcels, directory, evidence
	UseDecrypt  Use = "decrypt"  // SM2: content keys of parcels
	UseToken    Use = "token"    // HMAC-SM3: person tokens
	UseData     Use = "data"     // SM4-GCM: identities encrypted at rest, one key for each month
	UseEvidence Use = "evidence" // HMAC-SM3: salts of Merkle leaves
)

// KeyRing stores secret keys by ID and performs operations with them. It never returns a secret key. A hardware module
// can implement the same interface, as crypto/hsm does for keys in another process. A KeyRing is safe for concurrent
// use. All methods return ErrNoKey if the ID is unknown or the key has a different use. They return ErrAway if the keys
// are in a key module that does not respond.
type KeyRing interface {
	// Current returns the ID of the newest key for a use.
	Current(use Use) (id string, err error)
	// Public returns the public key of a signing or decryption key.
	Public(id string) (Public, error)
	// Sign signs with a key of UseSign.
	Sign(id string, message []byte) ([]byte, error)
	// Unwrap decrypts a wrapped secret with a key of UseDecrypt, or returns ErrOpen.
	Unwrap(id string, wrapped []byte) ([]byte, error)
	// MAC returns HMAC-SM3 with a key of UseToken or UseEvidence over the concatenation of parts.
	MAC(id string, parts ...[]byte) ([HashSize]byte, error)
	// Seal encrypts and Open decrypts with a key of UseData. Seal generates the nonce and puts it before the ciphertext.
	Seal(id string, plaintext, additional []byte) ([]byte, error)
	Open(id string, sealed, additional []byte) ([]byte, error)
}

// Order records, for the journal, who ordered a key to be destroyed and why. Both fields are text of 1 to OrderMax
// bytes without control characters.
type Order struct{ Who, Reason string }

// OrderMax is the maximum size of each field of an Order, in bytes.
const OrderMax = 200

// Valid reports whether both fields are set and within their limits.
func (o Order) Valid() bool { return isOrderText(o.Who) && isOrderText(o.Reason) }

func isOrderText(text string) bool {
	if text == "" || len(text) > OrderMax || !utf8.ValidString(text) {
		return false
	}
	return !strings.ContainsFunc(text, unicode.IsControl)
}

// KeyKeeper is a KeyRing that can also generate and destroy keys, which a node needs for key rotation. It records every
// change in its own journal. It is safe for concurrent use.
type KeyKeeper interface {
	KeyRing
	// Generate creates a key, makes it the current key for its use, and returns its ID. Additional errors: ErrUse,
	// ErrFull, ErrAccess.
	Generate(use Use) (string, error)
	// Monthly returns the data key for the month of t (China Standard Time), and creates it if it does not exist. The
	// errors are those of Generate.
	Monthly(t time.Time) (string, error)
	// IDs returns the IDs of the keys for a use, newest first. An empty list is not an error.
	IDs(use Use) ([]string, error)
	// Destroy removes a key permanently. Data that was encrypted with it can no longer be decrypted, and restoring a
	// backup does not bring the key back into this ring. Additional errors: ErrOrder, ErrFull, ErrAccess.
	Destroy(id string, order Order) error
	// Reload picks up the changes that another process made to the same keys.
	Reload() error
}
