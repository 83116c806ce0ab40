package overview_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/trust"
)

// makeFacts is a region that is well: node a leads, b asks.
func makeFacts(d *federation.Directory) *overview.Facts {
	now := d.Issued().Add(time.Hour)
	f := &overview.Facts{Node: "b", Now: now, InForce: ledger.InForce{Self: "110000", Directory: d}}
	f.InForce.Format = ledger.FormatNewest
	for _, id := range []string{"a", "b", "c"} {
		leads := id == "a"
		f.Members = append(f.Members, overview.Member{Member: admin.Member{ID: id, Voter: true}, Report: &overview.Report{
			Leads: leads, Leader: "a", Log: consensus.Status{ID: id}, Backup: &admin.Backup{StateAt: now},
			Core: admin.Core{State: admin.CoreAnswers}, Links: []admin.Link{
				{Region: "310000", Reachable: leads, Heard: now, Obstacle: admin.ObstacleNone},
				{Region: "350100", Reachable: leads, Heard: now, Obstacle: admin.ObstacleUnstated},
			},
		}})
	}
	return f
}

// TestJudge: each fault is named, laid at the right door, and stands before its effects.
func TestJudge(t *testing.T) {
	t.Parallel()
	keys, err := regiontest.New(regiontest.Config{
		Absent: []federation.Region{"110000", "310000", "350100"}, ListsPairs: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	var f *overview.Facts
	var a, b, c *overview.Report
	away := []string{"away"}
	// Payments here; with the worst neighbour, and whose fault it is; a restart of b; the troubles.
	for want, cause := range map[string]func(){
		"good good/ good":                   func() {},
		"good good/ down node_away":         func() { f.Members[2].Report = nil },
		"good good/ down draining":          func() { c.Facts.Draining = true },
		"good good/ down node_behind":       func() { a.Log.Lag = map[string]uint64{"c": 9000} },
		"good good/ down node_not_ready":    func() { c.NotReady = away },
		"good good/ good disk clock":        func() { b.Facts.ClockOffsetMS, c.Facts.DiskDays = -200, new(3) },
		"good good/ good ended":             func() { c.Expiries = []trust.Expiry{{Kind: trust.KindNode, At: f.Now}} },
		"good down/unclear good":            func() { a.Links[0].Route = admin.RouteNone },
		"good down/them good peer_away":     func() { a.Links[0].Reachable = false },
		"good down/unclear good all_away":   func() { a.Links = b.Links },
		"good down/us good kafka_at_leader": func() { a.Links, a.Signs.Kafka = b.Links, away },
		"good down/us good pair_paused":     func() { f.InForce.Pauses = []ledger.Pause{{Region: "350100"}} },
		"down down/us good paused":          func() { f.InForce.Pauses = []ledger.Pause{{Region: "110000"}} },
		"down down/us good no_room":         func() { a.Signs.NoRoom = true },
		"down warn/us good core overdue":    func() { a.Core.State, f.Counts.Overdue = admin.CoreAway, 1 },
		"good down/kafka good kafka": func() {
			a.Links, a.Signs.Kafka, b.Signs.Kafka, c.Signs.Kafka = b.Links, away, away, away
		},
		"good down/unclear good link_stopped": func() { a.Links[1].Stopped = "forked" },
		"good good/ good key_missing_at_leader key_missing key_upcoming": func() {
			a.MissingKeys.Current, b.MissingKeys.Current, c.MissingKeys.Upcoming = away, away, away
		},
		"good warn/unclear good peer_slow": func() {
			f.Counts.Traffic = map[string]admin.Traffic{"310000": {AnswerMS: 1500, LastWeekMS: 90}}
			f.Counts.Newest = map[string]overview.Response{"310000": {At: f.Now, TookMS: 1500}}
		},
		"good unknown/ good":                  func() { a.Links[0].Obstacle = "" },
		"good down/them good peer_paused":     func() { a.Links[0].Obstacle = admin.ObstaclePaused },
		"good down/them good peer_recovering": func() { a.Links[0].Obstacle = admin.ObstacleRecovery },
		"good down/them good peer_closed": func() { // a peer of 0.6.0 names no obstacle, so its last decline counts
			f.Counts.Newest = map[string]overview.Response{"350100": {At: f.Now.Add(-time.Minute), Obstacle: "closed"}}
		},
		"good warn/them good peer_late": func() {
			f.Counts.Newest = map[string]overview.Response{"310000": {At: f.Now, Obstacle: "timeout"}}
		},
		"good warn/them good peer_core": func() { // a new decline outranks a good probe
			a.Links[0].Obstacle = admin.ObstacleNone
			f.Counts.Newest = map[string]overview.Response{"310000": {At: f.Now, Obstacle: admin.ObstacleCore}}
		},
		"good good/ good acts": func() { // an older one does not, and an hour's mean alone is not slow
			a.Links[0].Obstacle, f.Counts.Acts = admin.ObstacleNone, 1
			f.Counts.Traffic = map[string]admin.Traffic{"310000": {AnswerMS: 1500}}
			f.Counts.Newest = map[string]overview.Response{"310000": {At: f.Now.Add(-time.Minute), Obstacle: "core"}}
		},
		"unknown unknown/ down node_away leader_silent": func() { f.Members[0].Report = nil },
		"down down/us down no_leader node_away node_away": func() { //nolint:dupword // two nodes are
			f.Members[0].Report, f.Members[2].Report, b.Leader = nil, nil, ""
		},
	} {
		f = makeFacts(keys.Directory)
		a, b, c = f.Members[0].Report, f.Members[1].Report, f.Members[2].Report
		cause()
		o := overview.Judge(f)
		n := o.Neighbours[0]
		words := []string{fmt.Sprintf("%s %s/%s %s", o.Pay.Level, n.Pay.Level, n.Fault, o.Nodes[1].Restart.Level)}
		for _, trouble := range o.Troubles {
			words = append(words, trouble.Code)
		}
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestDiskDays(t *testing.T) {
	t.Parallel()
	var d overview.Diary
	now, free := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), uint64(500)
	for hour := range 240 {
		if hour == 200 {
			free = 2440 // room is made
		}
		d.MarkDisk(now, free)
		if known := d.EstimateDays(now, free) != nil; known != (hour >= 6) {
			t.Fatalf("hour %d: known is %t", hour, known)
		}
		now, free = now.Add(time.Hour), free-1
	}
	if days := *d.EstimateDays(now, free); days != 100 || len(d.Disk) > 7*24+1 {
		t.Errorf("%d days from %d marks", days, len(d.Disk))
	}
}

func TestCauseOfStart(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for want, d := range map[string]overview.Diary{
		"no earlier run":        {},
		"a crash":               {Started: now, Version: "2"},
		"error: disk":           {Started: now, Version: "2", Ended: true, Error: "disk"},
		"version change from 1": {Started: now, Version: "1", Ended: true},
		"planned":               {Started: now, Version: "2", Ended: true},
	} {
		if d.BeginRun(now, "2"); !strings.Contains(d.Cause.EN, want) || d.Ended {
			t.Errorf("%+v, want %q", d, want)
		}
	}
}
