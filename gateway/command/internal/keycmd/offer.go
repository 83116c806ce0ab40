package keycmd

// This file has gateway keys cluster offer, by which a running region offers new keys to the directory.

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

type keyringOffer struct {
	cli.RemoteFlags
	KeeperFlags

	Days int    `default:"730" help:"Validity of the keys in days."`
	Out  string `required:"" placeholder:"FILE" help:"Output file for gateway directory rotate."`
}

// Run writes the offer of the ring's newest signing and encryption key, which are the keys that gateway cert csr
// takes. It writes nothing unless every member of the region has both.
func (c *keyringOffer) Run(ctx context.Context, p *cli.Program) error {
	end, err := p.DaysFromNow(c.Days, 10*cli.YearDays)
	if err != nil {
		return err
	}
	m := federation.Member{Aliases: []string{}, State: federation.MemberPilot, Protocol: 1}
	err = c.WithKeys(p, func(ring crypto.KeyKeeper) error { return AddKeys(ring, &m, p.Now().Add(-Skew), end) })
	if err != nil {
		return err
	}
	m.Keys = slices.CompactFunc(m.Keys, func(a, b federation.Key) bool { return a.Use == b.Use }) // the newest is first
	if len(m.Keys) == 0 {
		return cli.RefuseWith("%s has no signing key and no encryption key: check --keys",
			"%s 中没有签名密钥和加密密钥：请核对 --keys", c.Keys)
	}
	all, err := cli.GetAnswer[admin.RegionKeys](ctx, p, c.Remote, nodeKeysPath)
	if err != nil {
		return err
	}
	for _, k := range m.Keys {
		if nodes := listNodesWithout(all, k.ID, k.Public); nodes != "" {
			err = errors.Join(err, cli.RefuseWith(
				"key %s is missing or unconfirmed on %s: copy it with gateway keys backup and restore, and start any "+
					"unavailable node",
				"密钥 %s 在节点 %s 上缺失或未确认：请用 gateway keys backup 和 restore 复制；不可用的节点须先启动",
				k.ID, nodes))
		}
	}
	if err != nil {
		return err
	}
	m.Code, m.Name = federation.Region(all.Region), all.Region // a rotation keeps the name that the directory has
	text, err := json.MarshalIndent(m, "", "  ")
	if err == nil {
		err = cli.ReplaceFile(c.Out, append(text, '\n'), cli.PublicMode)
	}
	if err != nil {
		return err
	}
	for _, k := range m.Keys {
		err = errors.Join(err, p.Print("%s: on all %d nodes / 所有节点均已持有\n", k.ID, len(all.Nodes)))
	}
	return errors.Join(err, p.Print("%s: send this file to the federation authority / 请交给联盟办公室\n", c.Out))
}

// Skew is how long before now the validity of a key begins, for clocks that are a little behind.
const Skew = time.Hour

// AddKeys adds every signing and decryption key of a ring to a member of the directory.
func AddKeys(ring crypto.KeyKeeper, m *federation.Member, from, to time.Time) error {
	for _, u := range []struct {
		ring crypto.Use
		use  federation.KeyUse
	}{{crypto.UseSign, federation.UseSign}, {crypto.UseDecrypt, federation.UseSeal}} {
		ids, err := ring.IDs(u.ring)
		if err != nil {
			return err
		}
		for _, id := range ids {
			public, err := ring.Public(id)
			if err != nil {
				return err
			}
			m.Keys = append(m.Keys, federation.Key{
				ID: id, Use: u.use, Public: public, Certificate: []byte{},
				NotBefore: from.UTC().Truncate(time.Second), NotAfter: to.UTC().Truncate(time.Second),
			})
		}
	}
	return nil
}
