package nodecmd

// This file has the command gateway status, which says on one screen how a running region is.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/threshold"
	trusted "gongji/gateway/trust"
)

// Status is the command gateway status.
type Status struct {
	cli.RemoteFlags

	Output string `short:"o" enum:"table,json,raw" default:"table" help:"table, json, or raw for the unchecked response."`

	IgnoreMoney bool `help:"Report money alarms and overdue work as warnings, which do not affect the exit status."`

	Config   string `placeholder:"FILE" help:"Query this machine's node without a login. Default: gateway.yaml."`
	Calendar bool   `xor:"report" help:"List everything that expires within a year instead."`
	Bundle   string `xor:"report" placeholder:"FILE" help:"Write all nodes' support bundle into a new ZIP file instead."`
}

const (
	statusPath = "/admin/v1/status?core=ask"

	drainedEN = "the node is drained"

	seePauses   = "Find the reason with gateway pause list. To end your own pause, run gateway pause reopen."
	seePausesZH = "请用 gateway pause list 查看原因。本区发起的暂停可用 gateway pause reopen 解除。"
)

// nodeStatus is a node's answer.
type nodeStatus struct{ admin.Status }

func (s *nodeStatus) isLeader() bool { return s.Log.State == "leader" }

// statusPrinter is one run of gateway status.
type statusPrinter struct {
	findingPrinter

	nodes []*nodeStatus // all that have answered
	best  *nodeStatus   // the leader, which alone knows lag and links; else the node that was named
	first *nodeStatus   // the node that was named

	address     string // of first
	ignoreMoney bool
}

// Run prints the findings. The error is ErrRefused if one has failed.
func (c *Status) Run(ctx context.Context, p *cli.Program) error {
	if c.Config != "" || c.Remote.Admin == "" && c.IsNodeOptional() {
		return c.runLocally(ctx, p)
	}
	return c.query(ctx, p)
}

func (c *Status) query(ctx context.Context, p *cli.Program) error {
	if c.Bundle != "" {
		return c.writeBundle(ctx, p)
	}
	path, raw := statusPath, c.Output == "raw"
	if !raw || c.Calendar {
		path += "&nodes=all"
	} else {
		path += "&links=leader"
	}
	data, err := c.Remote.DoJSON(ctx, p, http.MethodGet, path, nil)
	if err != nil && !raw && c.Output == "table" && errors.Is(err, cli.ErrRejected) {
		return errors.Join(err, c.reportWithoutLogin(ctx, p))
	}
	if err != nil {
		return err
	}
	if raw {
		return p.Print("%s\n", bytes.TrimSpace(data))
	}
	first, err := cli.ParseJSON[nodeStatus](data)
	if err != nil || first.Log.ID == "" {
		return cli.RefuseWith("%s returned no status: set --admin to a node's listen.admin address",
			"%s 未返回状态：请指定节点的 listen.admin", c.Remote.Admin)
	}
	if first.Health == nil {
		return cli.RefuseWith("%s runs a release before 0.6.0: use the program of that release, or upgrade the node",
			"%s 运行 0.6.0 之前的版本：请使用该版本的程序，或升级该节点", c.Remote.Address())
	}
	if c.Calendar {
		return c.printCalendar(p, &first)
	}
	s := newStatusPrinter(p, &first, listAnswers(&first))
	s.address, s.ignoreMoney = c.Remote.Address(), c.IgnoreMoney
	if c.Output == "json" { // judged as for people, for the exit status
		shown := *s.best
		shown.Health = &admin.Health{Kafka: first.Health.Kafka, Troubles: first.Health.Troubles, Ends: first.Health.Ends}
		if err = p.EncodeJSON(shown); err != nil {
			return err
		}
		s.p = s.p.RedirectOutput(io.Discard)
	}
	return s.reportAll()
}

// ReportStatus prints what gateway status prints for the responses of a region's nodes to
// GET /admin/v1/status?core=ask. The error is ErrRefused if a check has failed.
func ReportStatus(p *cli.Program, first admin.Status, others ...admin.Status) error {
	nodes := []*nodeStatus{{first}}
	for i := range others {
		nodes = append(nodes, &nodeStatus{others[i]})
	}
	return newStatusPrinter(p, nodes[0], nodes).reportAll()
}

func newStatusPrinter(p *cli.Program, first *nodeStatus, all []*nodeStatus) *statusPrinter {
	s := &statusPrinter{findingPrinter: findingPrinter{p: new(*p)}, nodes: all, best: first, first: first}
	for _, n := range all {
		if n.isLeader() && n.Log.Term >= s.best.Log.Term {
			s.best = n
		}
	}
	if p.Environment.Now == nil && !s.best.Now.IsZero() { // the leader's clock decides what has expired
		s.p.Environment.Now = func() time.Time { return s.best.Now }
	}
	return s
}

