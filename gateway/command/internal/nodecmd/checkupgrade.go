package nodecmd

// This file has the steps of gateway check that prepare an upgrade: its settings, and what is due in the region.

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/core"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/scratch"
	"gongji/gateway/version"
)

func judgeUpgrade(c config.Config) []finding.Finding {
	var all []finding.Finding
	if c.Upgrade.Hold {
		all = append(all, finding.Warn("upgrade.hold is set", "已设置 upgrade.hold").Fix(
			"Remove it to finish an upgrade. In a new region, or with data from before 0.6.0, it stops this node.",
			"删除该设置才能完成升级。在新建的统筹区，或存有 0.6.0 之前数据时，它会使本节点停止。"))
	}
	for _, id := range c.Upgrade.Without {
		if _, isListed := c.Peer(id); !isListed && id != fitness.StepOpening {
			all = append(all, finding.Warn("upgrade.without names a node that is not in peers",
				"upgrade.without 中的节点不在 peers 中").Show(id).
				Fix("Correct the ID, or remove it if that node has been replaced.", "请改正该 ID；节点已更换的，请将其删除。"))
		}
	}
	return all
}

const (
	askTimeout   = 20 * time.Second // for the status of a running node
	snapshotWait = 2 * time.Minute  // as for gateway backup --now
)

// checkRegion reports what is due in the region's state and in the core system's responses. Without a running node, it
// judges the initial rules.
func (c *Checker) checkRegion(ctx context.Context) {
	var findings []admin.Finding
	nodes, isUpgrade := c.askNodes(ctx), false
	for _, n := range nodes {
		findings = append(findings, n.Findings...)
		isUpgrade = isUpgrade || n.Version != version.String()
	}
	lacksOpenings := slices.ContainsFunc(findings, func(f admin.Finding) bool { return f.Step == fitness.StepOpening })
	due := c.selectDue(findings, isUpgrade)
	if isUpgrade || lacksOpenings {
		in, err := c.readState(ctx)
		if err != nil {
			c.Report("upgrade", finding.Fail("the rules and keys in force cannot be read", "无法读取现行的规则和密钥").Show(err).
				Fix("Repeat this check as the node's user.", "请以节点的用户重新检查。"))
			return
		}
		c.state = &in
		due = append(due, overview.JudgeUpgrade(in, c.conf, c.p.Now())...)
	}
	for _, f := range fitness.Merge(due) {
		c.Report(f.Step, convertFinding(f))
	}
	if len(nodes) == 0 {
		c.Report("rules", c.CheckRules())
	} else if !c.found["rules"] {
		c.Report("rules", finding.Pass("the rules in force are valid", "现行规则有效"))
	}
	if isUpgrade {
		c.reportUntestable()
	}
	// A node that has run may have replaced its initial rules, so only its state can tell.
	_, noCopy := os.Stat(directorywatch.CopyPath(c.conf.DataDir))
	if c.state != nil || len(nodes) == 0 && noCopy != nil {
		// CheckCore reports a core system that cannot be queried.
		_ = c.WithCore(ctx, func(system adapters.Core) error { return c.CheckOpenings(ctx, system, nil) })
	}
}

// selectDue returns the nodes' findings that this check repeats. Release 0.6.0 only warns of them.
func (c *Checker) selectDue(findings []admin.Finding, isUpgrade bool) []admin.Finding {
	var due []admin.Finding
	for _, f := range findings {
		switch {
		case f.Step == "rules":
			f.Failed = f.Failed || c.conf.Adapter.Kind != config.AdapterEmbedded
		case isUpgrade && f.Step == "safe":
			f.Failed = f.Failed || c.conf.SetupFile != ""
		case isUpgrade && f.What.EN == overview.TooFewOperators: // Other findings share its step.
			f.Failed = true
			f.Fix.EN = "After the upgrade, imports and changes of the rules always need two operators. " + f.Fix.EN
			f.Fix.ZH = "升级后，导入和更改规则一律需要两名操作员。" + f.Fix.ZH
		default:
			continue
		}
		due = append(due, f)
	}
	return due
}

