package exchange

import (
	"testing"
	"time"

	"gongji/federation"
)

// namedSealer is told from another one by its name.
type namedSealer struct {
	federation.Sealer

	name string
}

// TestSealFollowsTheNewestHeader: a peer gets lane secrets only while it announces them, and a replay changes nothing.
func TestSealFollowsTheNewestHeader(t *testing.T) {
	t.Parallel()
	first, lanes := namedSealer{name: "first"}, namedSealer{name: "lanes"}
	s, p, now := &Exchange{Deps: Deps{Sealer: first}}, &peer{sealer: lanes}, time.Now()
	if s.chooseSealer(p) != first {
		t.Error("a peer that was never heard gets a lane secret")
	}
	for i, step := range []struct {
		protocol uint16
		age      time.Duration
		want     federation.Sealer
	}{
		{federation.Version, 4 * time.Second, first},
		{federation.ProtocolLaneSecrets, 3 * time.Second, lanes},
		{federation.Version, 4 * time.Second, lanes},
		{federation.Version, 2 * time.Second, first}, // restored from before its upgrade
		{federation.ProtocolLaneSecrets, 3 * time.Second, first},
	} {
		p.noteLife(federation.Late, &federation.Header{Protocol: step.protocol, Time: now.Add(-step.age)}, now)
		if got := s.chooseSealer(p); got != step.want {
			t.Errorf("step %d: %v", i, got)
		}
	}
}
