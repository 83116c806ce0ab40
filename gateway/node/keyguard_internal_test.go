package node

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/sm/emm"
	"gongji/crypto/sm/gmsm"
	"gongji/federation"
)

// failingRing fails to decrypt and to reload, although it reports that it is healthy.
type failingRing struct {
	crypto.KeyKeeper

	fault error
}

func (r *failingRing) Reload() error { return r.fault }

func (r *failingRing) Unwrap(id string, wrapped []byte) ([]byte, error) {
	if r.fault != nil {
		return nil, r.fault
	}
	if len(wrapped) == 1 { // input on which a device fails
		return nil, hsm.ErrRequest
	}
	return r.KeyKeeper.Unwrap(id, wrapped)
}

// TestOutageIsNoBadParcel: a failure of the module is an outage exactly while valid input fails too.
func TestOutageIsNoBadParcel(t *testing.T) {
	t.Parallel()
	s, keys := newTestSealer(t, emm.New(), gmsm.New())
	ring := &failingRing{KeyKeeper: keys}
	guard := &keyGuard{KeyKeeper: ring, suite: s.suite}
	s.ring = guard
	id, _ := currentKey(t, keys, crypto.UseDecrypt)
	for _, ring.fault = range []error{crypto.ErrAway, crypto.ErrAccess, hsm.ErrRequest, hsm.ErrPIN, hsm.ErrBusy, nil} {
		for _, opener := range []federation.Sealer{s, s.newLaneSealer()} {
			if _, err := opener.Open(id, []byte{1}, nil, nil); !errors.Is(err, federation.ErrKeysUnavailable) {
				t.Errorf("%v became %v", ring.fault, err)
			}
		}
		if err := guard.checkHealth(func(error) {}); !errors.Is(err, ring.fault) {
			t.Errorf("the health is %v, want %v", err, ring.fault)
		}
	}
	if _, err := s.Open(id, []byte("no ciphertext"), nil, nil); !errors.Is(err, errSeal) {
		t.Errorf("a bad parcel: %v", err)
	}
}

// TestOutageSelectsNoOlderKey: a key that cannot be loaded during an outage is not replaced by the previous one.
func TestOutageSelectsNoOlderKey(t *testing.T) {
	t.Parallel()
	s, keys := newTestSealer(t, emm.New(), gmsm.New())
	s.ring = &failingRing{keys, crypto.ErrAway}
	old, _ := currentKey(t, keys, crypto.UseSign)
	for range 2 { // The second call may not reload.
		if id, _, err := s.signWithFirst([]federation.Key{{ID: "new"}, {ID: old}}, []byte("x")); err == nil {
			t.Errorf("the node signed with %s", id)
		}
	}
}

type hangingRing struct {
	crypto.KeyKeeper

	result chan error
}

func (r hangingRing) Health() error { return <-r.result }

// TestHungModule: a module that does not respond is an outage, and gets only one check at a time.
func TestHungModule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ring := hangingRing{result: make(chan error)}
		n := &Node{guard: &keyGuard{KeyKeeper: ring, canStall: true}}
		for range 2 {
			if c := n.awaitKeyCheck(t.Context()); !errors.Is(c.outage, errKeysHang) {
				t.Errorf("while it hangs: %v", c.outage)
			}
		}
		ring.result <- hsm.ErrBusy
		if c := n.awaitKeyCheck(t.Context()); !errors.Is(c.outage, hsm.ErrBusy) {
			t.Errorf("after its response: %v", c.outage)
		}
	})
}

func (r hangingRing) Unwrap(string, []byte) ([]byte, error) { return nil, <-r.result }

// TestStalledCallIsTrouble: a call that stalls or fails is trouble for a while, but not yet an outage.
func TestStalledCallIsTrouble(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ring := hangingRing{result: make(chan error)}
		g := &keyGuard{KeyKeeper: ring, canStall: true}
		want := func(when string, now, lately bool) {
			synctest.Wait()
			got := [3]bool{g.hadTrouble(0), g.hadTrouble(time.Minute), g.hadOutage(time.Minute)}
			if got != [3]bool{now, lately, false} {
				t.Errorf("%s: trouble now, trouble lately and outage are %v", when, got)
			}
		}
		go func() {
			for range 2 {
				_, _ = g.Unwrap("id", nil)
			}
		}()
		ring.result <- crypto.ErrOpen
		want("after bad input", false, false)
		<-time.After(2 * stallAfter)
		want("during a stall", true, true)
		ring.result <- nil
		want("after a stall", false, true)
		<-time.After(time.Hour)
		want("much later", false, false)
		go func() { _, _ = g.Unwrap("id", nil) }()
		ring.result <- hsm.ErrBusy
		want("after a failure", false, true)
	})
}
