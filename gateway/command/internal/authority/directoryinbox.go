package authority

// This file has the commands that change members to inboxes, and that remove what a directory no longer needs.

import (
	"slices"
	"strings"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	trusted "gongji/gateway/trust"
)

type dirSetProtocol struct {
	draftFile

	Regions  []string `arg:"" name:"region" help:"Region codes, separated by spaces or commas."`
	Protocol uint16   `default:"5" help:"Only 5, with which a region reads an inbox."`
}

// Run changes the protocol of all regions or of none.
func (c *dirSetProtocol) Run(p *cli.Program) error {
	codes := strings.Fields(strings.ReplaceAll(strings.Join(c.Regions, " "), ",", " "))
	if len(codes) == 0 {
		return cli.UsageErrorf("specify at least one region code / 请指定至少一个统筹区代码")
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		for _, code := range codes {
			if err := root.SetProtocol(d, federation.Region(code), c.Protocol); err != nil {
				return err
			}
		}
		return nil
	})
}

type dirPrunePairs struct{ draftFile }

// Run removes the pair entries that members with inboxes do not need.
func (c *dirPrunePairs) Run(p *cli.Program) error {
	var previous federation.DirectoryData
	if c.Previous != "" {
		d, err := cli.ReadDirectory(c.Previous)
		if err != nil {
			return err
		}
		previous = d.Data()
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		if previous.Version+1 != d.Version {
			return cli.RefuseWith("specify version %d with --previous", "请用 --previous 指定第 %d 版", d.Version-1)
		}
		if root.PrunePairs(d, previous) > 0 {
			return nil
		}
		return p.Print("no entry can be removed: it must have begun and have no last day, and both members must be open " +
			"and have an inbox in the published version / 没有可移除的条目：条目须已生效且无最后一日，" +
			"双方须为开通状态，并在已发布的版本中使用收件箱\n")
	})
}

type dirPruneKeys struct{ draftFile }

// Run removes expired keys and authorities.
func (c *dirPruneKeys) Run(p *cli.Program) error {
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		dropExpired(d)
		return nil
	})
}

// dropExpired removes expired keys and authorities.
func dropExpired(d *federation.DirectoryData) {
	root.DropExpiredKeys(d)
	trusted.DropExpiredAuthorities(emm.New(), d)
}

// withoutRetiredKeys returns the offered keys except those that are older than a listed key of the same use. An offer
// has all keys of a key ring, the newest first, and must not bring back a key that the directory has dropped.
func withoutRetiredKeys(d *federation.DirectoryData, offer federation.Member) []federation.Key {
	at := slices.IndexFunc(d.Members, func(m federation.Member) bool { return m.Code == offer.Code })
	if at < 0 {
		return offer.Keys
	}
	var keys []federation.Key
	reached := make(map[federation.KeyUse]bool)
	for _, k := range offer.Keys {
		if !reached[k.Use] {
			keys = append(keys, k)
			reached[k.Use] = slices.ContainsFunc(d.Members[at].Keys, func(o federation.Key) bool { return o.ID == k.ID })
		}
	}
	return keys
}
