package command

// This file has the command that changes a member's aliases in a draft of the directory.

import (
	"gongji/federation"
	"gongji/federation/root"
)

type dirAlias struct {
	dirRegion

	Add    []string `placeholder:"CODE" help:"District codes, or patterns such as 5101** and 51****."`
	Remove []string `placeholder:"CODE" help:"Aliases to remove."`
}

// Run changes the aliases.
func (c *dirAlias) Run(p *Program) error {
	if len(c.Add)+len(c.Remove) == 0 {
		return usageErrorf("specify the aliases with --add or --remove")
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		return root.ChangeAliases(d, federation.Region(c.Region), c.Add, c.Remove)
	})
}
