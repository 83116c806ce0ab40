package upkeep

// These tests cover what happens to a region's keys over the years.

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

// TestReplacedKeysAreNotRequestedAgain: after a manual replacement, or a restore to the time before the last
// renewal, the state has a renewal whose keys the directory has dropped. They may be destroyed.
func TestReplacedKeysAreNotRequestedAgain(t *testing.T) {
	t.Parallel()
	ago := func(days int) time.Time { return began.AddDate(0, 0, -days) }
	revoked := listedKey("a", federation.UseSign, ago(900), 730)
	revoked.Revoked = true
	for _, c := range []struct {
		name    string
		first   federation.Key
		ordered int
		want    string
	}{
		{"replaced", revoked, 400, admin.RenewalListed},
		{"the authority is late", listedKey("a", federation.UseSign, ago(600), 730), 400, admin.RenewalRequested},
		{"ordered after a theft, while a key was upcoming", revoked, 20, admin.RenewalRequested},
	} {
		in := listing("110000", c.first, listedKey("b", federation.UseSign, ago(c.ordered/4), 730))
		in.Upkeep.Renewal = access.RenewalRecord{
			Number: 1, Ordered: ago(c.ordered), Sign: "x", Seal: "y", Request: []byte("signed"),
		}
		if got := StageOf(in); got != c.want {
			t.Errorf("%s: the renewal is %s", c.name, got)
		}
	}
}

// TestDataKeyIsRotatedAtNight, although the upkeep began, or the last rotation was ordered, in a busy hour.
func TestDataKeyIsRotatedAtNight(t *testing.T) {
	t.Parallel()
	busy := time.Date(2026, time.March, 9, 10, 0, 0, 0, date.Beijing())
	for _, last := range []ledger.RotationRecord{{}, {Use: ledger.KeyData, Stage: ledger.RotationDone, Begun: busy}} {
		in, now := &ledger.InForce{Upkeep: &access.UpkeepRecord{Since: busy}}, busy
		for in.Keys.Data, in.Keys.Rotation = "a", last; !isRotationDue(in, now); {
			now = now.Add(time.Hour)
		}
		if want := time.Date(2026, time.April, 6, 1, 0, 0, 0, date.Beijing()); !now.Equal(want) {
			t.Errorf("the rotation starts at %v", now)
		}
	}
}