func (s *statusPrinter) reportAll() error {
	s.reportRecovery()
	s.reportReadiness()
	s.reportFindings()
	if s.best.Paused {
		s.Report("payments", finding.Fail("operators have paused this region", "本统筹区已暂停支付").Fix(seePauses, seePausesZH))
	}
	s.Report("leader", s.judgeLeader())
	s.reportNodes()
	s.reportSites(s.first.Members)
	s.reportLinks()
	if s.best.Core.State == admin.CoreAnswers && !s.found["core"] {
		s.Report("core", fitness.JudgeCore(s.best.Core))
	}
	if f := s.judgeBackup(); f.Verdict != finding.Good || !s.found["backup"] {
		s.Report("backup", f)
	}
	s.reportJobs()
	s.reportOwnKeys()
	s.reportEnds()
	s.reportTroubles()
	return s.Outcome()
}

// listAnswers returns the answers that first has collected from the other members, and then first.
func listAnswers(first *nodeStatus) []*nodeStatus {
	var answers []*nodeStatus
	for _, other := range first.Health.Others {
		answers = append(answers, &nodeStatus{other})
	}
	return append(answers, first)
}

func (c *Status) fetchReadiness(ctx context.Context) *admin.Readiness {
	a, err := c.Remote.ExchangeCall(ctx, cli.Call{Method: http.MethodGet, Path: "/readyz"})
	state, unread := cli.ParseJSON[admin.Readiness](a.Body)
	if err = cmp.Or(err, unread); err != nil {
		state.Reasons = []string{err.Error()}
	}
	return &state
}

// reportReadiness fails if the named node or the leader is not ready. It reports each warning once.
func (s *statusPrinter) reportReadiness() {
	own := cmp.Or(s.first.Readiness, &admin.Readiness{})
	if own.Ready {
		s.Report("ready", finding.Pass("ready", "已就绪").Show(s.address))
	} else {
		s.Report("ready", finding.Fail("not ready", "未就绪").Show(s.p.Out.SayReadiness(own.Reasons)).
			Fix(cli.AdviseReadiness(own.Reasons)))
	}
	if r := s.best.Readiness; own.Ready && r != nil && !r.Ready {
		s.Report("ready", finding.Fail("the leader is not ready", "主节点未就绪").
			Show(s.p.Out.SayReadiness(r.Reasons)).Fix(cli.AdviseReadiness(r.Reasons)))
	}
	var warnings []string
	nodes := map[string][]string{}
	for _, n := range s.nodes {
		for _, w := range cmp.Or(n.Readiness, &admin.Readiness{}).Warnings {
			if nodes[w] = append(nodes[w], n.Log.ID); len(nodes[w]) == 1 {
				warnings = append(warnings, w)
			}
		}
	}
	for _, w := range warnings {
		if len(nodes[w]) < len(s.nodes) {
			w = strings.Join(nodes[w], ", ") + ": " + w
		}
		s.Report("ready", finding.Warn("node warning", "节点提示").Show(w).Fix(
			"Do what the warning says. That node's log and gateway check have details.", "请按提示处理。详情见该节点的日志和 gateway check。"))
	}
}

// reportFindings reports the leader's findings, and those that only another node has. Money is judged by one node,
// because a follower's state may be old.
func (s *statusPrinter) reportFindings() {
	judge := s.best
	all := slices.Clone(judge.Findings)
	if r := s.best.Recovery; s.best.Core.State == admin.CoreAway && (r == nil || !r.Practice) {
		all = append(all, fitness.Export(s.best.Log.ID, "core", fitness.JudgeCore(s.best.Core)))
	}
	isMoney := func(f admin.Finding) bool { return f.Step == admin.StepMoney }
	for _, n := range s.nodes {
		all = append(all, slices.DeleteFunc(fitness.ListOwn(n.Log.ID, n.Findings, judge.Findings), isMoney)...)
	}
	for _, f := range fitness.Merge(all) {
		s.reportFinding(f)
	}
	if !slices.ContainsFunc(judge.Findings, isMoney) {
		s.Report(admin.StepMoney, finding.Pass("no alarm is open and no work is overdue", "没有告警或逾期业务"))
	}
}

func (s *statusPrinter) reportFinding(f admin.Finding) {
	f.Failed = f.Failed && (f.Step != admin.StepMoney || !s.ignoreMoney)
	s.Report(cli.DropControls(f.Step), convertFinding(f))
}

