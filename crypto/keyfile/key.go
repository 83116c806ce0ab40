package keyfile

// This file works with one key, and overwrites its secret after the last use.

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm"
)

// key is one key of a ring, ready to work with.
type key struct {
	sm.Redacted
	id       string
	use      crypto.Use
	sequence uint32
	created  time.Time
	private  crypto.Private // of UseSign and UseDecrypt
	subkeys  *subkeys       // of UseData
	public   crypto.Public
	place    Place
	record   []byte    // nil for PlaceFile
	inside   DeviceKey // for PlaceDevice, in place of private and subkeys

	useLock sync.RWMutex // read-locked while the key is used, locked while it is wiped
	wiped   bool
	secret  []byte
}

// wiper is a private key of an engine that can overwrite its secret.
type wiper interface{ Wipe() }

// wipeSecret overwrites the secret once no call uses the key any more. The copies that the engines have made (round
// keys, states of hashes) are left to the garbage collector.
func (k *key) wipeSecret() {
	k.useLock.Lock()
	defer k.useLock.Unlock()
	k.wiped = true
	clear(k.secret)
	if w, ok := k.private.(wiper); ok {
		w.Wipe()
	}
	if k.subkeys != nil {
		k.subkeys.forgetAll()
	}
	if k.inside != nil {
		k.inside.Release()
	}
	k.private, k.subkeys, k.inside = nil, nil, nil
}

// startUse keeps the key from being wiped until its use ends, or returns false if it is wiped already.
func (k *key) startUse() bool {
	k.useLock.RLock()
	if k.wiped {
		k.useLock.RUnlock()
		return false
	}
	return true
}

func (k *key) endUse() { k.useLock.RUnlock() }

func newKey(suite crypto.Suite, h header, secret []byte, random io.Reader) (*key, error) {
	if len(secret) != secretSize(h.use) || len(secret) == 0 {
		return nil, crypto.ErrKey
	}
	k := &key{id: h.id, use: h.use, sequence: h.sequence, created: h.created, secret: secret}
	var err error
	switch h.use {
	case crypto.UseSign, crypto.UseDecrypt:
		if k.private, err = suite.Private(secret); err == nil {
			k.public = k.private.Public()
		}
	case crypto.UseToken, crypto.UseEvidence:
	case crypto.UseData:
		k.subkeys, err = newSubkeys(suite, secret, random)
	}
	if err != nil {
		return nil, err
	}
	return k, nil
}

// Sealed values: version ‖ subkey salt ‖ nonce ‖ ciphertext ‖ tag.
const (
	sealVersion = 1
	subkeySalt  = 12
	sealHeader  = 1 + subkeySalt + crypto.NonceSize
	// Overhead is how much longer a sealed value is than its plaintext, in bytes.
	Overhead = sealHeader + crypto.TagSize
	// subkeySealsMax is how many values one subkey seals: nonces are random, and at 2^31 of them under one key the chance
	// that two are equal is still below 2^-34. A month at full load would pass 2^32.
	subkeySealsMax = 1 << 31
	// subkeysMax bounds the cached subkeys of other processes, for each data key. Deriving one again costs two
	// microseconds.
	subkeysMax  = 256
	subkeyLabel = "gongji data box v1"
)

// subkeys seals and opens values under a data key. Each process seals with subkeys of its own, which are derived from
// the data key: nodes that share a data key never share a subkey, so the bound on nonces holds for a subkey and not for
// the month.
type subkeys struct {
	suite   crypto.Suite
	secret  []byte
	random  io.Reader
	current atomic.Pointer[subkey]

	mu    sync.RWMutex
	known map[[subkeySalt]byte]crypto.AEAD
}

type subkey struct {
	salt  [subkeySalt]byte
	aead  crypto.AEAD
	count atomic.Uint64
}

func newSubkeys(suite crypto.Suite, secret []byte, random io.Reader) (*subkeys, error) {
	b := &subkeys{suite: suite, secret: secret, random: random, known: make(map[[subkeySalt]byte]crypto.AEAD)}
	first, err := b.newSubkey()
	if err != nil {
		return nil, err
	}
	b.current.Store(first)
	return b, nil
}

func (b *subkeys) newSubkey() (*subkey, error) {
	next := &subkey{}
	if _, err := io.ReadFull(b.random, next.salt[:]); err != nil {
		return nil, wrapError(err)
	}
	var err error
	next.aead, err = b.deriveAEAD(next.salt)
	return next, err
}

func (b *subkeys) deriveAEAD(salt [subkeySalt]byte) (crypto.AEAD, error) {
	derived := b.suite.MAC(b.secret, []byte(subkeyLabel), salt[:])
	return b.suite.AEAD(derived[:crypto.KeySize])
}

// currentSubkey returns a subkey that may seal one more value.
func (b *subkeys) currentSubkey() (*subkey, error) {
	for {
		at := b.current.Load()
		if at.count.Add(1) <= subkeySealsMax {
			return at, nil
		}
		next, err := b.newSubkey()
		if err != nil {
			return nil, err
		}
		b.current.CompareAndSwap(at, next) // else another goroutine was first
	}
}

func (b *subkeys) seal(plaintext, additional []byte) ([]byte, error) {
	at, err := b.currentSubkey()
	if err != nil {
		return nil, err
	}
	out := make([]byte, sealHeader, len(plaintext)+Overhead)
	out[0] = sealVersion
	copy(out[1:], at.salt[:])
	nonce := out[1+subkeySalt : sealHeader]
	if _, err = io.ReadFull(b.random, nonce); err != nil {
		return nil, wrapError(err)
	}
	return at.aead.Seal(out, nonce, plaintext, additional), nil
}

func (b *subkeys) open(sealed, additional []byte) ([]byte, error) {
	if len(sealed) < Overhead || sealed[0] != sealVersion {
		return nil, crypto.ErrOpen
	}
	salt := [subkeySalt]byte(sealed[1 : 1+subkeySalt])
	aead, known := b.findAEAD(salt)
	if !known {
		derived, err := b.deriveAEAD(salt)
		if err != nil {
			return nil, crypto.ErrOpen
		}
		aead = derived
	}
	opened, err := aead.Open(nil, sealed[1+subkeySalt:sealHeader], sealed[sealHeader:], additional)
	if err != nil {
		return nil, crypto.ErrOpen
	}
	if !known {
		b.cacheAEAD(salt, aead) // only after a genuine value: forged ones must not push others out
	}
	return opened, nil
}

func (b *subkeys) forgetAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.known)
}

func (b *subkeys) findAEAD(salt [subkeySalt]byte) (crypto.AEAD, bool) {
	at := b.current.Load()
	if at.salt == salt {
		return at.aead, true
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	aead, ok := b.known[salt]
	return aead, ok
}

func (b *subkeys) cacheAEAD(salt [subkeySalt]byte, aead crypto.AEAD) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.known) >= subkeysMax {
		for old := range b.known {
			delete(b.known, old)
			break
		}
	}
	b.known[salt] = aead
}
