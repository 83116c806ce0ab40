package keycmd

// This file has the commands about key files while the region does not run. Those of keyring.go ask a running region.

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
)

// KeyCommands are the commands about the secret keys of a region that does not run. None prints a secret, and none
// takes one as an argument, because the list of processes shows arguments to every user.
type KeyCommands struct {
	Renew keysRenew `cmd:"" help:"Replace the signing and encryption keys now (two security officers)."`
	Veto  keysVeto  `cmd:"" help:"Object to new signing or encryption keys, so that they are revoked."`

	Init     KeysInit     `cmd:"" help:"Create a key folder with one key for each purpose."`
	List     keysList     `cmd:"" help:"List the keys in a key folder."`
	Generate keysGenerate `cmd:"" help:"Generate a key, and make it the current key for its purpose."`
	Backup   keysBackup   `cmd:"" help:"Write all keys to one encrypted file, and verify it."`
	Restore  keysRestore  `cmd:"" help:"Add the missing keys from a backup, and verify them."`
	Destroy  keysDestroy  `cmd:"" help:"Permanently destroy a key in one key folder, after confirmation."`
	Rewrap   keysRewrap   `cmd:"" help:"Re-encrypt a key folder with a new key-encryption key or passphrase."`
	Verify   keysVerify   `cmd:"" help:"Test every key, and compare the journal with the folder."`
	PIN      keysPIN      `cmd:"" name:"pin" help:"Set the PIN for a role of the key module."`
	Serve    keysServe    `cmd:"" help:"Run the key module, which lets nodes use keys over a Unix socket."`

	Cluster  KeyringCommands  `cmd:"" help:"Manage the keys on all nodes of a running region."`
	Rotation RotationCommands `cmd:"" help:"Rotate a key that encrypts stored data, while the region is running."`
}

// Help is shown below the summary of the command.
func (KeyCommands) Help() string {
	return "The subcommands renew, veto, cluster and rotation call a running region. All others work on one key folder."
}

// KEKFlags name the source of a key-encryption key. A command that needs two has a prefix before the flags of one.
type KEKFlags struct {
	KEK        string `name:"kek-file" placeholder:"FILE" help:"File with ${whose=the} key-encryption key."`
	Passphrase string `name:"passphrase-file" placeholder:"FILE" help:"File with ${whose=the} passphrase, or prompt."`
}

// open returns the key-encryption key of what exists.
func (f KEKFlags) open(p *cli.Program, label string) (*keyfile.KEK, error) {
	return f.openOrMake(p, label, false, "")
}

// openOrMake returns the key-encryption key. For something fresh a file that is not there is made, and a passphrase has
// to be typed twice; derivation says how a passphrase becomes a key.
func (f KEKFlags) openOrMake(p *cli.Program, label string, fresh bool, derivation string) (*keyfile.KEK, error) {
	switch {
	case f.KEK != "" && f.Passphrase != "":
		return nil, cli.UsageErrorf("specify either a key-encryption key file or a passphrase file, not both")
	case f.KEK != "":
		_, err := os.Lstat(f.KEK)
		if fresh && errors.Is(err, os.ErrNotExist) {
			return keyfile.CreateKEK(f.KEK)
		}
		return keyfile.ReadKEK(f.KEK)
	}
	secret, err := p.ReadSecret(f.Passphrase, label, fresh)
	if err != nil {
		return nil, err
	}
	defer clear(secret)
	if derivation == "pbkdf2-sm3" {
		return keyfile.PBKDF2KEK(secret, keyfile.IterationsDefault)
	}
	return keyfile.PassphraseKEK(secret, keyfile.DefaultCost())
}

// KeysFlags names a ring and what opens it.
type KeysFlags struct {
	Dir string `name:"keys" default:"keys" placeholder:"DIR" help:"Key folder."`
	KEKFlags
}

// checkFolder fails if the folder does not exist: only init makes one.
func (f KeysFlags) checkFolder() error {
	if err := requireFolder(f.Dir); err != nil {
		return err
	}
	info, err := os.Stat(f.Dir)
	if err == nil && !info.IsDir() {
		err = cli.Errorf("not a folder")
	}
	if err != nil {
		return cli.Errorf("cannot use the key folder %s: %w (create one with gateway keys init)", f.Dir, err)
	}
	return nil
}