func convertFinding(f admin.Finding) finding.Finding {
	out := finding.Warn(cli.DropControls(f.What.EN), cli.DropControls(f.What.ZH))
	if f.Failed {
		out.Verdict = finding.Failed
	}
	return out.Show(f.Seen).Fix(cli.DropControls(f.Fix.EN), cli.DropControls(f.Fix.ZH))
}

func (s *statusPrinter) judgeLeader() finding.Finding {
	switch b := s.best; {
	case b.isLeader():
		return finding.Pass("leader", "主节点").Show(s.p.Out.Sprintf("%s, term %d", b.Log.ID, b.Log.Term))
	case b.Leader != "":
		return finding.Warn("the leader could not be queried", "未能询问主节点").Show(b.Leader).
			Fix("Only the leader knows lag and reachability. Set --admin to its address.", "仅主节点掌握滞后量和连通情况：请用 --admin 指定它。")
	}
	return finding.Fail("there is no leader", "没有主节点").
		Fix("Start a majority of the nodes, and check the network between them.", "请启动过半数节点，并检查节点间网络。")
}

func (s *statusPrinter) reportNodes() {
	members := s.best.Members
	if len(members) == 0 {
		for _, id := range s.best.Log.Peers {
			members = append(members, admin.Member{ID: id, Voter: true})
		}
	}
	for _, m := range members {
		s.Report("node", s.judgeNode(m))
	}
	for _, n := range s.nodes {
		s.reportMissingKeys(n)
	}
}

func (s *statusPrinter) reportMissingKeys(n *nodeStatus) {
	const zh, en = "请用 gateway keys backup 和 restore 复制密钥，见 docs/operations/keys.md。",
		"Copy the keys with gateway keys backup and restore. See docs/operations/keys.md."
	if ids := strings.Join(n.MissingKeys.Current, " "); ids != "" {
		s.Report("keys", finding.Fail("current keys are missing", "缺少现行密钥").Show(n.Log.ID+": "+ids).Fix(en, zh))
	}
	if ids := strings.Join(n.MissingKeys.Upcoming, " "); ids != "" {
		s.Report("keys", finding.Warn("upcoming keys are missing", "缺少即将生效的密钥").Show(n.Log.ID+": "+ids).Fix(en, zh))
	}
}

func (s *statusPrinter) judgeNode(m admin.Member) finding.Finding {
	seen, refused := strings.TrimSpace(m.ID+" "+m.Peer), ""
	at := slices.IndexFunc(s.nodes, func(n *nodeStatus) bool { return n.Log.ID == m.ID })
	var notReady []string
	if at >= 0 {
		n := s.nodes[at]
		if n.Readiness != nil {
			notReady = n.Readiness.Reasons
		}
		seen += s.p.Out.Sprintf(", %s, version %s, applied %d", n.Log.State,
			cmp.Or(n.Version, s.p.Out.Text("unknown")), n.Log.AppliedIndex)
		refused = n.Log.Refused
	}
	lag, heard := s.best.Log.Lag[m.ID]
	if heard {
		seen += s.p.Out.Sprintf(", lag %d", lag)
	}
	const zh, en = "请查看其进程、日志和网络。", "Check its process, its log and the network."
	unfit := finding.Warn
	if m.Voter && !slices.Contains(notReady, drainedEN) {
		unfit = finding.Fail
	}
	switch {
	case refused != "":
		return unfit("cannot become the leader", "拒绝担任主节点").Show(seen+", "+refused).Fix(en, zh)
	case s.best.isLeader() && !heard && m.ID != s.best.Log.ID && (at < 0 || len(notReady) > 0): // A leader may be new.
		return unfit("does not respond to the leader", "未响应主节点").Show(seen).Fix(en, zh)
	case lag > threshold.FollowerLag:
		return finding.Warn("is far behind", "严重滞后").Show(seen).Fix(en, zh)
	case len(notReady) > 0:
		return unfit("not ready", "未就绪").Show(seen + ", " + s.p.Out.SayReadiness(notReady)).
			Fix(cli.AdviseReadiness(notReady))
	case !m.Voter:
		return finding.Warn("cannot vote yet", "尚无表决权").Show(seen).Fix(en, zh)
	case at < 0 && !heard:
		return finding.Warn("status unknown", "状态未知").Show(seen)
	case at < 0:
		return finding.Warn("running, but its fitness to lead is unknown", "运行中，但能否担任主节点未知").Show(seen).
			Fix("Run gateway check on that node.", "请在该节点上执行 gateway check。")
	}
	return finding.Pass("running", "运行中").Show(seen)
}

