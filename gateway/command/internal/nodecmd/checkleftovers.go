package nodecmd

// This file finds the files that the setup of release 0.6.0 has left in the first node's folder.

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/finding"
)

// checkLeftovers looks for the names in that release's guide. A change in such a file has no effect.
func (c *Checker) checkLeftovers(configFile string) {
	named := slices.Collect(maps.Values(c.conf.SharedFiles()))
	left := slices.DeleteFunc([]string{"region.yaml", "core.yaml", "core.connection", "institutions.csv"},
		func(name string) bool {
			return cli.IsMissing(filepath.Join(filepath.Dir(configFile), name)) || name == filepath.Base(configFile) ||
				slices.ContainsFunc(named, func(path *string) bool { return filepath.Base(*path) == name })
		})
	if len(left) > 0 {
		c.Report("files", finding.Warn("the node does not read these files", "节点不读取这些文件").Show(strings.Join(left, ", ")).
			Fix("Move them out of its folder. Change gateway.yaml and the files that it names instead.",
				"请将其移出节点目录。如需修改，请改 gateway.yaml 及其引用的文件。"))
	}
}
