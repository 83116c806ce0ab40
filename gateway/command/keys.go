package command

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
)

// keys are the commands about the secret keys of a region that does not run. None prints a secret, and none takes one
// as an argument, because the list of processes shows arguments to every user.
type keys struct {
	Renew keysRenew `cmd:"" help:"Replace the signing and encryption keys now (two security officers)."`
	Veto  keysVeto  `cmd:"" help:"Object to new signing or encryption keys, so that they are revoked."`

	Init     keysInit     `cmd:"" help:"Create a key folder with one key for each purpose."`
	List     keysList     `cmd:"" help:"List the keys in a key folder."`
	Generate keysGenerate `cmd:"" help:"Generate a key, and make it the current key for its purpose."`
	Backup   keysBackup   `cmd:"" help:"Write all keys to one encrypted file, and verify it."`
	Restore  keysRestore  `cmd:"" help:"Add the missing keys from a backup, and verify them."`
	Destroy  keysDestroy  `cmd:"" help:"Permanently destroy a key in one key folder, after confirmation."`
	Rewrap   keysRewrap   `cmd:"" help:"Re-encrypt a key folder with a new key-encryption key or passphrase."`
	Verify   keysVerify   `cmd:"" help:"Test every key, and compare the journal with the folder."`
	PIN      keysPIN      `cmd:"" name:"pin" help:"Set the PIN for a role of the key module."`
	Serve    keysServe    `cmd:"" help:"Run the key module, which lets nodes use keys over a Unix socket."`

	Cluster  keyring  `cmd:"" help:"Manage the keys on all nodes of a running region."`
	Rotation rotation `cmd:"" help:"Rotate a key that encrypts stored data, while the region is running."`
}

// Help is shown below the summary of the command.
func (keys) Help() string {
	return "The subcommands renew, veto, cluster and rotation call a running region. All others work on one key folder."
}

// kekFlags name the source of a key-encryption key. A command that needs two has a prefix before the flags of one.
type kekFlags struct {
	KEK        string `name:"kek-file" placeholder:"FILE" help:"File with ${whose=the} key-encryption key."`
	Passphrase string `name:"passphrase-file" placeholder:"FILE" help:"File with ${whose=the} passphrase, or prompt."`
}

// open returns the key-encryption key of what exists.
func (f kekFlags) open(p *Program, label string) (*keyfile.KEK, error) {
	return f.openOrMake(p, label, false, "")
}

// openOrMake returns the key-encryption key. For something fresh a file that is not there is made, and a passphrase has
// to be typed twice; derivation says how a passphrase becomes a key.
func (f kekFlags) openOrMake(p *Program, label string, fresh bool, derivation string) (*keyfile.KEK, error) {
	switch {
	case f.KEK != "" && f.Passphrase != "":
		return nil, usageErrorf("specify either a key-encryption key file or a passphrase file, not both")
	case f.KEK != "":
		_, err := os.Lstat(f.KEK)
		if fresh && errors.Is(err, os.ErrNotExist) {
			return keyfile.CreateKEK(f.KEK)
		}
		return keyfile.ReadKEK(f.KEK)
	}
	secret, err := p.readSecret(f.Passphrase, label, fresh)
	if err != nil {
		return nil, err
	}
	defer clear(secret)
	if derivation == "pbkdf2-sm3" {
		return keyfile.PBKDF2KEK(secret, keyfile.IterationsDefault)
	}
	return keyfile.PassphraseKEK(secret, keyfile.DefaultCost())
}

// readSecret reads a passphrase or PIN from a file, or from the terminal, which does not show it.
func (p *Program) readSecret(path, label string, fresh bool) ([]byte, error) {
	if path != "" {
		return keyfile.ReadPassphrase(path)
	}
	label = p.err.Text(label)
	if p.Secret == nil {
		return nil, usageErrorf("there is no terminal for the prompt \"%s\": pass the secret in a file", label)
	}
	one, err := p.Secret(label + ": ")
	if err != nil || !fresh {
		return one, err
	}
	two, err := p.Secret(label + p.err.Text(" (repeat): "))
	defer clear(two)
	if err == nil && string(one) != string(two) {
		err = refusedErrorf("the two entries do not match: run the command again")
	}
	return one, err
}