// readState reads a fresh snapshot of this machine's node, because the admin API shows the rules and the keys only
// after a login.
func (c *Checker) readState(ctx context.Context) (ledger.InForce, error) {
	in := ledger.InForce{Self: federation.Region(c.conf.Region), Directory: c.directory}
	if err := backups.RequestSnapshot(ctx, c.conf.DataDir, snapshotWait); err != nil {
		return in, err
	}
	err := raftlog.Scratch(scratch.Space(c.conf.DataDir).Use).ViewNewest(c.conf.DataDir, func(s consensus.Snapshot) error {
		v := ledger.View{View: access.View{State: s.State}}
		versions, noRules := ledger.ReadRuleVersions(s.State, ledger.MetaRules)
		var noBook, noKeys, noFormat error
		in.Rules, noBook = policy.NewRuleBook(versions...)
		in.Platforms, noKeys = v.Platforms()
		in.Format, noFormat = v.Format()
		if err := cmp.Or(noRules, noBook, noKeys, noFormat); err != nil || in.Format >= ledger.FormatResults {
			return err
		}
		return c.samplePayers(v)
	})
	return in, err
}

// reportUntestable names the steps of the upgrade that leave no trace on a node.
func (c *Checker) reportUntestable() {
	if c.conf.Adapter.Kind == config.AdapterREST && len(c.payers) == 0 {
		c.Report(fitness.StepOpening, finding.Warn("only an upgraded node can test the opening balances",
			"年初余额只能由升级后的节点检验").Fix(
			"Make sure that the call person returns year, opening and account. The upgrade waits for the first two.",
			"请确认 person 调用返回 year、opening 和 account。缺少前两项时，升级不会完成。"))
	}
	c.Report("upgrade", finding.Warn("some steps of the upgrade cannot be checked here", "部分升级步骤无法在此检查").Fix(
		"Give each backup target space for one more snapshot and all archives. Adapt the scripts for backups, imports, "+
			"rules and keys. Export an audit log of exactly 64 MiB again. Send the platforms their steps. "+
			"See docs/operations/upgrade.md.",
		"请为每个备份位置留出再存一份快照和全部归档的空间，调整备份、导入、规则和密钥的脚本，重新导出恰为 64 MiB 的审计日志，"+
			"并将平台须做的步骤告知各平台。见 docs/operations/upgrade.md。"))
}

// askNodes returns the status of the region's nodes, if the node of this machine is running.
func (c *Checker) askNodes(ctx context.Context) []*nodeStatus {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var local Status
	_, err := local.connectLocally(c.conf)
	if err == nil {
		_, err = local.Remote.ExchangeCall(ctx, cli.Call{Method: http.MethodGet, Path: "/healthz"})
	}
	if err != nil {
		return nil
	}
	var first nodeStatus
	data, err := local.Remote.DoJSON(ctx, c.p, http.MethodGet, statusPath+"&nodes=all", nil)
	if err == nil {
		first, err = cli.ParseJSON[nodeStatus](data)
	}
	if err == nil && first.Health != nil && slices.ContainsFunc(listAnswers(&first), (*nodeStatus).isLeader) {
		return listAnswers(&first)
	}
	c.Report("node", finding.Warn("the leader could not be queried, so the region's state was not checked",
		"未能询问主节点，因此未检查本统筹区的状态").
		Fix("Run gateway status as the node's user, and then repeat this check.", "请以节点的用户执行 gateway status，然后重新检查。"))
	return nil
}

// WithCore opens the core system for some work.
func (c *Checker) WithCore(ctx context.Context, work func(adapters.Core) error) error {
	system, closer, err := core.Open(ctx, c.conf, core.Deps{
		Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		return err
	}
	defer func() { _ = closer.Close() }() // The work has its result.
	return work(system)
}

// ReadRules returns the region's initial rules.
func (c *Checker) ReadRules() (policy.Rules, error) {
	if c.conf.RulesFile == "" {
		return rulebook.LoadBuiltIn(c.conf.Region)
	}
	return rulebook.ReadEarlierFile(c.conf.RulesFile)
}
