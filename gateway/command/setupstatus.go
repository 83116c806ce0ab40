package command

// This file has what gateway status prints while a node is being set up.

import (
	"context"
	"errors"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/setup"
)

// reportSetup prints the node's fingerprint and the next step. It always fails, because the region cannot pay yet.
func (p *Program) reportSetup(ctx context.Context, folder string) error {
	g, err := setup.Folder(folder).ReadFounding(emm.New())
	if err != nil {
		return err
	}
	err = p.showFingerprint(g.Keys.ID, g.Keys.Fingerprint(emm.New()))
	if g.Draft != nil {
		err = errors.Join(err, p.printWaiting(g.Waiting()))
	} else if g.Token != "" {
		_, waiting, failed := g.Join(ctx, emm.New(), p.now(), false)
		if err = errors.Join(err, failed); failed == nil {
			err = errors.Join(err, p.printWaiting(waiting))
		}
	}
	return errors.Join(err, refuseWith("this node is still being set up: check that the gateway runs here, and see "+
		"docs/operations/bring-up.md", "本节点尚在设置中：请确认网关已在本机启动，并参阅 docs/operations/bring-up.md"))
}
