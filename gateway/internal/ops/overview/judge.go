package overview

// This file says whether citizens can pay: here, and with each neighbour.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/clockcheck"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// Where a fault lies.
const (
	faultUs      = "us"
	faultKafka   = "kafka"
	faultThem    = "them"
	faultUnclear = "unclear"
)

type judge struct {
	*Facts

	own  *Report
	best *Report // the leader's, else own
	out  admin.Overview

	grace admin.Judgement // set while an expired directory stops only the payments with peers

	affected map[string][]string // the peers that have a trouble, by its code
}

// Judge puts facts into words.
func Judge(f *Facts) admin.Overview {
	j := &judge{Facts: f, affected: map[string][]string{}, out: admin.Overview{
		Region: string(f.InForce.Self), Node: f.Node, At: f.Now, Open: f.Counts.Open, Overdue: f.Counts.Overdue,
		Sampled: f.Counts.Sampled, HeldCut: f.Counts.HeldCut, Alarms: f.Counts.Alarms, OldestAlarms: f.Counts.OldestAlarms,
		Troubles: []admin.Trouble{}, Neighbours: []admin.Neighbour{}, Ends: []admin.End{}, Requested: f.Counts.Requested,
	}}
	j.findLeader()
	j.out.Recovery = search.DescribeHistory(f.InForce.History, f.InForce.Self)
	j.out.Name, j.out.StateAt = j.findName(j.out.Region), j.own.Log.LastStamp
	_, j.out.Paused = j.findPause(j.out.Region)
	j.out.Kafka, j.out.Core = j.judgeKafka(), j.judgeCore()
	j.out.Pay = j.judgeRegion()
	if in := j.InForce; in.DirectoryExpired(j.Now) && !in.ExpiryStops(j.Now, in.Self) {
		end := in.Directory.Expires()
		j.grace = j.report("directory_grace", date.Of(end.Add(ledger.LocalGrace)).String(), "", end)
	}
	for _, l := range j.best.Links {
		j.addNeighbour(l)
	}
	j.groupTroubles()
	j.addNodes()
	j.reportSites()
	j.addEnds()
	j.reportWork()
	j.reportFindings()
	slices.SortStableFunc(j.out.Troubles, func(a, b admin.Trouble) int {
		return rankTrouble(a.Code) - rankTrouble(b.Code)
	})
	order := []admin.Level{admin.LevelDown, admin.LevelWarn, admin.LevelUnknown, admin.LevelGood, admin.LevelOff}
	slices.SortStableFunc(j.out.Neighbours, func(a, b admin.Neighbour) int {
		return slices.Index(order, a.Pay.Level) - slices.Index(order, b.Pay.Level)
	})
	j.limitCharts()
	return j.out
}

func say(en, zh string) admin.Words { return admin.Words{ZH: zh, EN: en} }

func rate(level admin.Level, en, zh string) admin.Judgement {
	return admin.Judgement{Level: level, Why: say(en, zh)}
}

// findLeader believes the leader of the newest term, and else a node that follows one which has given no report.
func (j *judge) findLeader() {
	for _, m := range j.Members {
		r := m.Report
		if r == nil {
			continue
		}
		if m.ID == j.Node {
			j.own = r
		}
		if r.Leads && (j.best == nil || r.Log.Term > j.best.Log.Term) {
			j.best, j.out.Leader = r, m.ID
		}
		if slices.ContainsFunc(j.Members, func(l Member) bool { return l.ID == r.Leader && l.Report == nil }) {
			j.out.Leader = cmp.Or(j.out.Leader, r.Leader)
		}
	}
	j.best = cmp.Or(j.best, j.own)
}

func (j *judge) findName(region string) string {
	if d := j.InForce.Directory; d != nil {
		if m, ok := d.Member(federation.Region(region)); ok && m.Name != "" {
			return m.Name
		}
	}
	return region
}

