package node

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/crypto/sm/gmsm"
	"gongji/federation"
)

// countingRing counts how often its private key opens something.
type countingRing struct {
	crypto.KeyRing

	unwraps int
}

func (r *countingRing) Unwrap(id string, wrapped []byte) ([]byte, error) {
	r.unwraps++
	return r.KeyRing.Unwrap(id, wrapped)
}

// testLane is a sender and a receiver with different crypto engines.
type testLane struct {
	t        *testing.T
	from, to *sealer
	ring     *countingRing
	keyID    string
	public   crypto.Public
}

func newTestLane(t *testing.T) *testLane {
	t.Helper()
	from, _ := newTestSealer(t, gmsm.New(), emm.New())
	to, ring := newTestSealer(t, emm.New(), gmsm.New())
	l := &testLane{t: t, from: from, to: to, ring: &countingRing{KeyRing: ring}}
	l.keyID, l.public = currentKey(t, ring, crypto.UseDecrypt)
	to.ring = l.ring
	return l
}

// carryParcel seals and opens the same content each time, and returns what travels.
func (l *testLane) carryParcel(sender, receiver federation.Sealer) ([]byte, []byte) {
	l.t.Helper()
	wrapped, sealed, err := sender.Seal(l.public, []byte("content"), []byte("header"))
	if err != nil {
		l.t.Fatal(err)
	}
	if got, failed := receiver.Open(l.keyID, wrapped, sealed, []byte("header")); string(got) != "content" {
		l.t.Fatalf("opened %q, %v", got, failed)
	}
	return wrapped, sealed
}

// TestLaneSecretIsSharedForAWhile: parcels share a secret and never a key, and both sides forget the secret.
func TestLaneSecretIsSharedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestLane(t)
		sender, receiver := &laneSealer{sealer: l.from}, &laneSealer{sealer: l.to}
		first, one := l.carryParcel(sender, receiver)
		second, other := l.carryParcel(sender, receiver)
		if !bytes.Equal(first, second) || l.ring.unwraps != 1 || bytes.Equal(one[laneSaltSize:], other[laneSaltSize:]) {
			t.Errorf("two parcels took %d unwraps, and are %x and %x", l.ring.unwraps, one, other)
		}
		var kept [][]byte
		for _, lane := range []*laneSecret{&sender.sent, &receiver.received} {
			lane.mu.Lock()
			kept = append(kept, lane.secret)
			lane.mu.Unlock()
		}
		time.Sleep(laneSecretLife + time.Millisecond)
		synctest.Wait() // The timers have overwritten the secrets.
		for _, secret := range kept {
			if !bytes.Equal(secret, make([]byte, laneSecretSize)) {
				t.Error("an old secret is still in memory")
			}
		}
		if third, _ := l.carryParcel(sender, receiver); bytes.Equal(first, third) {
			t.Error("an old secret is used again")
		}
	})
}

// TestLaneSecretNeedsNoMemory: a new leader opens any parcel, a new key is used at once, and so is the first protocol.
func TestLaneSecretNeedsNoMemory(t *testing.T) {
	t.Parallel()
	l := newTestLane(t)
	sender, receiver := l.from.newLaneSealer(), l.to.newLaneSealer()
	l.carryParcel(sender, receiver)
	l.carryParcel(sender, l.to.newLaneSealer())
	l.carryParcel(l.from.newLaneSealer(), receiver)
	l.carryParcel(l.from, receiver)
	other := newTestLane(t)
	other.carryParcel(sender, other.to.newLaneSealer())
}

// TestLaneSealRefusesChanges: also while the receiver remembers the secret.
func TestLaneSealRefusesChanges(t *testing.T) {
	t.Parallel()
	l := newTestLane(t)
	receiver := l.to.newLaneSealer()
	wrapped, sealed := l.carryParcel(l.from.newLaneSealer(), receiver)
	parts := [][]byte{[]byte(l.keyID), wrapped, sealed, []byte("header")}
	opens := func() bool {
		_, err := receiver.Open(string(parts[0]), parts[1], parts[2], parts[3])
		return err == nil
	}
	for n, part := range parts {
		for i := range part {
			part[i] ^= 1
			changed := opens()
			part[i] ^= 1
			if parts[n] = part[:i]; changed || opens() {
				t.Errorf("part %d opens when it is changed or cut at %d", n, i)
			}
			parts[n] = part
		}
	}
	if !opens() {
		t.Error("the parcel itself does not open any more")
	}
}
