package nodecmd

// This file has what gateway status prints while a node is being set up.

import (
	"context"
	"errors"
	"strings"

	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/setup"
	"gongji/internal/bilingual"
)

// reportSetup prints the node's fingerprint and the next step. It always fails, because the region cannot pay yet.
func reportSetup(ctx context.Context, p *cli.Program, folder string) error {
	g, err := setup.Folder(folder).ReadFounding(emm.New())
	if err != nil {
		return err
	}
	err = p.ShowFingerprint(g.Keys.ID, g.Keys.Fingerprint(emm.New()))
	if g.Draft != nil && g.IsReleased() && len(g.ListUninstalled()) > 0 {
		return errors.Join(err, cli.RefuseWith("the setup is waiting for these nodes, so start the gateway there: %s",
			"设置正在等待以下节点，请在这些节点上启动网关：%s", strings.Join(g.ListUninstalled(), ", ")))
	}
	if g.Draft != nil {
		err = errors.Join(err, PrintWaiting(p, g.Waiting()))
	} else if g.Token != "" {
		_, waiting, failed := g.Join(ctx, emm.New(), p.Now(), false)
		if err = errors.Join(err, failed); failed == nil {
			err = errors.Join(err, PrintWaiting(p, waiting))
		}
	}
	return errors.Join(err, cli.RefuseWith("this node is still being set up: check that the gateway runs on every node, "+
		"and see docs/guides/pilot.md", "本节点尚在设置中：请确认每个节点都已启动网关，并参阅 docs/guides/pilot.md"))
}

// PrintWaiting prints what a setup is waiting for, or that the nodes start if next is empty.
func PrintWaiting(p *cli.Program, next bilingual.Text) error {
	if next.EN == "" {
		return p.Print("The nodes now start automatically. / 各节点现在会自动启动。\n")
	}
	return p.Print("%s\n", p.Out.SayPair(cli.DropControls(next.EN), cli.DropControls(next.ZH)))
}
