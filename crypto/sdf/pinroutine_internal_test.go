package sdf

import (
	"errors"
	"sync"
	"testing"
)

const codeLost = 0x1000003

// holdLogin starts a login that waits in the device. The device accepts it when the result is called or the test ends.
func holdLogin(t *testing.T, g *pinGuard, index uint32) func() {
	t.Helper()
	seen, respond, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	lib := &library{accessRight: func(uintptr, uint32, []byte, uint32) uint32 {
		close(seen)
		<-respond
		return 0
	}}
	go func() {
		s := &session{lib: lib, conf: g.conf, rights: map[uint32]bool{}}
		ended <- g.login(s, index, false, func(*session) error { return nil })
	}()
	select {
	case <-seen:
	case err := <-ended:
		t.Fatalf("the login has not reached the device: %v", err)
	}
	finish := sync.OnceFunc(func() {
		close(respond)
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(finish)
	return finish
}

// TestUnansweredSpareLeavesThePINItsSecondAttempt: adopt times out on a new pair and exits. The module's sessions stay
// logged in until a later outage, which interrupts one login.
func TestUnansweredSpareLeavesThePINItsSecondAttempt(t *testing.T) {
	t.Parallel()
	const inUse, unused = 1, 2
	c := newPINConfig(t)
	module, adopt := startGuard(c), startGuard(c)
	_, _ = tryLogin(module, inUse, 0, false)
	_, _ = tryLogin(adopt, inUse, 0, false)
	holdLogin(t, adopt, unused)
	_, _ = tryLogin(module, inUse, codeLost, true)
	if _, err := tryLogin(startGuard(c), inUse, 0, false); err != nil {
		t.Errorf("the correct PIN is blocked even after a restart: %v", err)
	}
}

// TestCheckDoesNotStopARestartWithTheCorrectPIN: after one outage, a check logs in while the module starts again.
func TestCheckDoesNotStopARestartWithTheCorrectPIN(t *testing.T) {
	t.Parallel()
	c := newPINConfig(t)
	module := startGuard(c)
	_, _ = tryLogin(module, 1, 0, false)
	_, _ = tryLogin(module, 1, codeLost, true)
	holdLogin(t, startGuard(c), 1)
	if _, err := tryLogin(startGuard(c), 1, 0, false); errors.Is(err, ErrSetup) {
		t.Errorf("the module is not restarted: %v", err)
	}
}

// TestCheckLeavesThePINItsSecondAttempt: the module loses its session at a login, while that of a check succeeds.
func TestCheckLeavesThePINItsSecondAttempt(t *testing.T) {
	t.Parallel()
	c := newPINConfig(t)
	module := startGuard(c)
	_, _ = tryLogin(module, 1, 0, false)
	finish := holdLogin(t, startGuard(c), 1)
	_, _ = tryLogin(module, 1, codeLost, true)
	finish()
	if _, err := tryLogin(module, 1, 0, false); err != nil {
		t.Errorf("the correct PIN is blocked: %v", err)
	}
}

// TestTypedPINRegainsItsSecondAttempt: an outage interrupts the last login for a pair that is then retired. The device
// accepts the PIN for the next pair before another outage.
func TestTypedPINRegainsItsSecondAttempt(t *testing.T) {
	t.Parallel()
	const retired, inUse = 1, 2
	g := startGuard(&Config{Keys: t.TempDir(), PIN: []byte("the correct PIN")})
	_, _ = tryLogin(g, retired, 0, false)
	_, _ = tryLogin(g, retired, codeLost, true)
	_, _ = tryLogin(g, inUse, 0, false)
	_, _ = tryLogin(g, inUse, codeLost, true)
	if _, err := tryLogin(g, inUse, 0, false); err != nil {
		t.Errorf("the correct PIN is blocked: %v", err)
	}
}

// TestNewPINIsTriedOnce: a PIN that has never worked is not tried again after the device has ended the connection.
func TestNewPINIsTriedOnce(t *testing.T) {
	t.Parallel()
	c := newPINConfig(t)
	_, _ = tryLogin(startGuard(c), 1, codeLost, true)
	if seen, err := tryLogin(startGuard(c), 1, 0, false); seen || !errors.Is(err, ErrSetup) {
		t.Errorf("the PIN is not blocked: %v", err)
	}
}

// TestRestartsShareTheSecondAttempt: the PIN has changed, and the device ends the connection at each attempt.
func TestRestartsShareTheSecondAttempt(t *testing.T) {
	t.Parallel()
	c := newPINConfig(t)
	_, _ = tryLogin(startGuard(c), 1, 0, false)
	for start := range 5 {
		if seen, _ := tryLogin(startGuard(c), 1, codeLost, true); seen != (start < 2) {
			t.Errorf("start %d has tried the PIN: %t", start, seen)
		}
	}
}
