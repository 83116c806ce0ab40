package nodecmd

// This file adds the recovery and the console's problems to gateway status, and has its calendar and its support
// bundle.

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/operate"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/finding"
)

// troubleSteps has the steps of gateway status that report the same as a problem of the console, by its code. Such a
// problem is printed only if none of its steps has found anything. Every other problem is always printed.
var troubleSteps = map[string][]string{
	"no_leader": {"leader"}, "leader_silent": {"leader"}, "leader_not_ready": {"ready"}, "node_warning": {"ready"},
	"log_ahead": {"clock"}, "clock_unconfirmed": {"clock"}, "no_room": {"payments"}, "paused": {"payments"},
	"recovery_practice": {"recovery"}, "recovery_restored": {"recovery"}, "recovery_comparing": {"recovery"},
	"recovery_peers": {"recovery"}, "directory_expired": {"directory"}, "directory_grace": {"directory"},
	"core": {"core"}, "key_missing_at_leader": {"keys"}, "key_missing": {"keys"}, "key_upcoming": {"keys"},
	"kafka": {"ready", "kafka"}, "kafka_at_leader": {"ready", "kafka"},
	"link_stopped": {"link"}, "all_away": {"link"}, "peer_away": {"link"}, "pair_paused": {"link"},
	"node_away": {"node"}, "node_behind": {"node"}, "node_not_ready": {"node", "ready"}, "draining": {"node", "ready"},
	"site_critical": {"sites"}, "site_unknown": {"sites"}, "ended": {"expiry"}, "ends": {"expiry", "directory"},
	"alarms": {admin.StepMoney}, "overdue": {admin.StepMoney}, "state_unread": {admin.StepMoney},
	"backup": {"backup"}, "backup_lags": {"backup"},
}

// reportRecovery is the first line of gateway status while a recovery needs anything.
func (s *statusPrinter) reportRecovery() {
	const zh, en = "请执行 gateway recovery show，见 docs/operations/recovery.md。",
		"Run gateway recovery show. See docs/operations/recovery.md."
	switch r := s.best.Recovery; {
	case r == nil:
	case r.Practice:
		s.Report("recovery", finding.Warn("this is a practice restore", "这是恢复演练").Show(cli.BeijingTime(r.LostFrom)))
	case r.Stage != admin.RecoveryFinished:
		s.Report("recovery", finding.Fail("the region is in recovery and accepts no payments", "正在进行灾后恢复，不受理支付").
			Show(r.Stage+s.p.Out.Text(", may be lost: ")+operate.DescribeLostInterval(s.p.Out, r)).Fix(en, zh))
	case r.Uncompared > 0:
		s.Report("recovery", finding.Warn("some peers have not been compared yet", "尚有统筹区未完成比对").Show(r.Uncompared).
			Fix(en, zh))
	}
}

// reportTroubles comes last. It only warns, because the other steps decide the exit status.
func (s *statusPrinter) reportTroubles() {
	h := s.first.Health
	if h == nil { // The caller of ReportStatus has not asked for nodes=all.
		return
	}
	if r := s.first.Recovery; h.Kafka.Level == admin.LevelGood && !s.found["kafka"] && (r == nil || !r.Practice) {
		s.Report("kafka", finding.Pass("the topics and their settings work", "主题及其设置正常"))
	}
	hasClock := slices.ContainsFunc(h.Troubles, func(t admin.Trouble) bool { return t.Code == "clock" })
	if !hasClock && !s.found["clock"] && s.best.isLeader() {
		s.Report("clock", finding.Pass("the nodes' clocks agree", "各节点的时钟一致"))
	}
	for i := range h.Troubles {
		if t := &h.Troubles[i]; !s.hasReported(t) {
			step, _, _ := strings.Cut(cli.DropControls(t.Code), "_")
			s.Report(step, finding.Warn(cli.DropControls(t.Title.EN), cli.DropControls(t.Title.ZH)).Show(t.Seen).
				Fix(cli.DropControls(t.Do.EN+" "+t.Command), cli.DropControls(t.Do.ZH+" "+t.Command)))
		}
	}
}

// reportOwnKeys shows the IDs that a revocation or a veto needs.
func (s *statusPrinter) reportOwnKeys() {
	var valid []string
	for _, k := range s.best.Keys {
		if k.NotBefore.After(s.p.Now()) {
			s.Report("keys", finding.Pass("can be vetoed until it becomes valid", "生效之前可以否决").
				Show(k.ID+", "+cli.BeijingTime(k.NotBefore)))
		} else {
			valid = append(valid, k.ID)
		}
	}
	if len(valid) > 0 {
		s.Report("keys", finding.Pass("valid in the directory", "成员目录中有效的密钥").Show(strings.Join(valid, " ")))
	}
}

