package command

// This file has what gateway status prints while a node is being set up.

import (
	"context"
	"errors"
	"strings"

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
	if g.Draft != nil && g.IsReleased() && len(g.ListUninstalled()) > 0 {
		return errors.Join(err, refuseWith("the setup is waiting for these nodes, so start the gateway there: %s",
			"设置正在等待以下节点，请在这些节点上启动网关：%s", strings.Join(g.ListUninstalled(), ", ")))
	}
	if g.Draft != nil {
		err = errors.Join(err, p.printWaiting(g.Waiting()))
	} else if g.Token != "" {
		_, waiting, failed := g.Join(ctx, emm.New(), p.now(), false)
		if err = errors.Join(err, failed); failed == nil {
			err = errors.Join(err, p.printWaiting(waiting))
		}
	}
	return errors.Join(err, refuseWith("this node is still being set up: check that the gateway runs on every node, and "+
		"see docs/operations/bring-up.md", "本节点尚在设置中：请确认每个节点都已启动网关，并参阅 docs/operations/bring-up.md"))
}
