package keycmd

// This file opens the keys of the federation authority and of the holders of its root keys.

import "gongji/gateway/command/internal/cli"

// OfficeRing names the key ring of the authority, or of one holder.
type OfficeRing struct {
	Keys string `required:"" placeholder:"DIR" help:"Folder of the secret key, outside the --office folder."`
	KEKFlags
	PINFlag
}

func (r OfficeRing) asModule() KeeperFlags {
	return KeeperFlags{RingFlags: RingFlags{Keys: r.Keys, KEK: r.KEK, Passphrase: r.Passphrase}, PINFlag: r.PINFlag}
}

// UnlockRing returns the flags that open an existing ring. A folder's passphrase is requested only here.
func (r OfficeRing) UnlockRing(p *cli.Program) (KeeperFlags, error) {
	if r.wantsModule(r.Keys) {
		return r.asModule(), nil
	}
	if cli.IsMissing(r.Keys) {
		return KeeperFlags{}, cli.RefuseWith("folder %s does not exist: check --keys", "目录 %s 不存在：请核对 --keys", r.Keys)
	}
	kek, err := r.open(p, "Passphrase")
	return KeeperFlags{RingFlags: RingFlags{Keys: r.Keys, known: kek, prompted: r.KEK+r.Passphrase == ""}}, err
}

// MakeRing calls fill with a new folder, or with a module that must be empty. If fill fails, the folder is removed.
func (r OfficeRing) MakeRing(p *cli.Program, fill func(KeeperFlags) error) error {
	if r.wantsModule(r.Keys) {
		module := r.asModule()
		module.mustBeEmpty = true
		return fill(module)
	}
	return cli.FillNewFolder(r.Keys, func() error {
		kek, err := r.openOrMake(p, "New passphrase", true, "")
		if err != nil {
			return err
		}
		return fill(KeeperFlags{RingFlags: RingFlags{Keys: r.Keys, known: kek}})
	})
}
