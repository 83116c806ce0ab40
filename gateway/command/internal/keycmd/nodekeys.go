package keycmd

// This file stores the region's keys on a node that is being set up.

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
)

// NodeKeys are a node's key files or its device's module.
type NodeKeys interface {
	crypto.KeyKeeper
	kit.Copier
}

// RequireNoOtherKeys keeps the keys of another region, or of a forged kit, from becoming this region's.
func RequireNoOtherKeys(ring crypto.KeyKeeper, own []string) error {
	ids, err := ListKeyIDs(ring)
	if ids = omitIDs(ids, own); len(ids) > 0 {
		return cli.RefuseWith("the key module already has other keys, such as %s: start it with an empty key folder",
			"密钥模块中已有其他密钥（如 %s）：请用空的密钥目录启动该模块", ids[0])
	}
	return err
}

// StoreKeys adds the region's keys to a node's ring. It can be repeated.
func StoreKeys(p *cli.Program, ring NodeKeys, r *setup.Release) error {
	keys := r.Kit.Keys
	if !kit.HasDevice(ring) {
		_, err := ring.CopyIn(keys.Copied, keys.Secret)
		return err
	}
	kek, err := keyfile.RawKEK(keys.Secret)
	contents, unread := keyfile.ReadBackup(emm.New(), kek, keys.Copied)
	if err = cmp.Or(err, unread, RequireNoOtherKeys(ring, contents.Keys)); err != nil {
		return err
	}
	_, err = ring.CopyIn(keys.Copied, keys.Secret)
	stored, unlisted := ListKeyIDs(ring)
	lacking := omitIDs(contents.Keys, stored)
	switch names := strings.Join(lacking, " "); {
	case unlisted != nil || names == "":
		return cmp.Or(err, unlisted)
	case err == nil: // An earlier kit, which may have been forged, has listed them as destroyed.
		return cli.RefuseWith("the key module has marked the keys %s as destroyed: start it with an empty key folder",
			"密钥模块已将密钥 %s 标记为已销毁：请用空的密钥目录启动该模块", names)
	case r.Restore == nil || !errors.Is(err, crypto.ErrKey) || slices.ContainsFunc(lacking, isKeyAtRest):
		return explainCopyIn(err)
	case !r.Restore.Incomplete:
		return errors.Join(explainCopyIn(err), cli.RefuseWith("if no backup has the key pairs %s, restore with --incomplete",
			"如果任何备份中都没有密钥对 %s，请加上 --incomplete 还原", names))
	default:
		p.Warn("the device lacks these key pairs, so replace them after the restore (docs/operations/device.md) / "+
			"密码设备缺少以下密钥对，请在还原之后更换: %s\n", names)
		return nil
	}
}

// isKeyAtRest reports whether stored data may depend on a key. Key pairs can be replaced through the directory.
func isKeyAtRest(id string) bool {
	use, _, _ := strings.Cut(id, "-")
	return crypto.Use(use) != crypto.UseSign && crypto.Use(use) != crypto.UseDecrypt
}
