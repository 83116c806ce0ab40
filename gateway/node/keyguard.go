package node

// This file detects outages of the key module and its device, and keeps them apart from bad input.

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/fsm/vault"
)

// testInput is valid for every operation, and is not a message of any protocol.
const testInput = "gongji-key-test-v1"

// stallAfter is far longer than any call to a working device, and shorter than a query to a peer.
const stallAfter = time.Second

var (
	errWrongResult = fmt.Errorf("%w: it returned a wrong result for valid input", crypto.ErrAway)
	errKeysHang    = fmt.Errorf("%w within %s", crypto.ErrAway, keysHangAfter)
)

// moduleVerifier is the part of hsm.Client that keys.verify_in_module needs.
type moduleVerifier interface {
	Verify(public crypto.Public, message, sig []byte) error
}

// keyGuard is the key ring of the request path. Every failure of the ring itself is crypto.ErrAway. During a known
// outage, calls fail without waiting for the ring. One failed call is not yet an outage, because its input may be the
// cause. checkHealth decides that by repeating the operation with valid input. Safe for concurrent use.
type keyGuard struct {
	crypto.KeyKeeper

	suite    crypto.Suite
	verifier moduleVerifier // nil without keys.verify_in_module

	failed   atomic.Pointer[failedCall] // until its test passes
	outage   atomic.Pointer[error]
	outageAt atomic.Pointer[time.Time] // when an outage was last seen

	canStall  bool                      // The ring is in another process.
	stalled   atomic.Int64              // calls that have been waiting for longer than stallAfter
	troubleAt atomic.Pointer[time.Time] // when a call last failed or ended late
}

type failedCall struct {
	err  error
	test func() error
}

func callGuarded[T any](g *keyGuard, id string, test func(*keyGuard, string) error, call func() (T, error)) (T, error) {
	if g.outage.Load() != nil {
		var none T
		return none, crypto.ErrAway
	}
	if g.canStall {
		defer g.endCall(time.AfterFunc(stallAfter, func() { g.stalled.Add(1) }))
	}
	result, err := call()
	if err = vault.MarkOutage(err); errors.Is(err, crypto.ErrAway) {
		g.troubleAt.Store(new(time.Now()))
		g.failed.CompareAndSwap(nil, &failedCall{err, func() error { return test(g, id) }})
	}
	return result, err
}

// Current implements crypto.KeyRing.
func (g *keyGuard) Current(use crypto.Use) (string, error) {
	id, err := g.KeyKeeper.Current(use)
	return id, vault.MarkOutage(err)
}

// Sign implements crypto.KeyRing.
func (g *keyGuard) Sign(id string, message []byte) ([]byte, error) {
	return callGuarded(g, id, (*keyGuard).testSign, func() ([]byte, error) { return g.KeyKeeper.Sign(id, message) })
}

// Unwrap implements crypto.KeyRing.
func (g *keyGuard) Unwrap(id string, wrapped []byte) ([]byte, error) {
	return callGuarded(g, id, (*keyGuard).testUnwrap, func() ([]byte, error) { return g.KeyKeeper.Unwrap(id, wrapped) })
}

// MAC implements crypto.KeyRing.
func (g *keyGuard) MAC(id string, parts ...[]byte) ([crypto.HashSize]byte, error) {
	return callGuarded(g, id, (*keyGuard).testMAC, func() ([crypto.HashSize]byte, error) {
		return g.KeyKeeper.MAC(id, parts...)
	})
}

// MACs is for vault.MACs.
func (g *keyGuard) MACs(id string, messages [][]byte) ([][crypto.HashSize]byte, error) {
	return callGuarded(g, id, (*keyGuard).testMAC, func() ([][crypto.HashSize]byte, error) {
		return vault.MACs(g.KeyKeeper, id, messages)
	})
}

// Seal implements crypto.KeyRing.
func (g *keyGuard) Seal(id string, plaintext, additional []byte) ([]byte, error) {
	return callGuarded(g, id, (*keyGuard).testSeal, func() ([]byte, error) {
		return g.KeyKeeper.Seal(id, plaintext, additional)
	})
}

// Open implements crypto.KeyRing.
func (g *keyGuard) Open(id string, sealed, additional []byte) ([]byte, error) {
	return callGuarded(g, id, (*keyGuard).testSeal, func() ([]byte, error) {
		return g.KeyKeeper.Open(id, sealed, additional)
	})
}