func (s *statusPrinter) hasReported(t *admin.Trouble) bool {
	switch t.Code {
	case overview.CodeFailedCheck, overview.CodeCheckWarning: // each node's status has the finding itself
		return true
	case "disk": // a node warns of a disk that is almost full, but not of one that fills quickly
		return slices.ContainsFunc(s.nodes, func(n *nodeStatus) bool {
			return n.Readiness != nil && strings.Contains(t.Title.EN, " "+n.Log.ID+" ") &&
				strings.Contains(fmt.Sprint(n.Readiness.Warnings), "data_dir")
		})
	}
	return slices.ContainsFunc(troubleSteps[t.Code], func(step string) bool { return s.found[step] })
}

// printCalendar prints what expires within a year.
func (c *Status) printCalendar(p *cli.Program, first *nodeStatus) error {
	h := first.Health
	if silent := len(first.Members) - 1 - len(h.Others); silent > 0 {
		p.Warn("nodes that did not respond, whose certificates are missing from this list: %d\n", silent)
	}
	ends := slices.DeleteFunc(h.Ends, func(e admin.End) bool { return e.At.After(first.Now.AddDate(1, 0, 0)) })
	if c.Output == "json" {
		return p.EncodeJSON(ends)
	}
	if len(ends) == 0 {
		return p.Print("nothing expires within a year\n")
	}
	var rows [][]string
	for _, e := range ends {
		rows = append(rows, []string{
			operate.LevelMarks[e.Level], date.Of(e.At).String(), cli.DropControls(p.Out.SayBoth(e.Kind) + ": " + e.Name),
		})
		if e.Level != admin.LevelGood {
			rows = append(rows, []string{"", "", "→ " + cli.DropControls(p.Out.SayBoth(e.Do))})
		}
	}
	return p.Print("%s", cli.FormatTable(rows))
}

// writeBundle saves the support bundle, and names the nodes that it lacks.
func (c *Status) writeBundle(ctx context.Context, p *cli.Program) error {
	if !cli.IsMissing(c.Bundle) {
		return cli.RefuseWith("%s exists: choose another file", "%s 已存在：请另选文件", c.Bundle)
	}
	data, err := c.Remote.DoJSON(ctx, p, http.MethodGet, "/admin/v1/bundle", nil)
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return cli.Errorf("failed to read the node's response: %w", err)
	}
	if err = cli.WriteNew(c.Bundle, data); err != nil {
		return err
	}
	r := findingPrinter{p: p}
	for _, f := range archive.File {
		if node, name := path.Split(f.Name); name == admin.BundleMissing {
			r.Report("bundle", finding.Warn("the files of a node are missing", "缺少该节点的资料").Show(path.Clean(node)))
		}
	}
	r.Report("bundle", finding.Pass("written", "已写入").Show(c.Bundle))
	return r.Outcome()
}

// reportWithoutLogin prints what a node tells everybody, if it has no leader. A login needs one.
func (c *Status) reportWithoutLogin(ctx context.Context, p *cli.Program) error {
	const noLeaderEN = "no leader"
	n := &nodeStatus{admin.Status{Readiness: c.fetchReadiness(ctx)}}
	if !slices.Contains(n.Readiness.Reasons, noLeaderEN) {
		return nil
	}
	s := newStatusPrinter(p, n, []*nodeStatus{n})
	s.reportReadiness()
	s.Report("leader", finding.Fail("there is no leader, so nobody can log in", "没有主节点，因此无法登录").Fix(
		"Run gateway status --config gateway.yaml in a node's folder. It needs no login.",
		"请在某个节点的目录中执行 gateway status --config gateway.yaml，它无需登录。"))
	return s.err
}

func (s *statusPrinter) reportJobs() {
	for _, n := range s.nodes {
		for _, j := range n.Jobs {
			seen := s.p.Out.Sprintf("%s, %d done", n.Log.ID, j.Done)
			if j.Total > 0 {
				seen = s.p.Out.Sprintf("%s, %d of %d done", n.Log.ID, j.Done, j.Total)
			}
			s.Report("job", finding.Pass(cli.DropControls(j.Name.EN), cli.DropControls(j.Name.ZH)).Show(seen))
		}
	}
}
