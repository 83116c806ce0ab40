package cryptotest

// This file has a cryptographic device in memory, for tests that must run without a C compiler.

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
)

// Device is a keyfile.Device that derives all of its keys from its name.
type Device struct {
	suite crypto.Suite
	name  string
	away  atomic.Bool
	delay atomic.Int64
}

// NewDevice returns a device with unlimited spare key pairs. Devices with the same name have the same keys.
func NewDevice(suite crypto.Suite, name string) *Device { return &Device{suite: suite, name: name} }

// String implements keyfile.Device.
func (d *Device) String() string { return d.name }

// SetAway starts or ends an outage.
func (d *Device) SetAway(away bool) { d.away.Store(away) }

// SetDelay sets the duration of each call.
func (d *Device) SetDelay(delay time.Duration) { d.delay.Store(int64(delay)) }

// Health implements keyfile.Device.
func (d *Device) Health() error {
	if d.away.Load() {
		return fmt.Errorf("%w: the cryptographic device %s is unavailable", crypto.ErrAway, d.name)
	}
	return nil
}

func (d *Device) call() error {
	if delay := time.Duration(d.delay.Load()); delay > 0 {
		<-time.After(delay) // This is the simulated duration of a call.
	}
	return d.Health()
}

func (d *Device) derive(reference []byte) *deviceKey {
	secret := d.suite.MAC([]byte(d.name), reference)
	secret[0] &= 0x7f // so that both calls succeed
	private, _ := d.suite.Private(secret[:])
	aead, _ := d.suite.AEAD(secret[:crypto.KeySize])
	return &deviceKey{d, private, aead}
}

func (d *Device) mark() []byte {
	sum := d.suite.Sum([]byte(d.name))
	return sum[:8]
}

// NewKey implements keyfile.Device.
func (d *Device) NewKey(use crypto.Use, _ func(crypto.Public) bool) (crypto.Public, []byte, error) {
	reference := append(d.mark(), rand.Text()...)
	switch use {
	case crypto.UseSign, crypto.UseDecrypt:
		return d.derive(reference).private.Public(), reference, d.call()
	case crypto.UseData:
		return nil, reference, d.call()
	}
	return nil, nil, crypto.ErrUse
}

func (d *Device) refuseKey() error {
	return fmt.Errorf("%w: the cryptographic device %s has other keys", crypto.ErrKey, d.name)
}

// LoadKey implements keyfile.Device.
func (d *Device) LoadKey(_ crypto.Use, _ crypto.Public, reference []byte) (keyfile.DeviceKey, error) {
	if err := d.call(); err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(reference, d.mark()) {
		return nil, d.refuseKey()
	}
	return d.derive(reference), nil
}

// Protect implements keyfile.Device.
func (d *Device) Protect(secret, label []byte) ([]byte, error) {
	return d.derive(nil).Seal(secret, label)
}

// Reveal implements keyfile.Device.
func (d *Device) Reveal(protected, label []byte) ([]byte, error) {
	secret, err := d.derive(nil).Open(protected, label)
	if errors.Is(err, crypto.ErrOpen) {
		return nil, d.refuseKey()
	}
	return secret, err
}

// Verify implements keyfile.Device.
func (d *Device) Verify(public crypto.Public, message, sig []byte) error {
	if err := d.call(); err != nil {
		return err
	}
	verifier, err := d.suite.Verifier(public)
	if err != nil {
		return crypto.ErrSignature
	}
	return verifier.Verify(message, sig)
}

type deviceKey struct {
	device  *Device
	private crypto.Private
	aead    crypto.AEAD
}

func (k *deviceKey) Release() {}

func (k *deviceKey) Sign(message []byte) ([]byte, error) {
	if err := k.device.call(); err != nil {
		return nil, err
	}
	return k.private.Sign(message)
}

func (k *deviceKey) Unwrap(wrapped []byte) ([]byte, error) {
	if err := k.device.call(); err != nil {
		return nil, err
	}
	return k.private.Unwrap(wrapped)
}

func (k *deviceKey) Seal(plaintext, additional []byte) ([]byte, error) {
	if err := k.device.call(); err != nil {
		return nil, err
	}
	nonce := []byte(rand.Text()[:crypto.NonceSize])
	return k.aead.Seal(bytes.Clone(nonce), nonce, plaintext, additional), nil
}

func (k *deviceKey) Open(sealed, additional []byte) ([]byte, error) {
	if err := k.device.call(); err != nil {
		return nil, err
	}
	if len(sealed) < crypto.NonceSize {
		return nil, crypto.ErrOpen
	}
	return k.aead.Open(nil, sealed[:crypto.NonceSize], sealed[crypto.NonceSize:], additional)
}
