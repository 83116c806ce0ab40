package authority

// This file replaces root keys, and keeps roots.yaml equal to what the members trust.

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/papers"
	trusted "gongji/gateway/trust"
)

func encodeRoots(roots federation.Roots) []byte {
	text := fmt.Appendf(nil, "threshold: %d\nroots:\n", roots.Threshold)
	for _, k := range roots.Keys {
		text = fmt.Appendf(text, "  - id: %s\n    public: %s\n", k.ID, base64.StdEncoding.EncodeToString(k.Public))
	}
	return text
}

// readRootKey reads a file of gateway office key. Its error does not quote the file, which may be a secret by mistake.
func readRootKey(path string) (federation.RootKey, error) {
	half, err := mail.ReadMailed(path, config.FileMax)
	if err != nil {
		return federation.RootKey{}, err
	}
	roots, err := cli.ParseRoots(append(encodeRoots(federation.Roots{Threshold: 1}), half...))
	if err != nil || len(roots.Keys) != 1 {
		return federation.RootKey{}, cli.RefuseWith("%s is not a file from gateway office key --out: check its name",
			"%s 不是 gateway office key --out 生成的文件：请核对文件名", path)
	}
	return roots.Keys[0], nil
}

// rootFingerprints confirms the files of new root keys, which anybody on their way could have replaced.
type rootFingerprints struct {
	Fingerprint []string `placeholder:"FP" help:"Fingerprints that the holders read to you, in the same order. Or prompt."`
}

func (f rootFingerprints) readConfirmed(p *cli.Program, files []string) ([]federation.RootKey, error) {
	keys := make([]federation.RootKey, len(files))
	for i, file := range files {
		var err error
		if keys[i], err = readRootKey(file); err == nil {
			typed := f.Fingerprint[min(i, len(f.Fingerprint)):]
			err = confirmFingerprint(p, file, papers.Fingerprint(emm.New(), keys[i].Public), typed)
		}
		if err != nil {
			return nil, err
		}
	}
	return keys, nil
}

// publishedRootsPath is the copy of roots.yaml that shows whether somebody has edited that file.
func (o OfficeFolder) publishedRootsPath() string {
	return filepath.Join(o.Path(versionsName), mail.RootsName)
}

// readRoots returns the root keys of the current version. It rejects a roots.yaml that was edited by hand.
func (o OfficeFolder) readRoots() (federation.Roots, error) {
	roots, err := cli.ParseFile(o.Path(mail.RootsName), config.FileMax, cli.ParseRoots)
	if err != nil || o.PreviousFile() == "" {
		return roots, err
	}
	s := trusted.NewChecker()
	d, err := cli.ReadDirectory(o.PreviousFile())
	if err != nil {
		return roots, err
	}
	chain := d.RootChain()
	if chain.IsTrusted(s, roots) {
		return chain[len(chain)-1].Roots, nil
	}
	published, err := cli.ParseFile(o.publishedRootsPath(), config.FileMax, cli.ParseRoots)
	switch {
	case errors.Is(err, fs.ErrNotExist): // an earlier release has published the current version
		if _, err = federation.ReadDirectory(s, roots, d.Signed(), nil); err == nil {
			return roots, o.writePublishedRoots(roots)
		}
		return roots, cli.RefuseWith("%s has not signed the current directory: undo the changes to that file, and use "+
			"gateway office roots", "当前目录并非由 %s 中的密钥签署：请撤回对该文件的修改，并改用 gateway office roots", o.Path(mail.RootsName))
	case err == nil && (!published.HasKeysOf(roots) || published.Threshold != roots.Threshold):
		return roots, cli.RefuseWith("%s was edited, but the members still trust the earlier root keys: restore it from %s, "+
			"and use gateway office roots", "%s 已被修改，但各成员仍信任原来的根密钥：请用 %s 还原，并改用 gateway office roots",
			o.Path(mail.RootsName), o.publishedRootsPath())
	}
	return roots, err
}

func (o OfficeFolder) writePublishedRoots(roots federation.Roots) error {
	if err := os.MkdirAll(o.Path(versionsName), 0o750); err != nil {
		return err
	}
	return cli.ReplaceFile(o.publishedRootsPath(), encodeRoots(roots), cli.PublicMode)
}

type officeRoots struct {
	OfficeFolder
	rootFingerprints

	Remove    []string `placeholder:"ID" help:"Root keys to remove, as IDs or as files from gateway office key."`
	Add       []string `placeholder:"FILE" help:"Root keys to add, from gateway office key."`
	Threshold int      `placeholder:"N" help:"Number of key holders who must sign. Default: unchanged."`
}

// Run puts the next root set into the draft. A second run changes that set further.
func (c *officeRoots) Run(p *cli.Program) error {
	if len(c.Add)+len(c.Remove) == 0 && c.Threshold == 0 {
		return cli.UsageErrorf("specify --add, --remove or --threshold / 请指定 --add、--remove 或 --threshold")
	}
	if err := c.requireOffice(); err != nil {
		return err
	}
	current, err := c.readRoots()
	if err != nil {
		return err
	}
	d, err := c.draft().readDraft(p)
	if err != nil {
		return err
	}
	chain, _ := d.RootChain() // changeDraft reports a corrupted one
	next := current
	if len(chain) > 0 {
		next = chain[len(chain)-1].Roots
	}
	if next, err = c.change(p, current, next); err != nil {
		return err
	}
	var waiting []root.Line
	err = c.draft().changeDraft(p, func(draft *federation.DirectoryData) error {
		failed := root.ChangeRoots(draft, chain, current, next)
		stored, _ := draft.RootChain()
		waiting = root.AwaitedSigners(trusted.NewChecker(), stored)
		return failed
	})
	if err != nil {
		return err
	}
	event := officeEvent{Event: "roots_changed", Version: d.Version, Detail: root.ListOthers(next, nil)}
	return errors.Join(c.audit(p, event), printLines(p, waiting))
}