func (s *statusPrinter) judgeLink(l admin.Link) finding.Finding {
	seen := s.p.Out.Sprintf("%s, %d waiting", l.Region, l.Waiting)
	switch {
	case l.Retired:
		return finding.Pass("closed, and nothing waits for it", "已关闭，没有未结事项").Show(seen)
	case l.Stopped != "":
		return finding.Fail("stopped", "已停止").Show(seen+", "+l.Stopped).
			Fix("See gateway links list and docs/operations/recovery.md.",
				"请执行 gateway links list，并查阅 docs/operations/recovery.md。")
	case l.Paused:
		return finding.Warn("paused", "已暂停").Show(seen).Fix(seePauses, seePausesZH)
	case !s.best.isLeader():
		return finding.Warn("reachability is unknown on this node", "是否连通未知").Show(seen)
	case !l.Reachable:
		return finding.Warn("unreachable", "无法连通").Show(seen).
			Fix("Run gateway kafka check. If it passes, contact that region.", "请执行 gateway kafka check；如正常，请联系对方。")
	case s.best.Now.Sub(l.Heard) > admin.EvidenceLasts:
		return finding.Warn("not checked recently", "近期未检测").Show(seen).
			Fix("Run gateway status again, or keep gateway watch open.", "请再次执行 gateway status，或保持 gateway watch 运行。")
	case admin.StopsBills(l.Obstacle):
		return finding.Warn("reachable, but it declines bills", "连通，但对方拒绝支付").Show(seen+", "+l.Obstacle).
			Fix("Contact that region.", "请联系对方。")
	}
	return finding.Pass("reachable", "连通").Show(seen)
}

// judgeBackup judges the backup with the newest state that any node knows of.
func (s *statusPrinter) judgeBackup() finding.Finding {
	if r := s.best.Recovery; r != nil && r.Practice {
		return finding.Pass("a practice restore is not backed up", "恢复演练不做备份")
	}
	if c := s.best.ContinuousBackup; c != nil {
		return judgeContinuousBackup(s.p.Out, c)
	}
	const zh, en = "请配置 backup.target，或定时执行 gateway backup。", "Set backup.target, or run gateway backup on a schedule."
	last := s.best.Backup
	for _, n := range s.nodes {
		if n.Backup != nil && (last == nil || n.Backup.StateAt.After(last.StateAt)) {
			last = n.Backup
		}
	}
	if last == nil && !s.best.isLeader() {
		return finding.Warn("the state of the backup is unknown without a leader", "没有主节点的响应，备份状态未知")
	}
	if last == nil {
		return finding.Warn("no backup is known", "没有已知的备份").Fix(en, zh)
	}
	seen := s.p.Out.Sprintf("%s, state %s old, %s", last.At.UTC().Format(time.RFC3339),
		s.p.Now().Sub(last.StateAt).Round(time.Second), last.Target)
	if last.EndedKey != "" {
		return finding.Warn("the last backup is signed with an expired or revoked key", "最近的备份由已过期或被吊销的密钥签名").
			Show(seen+", "+last.EndedKey).
			Fix("Renew the region's keys, and then run gateway backup.", "请换发统筹区密钥，再执行 gateway backup。")
	}
	if s.p.Now().Sub(last.StateAt) > threshold.BackupAge {
		return finding.Warn("the last backup is too old", "最近的备份已过旧").Show(seen).Fix(en, zh)
	}
	return finding.Pass("last backup", "最近的备份").Show(seen)
}

// reportEnds reports what ends soon, or else what ends first.
func (s *statusPrinter) reportEnds() {
	if d := s.best.Directory; d.Version > 0 { // without one the node is not ready, and says so
		s.reportDirectoryEnd(d.Version, d.Expires)
	}
	ends := slices.Clone(s.best.Expiries)
	for _, n := range s.nodes { // each node alone knows its own certificates
		for _, e := range n.Expiries {
			if !trusted.Kind(e.Kind).IsReplicated() && !slices.ContainsFunc(ends, func(o admin.Expiry) bool {
				return o.Kind == e.Kind && o.Name == e.Name && o.NotAfter.Equal(e.NotAfter)
			}) {
				ends = append(ends, e)
			}
		}
	}
	slices.SortStableFunc(ends, func(a, b admin.Expiry) int { return a.NotAfter.Compare(b.NotAfter) })
	s.reportExpiries(ends, func(e admin.Expiry) finding.Finding {
		do := overview.DescribeExpiry(trusted.Kind(e.Kind)).Do
		f := s.judgeEnd(strings.TrimSpace(e.Member+" "+e.Kind+" "+e.Name), e.NotAfter, do.EN, do.ZH)
		if f.Verdict == finding.Failed && e.Kind == string(trusted.KindList) { // an overdue list stops nothing
			f.Verdict = finding.Warning
		}
		return f
	})
}
