package command

// This file chooses where a node keeps the region's keys during its setup: in its folder, or in a device's module.

import (
	"cmp"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/papers"
)

// nodeModule names a new node's own key module. A kit never does, because anybody can lock one.
type nodeModule struct {
	Keys       string `placeholder:"unix:///SOCKET" help:"This node's gateway-sdf. Default: key files in --dir."`
	PIN        string `name:"pin-file" type:"path" placeholder:"FILE" help:"PIN of that module's role user."`
	OfficerPIN string `name:"officer-pin-file" type:"path" placeholder:"FILE" help:"Its PIN for destroying keys."`
}

// chooseModule tests the module, and records it in the state. A new region needs one without keys.
func (n newNode) chooseModule(p *Program, state *setup.State, isNewRegion bool) error {
	if n.nodeModule == (nodeModule{}) && (n.KEK == "" || state.Module.Module == "") {
		return nil
	}
	if n.Keys == "" || n.PIN == "" || n.KEK != "" {
		return usageErrorf("a node with a key module needs --keys and --pin-file, and no --kek-file")
	}
	if n.folder().Has(kit.KeysFolder) {
		return refuseWith("%s already has key files: choose an empty folder with --dir, or omit --keys",
			"%s 中已有密钥文件：请用 --dir 另选空目录，或去掉 --keys", n.Dir)
	}
	if n.OfficerPIN != "" {
		if _, err := keyfile.ReadPassphrase(n.OfficerPIN); err != nil {
			return err
		}
	}
	isOther := state.Module.Module != n.Keys
	if isNewRegion && isOther && state.Draft != nil { // The request has the keys of the first module.
		return refuseOccupied(n.Dir)
	}
	state.Module = config.Keys{Module: n.Keys, PINFile: n.PIN, OfficerPINFile: n.OfficerPIN}
	return withDevice(p, state.Module, func(ring nodeKeys) error {
		if isNewRegion && isOther {
			return requireNoOtherKeys(ring, nil)
		}
		return nil
	})
}

// nodeKeys are a node's key files or its device's module.
type nodeKeys interface {
	crypto.KeyKeeper
	kit.Copier
}

func withDevice(p *Program, k config.Keys, work func(nodeKeys) error) error {
	return pinFlag{k.PINFile}.withModule(p, k.Module, kekFlags{}, func(m *hsm.Client) error {
		if !m.HasDevice() {
			return refuseWith("the key module %s has no cryptographic device: specify the socket of gateway-sdf",
				"密钥模块 %s 未连接密码设备：请指定 gateway-sdf 的套接字", k.Module)
		}
		return work(m)
	})
}

// requireNoOtherKeys keeps the keys of another region, or of a forged kit, from becoming this region's.
func requireNoOtherKeys(ring crypto.KeyKeeper, own []string) error {
	ids, err := listKeyIDs(ring)
	if ids = omitIDs(ids, own); len(ids) > 0 {
		return refuseWith("the key module already has other keys, such as %s: start it with an empty key folder",
			"密钥模块中已有其他密钥（如 %s）：请用空的密钥目录启动该模块", ids[0])
	}
	return err
}

// withNodeKeys opens a node's module, or the key ring in its folder. It creates the ring and its key-encryption key if
// they are missing.
func withNodeKeys(p *Program, f setup.Folder, work func(nodeKeys) error) error {
	state, err := f.ReadState()
	if err == nil && state.Module.Module != "" {
		return withDevice(p, state.Module, work)
	}
	if err == nil && state.KEK == "" && !f.Has(kit.KEKFile) {
		err = f.Write(kit.KEKFile, []byte(hex.EncodeToString(papers.NewSecret(keyfile.KEKSize))+"\n"))
	}
	if err != nil {
		return err
	}
	kek, err := keyfile.ReadKEK(cmp.Or(state.KEK, f.Path(kit.KEKFile)))
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(f.Path(kit.KeysFolder), kek, emm.New(), keyfile.WithOrder(orderFor("setup")),
		keyfile.WithClock(p.now))
	if err != nil {
		return err
	}
	return errors.Join(work(ring), ring.Close())
}

// storeKeys adds the region's keys to a node's ring. It can be repeated.
func storeKeys(p *Program, ring nodeKeys, r *setup.Release) error {
	keys := r.Kit.Keys
	if !kit.HasDevice(ring) {
		_, err := ring.CopyIn(keys.Copied, keys.Secret)
		return err
	}
	kek, err := keyfile.RawKEK(keys.Secret)
	contents, unread := keyfile.ReadBackup(emm.New(), kek, keys.Copied)
	if err = cmp.Or(err, unread, requireNoOtherKeys(ring, contents.Keys)); err != nil {
		return err
	}
	_, err = ring.CopyIn(keys.Copied, keys.Secret)
	stored, unlisted := listKeyIDs(ring)
	lacking := omitIDs(contents.Keys, stored)
	switch names := strings.Join(lacking, " "); {
	case unlisted != nil || names == "":
		return cmp.Or(err, unlisted)
	case err == nil: // An earlier kit, which may have been forged, has listed them as destroyed.
		return refuseWith("the key module has marked the keys %s as destroyed: start it with an empty key folder",
			"密钥模块已将密钥 %s 标记为已销毁：请用空的密钥目录启动该模块", names)
	case r.Restore == nil || !errors.Is(err, crypto.ErrKey) || slices.ContainsFunc(lacking, isKeyAtRest):
		return explainCopyIn(err)
	case !r.Restore.Incomplete:
		return errors.Join(explainCopyIn(err), refuseWith("if no backup has the key pairs %s, restore with --incomplete",
			"如果任何备份中都没有密钥对 %s，请加上 --incomplete 还原", names))
	default:
		p.warn("the device lacks these key pairs, so replace them after the restore (docs/operations/device.md) / "+
			"密码设备缺少以下密钥对，请在还原之后更换: %s\n", names)
		return nil
	}
}

// isKeyAtRest reports whether stored data may depend on a key. Key pairs can be replaced through the directory.
func isKeyAtRest(id string) bool {
	use, _, _ := strings.Cut(id, "-")
	return crypto.Use(use) != crypto.UseSign && crypto.Use(use) != crypto.UseDecrypt
}
