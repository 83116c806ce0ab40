package sdf

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestOutageAtTheFirstLoginIsNoWrongPIN: a device that is lost while the module starts needs no person afterwards.
func TestOutageAtTheFirstLoginIsNoWrongPIN(t *testing.T) {
	t.Parallel()
	c := &Config{Keys: t.TempDir(), PINFile: filepath.Join(t.TempDir(), "device-pin")}
	if err := os.WriteFile(c.PINFile, []byte("the correct PIN"), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(fromLoginOn uint32) error {
		var code uint32
		lib := &library{accessRight: func(uintptr, uint32, []byte, uint32) uint32 {
			code = fromLoginOn
			return code
		}}
		g := &pinGuard{conf: c, accepted: map[uint32]string{}, rejected: map[uint32]string{}}
		return g.login(&session{lib: lib, conf: c, rights: map[uint32]bool{}}, 1, false,
			func(*session) error { return checkCode("ExportSignPublicKey_ECC", code) })
	}
	if err := start(0); err != nil {
		t.Fatal(err)
	}
	const lost = 0x1000003
	if err := start(lost); errors.Is(err, ErrSetup) {
		t.Errorf("the module is not restarted: %v", err)
	}
	if err := start(0); err != nil {
		t.Errorf("the device works again: %v", err)
	}
}
