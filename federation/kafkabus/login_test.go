package kafkabus_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/internal/freeport"
	"gongji/internal/loginpace"
)

// TestWrongPasswordIsFoundAndPaced: open connections hide no wrong password, the broker sees it only rarely, and
// a corrected file is tried immediately.
func TestWrongPasswordIsFoundAndPaced(t *testing.T) {
	t.Parallel()
	g := newLoginBroker(t, kafkabus.MechanismPlain)
	bus, lanes := newBus(t, g.clientOptions(kafkabus.MechanismPlain)), []federation.Lane{lane}
	waitUntil(t, func() bool { return bus.Ready(t.Context(), lanes) == nil })
	var wrong atomic.Int64
	g.ControlKey(int16(kmsg.SASLAuthenticate), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if q, ok := r.(*kmsg.SASLAuthenticateRequest); ok && strings.HasSuffix(string(q.SASLAuthBytes), "old") {
			wrong.Add(1)
		}
		return nil, nil, false //nolint:nilnil // the broker responds itself
	})
	g.writeFile(t, "password", "old")
	began := time.Now()
	var burst sync.WaitGroup
	for range 10 {
		burst.Go(func() { bus.TryLogins(t.Context()) })
	}
	burst.Wait()
	slow := int64(time.Since(began) / loginpace.TurnMax)
	for range 20 {
		if a := bus.TryLogins(t.Context())[0]; a.Trouble == nil || a.Trouble.Kind != kafkabus.TroublePassword {
			t.Fatalf("%+v", a)
		}
	}
	if n := wrong.Load(); n == 0 || n > 1+slow+int64(time.Since(began)/loginpace.PauseMin) {
		t.Errorf("the broker has seen the wrong password %d times", n)
	}
	g.writeFile(t, "password", "right")
	if a := bus.TryLogins(t.Context())[0]; a.Trouble != nil || a.Expires.IsZero() {
		t.Errorf("%+v", a)
	}
}

// TestDeadBrokerHidesNoRejection: the dead broker is asked last in at least one of the rounds.
func TestDeadBrokerHidesNoRejection(t *testing.T) {
	t.Parallel()
	g := newLoginBroker(t, kafkabus.MechanismPlain)
	g.writeFile(t, "password", "old")
	o := g.clientOptions(kafkabus.MechanismPlain)
	o.Brokers = append(o.Brokers, freeport.Addr(t))
	for range 12 {
		found, err := newBus(t, o).Look(t.Context(), []federation.Lane{lane})
		if err != nil || len(found) != 1 || found[0].Kind != kafkabus.TroublePassword {
			t.Fatal(found, err)
		}
	}
}
