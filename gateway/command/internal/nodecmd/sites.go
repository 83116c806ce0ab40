package nodecmd

// This file has what gateway check and status report about the sites of a region's nodes.

import (
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/finding"
)

// checkSites judges the sites in the configuration.
func (c *Checker) checkSites() {
	members := make([]admin.Member, len(c.conf.Peers))
	for i, p := range c.conf.Peers {
		members[i] = admin.Member{ID: p.ID, Site: p.Site, Voter: true}
	}
	c.reportSites(members)
}

// reportSites prints nothing for a region that names no sites.
func (r *findingPrinter) reportSites(members []admin.Member) {
	switch risk := overview.AssessSites(members); {
	case len(risk.Critical) > 0:
		r.Report("sites", finding.Warn("losing one site would stop the region", "单个机房故障将使本统筹区停止服务").
			Show(strings.Join(risk.Critical, ", ")+" ("+risk.Layout+")").
			Fix("Spread the nodes over three sites, each with fewer than half of the nodes. See docs/capacity.md.",
				"请将节点分布到三个机房，使每个机房的节点都少于半数，见 docs/capacity.md。"))
	case len(risk.Unplaced) > 0:
		r.Report("sites", finding.Warn("some nodes have no site", "部分节点未设置机房").Show(strings.Join(risk.Unplaced, ", ")).
			Fix("Set site for every entry of peers.", "请在 peers 中为每个节点设置 site。"))
	case risk.Layout != "":
		r.Report("sites", finding.Pass("survives the loss of any one site", "可承受任一机房故障").Show(risk.Layout))
	}
}
