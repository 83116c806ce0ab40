package upkeep

// These tests cover what happens to a region's keys over the years.

import (
	"encoding/base64"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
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

// TestPlatformsAreWarnedOfTheNextKey from its request until its start, but never of a thief's key.
func TestPlatformsAreWarnedOfTheNextKey(t *testing.T) {
	t.Parallel()
	ring := keyfile.NewMemory(emm.New())
	next := listedKey(must(ring.Generate(crypto.UseSign)), federation.UseSign, began.Add(21*day), 730)
	next.Public = must(ring.Public(next.ID))
	public := base64.StdEncoding.EncodeToString(next.Public)
	keys := []federation.Key{
		listedKey("a", federation.UseSign, began.Add(-day), 730), listedKey("b", federation.UseSign, next.NotBefore, 730),
	}
	national := &access.PlatformKey{National: &access.Dialect{}}
	for i, c := range []struct {
		platform *access.PlatformKey
		keys     []federation.Key
		days     int
		want     string
	}{
		{national, keys, 0, public},
		{national, append(keys[:2:2], next), 20, public + ", 2026-05-20T08:00:00+08:00"},
		{national, append(keys[:2:2], next), 70, public + ", 2026-05-20T08:00:00+08:00"},
		{national, append(keys[:2:2], next), 71, ""},
		{&access.PlatformKey{}, keys, 0, ""},
		{&access.PlatformKey{National: national.National, Revoked: began}, keys, 0, ""},
	} {
		in := listing("110000", c.keys...)
		in.Platforms = map[string]*access.PlatformKey{"app": c.platform}
		in.Upkeep.Renewal = access.RenewalRecord{Number: 1, Ordered: began, Sign: next.ID, Request: []byte("signed")}
		if got := describeNextKey(in, ring, began.AddDate(0, 0, c.days)); got != c.want {
			t.Errorf("case %d: %q", i, got)
		}
	}
}

// TestPlatformsHaveSixtyDaysForTheNextKey: responses keep the old key for that long after the next one was
// published, unless the old one has ended or the platforms had already changed over.
func TestPlatformsHaveSixtyDaysForTheNextKey(t *testing.T) {
	t.Parallel()
	next := listedKey("next", federation.UseSign, began.Add(14*day), 730)
	for i, c := range []struct {
		day, oldDays, optIn int
		revoked             bool
		want                string
	}{
		{day: 1, oldDays: 64, want: "former"},
		{day: 60, oldDays: 64, want: "former"},
		{day: 64, oldDays: 64, want: "next"},
		{day: 64, oldDays: 700, want: "next"},
		{day: 20, oldDays: 20, want: "next"},
		{day: 20, oldDays: 64, revoked: true, want: "next"},
		{day: 20, oldDays: 64, optIn: 15, want: "next"},
		{day: 20, oldDays: 64, optIn: 10, want: "next"},
	} {
		old := listedKey("former", federation.UseSign, began, c.oldDays)
		old.Revoked = c.revoked
		in := listing("110000", old, next)
		in.Upkeep.Since = began.AddDate(0, 0, c.optIn)
		if got := ListPlatformKeys(in, began.AddDate(0, 0, c.day)); len(got) == 0 || got[0].ID != c.want {
			t.Errorf("case %d: %v", i, got)
		}
	}
}
