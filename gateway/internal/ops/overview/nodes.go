package overview

// This file judges the nodes of the region.

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/threshold"
)

func (j *judge) addNodes() {
	backedUp := false
	j.out.NodeProblems = map[string][]admin.Judgement{}
	for _, m := range j.Members {
		n := admin.NodeState{ID: m.ID, Admin: m.Admin, State: j.judgeNode(m), Restart: j.judgeRestart(m), Lag: j.findLag(m)}
		n.Site = m.Site
		if r := m.Report; r != nil {
			n.Facts = &r.Facts
			backedUp = backedUp || r.Backup != nil && r.Backup.EndedKey == "" &&
				j.Now.Sub(r.Backup.StateAt) <= threshold.BackupAgeFor(j.BackupEvery)
			if problems := append(j.reportMachine(r), j.judgeFindings(m)...); len(problems) > 0 {
				j.out.NodeProblems[m.ID] = problems
			}
		}
		j.out.Nodes = append(j.out.Nodes, n)
	}
	if c := j.best.Continuous; c != nil && !j.InForce.History.InRecovery() &&
		(c.Problem != "" || c.LagMS > threshold.BackupLag.Milliseconds()) {
		j.report("backup_lags", "", c.Problem, time.Time{})
	} else if !backedUp && !j.InForce.History.Practice {
		j.report("backup", "", "", time.Time{})
	}
}

func (j *judge) reportMachine(r *Report) []admin.Judgement {
	var problems []admin.Judgement
	report := func(code, seen string) { problems = append(problems, j.report(code, r.Log.ID, seen, time.Time{})) }
	if days := r.Facts.DiskDays; r.Signs.DiskLow || days != nil && *days < threshold.DiskDays {
		report("disk", "")
	}
	if len(r.LostArchives) > 0 {
		report("archive_unavailable", strings.Join(r.LostArchives, " "))
	}
	if ids := r.MissingKeys.Upcoming; len(ids) > 0 {
		report("key_upcoming", strings.Join(ids, " "))
	}
	if ms := r.Facts.ClockOffsetMS; max(ms, -ms) > threshold.ClockOffset.Milliseconds() {
		report("clock", strconv.FormatInt(ms, 10)+" ms")
	}
	if len(r.Warnings) > 0 {
		report("node_warning", strings.Join(r.Warnings, "; "))
	}
	return problems
}

func (j *judge) findLag(m Member) uint64 {
	if lag, heard := j.best.Log.Lag[m.ID]; heard || m.Report == nil {
		return lag
	}
	return max(j.best.Log.AppliedIndex, m.Report.Log.AppliedIndex) - m.Report.Log.AppliedIndex
}

func (j *judge) judgeNode(m Member) admin.Judgement {
	switch r := m.Report; {
	case r == nil:
		return j.report("node_away", m.ID, "", j.best.Since[sinceAway+m.ID])
	case r.Log.Refused != "":
		return j.report("node_not_ready", m.ID, r.Log.Refused, time.Time{})
	case r.Facts.Draining:
		return j.report("draining", m.ID, "", time.Time{})
	case j.out.Leader == "":
		return rate(admin.LevelWarn, "Running and waiting for a leader", "运行中，等待主节点")
	case len(r.MissingKeys.Current) > 0 && r.Leads:
		return j.report("key_missing_at_leader", m.ID, strings.Join(r.MissingKeys.Current, " "), time.Time{})
	case len(r.MissingKeys.Current) > 0:
		return j.report("key_missing", m.ID, strings.Join(r.MissingKeys.Current, " "), time.Time{})
	case len(r.NotReady) > 0 && r.Leads:
		return j.report("leader_not_ready", m.ID, strings.Join(r.NotReady, "; "), time.Time{})
	case len(r.NotReady) > 0:
		return j.report("node_not_ready", m.ID, strings.Join(r.NotReady, "; "), time.Time{})
	case !m.Voter || j.findLag(m) > threshold.FollowerLag:
		return j.report("node_behind", m.ID, "", time.Time{})
	case r.Leads:
		return m.judgeCheck("Leader", "主节点")
	}
	return m.judgeCheck("Follower", "从节点")
}

// judgeCheck adds the first failed check to a role. The node is not down, because it votes and may be chosen to lead.
func (m Member) judgeCheck(en, zh string) admin.Judgement {
	at := slices.IndexFunc(m.Report.Findings, isOwnFailure)
	if at < 0 {
		return rate(admin.LevelGood, en, zh)
	}
	f := m.Report.Findings[at]
	return rate(admin.LevelWarn, en+" that fails its health check ("+f.Step+"): "+f.What.EN,
		zh+"，未通过健康检查（"+f.Step+"）："+f.What.ZH)
}

// isFit says whether a node can be counted on. A drained one is about to be stopped.
func (j *judge) isFit(m Member) bool {
	r := m.Report
	if r == nil {
		return false
	}
	return len(r.NotReady) == 0 && r.Log.Refused == "" && !r.Facts.Draining && j.findLag(m) <= threshold.FollowerLag
}

func (j *judge) judgeRestart(m Member) admin.Judgement {
	voters, others := 0, 0
	for _, o := range j.Members {
		if !o.Voter {
			continue
		}
		if voters++; o.ID != m.ID && j.isFit(o) {
			others++
		}
	}
	switch {
	case m.Report == nil:
		return rate(admin.LevelUnknown, "Start this node if it is stopped", "如已停止，请启动它")
	case others > voters/2 && j.isOnlyOneToPass(m):
		return rate(admin.LevelDown, "Do not restart: all other nodes fail their health checks", "请勿重启：其余节点均未通过健康检查")
	case others > voters/2:
		return rate(admin.LevelGood, "Safe to restart: the other nodes form a quorum", "可以重启：其余节点仍过半数")
	}
	return rate(admin.LevelDown, "Do not restart: the other nodes may not form a quorum", "请勿重启：不能确保其余节点过半数")
}

// isOnlyOneToPass reports whether a restart would leave only nodes that may be unable to lead.
func (j *judge) isOnlyOneToPass(m Member) bool {
	return !m.failsCheck() &&
		!slices.ContainsFunc(j.Members, func(o Member) bool { return o.ID != m.ID && o.Voter && !o.failsCheck() })
}

func (m Member) failsCheck() bool {
	return m.Report != nil && slices.ContainsFunc(m.Report.Findings, isOwnFailure)
}

// isOwnFailure ignores an unreachable member, which is judged itself.
func isOwnFailure(f admin.Finding) bool { return f.Failed && f.Node != "" && f.Step != "peers" }
