package sdf

import (
	"os"
	"path/filepath"
	"testing"
)

func newPINConfig(t *testing.T) *Config {
	t.Helper()
	c := &Config{Keys: t.TempDir(), PINFile: filepath.Join(t.TempDir(), "device-pin")}
	if err := os.WriteFile(c.PINFile, []byte("the correct PIN"), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

func startGuard(c *Config) *pinGuard {
	return &pinGuard{conf: c, accepted: map[uint32]string{}, rejected: map[uint32]string{}}
}

// tryLogin logs in to a device that responds with code, and reports whether the device has seen the PIN.
func tryLogin(g *pinGuard, index, code uint32, endsSession bool) (bool, error) {
	var seen bool
	lib := &library{accessRight: func(uintptr, uint32, []byte, uint32) uint32 {
		seen = true
		return code
	}}
	err := g.login(&session{lib: lib, conf: g.conf, rights: map[uint32]bool{}}, index, true, func(*session) error {
		if seen && endsSession {
			return checkCode("ExportSignPublicKey_ECC", code)
		}
		return nil
	})
	return seen, err
}

// TestDoubtIsSharedByAllPairs: a device that ends the session after a wrong PIN sees that PIN at most twice.
func TestDoubtIsSharedByAllPairs(t *testing.T) {
	t.Parallel()
	g, wrong := startGuard(newPINConfig(t)), 0
	for _, code := range []uint32{0, 1, 1} {
		for index := range uint32(4) {
			if seen, _ := tryLogin(g, index, code, true); seen && code != 0 {
				wrong++
			}
		}
	}
	if wrong > 2 {
		t.Errorf("the device has seen %d wrong PINs", wrong)
	}
}

// TestSpareWithNewPINStopsNoOtherPair: a check that finds a spare with a changed PIN does not stop the running module.
func TestSpareWithNewPINStopsNoOtherPair(t *testing.T) {
	t.Parallel()
	const inUse, unused = 1, 2
	c := newPINConfig(t)
	module, check := startGuard(c), startGuard(c)
	_, _ = tryLogin(module, inUse, 0, false)
	_, _ = tryLogin(module, unused, 0, false)
	_, _ = tryLogin(check, inUse, 0, false)
	_, _ = tryLogin(check, unused, 1, false)
	if _, err := tryLogin(module, inUse, 0, false); err != nil {
		t.Error(err)
	}
}

// TestDoubtReturnsForAllPairs: two outages interrupt logins, and the device accepts the PIN between them.
func TestDoubtReturnsForAllPairs(t *testing.T) {
	t.Parallel()
	const sign, decrypt, lost = 1, 2, 0x1000003
	g := startGuard(newPINConfig(t))
	_, _ = tryLogin(g, sign, 0, false)
	_, _ = tryLogin(g, decrypt, 0, false)
	_, _ = tryLogin(g, sign, lost, true)
	_, _ = tryLogin(g, sign, 0, false)
	_, _ = tryLogin(g, decrypt, lost, true)
	if _, err := tryLogin(g, sign, 0, false); err != nil {
		t.Error(err)
	}
}
