package nodecmd

import (
	"context"

	"gongji/gateway/command/internal/cli"
)

// Idle keeps a container running without a node. The image has no other program that could, and a restore needs the
// node's volume while the node is stopped.
type Idle struct{}

// Run returns when ctx ends.
func (*Idle) Run(ctx context.Context, p *cli.Program) error {
	if err := p.Print("maintenance mode: no node is running / 维护模式：此处未运行节点\n"); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