// openKEK returns what opens a ring that exists.
func (f KeysFlags) openKEK(p *cli.Program) (*keyfile.KEK, error) {
	if err := f.checkFolder(); err != nil {
		return nil, err
	}
	return f.open(p, "Passphrase")
}

// WithRing opens the ring, calls do, and closes the ring. Its journal records the order.
func (f KeysFlags) WithRing(p *cli.Program, order crypto.Order, do func(*keyfile.Ring) error) error {
	kek, err := f.openKEK(p)
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(f.Dir, kek, emm.New(), keyfile.WithOrder(order))
	if err != nil {
		return err
	}
	return errors.Join(do(ring), ring.Close())
}

// OrderFor returns an order of the user and machine that run this command, for the journal.
func OrderFor(reason string) crypto.Order {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return crypto.Order{Who: name + "@" + host, Reason: reason}
}

// KeysInit is the command gateway keys init.
type KeysInit struct {
	KeysFlags
	PINFlag

	Derivation string `enum:"argon2id,pbkdf2-sm3" default:"argon2id" help:"Key derivation for a passphrase: ${enum}."`
}

// Run makes a key of every use.
func (c *KeysInit) Run(p *cli.Program) error {
	if c.wantsModule(c.Dir) {
		return c.WithModule(p, c.Dir, c.KEKFlags, func(m *hsm.Client) error {
			return errors.Join(GenerateMissing(m), printModuleKeys(p, m, ""))
		})
	}
	found, err := filepath.Glob(filepath.Join(c.Dir, "*.key"))
	if err != nil {
		return cli.UsageErrorf("%w", err)
	}
	if len(found) > 0 {
		return cli.RefusedErrorf("%s already contains %d keys: choose an empty folder", c.Dir, len(found))
	}
	kek, err := c.openOrMake(p, "New passphrase", true, c.Derivation)
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(c.Dir, kek, emm.New(), keyfile.WithOrder(OrderFor("init")))
	if err != nil {
		return err
	}
	for _, use := range []crypto.Use{crypto.UseSign, crypto.UseDecrypt, crypto.UseToken, crypto.UseEvidence} {
		if _, err = ring.Generate(use); err != nil {
			return errors.Join(err, ring.Close())
		}
	}
	_, err = ring.Monthly(time.Now())
	return errors.Join(err, printKeys(p, ring.Infos()), ring.Close())
}

func nameKeyState(p *cli.Program, isCurrent bool) string {
	if isCurrent {
		return p.Out.Text("current")
	}
	return p.Out.Text("older")
}

// keyPlaces has the words of the list. Like the uses, they are not translated.
var keyPlaces = map[keyfile.Place]string{
	keyfile.PlaceFile: "file", keyfile.PlaceProtected: "protected", keyfile.PlaceDevice: "device",
}

// printKeys adds a column with the places if any key needs a device.
func printKeys(p *cli.Program, all []keyfile.Info) error {
	hasPlaces := slices.ContainsFunc(all, func(i keyfile.Info) bool { return i.Place != keyfile.PlaceFile })
	for _, i := range all {
		state := nameKeyState(p, i.Current)
		if hasPlaces {
			state = fmt.Sprintf("%-7s %-9s", state, keyPlaces[i.Place])
		}
		err := p.Print("%-34s %-8s %s %-7s %s\n", i.ID, i.Use, i.Created.Format(time.RFC3339), state,
			base64.StdEncoding.EncodeToString(i.Public))
		if err != nil {
			return err
		}
	}
	return nil
}

type keysList struct {
	KeysFlags
	PINFlag
}

// Run prints a line for each key.
func (c *keysList) Run(p *cli.Program) error {
	if c.wantsModule(c.Dir) {
		return c.WithModule(p, c.Dir, c.KEKFlags, func(m *hsm.Client) error { return printModuleKeys(p, m, "") })
	}
	return c.WithRing(p, OrderFor("list"), func(r *keyfile.Ring) error { return printKeys(p, r.Infos()) })
}

type keysGenerate struct {
	KeysFlags
	PINFlag

	Use    string `enum:"sign,decrypt,token,data,evidence" required:"" help:"Purpose of the key: ${enum}."`
	Reason string `required:"" help:"Reason, for the key journal."`
}

