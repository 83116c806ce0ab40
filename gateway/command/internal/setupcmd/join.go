package setupcmd

// This file has the command gateway region join.

import (
	"context"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/setup"
)

type regionJoin struct {
	Token string `arg:"" help:"The node's token."`
	newNode
}

// Run joins with a token.
func (c *regionJoin) Run(ctx context.Context, p *cli.Program) error {
	t, ok := setup.ParseToken(c.Token)
	if !ok {
		return cli.UsageErrorf("this is not a complete token: copy the whole line that gateway region create has " +
			"printed / 令牌不完整：请完整复制 gateway region create 输出的那一行")
	}
	return c.joinWithToken(ctx, p, t)
}
