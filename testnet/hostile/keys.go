// Package hostile simulates a malicious member of the testnet's federation that has valid keys. It sends messages about
// other regions' payments, replays parcels, forges senders, invents visits, and floods its peers. Tests and `testnet
// chaos --hostile` use it, and look for each attack in the audit log of the attacked region.
//
// It has four parts: a region's keys, a Kafka client that reads and writes records, an insider that uses a region's
// links, and the fourth member with its list of attacks. play.go runs the list and checks that each attack is rejected.
// The package is based only on docs/protocol.md, and shares no code with the gateway except package federation.
package hostile

import (
	"crypto/rand"
	"errors"
	"path/filepath"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/testnet/topology"
)

// Member signs and encrypts with a region's real keys from the testnet's data folder, as a federation.Sealer. Safe for
// concurrent use.
type Member struct {
	Self      federation.Region
	Directory *federation.Directory
	Key       string // id of the key that signs; empty: the newest one

	ring  *keyfile.Ring
	suite crypto.Suite
}

var _ federation.Sealer = (*Member)(nil)

// Open opens a region's keys and the directory of a data folder. Errors: those of the file system, keys and directory.
func Open(data, code string) (*Member, error) {
	d, err := topology.ReadDirectory(topology.Layout{Dir: data}, hashSM3)
	if err != nil {
		return nil, err
	}
	return OpenWith(data, code, d)
}

// OpenWith is like Open, for a caller that has already read the directory.
func OpenWith(data, code string, d *federation.Directory) (*Member, error) {
	layout := topology.Layout{Dir: data}
	m := &Member{Self: federation.Region(code), Directory: d, suite: emm.New()}
	kek, err := keyfile.ReadKEK(filepath.Join(layout.Region(code), "kek"))
	if err != nil {
		return nil, err
	}
	m.ring, err = keyfile.Open(filepath.Join(layout.Region(code), "keys"), kek, m.suite)
	return m, err
}

// Close closes the key ring.
func (m *Member) Close() error { return m.ring.Close() }

// Hash is SM3.
func (m *Member) Hash(parts ...[]byte) [federation.HashSize]byte { return m.suite.Sum(parts...) }

// MAC is HMAC-SM3, which computes the tags of inbox records.
func (m *Member) MAC(key []byte, parts ...[]byte) [federation.HashSize]byte {
	return m.suite.MAC(key, parts...)
}

// Sign signs with Key, or the region's newest signing key.
func (m *Member) Sign(message []byte) (string, []byte, error) {
	id := m.Key
	if id == "" {
		var err error
		if id, err = m.ring.Current(crypto.UseSign); err != nil {
			return "", nil, err
		}
	}
	signature, err := m.ring.Sign(id, message)
	return id, signature, err
}

// Verify checks a signature.
func (m *Member) Verify(public, message, signature []byte) error {
	v, err := m.suite.Verifier(crypto.Public(public))
	if err != nil {
		return err
	}
	return v.Verify(message, signature)
}

// zeroNonce is the nonce for a content key. It may be constant, since each key encrypts only once.
func zeroNonce() []byte { return make([]byte, crypto.NonceSize) }

// Seal encrypts to a public key.
func (m *Member) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	w, err := m.suite.Wrapper(crypto.Public(public))
	if err != nil {
		return nil, nil, err
	}
	key := make([]byte, crypto.KeySize)
	_, _ = rand.Read(key) // never fails
	wrapped, err := w.Wrap(key)
	if err != nil {
		return nil, nil, err
	}
	aead, err := m.suite.AEAD(key)
	if err != nil {
		return nil, nil, err
	}
	return wrapped, aead.Seal(nil, zeroNonce(), content, additional), nil
}

// Open decrypts what was sealed to this region, in either protocol. It follows docs/adr/0020, not the gateway's code.
func (m *Member) Open(keyID string, wrapped, sealed, additional []byte) ([]byte, error) {
	key, err := m.ring.Unwrap(keyID, wrapped)
	if err != nil {
		return nil, err
	}
	const secretSize, saltSize = 32, 16
	if len(key) == secretSize && len(sealed) >= saltSize {
		derived := m.suite.MAC(key, []byte("gongji-lane-key-v1\x00"), sealed[:saltSize])
		key, sealed = derived[:crypto.KeySize], sealed[saltSize:]
	}
	if len(key) != crypto.KeySize {
		return nil, errors.New("hostile: no content key")
	}
	aead, err := m.suite.AEAD(key)
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, zeroNonce(), sealed, additional)
}
