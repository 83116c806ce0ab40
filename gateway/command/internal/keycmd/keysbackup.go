package keycmd

// This file has the commands gateway keys backup, restore and rewrap.

import (
	"errors"

	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/textfile"
)

// backupFlags name what the backup is encrypted with. It should differ from what opens the ring: otherwise one secret
// opens both.
type backupFlags struct {
	BackupKEK KEKFlags `embed:"" prefix:"backup-" set:"whose=the backup's"`
}

type keysBackup struct {
	KeysFlags
	backupFlags

	Out    string `required:"" placeholder:"FILE" help:"Backup file to create. It must not exist."`
	Reason string `default:"backup" help:"Reason, for the key journal."`
}

// Run writes the backup, reads it back from the disk, and says what is in it.
func (c *keysBackup) Run(p *cli.Program) error {
	if err := checkReason(c.Reason); err != nil {
		return err
	}
	kek, err := c.BackupKEK.openOrMake(p, "Backup passphrase", true, "")
	if err != nil {
		return err
	}
	return c.WithRing(p, OrderFor(c.Reason), func(r *keyfile.Ring) error {
		raw, err := r.Backup(kek)
		if err != nil {
			return err
		}
		if err = cli.WriteNew(c.Out, raw); err != nil {
			return err
		}
		var contents keyfile.Contents
		if raw, err = textfile.Read(c.Out, int64(keyfile.BackupMax)); err == nil {
			contents, err = keyfile.ReadBackup(emm.New(), kek, raw)
		}
		if err != nil {
			return cli.Errorf("%s was written, but it cannot be read back: %w", c.Out, err)
		}
		return p.Print("%s: saved and verified %d keys and %d IDs of destroyed keys\n",
			c.Out, len(contents.Keys), len(contents.Destroyed))
	})
}

type keysRestore struct {
	KeysFlags
	PINFlag
	backupFlags

	In     string `required:"" placeholder:"FILE" help:"Backup file."`
	Reason string `default:"restore" help:"Reason, for the key journal."`
}

// Run adds the missing keys. If the folder does not exist, it makes a ring with a key-encryption key of its own.
func (c *keysRestore) Run(p *cli.Program) error {
	if err := checkReason(c.Reason); err != nil {
		return err
	}
	raw, err := textfile.Read(c.In, int64(keyfile.BackupMax))
	if err != nil {
		return err
	}
	backupKEK, err := c.BackupKEK.open(p, "Backup passphrase")
	if err != nil {
		return err
	}
	if _, err = keyfile.ReadBackup(emm.New(), backupKEK, raw); err != nil {
		return cli.RefusedErrorf("%s: %w", c.In, err) // checked before a folder is made
	}
	if c.wantsModule(c.Dir) {
		return c.WithModule(p, c.Dir, c.KEKFlags, func(m *hsm.Client) error {
			return restoreIntoModule(p, m, raw, backupKEK)
		})
	}
	kek, err := c.openOrMake(p, "Key folder passphrase", cli.IsMissing(c.Dir), "")
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(c.Dir, kek, emm.New(), keyfile.WithOrder(OrderFor(c.Reason)))
	if err != nil {
		return err
	}
	done, err := ring.RestoreBackup(raw, backupKEK)
	return errors.Join(err, printRestored(p, done), ring.Close())
}

func printRestored(p *cli.Program, done keyfile.Restored) error {
	var err error
	for _, part := range []struct {
		said string
		ids  []string
	}{
		{"restored and verified", done.Added},
		{"already present", done.Known},
		{"not restored, because it was destroyed here", done.Destroyed},
		{"WARNING: this key is present, but the backup records it as destroyed. Destroy it again.", done.Alive},
	} {
		for _, id := range part.ids {
			err = errors.Join(err, p.Print("%s: %s\n", id, p.Out.Text(part.said)))
		}
	}
	return err
}

type keysRewrap struct {
	KeysFlags

	NewKEK     KEKFlags `embed:"" prefix:"new-" set:"whose=the new"`
	Derivation string   `enum:"argon2id,pbkdf2-sm3" default:"argon2id" help:"Key derivation for a passphrase: ${enum}."`
	Reason     string   `required:"" help:"Reason, for the key journal."`
}

// Run encrypts every key anew. After a failure it can be run again with the same two secrets.
func (c *keysRewrap) Run(p *cli.Program) error {
	if err := checkReason(c.Reason); err != nil {
		return err
	}
	from, err := c.openKEK(p)
	if err != nil {
		return err
	}
	to, err := c.NewKEK.openOrMake(p, "New passphrase", true, c.Derivation)
	if err != nil {
		return err
	}
	if err = keyfile.Rewrap(c.Dir, from, to, emm.New(), keyfile.WithOrder(OrderFor(c.Reason))); err != nil {
		return err
	}
	ring, err := keyfile.Open(c.Dir, to, emm.New())
	if err != nil {
		return err
	}
	n := len(ring.Infos())
	return errors.Join(p.Print("%d keys were re-encrypted. Restart the programs that use them.\n", n), ring.Close())
}
