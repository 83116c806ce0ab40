package overview_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/simtest/regiontest"
)

func newDirectory(t *testing.T, change func(*federation.DirectoryData)) *federation.Directory {
	t.Helper()
	keys, err := regiontest.New(regiontest.Config{
		Absent: []federation.Region{"110000", "310000", "350100"}, ListsPairs: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	data := keys.Directory.Data()
	change(&data)
	signed, err := federation.SignDirectory(data, keys.Root.Sign)
	d, failed := federation.LoadDirectory(keys.Root.Hash, signed)
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	return d
}

// TestFindingsOfAllNodesAreShownOnce.
func TestFindingsOfAllNodesAreShownOnce(t *testing.T) {
	t.Parallel()
	f := makeFacts(newDirectory(t, func(*federation.DirectoryData) {}))
	common := admin.Finding{What: admin.Words{EN: "common"}, Seen: "x"}
	own := admin.Finding{Failed: true, What: admin.Words{EN: "own"}, Fix: admin.Words{EN: "See docs/operations/keys.md."}}
	full := admin.Finding{Failed: true, What: admin.Words{EN: "the disks of all nodes are full"}}
	a, b, c := f.Members[0].Report, f.Members[1].Report, f.Members[2].Report
	a.Signs.NoRoom, a.Findings = true, []admin.Finding{common, full}
	b.Findings, c.Findings = []admin.Finding{common, own}, []admin.Finding{own}
	var got []string
	for _, x := range overview.Judge(f).Troubles[1:] {
		got = append(got, fmt.Sprint(x.Level, " ", x.Title.EN, " ", x.Seen, " ", x.Manual))
	}
	if fmt.Sprint(got) != "[down Own b, c keys.md warn Common x health.md]" {
		t.Error(got)
	}
}

// TestExpiredDirectoryLeavesLocalPayments.
func TestExpiredDirectoryLeavesLocalPayments(t *testing.T) {
	t.Parallel()
	d := newDirectory(t, func(*federation.DirectoryData) {})
	for since, want := range map[time.Duration]string{
		0: "good/down directory_grace", ledger.LocalGrace: "down/down directory_expired",
	} {
		f := makeFacts(d)
		f.Now = d.Expires().Add(since)
		o := overview.Judge(f)
		if got := fmt.Sprint(o.Pay.Level, "/", o.Neighbours[0].Pay.Level, " ", o.Troubles[0].Code); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// TestPairsPlatformKeysAndGapsExpire: a key that is replaced in time, or has ended as planned, is not listed.
func TestPairsPlatformKeysAndGapsExpire(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	d := newDirectory(t, func(d *federation.DirectoryData) {
		d.Pairs[0].Until = d.Issued.Add(30 * day).Format(time.DateOnly)
		m := &d.Members[0]
		next := m.Keys[0]
		next.ID, next.NotBefore, next.Public = next.ID+"z", d.Issued.Add(21*day), append([]byte{1}, next.Public...)
		m.Keys[0].NotAfter = d.Issued.Add(20 * day)
		m.Keys = append([]federation.Key{m.Keys[0], next}, m.Keys[1:]...)
	})
	now := d.Issued()
	in := ledger.InForce{Self: "110000", Directory: d, Platforms: map[string]*access.PlatformKey{
		"last": {ID: "last", Platform: "a", Until: now.Add(day)}, "ended": {ID: "ended", Platform: "b", Until: now},
		"old": {ID: "old", Platform: "c", Until: now.Add(day)}, "new": {ID: "new", Platform: "c"},
	}}
	var got []string
	for _, e := range overview.ListExpiries(in, now) {
		got = append(got, string(e.Kind))
	}
	if fmt.Sprint(got) != "[platform_key key pair]" {
		t.Error(got)
	}
}

// TestLastFitNodeIsNotRestarted: both followers have an old password, so only they may restart.
func TestLastFitNodeIsNotRestarted(t *testing.T) {
	t.Parallel()
	f := makeFacts(newDirectory(t, func(*federation.DirectoryData) {}))
	for i, want := range []string{"good/good/good", "down/good/good"} {
		m := f.Members[i+1]
		m.Report.Findings = []admin.Finding{{Node: m.ID, Step: "core", Failed: true}}
		n := overview.Judge(f).Nodes
		if got := fmt.Sprint(n[0].Restart.Level, "/", n[1].Restart.Level, "/", n[2].Restart.Level); got != want {
			t.Errorf("%d followers fail: %s, want %s", i+1, got, want)
		}
	}
}

// TestTileShowsFailedCheck: only a node's own failure changes its tile.
func TestTileShowsFailedCheck(t *testing.T) {
	t.Parallel()
	f := makeFacts(newDirectory(t, func(*federation.DirectoryData) {}))
	own := []admin.Finding{{Node: "a", Step: "core", Failed: true, What: admin.Words{EN: "why"}}}
	f.Members[0].Report.Findings, f.Members[1].Report.Findings = own, own
	f.Members[2].Report.Findings = []admin.Finding{{Node: "c", Step: "peers", Failed: true}, {Node: "c"}, {Failed: true}}
	const fails = " that fails its health check (core): why"
	for i, want := range []string{"warn Leader" + fails, "warn Follower" + fails, "good Follower"} {
		if s := overview.Judge(f).Nodes[i].State; fmt.Sprint(s.Level, " ", s.Why.EN) != want {
			t.Errorf("%v, want %s", s, want)
		}
	}
}
