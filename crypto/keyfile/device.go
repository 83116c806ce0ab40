package keyfile

// This file has the keys that need a cryptographic device. In place of the secret, their files contain a record that
// is useless without the device. Backups, copies and the journal therefore treat them like all other keys.
//
//	record = place 1 | length 1, public key | reference
//
// For PlaceProtected, the reference is a fingerprint of the secret, followed by the encrypted secret.

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/cryptobyte"

	"gongji/crypto"
	"gongji/internal/bilingual"
)

// Place says where a key is used, and what protects it.
type Place byte

// The places. Their numbers are stored, and never reused.
const (
	PlaceFile      Place = iota // used in software, and encrypted only with the folder's key-encryption key
	PlaceProtected              // used in software, and also encrypted by the device
	PlaceDevice                 // used inside the device
)

// ErrNoDevice means that a ring with device keys was opened without its device. It wraps crypto.ErrAway.
var ErrNoDevice = bilingual.Errorf(
	"these keys need their cryptographic device: use them through the socket of gateway-sdf%.0w",
	"这些密钥依赖密码设备：请通过 gateway-sdf 的套接字使用%.0w", crypto.ErrAway)

// Device is a cryptographic device. It is safe for concurrent use. Its methods and those of its keys return
// crypto.ErrAway while it is unavailable.
type Device interface {
	// String names the device for people.
	String() string
	// NewKey returns the reference of a new key, and the public key of a pair. It skips pairs for which isUsed is true.
	// It returns crypto.ErrUse if keys of that use must stay in software.
	NewKey(use crypto.Use, isUsed func(crypto.Public) bool) (crypto.Public, []byte, error)
	// LoadKey checks that the device has the key that NewKey has returned, or returns crypto.ErrKey.
	LoadKey(use crypto.Use, public crypto.Public, reference []byte) (DeviceKey, error)
	// Protect encrypts a secret. Reveal needs the same label, and returns crypto.ErrKey on another device.
	Protect(secret, label []byte) ([]byte, error)
	Reveal(protected, label []byte) ([]byte, error)
	// Verify returns nil, crypto.ErrSignature or crypto.ErrAway.
	Verify(public crypto.Public, message, sig []byte) error
	// Health returns nil if the device and the loaded keys work. It does not wait for the device.
	Health() error
}

// DeviceKey is a key inside a Device. A ring calls only the methods that fit the key's use.
type DeviceKey interface {
	Sign(message []byte) ([]byte, error)
	Unwrap(wrapped []byte) ([]byte, error)
	Seal(plaintext, additional []byte) ([]byte, error)
	Open(sealed, additional []byte) ([]byte, error)
	// Release is called when the ring no longer has the key.
	Release()
}

// WithDevice makes every new key a device key. The existing keys keep working.
func WithDevice(d Device) Option { return func(r *Ring) { r.device = d } }

// Device returns the ring's device, or nil.
func (r *Ring) Device() Device { return r.device }

// Health returns nil if all keys can be used. Otherwise, its error wraps crypto.ErrAway.
func (r *Ring) Health() error {
	if r.device != nil {
		return r.device.Health()
	}
	if r.table.Load().needsDevice {
		return ErrNoDevice
	}
	return nil
}

// sampleLabel is the label of no key, so MatchDevice says nothing about a protected one.
const sampleLabel = "gongji device sample v1"

// SampleDevice returns a value for MatchDevice. It is not secret.
func (r *Ring) SampleDevice() ([]byte, error) {
	if r.device == nil {
		return nil, ErrNoDevice
	}
	return r.device.Protect([]byte(sampleLabel), []byte(sampleLabel))
}

// MatchDevice returns crypto.ErrKey if this ring's device lacks the key-encryption key of the sampled one.
func (r *Ring) MatchDevice(sample []byte) error {
	if r.device == nil {
		return ErrNoDevice
	}
	_, err := r.device.Reveal(sample, []byte(sampleLabel))
	return err
}

type record struct {
	place     Place
	public    crypto.Public
	reference []byte
}

func (d record) encode() []byte {
	return slices.Concat([]byte{byte(d.place), byte(len(d.public))}, d.public, d.reference)
}

func isPair(use crypto.Use) bool { return use == crypto.UseSign || use == crypto.UseDecrypt }

func decodeRecord(use crypto.Use, stored []byte) (record, error) {
	var place uint8
	var public cryptobyte.String
	rest := cryptobyte.String(stored)
	if !rest.ReadUint8(&place) || !rest.ReadUint8LengthPrefixed(&public) ||
		isPair(use) != (len(public) == crypto.PublicSize) {
		return record{}, ErrFormat
	}
	d := record{place: Place(place), public: append(crypto.Public(nil), public...), reference: rest}
	if d.place == PlaceProtected && len(rest) > idRandom ||
		d.place == PlaceDevice && (isPair(use) || use == crypto.UseData) {
		return d, nil
	}
	return record{}, ErrFormat
}

func (r *Ring) fingerprint(of []byte) []byte {
	sum := r.suite.Sum([]byte("gongji key fingerprint v1"), of)
	return sum[:idRandom]
}

// identify returns the same bytes for all stored forms of one key.
func (r *Ring) identify(h header, stored []byte) []byte {
	if h.isRecord {
		if d, err := decodeRecord(h.use, stored); err == nil && d.place == PlaceProtected {
			return d.reference[:idRandom]
		}
	}
	return r.fingerprint(stored)
}

