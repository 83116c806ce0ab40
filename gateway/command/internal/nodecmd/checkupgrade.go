package nodecmd

// This file has the steps of gateway check that prepare an upgrade: its settings, and what is due in the region.

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/support/finding"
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
		if _, isListed := c.Peer(id); !isListed {
			all = append(all, finding.Warn("upgrade.without names a node that is not in peers",
				"upgrade.without 中的节点不在 peers 中").Show(id).
				Fix("Correct the ID, or remove it if that node has been replaced.", "请改正该 ID；节点已更换的，请将其删除。"))
		}
	}
	return all
}

// askTimeout limits the wait for the status of a running node.
const askTimeout = 20 * time.Second

// checkRegion reports what is due in the region's state and in the core system's responses. It only reads.
func (c *Checker) checkRegion(ctx context.Context) {
	var findings []admin.Finding
	nodes, isUpgrade := c.askNodes(ctx), false
	for _, n := range nodes {
		findings = append(findings, n.Findings...)
		isUpgrade = isUpgrade || n.Version != version.String()
	}
	// Release 0.6.0 only warns of wide keys, a plain safe and sample rules. These values say when ours fails.
	due := map[string]bool{
		"platforms": true, "safe": c.conf.SetupFile != "", "rules": c.conf.Adapter.Kind != config.AdapterEmbedded,
	}
	for _, f := range fitness.Merge(findings) {
		if fails, isDue := due[f.Step]; isDue && isUpgrade {
			f.Failed = f.Failed || fails
			c.Report(f.Step, convertFinding(f))
		}
	}
	// A region of this release judges by its rules in force, which may no longer have a share.
	lacksOpenings := slices.ContainsFunc(findings, func(f admin.Finding) bool { return f.Step == fitness.StepOpening })
	switch isHTTP := c.conf.Adapter.Kind == config.AdapterREST; {
	case isHTTP && isUpgrade:
		c.Report(fitness.StepOpening, finding.Warn("only the upgraded leader can test the opening balances",
			"年初余额只能由升级后的主节点检验").Fix(
			"Make sure that the call person returns year and opening. The upgrade does not finish until it does.",
			"请确认 person 调用返回 year 和 opening。在此之前，升级不会完成。"))
	case isUpgrade, lacksOpenings, len(nodes) == 0:
		// CheckCore has reported a core system that cannot be queried.
		_ = c.WithCore(ctx, func(system adapters.Core) error { return c.CheckOpenings(ctx, system, nil) })
	}
}

// askNodes returns the status of the region's nodes, if the node of this machine is running.
func (c *Checker) askNodes(ctx context.Context) []*nodeStatus {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var local Status
	_, err := local.connectLocally(c.conf)
	if err == nil {
		_, err = local.ExchangeCall(ctx, cli.Call{Method: http.MethodGet, Path: "/healthz"})
	}
	if err != nil {
		return nil
	}
	var first nodeStatus
	data, err := local.DoJSON(ctx, c.p, http.MethodGet, statusPath+"&nodes=all", nil)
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

// CheckOpenings reports a core system that lacks the opening balances which the initial rules need. a may be nil.
func (c *Checker) CheckOpenings(ctx context.Context, system adapters.Core, a *adapters.Account) error {
	rules, unread := c.ReadRules()
	fields, err := fitness.ListFields(ctx, system)
	if err = cmp.Or(unread, err); err != nil {
		return err
	}
	if f := (fitness.Openings{Fields: fields, Account: a}).Judge(&rules, date.Of(c.p.Now())); f.Verdict != finding.Good {
		c.Report(fitness.StepOpening, f)
	}
	return nil
}
