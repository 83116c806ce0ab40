package sdf

import (
	"testing"
)

// TestSpareAddsOneAttempt: all pairs get another PIN, and the device ends a session after a wrong one. The documented
// limit is two attempts for the spare, which is tried first, and one for the pair in use.
func TestSpareAddsOneAttempt(t *testing.T) {
	t.Parallel()
	const inUse, unused, denied = 1, 2, 1
	g, wrong := startGuard(newPINConfig(t)), map[uint32]int{}
	_, _ = tryLogin(g, inUse, 0, false)
	_, _ = tryLogin(g, unused, 0, false)
	for _, index := range []uint32{unused, unused, unused, inUse, inUse, inUse} {
		var code uint32
		lib := &library{accessRight: func(uintptr, uint32, []byte, uint32) uint32 {
			wrong[index]++
			code = denied
			return code
		}}
		_ = g.login(&session{lib: lib, conf: g.conf, rights: map[uint32]bool{}}, index, index == inUse,
			func(*session) error { return checkCode("ExportSignPublicKey_ECC", code) })
	}
	if wrong[unused] > 2 || wrong[inUse] > 1 {
		t.Errorf("the spare has seen %d wrong PINs, and the pair in use %d", wrong[unused], wrong[inUse])
	}
}

// TestUnansweredPINIsNotTriedAtEveryStart: the device delays its response to a wrong PIN until the module has timed
// out and exited. The service manager then starts the module again.
func TestUnansweredPINIsNotTriedAtEveryStart(t *testing.T) {
	t.Parallel()
	c, wrong := newPINConfig(t), 0
	for range 6 {
		seen, ended := make(chan struct{}), make(chan struct{})
		lib := &library{accessRight: func(uintptr, uint32, []byte, uint32) uint32 {
			close(seen)
			<-t.Context().Done()
			return 1
		}}
		t.Cleanup(func() { <-ended })
		go func() {
			defer close(ended)
			s := &session{lib: lib, conf: c, rights: map[uint32]bool{}}
			_ = startGuard(c).login(s, 1, false, func(*session) error { return nil })
		}()
		select {
		case <-seen:
			wrong++
		case <-ended:
		}
	}
	if wrong > 2 {
		t.Errorf("the device has seen %d wrong PINs in 6 starts", wrong)
	}
}
