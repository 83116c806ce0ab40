package command

// This file has the command that changes a member's aliases in a draft of the directory.

import (
	"gongji/federation"
	"gongji/federation/root"
)

type dirAlias struct {
	dirRegion

	Add    []string `placeholder:"CODE" help:"District codes, patterns such as 5101** and 51****, or clearing:NN."`
	Remove []string `placeholder:"CODE" help:"Aliases to remove."`
}

// Help explains the alias that moves money.
func (*dirAlias) Help() string {
	return "The alias clearing:NN makes the region the clearing agent of province NN. It then receives and pays the " +
		"province's clearing transfers. The region must be in that province and have an inbox."
}

// Run changes the aliases.
func (c *dirAlias) Run(p *Program) error {
	if len(c.Add)+len(c.Remove) == 0 {
		return usageErrorf("specify the aliases with --add or --remove / 请用 --add 或 --remove 指定别名")
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		return root.ChangeAliases(d, federation.Region(c.Region), c.Add, c.Remove)
	})
}
