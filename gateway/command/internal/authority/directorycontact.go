package authority

// This file has the command that sets a member's duty contact in a draft of the directory.

import (
	"strings"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
)

type dirContact struct {
	dirRegion

	Set    string `placeholder:"TEXT" xor:"contact" help:"Duty desk and its telephone number, at most 112 bytes."`
	Remove bool   `xor:"contact" help:"Remove the duty contact."`
}

// Run sets or removes the contact.
func (c *dirContact) Run(p *cli.Program) error {
	text := strings.TrimSpace(c.Set)
	if text == "" && !c.Remove {
		return cli.UsageErrorf("specify the duty contact with --set, or use --remove / 请用 --set 指定值班联系方式，或使用 --remove")
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		return root.SetContact(d, federation.Region(c.Region), text)
	})
}