// Run makes a key. A new signing key is used only when the directory lists it; see docs/operations/keys.md.
func (c *keysGenerate) Run(p *cli.Program) error {
	if err := checkReason(c.Reason); err != nil {
		return err
	}
	if c.wantsModule(c.Dir) {
		return c.WithModule(p, c.Dir, c.KEKFlags, func(m *hsm.Client) error {
			id, err := m.Generate(crypto.Use(c.Use))
			if err != nil {
				return err
			}
			p.Warn("warning: the journal of a key module does not record --reason\n")
			return printModuleKeys(p, m, id)
		})
	}
	return c.WithRing(p, OrderFor(c.Reason), func(r *keyfile.Ring) error {
		id, err := r.Generate(crypto.Use(c.Use))
		if err != nil {
			return err
		}
		all := slices.DeleteFunc(r.Infos(), func(i keyfile.Info) bool { return i.ID != id })
		return printKeys(p, all)
	})
}

func checkReason(reason string) error {
	if !(crypto.Order{Who: "x", Reason: reason}).Valid() {
		return cli.UsageErrorf("--reason must be one line of at most %d bytes", crypto.OrderMax)
	}
	return nil
}

type keysDestroy struct {
	KeysFlags

	ID     string `arg:"" help:"Key ID."`
	Reason string `required:"" help:"Reason, for the key journal."`
}

// Run destroys a key that is not the current one, after the user has typed its id again.
func (c *keysDestroy) Run(p *cli.Program) error {
	if err := checkReason(c.Reason); err != nil {
		return err
	}
	return c.WithRing(p, OrderFor(c.Reason), func(r *keyfile.Ring) error {
		at := slices.IndexFunc(r.Infos(), func(i keyfile.Info) bool { return i.ID == c.ID })
		if at < 0 {
			return cli.RefusedErrorf("the key folder has no key %q: see gateway keys list", c.ID)
		}
		if r.Infos()[at].Current {
			return cli.RefusedErrorf("%s is the current key for its purpose: generate a new key first", c.ID)
		}
		if err := confirmID(p, c.ID); err != nil {
			return err
		}
		if err := r.Destroy(c.ID, OrderFor(c.Reason)); err != nil {
			return err
		}
		return p.Print("destroyed: %s\n", c.ID)
	})
}

// confirmID asks the user to type the id of a key that is to be destroyed.
func confirmID(p *cli.Program, id string) error {
	if p.Ask == nil {
		return cli.UsageErrorf("this command asks for confirmation: run it in a terminal")
	}
	typed, err := p.Ask(p.Err.Sprintf("Data encrypted with key %s will be lost permanently. Type the key ID to confirm: ",
		id))
	if err != nil {
		return err
	}
	if typed != id {
		return cli.RefusedErrorf("the ID does not match, so nothing was destroyed")
	}
	return nil
}

type keysVerify struct {
	KeysFlags

	Head string `help:"Journal digest from an earlier check. The journal must still contain it."`
}

// Run prints how many keys there are, or everything that is wrong.
func (c *keysVerify) Run(p *cli.Program) error {
	kek, err := c.openKEK(p)
	if err != nil {
		return err
	}
	report, err := keyfile.Verify(c.Dir, kek, emm.New())
	if err != nil {
		return err
	}
	known := slices.ContainsFunc(report.Journal, func(e keyfile.Entry) bool { return e.Hash == c.Head })
	if c.Head != "" && !known {
		report.Problems = append(report.Problems, p.Err.Text("the journal was rewritten: it has no line with digest ")+c.Head)
	}
	for _, problem := range report.Problems {
		if _, err = io.WriteString(p.Stderr, problem+"\n"); err != nil {
			return err
		}
	}
	if len(report.Problems) > 0 {
		return cli.RefuseWith("the key folder failed verification: see docs/operations/keys.md",
			"密钥目录校验未通过：请参阅 docs/operations/keys.md")
	}
	return p.Print("ok: %d keys, %d destroyed, %d journal lines, last digest %s\n", len(report.Keys),
		len(report.Destroyed), len(report.Journal), report.Head())
}
