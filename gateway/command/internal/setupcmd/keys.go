package setupcmd

// This file chooses where a node keeps the region's keys during its setup: in its folder, or in a device's module.

import (
	"cmp"
	"encoding/hex"
	"errors"

	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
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
func (n newNode) chooseModule(p *cli.Program, state *setup.State, isNewRegion bool) error {
	if n.nodeModule == (nodeModule{}) && (n.KEK == "" || state.Module.Module == "") {
		return nil
	}
	if n.Keys == "" || n.PIN == "" || n.KEK != "" {
		return cli.UsageErrorf("a node with a key module needs --keys and --pin-file, and no --kek-file")
	}
	if n.folder().Has(kit.KeysFolder) {
		return cli.RefuseWith("%s already has key files: choose an empty folder with --dir, or omit --keys",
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
	return withDevice(p, state.Module, func(ring keycmd.NodeKeys) error {
		if isNewRegion && isOther {
			return keycmd.RequireNoOtherKeys(ring, nil)
		}
		return nil
	})
}

func withDevice(p *cli.Program, k config.Keys, work func(keycmd.NodeKeys) error) error {
	return keycmd.PINFlag{PIN: k.PINFile}.WithModule(p, k.Module, keycmd.KEKFlags{}, func(m *hsm.Client) error {
		if !m.HasDevice() {
			return cli.RefuseWith("the key module %s has no cryptographic device: specify the socket of gateway-sdf",
				"密钥模块 %s 未连接密码设备：请指定 gateway-sdf 的套接字", k.Module)
		}
		return work(m)
	})
}

// withNodeKeys opens a node's module, or the key ring in its folder. It creates the ring and its key-encryption key if
// they are missing.
func withNodeKeys(p *cli.Program, f setup.Folder, work func(keycmd.NodeKeys) error) error {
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
	ring, err := keyfile.Open(f.Path(kit.KeysFolder), kek, emm.New(), keyfile.WithOrder(keycmd.OrderFor("setup")),
		keyfile.WithClock(p.Now))
	if err != nil {
		return err
	}
	return errors.Join(work(ring), ring.Close())
}
