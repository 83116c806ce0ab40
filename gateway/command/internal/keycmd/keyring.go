package keycmd

// This file has the commands about the keys of a running region. Those of keys.go work on key files instead, while it
// does not run.

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

// KeyringCommands are the commands about the keys of a running region. They show ids, never keys.
type KeyringCommands struct {
	List      keyringList         `cmd:"" help:"List the keys that a node uses, and what each is needed for."`
	Nodes     keyringNodes        `cmd:"" help:"List the signing and encryption keys, and the nodes that lack them."`
	Offer     keyringOffer        `cmd:"" help:"Write an offer of the newest keys, if every node has them."`
	Destroy   keyringDestroy      `cmd:"" help:"Permanently destroy a key on every node (two security officers)."`
	Destroyed keyringDestructions `cmd:"" help:"List ordered destructions, and the nodes that carried them out."`
}

// neededNotes explain the values of admin.Key.NeededFor.
var neededNotes = map[string]string{
	"current":  " (the newest key for its purpose on this node / 本节点该用途最新的密钥)",
	"in_force": " (the region is using the key / 本统筹区正在使用)",
	"rotation": " (the key is being rotated / 正在轮换)",
	"persons":  " (personal data may still be encrypted with it / 可能仍有人员信息由其加密)",
	"listed":   " (the directory lists the key as valid / 目录中该密钥仍有效)",
}

type keyringList struct{ cli.RemoteList }

// Run prints a line for each key.
func (l *keyringList) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() {
		return l.Remote.CopyAnswer(ctx, p, "/admin/v1/keyring")
	}
	all, err := cli.GetAnswer[admin.Keyring](ctx, p, l.Remote, "/admin/v1/keyring")
	if err != nil {
		return err
	}
	for _, k := range all.Keys {
		needed := p.Out.Text("may be destroyed")
		if k.NeededFor != "" {
			needed = p.Out.Text("needed: ") + k.NeededFor + p.Out.Text(neededNotes[k.NeededFor])
		}
		err = errors.Join(err, p.Print("%q %s %s\n", k.ID, k.Use, needed))
	}
	return err
}

const nodeKeysPath = "/admin/v1/keyring/nodes"

type keyringNodes struct{ cli.RemoteList }

// Run prints a line for each key that any node has.
func (l *keyringNodes) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() {
		return l.Remote.CopyAnswer(ctx, p, nodeKeysPath)
	}
	all, err := cli.GetAnswer[admin.RegionKeys](ctx, p, l.Remote, nodeKeysPath)
	if err != nil {
		return err
	}
	var printed []string
	for _, n := range all.Nodes {
		for _, k := range n.Keys {
			if slices.Contains(printed, k.ID) {
				continue
			}
			printed = append(printed, k.ID)
			where := p.Out.Text("on all nodes")
			if nodes := listNodesWithout(all, k.ID, k.Public); nodes != "" {
				where = p.Out.Text("missing or unconfirmed on ") + nodes
			}
			err = errors.Join(err, p.Print("%q %s\n", k.ID, where))
		}
	}
	return err
}

// listNodesWithout names the nodes that are not known to have a key. It returns an empty text if all have it.
func listNodesWithout(all admin.RegionKeys, id string, public []byte) string {
	var nodes []string
	for _, n := range all.Nodes {
		switch {
		case n.State != admin.KeysListed:
			nodes = append(nodes, n.Node+" ("+n.State+")")
		case !n.Has(id, public):
			nodes = append(nodes, n.Node)
		}
	}
	return strings.Join(nodes, ", ")
}

type keyringDestroy struct {
	cli.RemoteFlags

	ID     string `arg:"" help:"Key ID. You must confirm it, because data encrypted with it is lost permanently."`
	Reason string `required:"" help:"Reason, for the audit log and the key journals."`
}

// Run proposes the destruction after the user has typed the id again.
func (d *keyringDestroy) Run(ctx context.Context, p *cli.Program) error {
	if err := checkReason(d.Reason); err != nil {
		return err
	}
	if err := confirmID(p, d.ID); err != nil {
		return err
	}
	_, err := d.Remote.DoJSON(ctx, p, http.MethodPost, "/admin/v1/keyring/"+url.PathEscape(d.ID)+"/destroy",
		admin.DestructionOrder{ID: d.ID, Reason: d.Reason})
	return err
}

type keyringDestructions struct{ cli.RemoteList }

// Run prints a line for each key, and one for each node that has reported.
func (d *keyringDestructions) Run(ctx context.Context, p *cli.Program) error {
	if d.WantsJSON() {
		return d.Remote.CopyAnswer(ctx, p, "/admin/v1/keyring/destroyed")
	}
	all, err := cli.GetAnswer[admin.Destructions](ctx, p, d.Remote, "/admin/v1/keyring/destroyed")
	if err != nil {
		return err
	}
	for _, k := range all.Destroyed {
		state := p.Out.Text("destroyed everywhere")
		if len(k.Waiting) > 0 {
			state = p.Out.Text("waiting for ") + strings.Join(k.Waiting, " ")
		}
		err = errors.Join(err, p.Print("%q %s ordered %s by %q and %q, %q: %s\n",
			k.ID, k.Use, k.Ordered.Format(time.RFC3339Nano), k.By, k.Second, k.Reason, state))
		for _, n := range k.Nodes {
			err = errors.Join(err, p.Print("  %s %s %s\n", n.Node, n.Result, n.At.Format(time.RFC3339Nano)))
		}
	}
	return err
}
