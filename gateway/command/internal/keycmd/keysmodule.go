package keycmd

// This file lets a command use a key module in place of a key folder.

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/rotate"
)

// PINFlag belongs to the commands whose --keys may name a key module.
type PINFlag struct {
	PIN string `name:"pin-file" placeholder:"FILE" help:"PIN of a key module (--keys unix:///SOCKET), or prompt."`
}

// isModule also matches a mistyped socket, which must not become the name of a new folder.
func isModule(keys string) bool { return strings.HasPrefix(keys, "unix:") }

// wantsModule reports whether any flag is meant for a key module.
func (f PINFlag) wantsModule(keys string) bool { return isModule(keys) || f.PIN != "" }

func requireFolder(keys string) error {
	if isModule(keys) {
		return cli.UsageErrorf("this command cannot use a key module: specify the module's key folder with --keys")
	}
	return nil
}

// WithModule logs in to the module that keys names, calls work, and logs out.
func (f PINFlag) WithModule(p *cli.Program, keys string, unused KEKFlags, work func(*hsm.Client) error) error {
	if !strings.HasPrefix(keys, config.ModuleScheme+"/") || unused != (KEKFlags{}) {
		return cli.UsageErrorf("a key module needs --keys unix:///SOCKET with an absolute path, and neither --kek-file nor " +
			"--passphrase-file. A key folder needs no --pin-file")
	}
	pin, err := p.ReadSecret(f.PIN, "PIN", false)
	if err != nil {
		return err
	}
	defer clear(pin)
	module, err := hsm.Open(hsm.Options{Socket: config.Keys{Module: keys}.Socket(), PIN: pin, Suite: emm.New()})
	if err != nil {
		return cli.Errorf("cannot use the key module %s: %w (check the module, and use the PIN of its role user)", keys, err)
	}
	return errors.Join(work(module), module.Close())
}

// KeeperFlags name a key folder or a key module.
type KeeperFlags struct {
	RingFlags
	PINFlag

	mustBeEmpty bool // for a module that gets the only key of its holder
}

// WithKeys opens the folder or the module for the duration of work.
func (f KeeperFlags) WithKeys(p *cli.Program, work func(crypto.KeyKeeper) error) error {
	if !f.wantsModule(f.Keys) {
		return f.WithRing(func(ring *keyfile.Ring) error { return work(ring) })
	}
	return f.WithModule(p, f.Keys, KEKFlags{f.KEK, f.Passphrase}, func(m *hsm.Client) error {
		if f.mustBeEmpty {
			if err := RequireNoOtherKeys(m, nil); err != nil {
				return err
			}
		}
		return work(m)
	})
}

// ListKeyIDs returns the IDs of the keys of all purposes.
func ListKeyIDs(ring crypto.KeyKeeper) ([]string, error) {
	var all []string
	for _, use := range rotate.KeyUses() {
		ids, err := ring.IDs(use)
		if err != nil {
			return nil, err
		}
		all = append(all, ids...)
	}
	return all, nil
}

// printModuleKeys prints all keys, or only one. A module reports neither their times nor their places.
func printModuleKeys(p *cli.Program, m *hsm.Client, only string) error {
	for _, use := range rotate.KeyUses() {
		ids, err := m.IDs(use)
		for i := 0; i < len(ids) && err == nil; i++ {
			var public crypto.Public
			if use == crypto.UseSign || use == crypto.UseDecrypt {
				public, err = m.Public(ids[i])
			}
			if err == nil && (only == "" || only == ids[i]) {
				err = p.Print("%-34s %-8s - %-7s %s\n", ids[i], use, nameKeyState(p, i == 0),
					base64.StdEncoding.EncodeToString(public))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// GenerateMissing gives each use a key. It can be repeated after a device had no spare key pair.
func GenerateMissing(ring crypto.KeyKeeper) error {
	for _, use := range rotate.KeyUses() {
		_, err := ring.Current(use)
		if errors.Is(err, crypto.ErrNoKey) {
			_, err = ring.Generate(use)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreIntoModule passes a key backup to a module, which tests each new key against its device.
func restoreIntoModule(p *cli.Program, m *hsm.Client, raw []byte, kek *keyfile.KEK) error {
	if !m.HasDevice() {
		return requireFolder(config.ModuleScheme)
	}
	ring := keyfile.NewMemory(emm.New())
	inside, err := ring.RestoreBackup(raw, kek)
	contents, unread := keyfile.ReadBackup(emm.New(), kek, raw)
	keys, uncopied := kit.CopyKeys(ring)
	if err = errors.Join(err, unread, uncopied, ring.Close()); err != nil {
		return err
	}
	defer clear(keys.Secret)
	var done keyfile.Restored
	if done.Added, err = m.CopyIn(keys.Copied, keys.Secret); err != nil {
		return explainCopyIn(err)
	}
	present, err := ListKeyIDs(m)
	if err != nil {
		return err
	}
	done.Destroyed = omitIDs(inside.Added, present)
	done.Known = omitIDs(inside.Added, slices.Concat(done.Added, done.Destroyed))
	done.Alive = omitIDs(present, omitIDs(present, contents.Destroyed))
	return printRestored(p, done)
}

func omitIDs(ids, omitted []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(omitted, id) })
}

func explainCopyIn(err error) error {
	if !errors.Is(err, crypto.ErrKey) {
		return err
	}
	return errors.Join(err, cli.RefuseWith("the device does not have the region's keys: restore the device's own backup "+
		"with the vendor's tool, restart gateway-sdf, and try again",
		"密码设备中没有本统筹区的密钥：请用厂商工具恢复设备自身的备份，重启 gateway-sdf，然后重试"))
}
