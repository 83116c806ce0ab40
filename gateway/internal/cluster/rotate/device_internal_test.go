package rotate

import (
	"errors"
	"testing"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

// deviceModule is a ring as a node sees it behind gateway-sdf.
type deviceModule struct{ *keyfile.Ring }

func (deviceModule) HasDevice() bool { return true }

// TestDeviceRotatesToNoSoftwareKey: a rotation that was cancelled before the changeover has left a key behind.
func TestDeviceRotatesToNoSoftwareKey(t *testing.T) {
	t.Parallel()
	files, secret := keyfile.NewMemory(emm.New()), make([]byte, keyfile.KEKSize)
	ring := keyfile.NewMemory(emm.New(), keyfile.WithDevice(cryptotest.NewDevice(emm.New(), "a")))
	old, first := files.Generate(crypto.UseData)
	_, second := files.Generate(crypto.UseData)
	copied, out := files.CopyOut(secret)
	_, in := ring.CopyIn(copied, secret)
	if err := errors.Join(first, second, out, in); err != nil {
		t.Fatal(err)
	}
	r := Rotator{Deps: Deps{Ring: deviceModule{ring}}}
	for range 2 { // A retry must not fill the ring.
		id, err := r.chooseKey(crypto.UseData, old, Scheduler)
		if keys := ring.Infos(); err != nil || len(keys) != 3 || keys[0].ID != id || keys[0].Place != keyfile.PlaceDevice {
			t.Fatalf("%s was chosen from %+v: %v", id, keys, err)
		}
	}
}
