package kafkabus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// TestFileChangesBeforeTheBroker: the new password works soon after the broker has it.
func TestFileChangesBeforeTheBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l loginGates
		changed := time.Now().Add(7 * time.Minute)
		for ; ; time.Sleep(5 * time.Second) {
			g := l.find("broker", Login{Mechanism: MechanismSCRAM512})
			if _, err := g.Enter(t.Context()); err == nil && time.Now().After(changed) {
				break
			}
			g.Reject(errors.New("wrong"))
		}
		if d := time.Since(changed); d > time.Minute {
			t.Errorf("no login for %s after the password became right", d)
		}
	})
}

// TestHangingLoginDelaysNoOtherBroker: none of these logins ends.
func TestHangingLoginDelaysNoOtherBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l loginGates
		began := time.Now()
		for _, broker := range []string{"a", "b"} {
			if _, err := l.find(broker, Login{}).Enter(t.Context()); err != nil || time.Since(began) > 0 {
				t.Errorf("%s: %v after %s", broker, err, time.Since(began))
			}
		}
	})
}