func (j *judge) findPause(region string) (ledger.Pause, bool) {
	for _, p := range j.InForce.Pauses {
		if string(p.Region) == region {
			return p, true
		}
	}
	return ledger.Pause{}, false
}

func (j *judge) judgeKafka() admin.Judgement {
	wrong := strings.Join(j.best.Signs.Kafka, "; ")
	if wrong == "" {
		return rate(admin.LevelGood, "Reachable", "连通")
	}
	code := "kafka"
	if j.best.Leads && slices.ContainsFunc(j.Members, func(m Member) bool {
		return m.Report != nil && len(m.Report.Signs.Kafka) == 0
	}) {
		code = "kafka_at_leader"
	}
	return j.report(code, j.best.Log.ID, wrong, j.best.Since[sinceKafka])
}

func (j *judge) judgeCore() admin.Judgement {
	switch c := j.best.Core; {
	case !j.best.Leads || c.State == "":
		return rate(admin.LevelUnknown, "Not checked by a leader yet", "待主节点检测")
	case c.State == admin.CoreAway:
		return j.report("core", "", c.Cause, j.best.Since[sinceCore])
	}
	return rate(admin.LevelGood, "Responding", "响应正常")
}

func (j *judge) judgeRegion() admin.Judgement {
	switch {
	case j.out.Leader == "":
		return j.report("no_leader", j.Node, "", j.own.Since[sinceNoLeader])
	case clockcheck.IsLogAhead(j.own.Log, j.Now):
		return j.report("log_ahead", "", j.own.Log.LastStamp.Format(time.RFC3339), time.Time{})
	case slices.ContainsFunc(j.Members, func(m Member) bool { return m.Report != nil && m.Report.Signs.AwaitsClock }):
		return j.report("clock_unconfirmed", j.out.Leader, "", time.Time{})
	case j.InForce.History.InRecovery():
		return j.reportRecovery()
	case j.InForce.ExpiryStops(j.Now, j.InForce.Self):
		return j.report("directory_expired", "", "", j.InForce.Directory.Expires())
	case j.out.Paused:
		p, _ := j.findPause(j.out.Region)
		return j.report("paused", "", strings.TrimPrefix(p.By+": "+p.Reason, ": "), p.Since)
	case !j.best.Leads:
		return j.report("leader_silent", j.out.Leader, "", time.Time{})
	case j.best.Signs.NoRoom:
		return j.report("no_room", "", "", j.best.Since[sinceNoRoom])
	case len(j.best.NotReady) > 0 && !j.best.Facts.Draining:
		return j.report("leader_not_ready", j.out.Leader, strings.Join(j.best.NotReady, "; "), time.Time{})
	case j.out.Core.Level == admin.LevelDown:
		return j.out.Core
	}
	return rate(admin.LevelGood, "Payments are available", "可以支付")
}

func (j *judge) reportRecovery() admin.Judgement {
	code := "recovery_" + j.out.Recovery.Stage
	if j.out.Recovery.Practice {
		code = "recovery_practice"
	}
	return j.report(code, "", "", j.out.Recovery.LostFrom)
}

func (j *judge) addNeighbour(l admin.Link) {
	provinceZH, provinceEN := province.Name(l.Region)
	n := admin.Neighbour{
		Region: l.Region, Name: j.findName(l.Region), Pair: "open", Heard: l.Heard, Waiting: l.Waiting,
		HeldHere: j.Counts.HeldHere[l.Region].String(), HeldAway: j.Counts.HeldAway[l.Region].String(),
		Traffic: j.Counts.Traffic[l.Region], Route: l.Route, Province: say(provinceEN, provinceZH),
		Contact: j.findContact(l.Region),
	}
	switch p, paused := j.findPause(l.Region); {
	case paused:
		why := strings.TrimPrefix(p.By+": "+p.Reason, ": ") // on a testnet, the operator has no name
		n.Pair, n.Fault, n.Pay = "paused", faultUs, j.reportPeer("pair_paused", &n, why, p.Since)
	case !j.InForce.PairListed(j.Now, federation.Region(l.Region)):
		n.Pair, n.Pay = "closed", rate(admin.LevelOff, "Not enabled in the directory or the rules", "目录或规则未开通")
	default:
		n.Pay, n.Fault = j.judgeLink(&n, l)
	}
	j.out.Neighbours = append(j.out.Neighbours, n)
}