func (c *officeRoots) change(p *cli.Program, current, next federation.Roots) (federation.Roots, error) {
	next = federation.Roots{Keys: slices.Clone(next.Keys), Threshold: cmp.Or(c.Threshold, next.Threshold)}
	for _, id := range c.Remove {
		if key, err := readRootKey(id); err == nil {
			id = key.ID
		}
		isNamed := func(k federation.RootKey) bool { return k.ID == id }
		if !slices.ContainsFunc(slices.Concat(current.Keys, next.Keys), isNamed) {
			return next, cli.RefuseWith("%s is not a root key: see %s", "%s 不是根密钥：请查看 %s", id, c.Path(mail.RootsName))
		}
		next.Keys = slices.DeleteFunc(next.Keys, isNamed)
	}
	added, err := c.readConfirmed(p, c.Add)
	if err != nil {
		return next, err
	}
	for _, key := range added {
		if !next.Has(key) {
			next.Keys = append(next.Keys, key)
		}
	}
	if next.Threshold < cli.TwoPersons || next.Threshold > len(next.Keys) {
		return next, cli.RefuseWith("one person must not sign alone: the threshold must be between 2 and the number of root "+
			"keys (%d)", "不得单人签发：签名门限应不小于 2，且不大于根密钥的个数（%d）", len(next.Keys))
	}
	return next, nil
}

// listRootSets returns all root sets of a directory, the newest last. roots are those of a directory without a chain.
func listRootSets(roots federation.Roots, d *federation.Directory) []federation.Roots {
	var sets []federation.Roots
	for _, set := range d.RootChain() {
		sets = append(sets, set.Roots)
	}
	if len(sets) == 0 {
		return []federation.Roots{roots}
	}
	return sets
}

// showNewRoots prints the fingerprints of a root set that begins with this version.
func showNewRoots(p *cli.Program, d *federation.Directory) error {
	chain := d.RootChain()
	if len(chain) == 0 || chain[len(chain)-1].From != d.Version() {
		return nil
	}
	err := p.PrintPair("The root keys from this version on. Confirm each added one with its holder:",
		"自本版起的根密钥如下，新增的密钥请与其持有人核对：")
	for _, k := range chain[len(chain)-1].Keys {
		err = errors.Join(err, p.ShowFingerprint(k.ID, papers.Fingerprint(emm.New(), k.Public)))
	}
	return err
}

// signSuccession signs the new root set in the draft's own file. The signatures are part of the draft, so the draft can
// be signed only when they are complete. It then returns the draft in signed form, and otherwise nil.
func (c *dirSign) signSuccession(p *cli.Program, sign federation.SignFunc) ([]byte, error) {
	d, err := cli.ParseFile(c.File, DraftMax, root.Decode)
	if err == nil {
		err = root.SignSuccession(&d, sign)
	}
	if err != nil {
		return nil, err
	}
	s := trusted.NewChecker()
	chain, _ := d.RootChain() // SignSuccession has written it
	i := len(chain) - 1
	if !slices.Contains(slices.Concat(chain.Signers(s, i, chain[i-1].Roots), chain.Signers(s, i, chain[i].Roots)), c.Key) {
		return nil, cli.Errorf("key %s differs from the key with that ID in %s, so nothing was written", c.Key, c.File)
	}
	text, err := root.Encode(d)
	if err == nil {
		err = cli.ReplaceFile(c.File, text, cli.PublicMode)
	}
	if err == nil {
		err = p.PrintPair("%s: %s has signed the new root keys", "%s：%s 已签署新的根密钥", c.File, c.Key)
	}
	if waiting := root.AwaitedSigners(s, chain); err != nil || len(waiting) > 0 {
		return nil, errors.Join(err, printLines(p, waiting))
	}
	return federation.SignDirectory(d)
}

// findMissing returns how many more keys of a set must sign a directory, and which can.
func findMissing(set federation.Roots, signed []byte) (int, string) {
	good, _ := federation.DirectorySigners(trusted.NewChecker(), set, signed) // none if the file is malformed
	return set.Threshold - len(good), root.ListOthers(set, good)
}

// showMissingSigners says who must sign next. If all members follow new root keys, only the newest set matters.
func showMissingSigners(p *cli.Program, sets []federation.Roots, signed []byte, allFollow bool) error {
	var err error
	for i, set := range slices.Backward(sets) {
		switch count, ids := findMissing(set, signed); {
		case count <= 0:
		case i == len(sets)-1:
			err = p.PrintPair("%d more of these must sign the draft: %s", "还须以下密钥中的 %d 个签署草稿：%s", count, ids)
		case !allFollow:
			err = errors.Join(err, p.PrintPair("members of earlier releases need %d more of these earlier root keys: %s",
				"运行较早版本的成员还需要以下旧根密钥中的 %d 个签名：%s", count, ids))
		}
	}
	return err
}
