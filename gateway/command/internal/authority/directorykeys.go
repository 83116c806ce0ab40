package authority

// This file has the commands that need secret keys for the directory: a key of the root, and a region's offer of its
// public keys.

import (
	"cmp"
	"encoding/base64"
	"encoding/json"

	"gongji/crypto"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
)

type dirRootKey struct{ keycmd.KeeperFlags }

// Run makes a key of the root. The secret half stays in the ring.
func (c *dirRootKey) Run(p *cli.Program) error {
	return c.WithKeys(p, func(ring crypto.KeyKeeper) error {
		id, err := ring.Generate(crypto.UseSign)
		if err != nil {
			return err
		}
		public, err := ring.Public(id)
		if err != nil {
			return err
		}
		return p.Print("  - id: %s\n    public: %s\n", id, base64.StdEncoding.EncodeToString(public))
	})
}

type dirOffer struct {
	keycmd.KeeperFlags

	Code     string   `required:"" help:"Region code."`
	Name     string   `required:"" help:"Region name."`
	Alias    []string `help:"Other codes or names of the pooling region."`
	Days     int      `default:"730" help:"Validity of the keys in days."`
	Protocol uint16   `default:"5" help:"Only 5, with which a region reads an inbox."`
}

// Run prints the public halves of all signing and decryption keys in the ring.
func (c *dirOffer) Run(p *cli.Program) error {
	end, err := p.DaysFromNow(c.Days, 10*cli.YearDays)
	if err = cmp.Or(err, root.CheckProtocol(c.Protocol)); err != nil {
		return err
	}
	m := federation.Member{
		Code: federation.Region(c.Code), Name: c.Name, Aliases: append([]string{}, c.Alias...),
		State: federation.MemberPilot, Protocol: c.Protocol,
	}
	err = c.WithKeys(p, func(ring crypto.KeyKeeper) error {
		return keycmd.AddKeys(ring, &m, p.Now().Add(-keycmd.Skew), end)
	})
	if err != nil {
		return err
	}
	if len(m.Keys) == 0 {
		return cli.Errorf("the key folder %s has no signing key and no encryption key", c.Keys)
	}
	if len(m.Keys) > 2 { // more than one of each use: keys are being replaced
		p.Warn("warning: this command does not check that every node has the keys. For a running " +
			"region, use gateway keys cluster offer / " +
			"提示：此命令不检查各节点是否持有密钥，运行中的统筹区请使用 gateway keys cluster offer\n")
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return p.Print("%s\n", text)
}
