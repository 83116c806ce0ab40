package command

// This file has what gateway region init, check and status do with the sites of a region's nodes.

import (
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/finding"
)

// assignSites gives new nodes the sites of --sites. The validation of their configuration checks the names.
func assignSites(nodes []nodePlan, sites []string) error {
	if len(sites) > 0 && len(sites) != len(nodes) {
		return refuseWith("--sites must name one site for each of the %d nodes", "--sites 须为 %d 个节点各指定一个机房", len(nodes))
	}
	for i, site := range sites {
		nodes[i].Site = site
	}
	return nil
}

// checkSites judges the sites in the configuration.
func (c *nodeChecker) checkSites() {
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
		r.report("sites", finding.Warn("单个机房故障将使本统筹区停止服务", "losing one site would stop the region").
			Show(strings.Join(risk.Critical, ", ")+" ("+risk.Layout+")").
			Fix("请将节点分布到三个机房，使每个机房的节点都少于半数，见 docs/capacity.md。",
				"Spread the nodes over three sites, each with fewer than half of the nodes. See docs/capacity.md."))
	case len(risk.Unplaced) > 0:
		r.report("sites", finding.Warn("部分节点未设置机房", "some nodes have no site").Show(strings.Join(risk.Unplaced, ", ")).
			Fix("请在 peers 中为每个节点设置 site。", "Set site for every entry of peers."))
	case risk.Layout != "":
		r.report("sites", finding.Pass("可承受任一机房故障", "survives the loss of any one site").Show(risk.Layout))
	}
}