// keysFlags names a ring and what opens it.
type keysFlags struct {
	Dir string `name:"keys" aliases:"dir" default:"keys" placeholder:"DIR" help:"Key folder."`
	kekFlags
}

// checkFolder fails if the folder does not exist: only init makes one.
func (f keysFlags) checkFolder() error {
	if err := requireFolder(f.Dir); err != nil {
		return err
	}
	info, err := os.Stat(f.Dir)
	if err == nil && !info.IsDir() {
		err = errorf("not a folder")
	}
	if err != nil {
		return errorf("cannot use the key folder %s: %w (create one with gateway keys init)", f.Dir, err)
	}
	return nil
}

// openKEK returns what opens a ring that exists.
func (f keysFlags) openKEK(p *Program) (*keyfile.KEK, error) {
	if err := f.checkFolder(); err != nil {
		return nil, err
	}
	return f.open(p, "Passphrase")
}

// withRing opens the ring, calls do, and closes the ring. Its journal records the order.
func (f keysFlags) withRing(p *Program, order crypto.Order, do func(*keyfile.Ring) error) error {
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

// orderFor returns an order of the user and machine that run this command, for the journal.
func orderFor(reason string) crypto.Order {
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

type keysInit struct {
	keysFlags
	pinFlag

	Derivation string `enum:"argon2id,pbkdf2-sm3" default:"argon2id" help:"Key derivation for a passphrase: ${enum}."`
}

// Run makes a key of every use.
func (c *keysInit) Run(p *Program) error {
	if c.wantsModule(c.Dir) {
		return c.withModule(p, c.Dir, c.kekFlags, func(m *hsm.Client) error {
			return errors.Join(generateMissing(m), p.printModuleKeys(m, ""))
		})
	}
	found, err := filepath.Glob(filepath.Join(c.Dir, "*.key"))
	if err != nil {
		return usageErrorf("%w", err)
	}
	if len(found) > 0 {
		return refusedErrorf("%s already contains %d keys: choose an empty folder", c.Dir, len(found))
	}
	kek, err := c.openOrMake(p, "New passphrase", true, c.Derivation)
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(c.Dir, kek, emm.New(), keyfile.WithOrder(orderFor("init")))
	if err != nil {
		return err
	}
	for _, use := range []crypto.Use{crypto.UseSign, crypto.UseDecrypt, crypto.UseToken, crypto.UseEvidence} {
		if _, err = ring.Generate(use); err != nil {
			return errors.Join(err, ring.Close())
		}
	}
	_, err = ring.Monthly(time.Now())
	return errors.Join(err, p.printKeys(ring.Infos()), ring.Close())
}

func (p *Program) nameKeyState(isCurrent bool) string {
	if isCurrent {
		return p.out.Text("current")
	}
	return p.out.Text("older")
}

// keyPlaces has the words of the list. Like the uses, they are not translated.
var keyPlaces = map[keyfile.Place]string{
	keyfile.PlaceFile: "file", keyfile.PlaceProtected: "protected", keyfile.PlaceDevice: "device",
}

// printKeys adds a column with the places if any key needs a device.
func (p *Program) printKeys(all []keyfile.Info) error {
	hasPlaces := slices.ContainsFunc(all, func(i keyfile.Info) bool { return i.Place != keyfile.PlaceFile })
	for _, i := range all {
		state := p.nameKeyState(i.Current)
		if hasPlaces {
			state = fmt.Sprintf("%-7s %-9s", state, keyPlaces[i.Place])
		}
		err := p.print("%-34s %-8s %s %-7s %s\n", i.ID, i.Use, i.Created.Format(time.RFC3339), state,
			base64.StdEncoding.EncodeToString(i.Public))
		if err != nil {
			return err
		}
	}
	return nil
}

type keysList struct {
	keysFlags
	pinFlag
}

// Run prints a line for each key.
func (c *keysList) Run(p *Program) error {
	if c.wantsModule(c.Dir) {
		return c.withModule(p, c.Dir, c.kekFlags, func(m *hsm.Client) error { return p.printModuleKeys(m, "") })
	}
	return c.withRing(p, orderFor("list"), func(r *keyfile.Ring) error { return p.printKeys(r.Infos()) })
}

type keysGenerate struct {
	keysFlags
	pinFlag

	Use    string `enum:"sign,decrypt,token,data,evidence" required:"" help:"Purpose of the key: ${enum}."`
	Reason string `required:"" help:"Reason, for the key journal."`
}

// Run makes a key. A new signing key is used only when the directory lists it; see docs/operations/keys.md.
func (c *keysGenerate) Run(p *Program) error {
	if err := checkReason(c.Reason); err != nil {
		return err
	}
	if c.wantsModule(c.Dir) {
		return c.withModule(p, c.Dir, c.kekFlags, func(m *hsm.Client) error {
			id, err := m.Generate(crypto.Use(c.Use))
			if err != nil {
				return err
			}
			p.warn("warning: the journal of a key module does not record --reason\n")
			return p.printModuleKeys(m, id)
		})
	}
	return c.withRing(p, orderFor(c.Reason), func(r *keyfile.Ring) error {
		id, err := r.Generate(crypto.Use(c.Use))
		if err != nil {
			return err
		}
		all := slices.DeleteFunc(r.Infos(), func(i keyfile.Info) bool { return i.ID != id })
		return p.printKeys(all)
	})
}

func checkReason(reason string) error {
	if !(crypto.Order{Who: "x", Reason: reason}).Valid() {
		return usageErrorf("--reason must be one line of at most %d bytes", crypto.OrderMax)
	}
	return nil
}

type keysDestroy struct {
	keysFlags

	ID     string `arg:"" help:"Key ID."`
	Reason string `required:"" help:"Reason, for the key journal."`
}

// Run destroys a key that is not the current one, after the user has typed its id again.
func (c *keysDestroy) Run(p *Program) error {
	if err := checkReason(c.Reason); err != nil {
		return err
	}
	return c.withRing(p, orderFor(c.Reason), func(r *keyfile.Ring) error {
		at := slices.IndexFunc(r.Infos(), func(i keyfile.Info) bool { return i.ID == c.ID })
		if at < 0 {
			return refusedErrorf("the key folder has no key %q: see gateway keys list", c.ID)
		}
		if r.Infos()[at].Current {
			return refusedErrorf("%s is the current key for its purpose: generate a new key first", c.ID)
		}
		if err := p.confirmID(c.ID); err != nil {
			return err
		}
		if err := r.Destroy(c.ID, orderFor(c.Reason)); err != nil {
			return err
		}
		return p.print("destroyed: %s\n", c.ID)
	})
}

// confirmID asks the user to type the id of a key that is to be destroyed.
func (p *Program) confirmID(id string) error {
	if p.Ask == nil {
		return usageErrorf("this command asks for confirmation: run it in a terminal")
	}
	typed, err := p.Ask(p.err.Sprintf("Data encrypted with key %s will be lost permanently. Type the key ID to confirm: ",
		id))
	if err != nil {
		return err
	}
	if typed != id {
		return refusedErrorf("the ID does not match, so nothing was destroyed")
	}
	return nil
}

type keysVerify struct {
	keysFlags

	Head string `help:"Journal digest from an earlier check. The journal must still contain it."`
}

// Run prints how many keys there are, or everything that is wrong.
func (c *keysVerify) Run(p *Program) error {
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
		report.Problems = append(report.Problems, p.err.Text("the journal was rewritten: it has no line with digest ")+c.Head)
	}
	for _, problem := range report.Problems {
		if _, err = io.WriteString(p.Stderr, problem+"\n"); err != nil {
			return err
		}
	}
	if len(report.Problems) > 0 {
		return refuseWith("the key folder failed verification: see docs/operations/keys.md",
			"密钥目录校验未通过：请参阅 docs/operations/keys.md")
	}
	return p.print("ok: %d keys, %d destroyed, %d journal lines, last digest %s\n", len(report.Keys),
		len(report.Destroyed), len(report.Journal), report.Head())
}