// confirmSignature has the module verify a signature that the engine has accepted, if keys.verify_in_module is set.
// Every error is crypto.ErrAway, because the signer has done nothing wrong.
func (g *keyGuard) confirmSignature(public crypto.Public, message, sig []byte) error {
	if g.verifier == nil {
		return nil
	}
	_, err := callGuarded(g, "", (*keyGuard).testVerify, func() (struct{}, error) {
		if failed := g.verifier.Verify(public, message, sig); failed != nil {
			return struct{}{}, fmt.Errorf("%w: it did not confirm a valid signature: %s", crypto.ErrAway, failed.Error())
		}
		return struct{}{}, nil
	})
	return err
}

func (g *keyGuard) testSign(id string) error {
	_, err := g.KeyKeeper.Sign(id, []byte(testInput))
	return err
}

func (g *keyGuard) testMAC(id string) error {
	_, err := g.KeyKeeper.MAC(id, []byte(testInput))
	return err
}

func (g *keyGuard) testSeal(id string) error {
	sealed, err := g.KeyKeeper.Seal(id, []byte(testInput), []byte(testInput))
	if err != nil {
		return err
	}
	return checkTestResult(g.KeyKeeper.Open(id, sealed, []byte(testInput)))
}

func (g *keyGuard) testUnwrap(id string) error {
	public, err := g.Public(id)
	if err != nil {
		return err
	}
	w, err := g.suite.Wrapper(public)
	if err != nil {
		return err
	}
	wrapped, err := w.Wrap([]byte(testInput))
	if err != nil {
		return err
	}
	return checkTestResult(g.KeyKeeper.Unwrap(id, wrapped))
}

func checkTestResult(plain []byte, err error) error {
	if err == nil && !bytes.Equal(plain, []byte(testInput)) {
		return errWrongResult
	}
	return err
}

func (g *keyGuard) testVerify(string) error {
	key, err := g.suite.Generate()
	if err != nil {
		return err
	}
	sig, err := key.Sign([]byte(testInput))
	if err != nil {
		return err
	}
	if g.verifier.Verify(key.Public(), []byte(testInput+"."), sig) == nil {
		return errWrongResult
	}
	return g.verifier.Verify(key.Public(), []byte(testInput), sig)
}

// pingRing returns what the ring reports about itself and its device.
func (g *keyGuard) pingRing() error {
	if ring, ok := g.KeyKeeper.(interface{ Health() error }); ok {
		return ring.Health()
	}
	return nil
}

// checkHealth returns why the keys cannot be used now. If they can, it passes a call that has failed since the last
// check to report.
func (g *keyGuard) checkHealth(report func(error)) error {
	if err := g.pingRing(); err != nil {
		return err
	}
	if failed := g.failed.Load(); failed != nil {
		err := failed.test()
		if err != nil && !errors.Is(err, crypto.ErrNoKey) && !errors.Is(err, crypto.ErrDestroyed) {
			return err
		}
		if g.failed.Store(nil); g.findOutage() == nil {
			report(failed.err)
		}
	}
	return nil
}

// setOutage stores the result of a check, and returns the previous one.
func (g *keyGuard) setOutage(cause error) error {
	before, now := g.findOutage(), time.Now()
	if cause == nil {
		g.outage.Store(nil)
	} else {
		g.outage.Store(&cause)
		g.outageAt.Store(&now)
	}
	return before
}

func (g *keyGuard) findOutage() error {
	if cause := g.outage.Load(); cause != nil {
		return *cause
	}
	return nil
}

// hadOutage reports whether the keys are unavailable, or were within the given time.
func (g *keyGuard) hadOutage(within time.Duration) bool {
	at := g.outageAt.Load()
	return g.outage.Load() != nil || at != nil && time.Since(*at) < within
}

func (g *keyGuard) endCall(stall *time.Timer) {
	if !stall.Stop() {
		g.troubleAt.Store(new(time.Now()))
		g.stalled.Add(-1)
	}
}

// hadTrouble is like hadOutage, but it is already true in the seconds before a check confirms an outage.
func (g *keyGuard) hadTrouble(within time.Duration) bool {
	at := g.troubleAt.Load()
	return g.stalled.Load() > 0 || at != nil && time.Since(*at) < within || g.hadOutage(within)
}
