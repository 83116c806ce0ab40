package machine_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestRevokedMember: when the last signing key of a member is revoked its placed holds go in doubt at once, for
// two persons, and operators hear of it. A member that keeps a good key decides on.
func TestRevokedMember(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		revoked []string
		state   hold.State
	}{
		"no key left":  {[]string{"a", "b"}, hold.InDoubt},
		"one key left": {[]string{"a"}, hold.Placed},
	} {
		f, p := ledgertest.Outbox(t)
		setSignKeys(f)
		p.SignKey = "b"
		f.Deliver(p)
		before := holds(f, beijing)
		if len(before) == 0 || before[0].State != hold.Placed {
			t.Fatalf("%s: %+v", name, before)
		}
		setSignKeys(f, c.revoked...)
		alarmed := false
		for _, a := range f.Regions[beijing].Last.Alarms {
			alarmed = alarmed || a == ledger.Alarm{What: ledger.AlarmMemberRevoked, ID: string(shanghai)}
		}
		if alarmed != (c.state == hold.InDoubt) {
			t.Errorf("%s: alarms %v", name, f.Regions[beijing].Last.Alarms)
		}
		f.Pass(time.Second)
		for _, h := range holds(f, beijing) {
			if h.Origin == string(shanghai) && h.State != c.state {
				t.Errorf("%s: %s is %s, not %s", name, h.ID, h.State, c.state)
			}
		}
	}
}

// holds are those of a region.
func holds(f *ledgertest.Federation, code federation.Region) []ledger.HoldRecord {
	f.T.Helper()
	var out []ledger.HoldRecord
	if err := f.View(code).Holds(func(h *ledger.HoldRecord) bool {
		out = append(out, *h)
		return true
	}); err != nil {
		f.T.Fatal(err)
	}
	return out
}
