package keycmd

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
)

// partialDevice lacks the keys of one use.
type partialDevice struct {
	*cryptotest.Device

	lost crypto.Use
}

func (d partialDevice) LoadKey(use crypto.Use, public crypto.Public, reference []byte) (keyfile.DeviceKey, error) {
	if use == d.lost {
		return nil, crypto.ErrKey
	}
	return d.Device.LoadKey(use, public, reference)
}

type deviceModule struct{ *keyfile.Ring }

func (deviceModule) HasDevice() bool { return true }

func newModuleWithout(lost crypto.Use) deviceModule {
	device := partialDevice{cryptotest.NewDevice(emm.New(), "a"), lost}
	return deviceModule{keyfile.NewMemory(emm.New(), keyfile.WithDevice(device))}
}

// TestStoreKeysInAPartialDevice: only an approved restore continues without a key, and only without a pair.
func TestStoreKeysInAPartialDevice(t *testing.T) {
	t.Parallel()
	ring := newModuleWithout("")
	ungenerated := GenerateMissing(ring)
	old, unknown := ring.Current(crypto.UseSign)
	if err := errors.Join(ungenerated, unknown); err != nil {
		t.Fatal(err)
	}
	marked := newModuleWithout("")
	_, ungenerated = ring.Generate(crypto.UseSign)
	keys, uncopied := kit.CopyKeys(ring)
	_, unstored := marked.CopyIn(keys.Copied, keys.Secret)
	if err := errors.Join(ungenerated, uncopied, unstored, marked.Destroy(old, OrderFor("test"))); err != nil {
		t.Fatal(err)
	}
	incomplete := &setup.Restore{Incomplete: true}
	for i, test := range []struct {
		ring    deviceModule
		restore *setup.Restore
		want    string
	}{
		{newModuleWithout(crypto.UseSign), incomplete, "<nil>"},
		{newModuleWithout(crypto.UseDecrypt), incomplete, "<nil>"},
		{newModuleWithout(crypto.UseSign), &setup.Restore{}, "--incomplete"},
		{newModuleWithout(crypto.UseSign), nil, "own backup"},
		{newModuleWithout(crypto.UseData), incomplete, "own backup"},
		{marked, incomplete, old + " as destroyed"},
	} {
		for range 2 {
			err := StoreKeys(&cli.Program{Environment: cli.Environment{Stderr: io.Discard}}, test.ring,
				&setup.Release{Kit: kit.Kit{Keys: keys}, Restore: test.restore})
			if !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("case %d: got %v, want %q", i, err, test.want)
			}
		}
	}
}

// TestImportIntoDeviceFolder: a delivered key must not become a software key beside device keys.
func TestImportIntoDeviceFolder(t *testing.T) {
	t.Parallel()
	ring, offline := newModuleWithout(""), keyfile.NewMemory(emm.New())
	ungenerated := GenerateMissing(ring)
	keys, uncopied := kit.CopyKeys(ring)
	kek, invalid := keyfile.RawKEK(keys.Secret)
	_, err := offline.RestoreBackup(keys.Copied, kek)
	if err = errors.Join(ungenerated, uncopied, invalid, err); err != nil {
		t.Fatal(err)
	}
	if err = new(certImport).importKey(nil, offline, nil); !strings.Contains(fmt.Sprint(err), "vendor's tool") {
		t.Error(err)
	}
}
