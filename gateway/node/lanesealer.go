package node

// This file seals and opens the parcels of one peer with one SM2 operation for many of them (docs/adr/0020). Wrapping
// and unwrapping a key for each parcel is half of all work with SM2, and half of the calls to a hardware module.

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/federation"
)

// The form of a secret that several parcels share. The receiver tells a secret from a content key by its length.
const (
	laneSecretSize = 2 * crypto.KeySize
	laneSaltSize   = 16
	laneKeyContext = "gongji-lane-key-v1\x00"
)

// laneSecretLife is how long a secret is kept, and so how much of a lane it can give away.
const laneSecretLife = 10 * time.Second

// laneSealer is the federation.Sealer for the two lanes with one peer. Safe for concurrent use.
type laneSealer struct {
	*sealer

	sent, received laneSecret
}

var _ federation.Sealer = (*laneSealer)(nil)

func (s *sealer) newLaneSealer() federation.Sealer { return &laneSealer{sealer: s} }

// Verify also applies keys.verify_in_module. The plain sealer does not, so that stored evidence, directories and
// backups can be checked without the device.
func (l *laneSealer) Verify(public, message, signature []byte) error {
	if err := l.sealer.Verify(public, message, signature); err != nil {
		return err
	}
	if err := l.confirm(public, message, signature); err != nil {
		return fmt.Errorf("%w: %w", federation.ErrKeysUnavailable, err)
	}
	return nil
}

// laneSecret is the secret that a lane has at present.
type laneSecret struct {
	mu      sync.Mutex
	secret  []byte // nil: there is none
	wrapped []byte
	key     string // for which it is wrapped: the peer's public key, or the id of this region's
}

// keepSecret replaces the secret by a copy of another, which is overwritten when its life is over.
func (l *laneSecret) keepSecret(secret, wrapped []byte, key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := bytes.Clone(secret)
	clear(l.secret)
	l.secret, l.wrapped, l.key = kept, bytes.Clone(wrapped), key
	time.AfterFunc(laneSecretLife, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if clear(kept); l.secret != nil && &l.secret[0] == &kept[0] {
			l.secret = nil
		}
	})
}

// findSecret returns a copy of the secret and its wrapped form, if there is one for a key.
//
//nolint:nonamedreturns // names tell the two apart
func (l *laneSecret) findSecret(key string) (secret, wrapped []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.secret == nil || l.key != key {
		return nil, nil
	}
	return bytes.Clone(l.secret), l.wrapped
}

// deriveKey makes the content key of one parcel.
func (l *laneSealer) deriveKey(secret, salt []byte) []byte {
	sum := l.suite.MAC(secret, []byte(laneKeyContext), salt)
	return sum[:crypto.KeySize]
}

// Seal encrypts under a key that a random salt, which stands in front, derives from the lane's secret.
func (l *laneSealer) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	secret, wrapped := l.sent.findSecret(string(public))
	if secret == nil {
		var err error
		if secret, wrapped, err = l.wrapNewSecret(public, laneSecretSize); err != nil {
			return nil, nil, err
		}
		l.sent.keepSecret(secret, wrapped, string(public))
	}
	defer clear(secret)
	salt := make([]byte, laneSaltSize, laneSaltSize+len(content)+crypto.TagSize)
	l.random(salt)
	sealed, err := l.sealOnce(salt, l.deriveKey(secret, salt), content, additional)
	return slices.Clone(wrapped), sealed, err
}

// Open reverses Seal, and that of a sealer without lanes.
func (l *laneSealer) Open(keyID string, wrapped, sealed, additional []byte) ([]byte, error) {
	secret, known := l.received.findSecret(keyID)
	fresh := secret == nil || !bytes.Equal(known, wrapped)
	if fresh {
		clear(secret)
		var err error
		if secret, err = l.unwrapSecret(keyID, wrapped); err != nil {
			return nil, err
		}
	}
	defer clear(secret)
	if len(secret) != laneSecretSize || len(sealed) < laneSaltSize {
		return l.openOnce(secret, sealed, additional)
	}
	content, err := l.openOnce(l.deriveKey(secret, sealed[:laneSaltSize]), sealed[laneSaltSize:], additional)
	if err == nil && fresh {
		l.received.keepSecret(secret, wrapped, keyID)
	}
	return content, err
}