func (j *judge) judgeLink(n *admin.Neighbour, l admin.Link) (admin.Judgement, string) {
	switch here := j.out.Pay; {
	case j.InForce.History.InRecovery(): // every link is stopped, and for that one reason
		return here, faultUs
	case l.Stopped != "" && slices.Contains(j.InForce.History.Unsettled, federation.Region(l.Region)):
		return rate(admin.LevelDown, "Not compared since the restore", "恢复后尚未完成比对"), faultUnclear
	case l.Stopped != "":
		return j.reportPeer("link_stopped", n, l.Stopped, time.Time{}), faultUnclear
	case l.Route == admin.RouteNone:
		return rate(admin.LevelDown, "One of the two regions has no inbox", "双方中有一方没有收件箱"), faultUnclear
	case j.grace.Level != "":
		return j.grace, faultUs
	case here.Level == admin.LevelUnknown:
		return here, ""
	case here.Level == admin.LevelDown && here != j.out.Core:
		return here, faultUs
	case !l.Reachable:
		return j.judgeSilence(n)
	case here.Level == admin.LevelDown: // without our core system their payers may still pay here
		here.Level = admin.LevelWarn
		here.Why = say("Our own core system cannot debit accounts", "本区核心系统无法扣款")
		return here, faultUs
	}
	return j.judgeResponses(n, l)
}

// judgeSilence says why a neighbour is not heard. The fault is theirs only if the peer that was heard last is still
// reachable. An idle peer proves nothing, because it counts as reachable until it fails to respond.
// The source is reported as not clear if the link has stopped or is slow, or if no other peer was heard since the
// silence began. It is this region if the region itself cannot pay.
func (j *judge) judgeSilence(n *admin.Neighbour) (admin.Judgement, string) {
	since := n.Heard
	if since.IsZero() {
		since = j.best.Since[sinceLeads]
	}
	reachable, unreachable, some := findLastHeard(j.best.Links)
	switch {
	case slices.ContainsFunc(j.out.Troubles, func(t admin.Trouble) bool { return t.Code == "kafka_at_leader" }):
		return j.out.Kafka, faultUs
	case j.out.Kafka.Level != admin.LevelGood:
		return j.out.Kafka, faultKafka
	case some && !reachable.IsZero() && !reachable.Before(unreachable):
		return j.reportPeer("peer_away", n, "", since), faultThem
	case some:
		return j.reportPeer("peer_away", n, "", since), faultUnclear
	}
	return j.addContact(j.report("all_away", "", "", since), n), faultUnclear
}

func (j *judge) reportWork() {
	if err := j.Counts.Err; err != nil {
		j.report("state_unread", j.Node, err.Error(), time.Time{})
	}
	if r := j.out.Recovery; r != nil && r.Stage == admin.RecoveryFinished && r.Uncompared > 0 {
		j.report("recovery_peers", strconv.Itoa(r.Uncompared), "", r.LostUntil)
	}
	if oldest := j.Counts.OldestAlarms; len(oldest) > 0 {
		j.report("alarms", strconv.Itoa(j.Counts.Alarms), "", oldest[0].Since)
	}
	if n := j.Counts.Overdue; n > 0 {
		j.report("overdue", strconv.Itoa(n), "", time.Time{})
	}
	if n := j.Counts.Acts; n > 0 {
		j.report("acts", strconv.Itoa(n), "", time.Time{})
	}
}
