//go:build integration

package sdf_test

import (
	"testing"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sdf/sdftest"
	"gongji/crypto/sm/emm"
)

// copyReader has no keys. It notes a protected key of a copy, and presents the key that protects it as a data key.
type copyReader struct {
	keyfile.Device
	keyfile.DeviceKey

	reference, sealed, label []byte
}

func (r *copyReader) Reveal(protected, label []byte) ([]byte, error) {
	const lengthAt = 16 // of the wrapped key, in a reference
	end := lengthAt + 1 + int(protected[lengthAt])
	r.reference, r.sealed, r.label = protected[:end], protected[end:], label
	return nil, crypto.ErrKey
}

func (r *copyReader) NewKey(crypto.Use, func(crypto.Public) bool) (crypto.Public, []byte, error) {
	return nil, r.reference, nil
}

func (r *copyReader) LoadKey(crypto.Use, crypto.Public, []byte) (keyfile.DeviceKey, error) {
	return r, nil
}

// TestUserCannotReadProtectedKeys: a node's PIN allows the use of a key, but never gives its secret.
func TestUserCannotReadProtectedKeys(t *testing.T) {
	keys, secret := newSite(t, sdftest.Build(t)).serve(0).keys, make([]byte, keyfile.KEKSize)
	token, reader := must(keys.Generate(crypto.UseToken)), &copyReader{}
	outside := keyfile.NewMemory(emm.New(), keyfile.WithDevice(reader))
	expect(t, second(outside.CopyIn(must(keys.CopyOut(secret)), secret)), crypto.ErrKey)
	id := must(outside.Generate(crypto.UseData))
	_, _ = keys.CopyIn(must(outside.CopyOut(secret)), secret) // The module may reject either this call or the next.
	opened, err := keys.Open(id, reader.sealed, reader.label)
	if m := []byte("message"); err == nil && emm.New().MAC(opened, m) == must(keys.MAC(token, m)) {
		t.Error("the module has returned the secret of the token key")
	}
}