// loadKey makes a key from the content of its file, which it keeps.
func (r *Ring) loadKey(h header, stored []byte) (*key, error) {
	if !h.isRecord {
		return newKey(r.suite, h, stored, r.random)
	}
	d, err := decodeRecord(h.use, stored)
	k := &key{id: h.id, use: h.use, sequence: h.sequence, created: h.created, public: d.public}
	switch {
	case err != nil, r.device == nil:
	case d.place == PlaceDevice:
		k.inside, err = r.device.LoadKey(h.use, d.public, d.reference)
	default:
		var secret []byte
		if secret, err = r.device.Reveal(d.reference[idRandom:], k.label()); err == nil {
			k, err = newKey(r.suite, h, secret, r.random)
		}
	}
	if err != nil {
		return nil, err
	}
	k.place, k.record = d.place, stored
	return k, nil
}

func (k *key) label() []byte { return []byte(string(k.use) + " " + k.id) }

// storedForm returns the header and the content of a key's file. The caller sets the derivation.
func (k *key) storedForm() (header, []byte) {
	h := header{use: k.use, sequence: k.sequence, created: k.created, id: k.id, isRecord: k.record != nil}
	if h.isRecord {
		return h, k.record
	}
	return h, k.secret
}

// protectedForm is like storedForm, but the content needs the ring's device if there is one.
func (r *Ring) protectedForm(k *key) (header, []byte, error) {
	h, stored := k.storedForm()
	if h.isRecord || r.device == nil {
		return h, stored, nil
	}
	h.isRecord = true
	protected, err := r.device.Protect(stored, k.label())
	return h, record{PlaceProtected, k.public, slices.Concat(r.fingerprint(stored), protected)}.encode(), err
}

// addProtected adds a new software key, which the device encrypts.
func (r *Ring) addProtected(act Act, h header, secret []byte) (string, error) {
	k, err := newKey(r.suite, h, secret, r.random)
	if err != nil {
		return "", err
	}
	defer k.wipeSecret()
	h, stored, err := r.protectedForm(k)
	if err != nil {
		return "", err
	}
	return r.recordKey(act, h, stored)
}

// HasUsed reports whether a key pair of the device has ever been in this ring. The ID of such a key ends in its
// fingerprint, so this is still known after its destruction.
func (r *Ring) HasUsed(public crypto.Public) bool {
	t, tail := r.table.Load(), hex.EncodeToString(r.fingerprint(public))
	ids := slices.AppendSeq(slices.Collect(maps.Keys(t.keys)), maps.Keys(t.destroyed))
	return slices.ContainsFunc(ids, func(id string) bool { return strings.HasSuffix(id, tail) })
}

// generateInside returns ErrUse for a key that must stay in software.
func (r *Ring) generateInside(use crypto.Use, month time.Time) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dir != nil { // Another process may have taken a key pair.
		if err := r.refreshTable(false); err != nil {
			return "", err
		}
	}
	public, reference, err := r.device.NewKey(use, r.HasUsed)
	if err != nil {
		return "", err
	}
	tail := r.fingerprint(reference)
	if isPair(use) {
		tail = r.fingerprint(public)
	}
	h := r.newHeader(use, month, tail)
	h.isRecord = true
	stored := record{PlaceDevice, public, reference}.encode()
	if err = r.runAct(ActGenerate, h.id, r.order, func() error { return r.insertKey(h, stored) }); err != nil {
		return "", err
	}
	return h.id, nil
}

// ProtectFiles has the device encrypt the files of all keys of PlaceFile, and returns their IDs. It may be repeated
// after a failure. Open rings keep working, and report the new places when they are opened again.
func (r *Ring) ProtectFiles() ([]string, error) {
	if r.device == nil || r.dir == nil {
		return nil, ErrNoDevice
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var ids []string
	err := r.runAct(ActRewrap, "", r.order, func() error {
		keys := r.table.Load().keys
		for _, id := range slices.Sorted(maps.Keys(keys)) {
			if keys[id].place != PlaceFile {
				continue
			}
			if err := r.protectFile(keys[id]); err != nil {
				return fmt.Errorf("%s: %w", id, err)
			}
			ids = append(ids, id)
		}
		return nil
	})
	return ids, err
}

func (r *Ring) protectFile(k *key) error {
	h, stored, err := r.protectedForm(k)
	if err != nil {
		return err
	}
	back, err := r.loadKey(h, bytes.Clone(stored)) // This replaces the only copy, so it must open.
	if err != nil {
		return err
	}
	back.wipeSecret()
	h.derivation = r.table.Load().nextDerivation
	raw, err := wrapSecret(r.suite, r.kek, h, stored, r.random)
	if err != nil {
		return err
	}
	return r.dir.writeFile(k.id+suffix, raw)
}

// keepUsable leaves out the keys that this ring could store but not use, and returns the first reason.
func (r *Ring) keepUsable(keys []backupKey) ([]backupKey, error) {
	var usable []backupKey
	var first error
	for _, b := range keys {
		k, err := r.loadKey(b.header, bytes.Clone(b.secret))
		if err == nil {
			err = r.checkUsable(k)
			k.wipeSecret()
		}
		if err == nil {
			usable = append(usable, b)
		} else if first == nil {
			first = fmt.Errorf("%s: %w", b.header.id, err)
		}
		if r.device != nil && errors.Is(err, crypto.ErrAway) { // Each further key could take the whole timeout.
			break
		}
	}
	return usable, first
}

func (r *Ring) checkUsable(k *key) error {
	if k.place != PlaceFile && r.device == nil {
		return ErrNoDevice
	}
	return nil
}
