package nodecmd

// This file checks the settings that steer an upgrade. A mistake in them keeps a stopped region from serving again.

import (
	"gongji/gateway/config"
	"gongji/gateway/internal/support/finding"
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
