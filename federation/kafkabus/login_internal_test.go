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
			if g.Enter() == nil && time.Now().After(changed) {
				break
			}
			g.Reject(errors.New("wrong"))
		}
		if d := time.Since(changed); d > time.Minute {
			t.Errorf("no login for %s after the password became right", d)
		}
	})
}
