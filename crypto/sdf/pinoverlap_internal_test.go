package sdf

import (
	"os"
	"testing"
	"time"
)

// TestRejectionStopsALoginThatIsWaiting: a check has its PIN rejected while the module waits for a public key.
func TestRejectionStopsALoginThatIsWaiting(t *testing.T) {
	t.Parallel()
	const denied = 1
	c := newPINConfig(t)
	lib := &library{accessRight: func(uintptr, uint32, []byte, uint32) uint32 {
		t.Error("the device has seen the PIN after its rejection was recorded")
		return denied
	}}
	_ = startGuard(c).login(&session{lib: lib, conf: c, rights: map[uint32]bool{}}, 1, false, func(*session) error {
		_, _ = tryLogin(startGuard(c), 1, denied, false)
		return nil
	})
}

// TestOutageAtANewPairLeavesASecondAttempt: the connection ends once during adopt, with a PIN that has just worked.
func TestOutageAtANewPairLeavesASecondAttempt(t *testing.T) {
	t.Parallel()
	const inUse, unused = 1, 2
	c := newPINConfig(t)
	adopt, again := startGuard(c), startGuard(c)
	_, _ = tryLogin(adopt, inUse, 0, false)
	_, _ = tryLogin(adopt, unused, codeLost, true)
	_, _ = tryLogin(again, inUse, 0, false)
	if _, err := tryLogin(again, unused, 0, false); err != nil {
		t.Errorf("the correct PIN is blocked: %v", err)
	}
}

// TestRewrittenPINHasItsOwnSecondAttempt: pin_file is written after an outage, and passes a check before another one.
func TestRewrittenPINHasItsOwnSecondAttempt(t *testing.T) {
	t.Parallel()
	c := newPINConfig(t)
	module := startGuard(c)
	_, _ = tryLogin(module, 1, 0, false)
	_, _ = tryLogin(module, 1, codeLost, true)
	if err := os.Chtimes(c.PINFile, time.Time{}, time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	if _, err := tryLogin(startGuard(c), 1, 0, false); err != nil {
		t.Fatal(err)
	}
	_, _ = tryLogin(module, 1, codeLost, true)
	if _, err := tryLogin(startGuard(c), 1, 0, false); err != nil {
		t.Errorf("the correct PIN is blocked even after a restart: %v", err)
	}
}
