package authority

// This file has the commands that sign, show, verify and publish the federation's directory.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
	trusted "gongji/gateway/trust"
)

// ReadSignedBy reads a directory that the roots have signed.
func ReadSignedBy(s trusted.SignatureChecker, roots federation.Roots, path string) (*federation.Directory, error) {
	return cli.ParseFile(path, federation.DirectoryMax, func(signed []byte) (*federation.Directory, error) {
		return federation.ReadDirectory(s, roots, signed, nil)
	})
}

type dirSign struct {
	File string `arg:"" help:"Draft, or directory that other key holders have signed."`
	keycmd.KeeperFlags

	Key      string `placeholder:"ID" help:"Root key to sign with. Default: the newest."`
	Roots    string `required:"" placeholder:"FILE" help:"Roots file, with the threshold and the public root keys."`
	Previous string `placeholder:"FILE" help:"Current directory. Required from version 2."`
	Out      string `required:"" placeholder:"FILE" help:"Output file for the signed directory."`

	// summarize prints the changes instead of a line for each.
	summarize func(before, after federation.DirectoryData) error
	// unlock returns the KeeperFlags, and may ask for a passphrase.
	unlock func(*cli.Program) (keycmd.KeeperFlags, error)
	// allFollow means that no member needs the signatures of earlier root keys.
	allFollow bool
}

// Run shows the changes, asks, signs, and prints how many signatures there are.
func (c *dirSign) Run(ctx context.Context, p *cli.Program) error {
	roots, err := cli.ParseFile(c.Roots, config.FileMax, cli.ParseRoots)
	if err != nil {
		return err
	}
	envelope, err := c.readEnvelope()
	if err != nil {
		return err
	}
	s := trusted.NewChecker()
	d, err := federation.LoadDirectory(s.Hash, envelope)
	if err != nil {
		return cli.Errorf("%s: %w", c.File, err)
	}
	before, err := c.checkPrevious(s, roots, d, p.Now())
	if err != nil {
		return err
	}
	data := d.Data()
	if err = root.CheckRoots(s, roots, &before, &data); err != nil {
		return err
	}
	if err = checkCertificates(p, c.File, d, before); err != nil {
		return err
	}
	if c.summarize == nil {
		c.summarize = func(_, _ federation.DirectoryData) error { return printLines(p, root.Changes(before, data)) }
	}
	err = errors.Join(printLines(p, root.Head(data, p.Now())), c.summarize(before, data), showNewRoots(p, d))
	if err != nil {
		return err
	}
	return c.withSigner(ctx, p, envelope, func(sign federation.SignFunc) error {
		if len(root.AwaitedSigners(s, d.RootChain())) > 0 {
			if envelope, err = c.signSuccession(p, sign); err != nil || envelope == nil {
				return err
			}
		}
		return c.signVersion(p, listRootSets(roots, d), envelope, sign)
	})
}

// signVersion accepts a key of any root set, because members of earlier releases know only the set that they configure.
func (c *dirSign) signVersion(
	p *cli.Program, sets []federation.Roots, envelope []byte, sign federation.SignFunc,
) error {
	s := trusted.NewChecker()
	signed, err := federation.CountersignDirectory(s.Hash, envelope, sign)
	if err != nil {
		return err
	}
	var known, valid bool
	var good []string
	for _, set := range sets {
		if good, err = federation.DirectorySigners(s, set, signed); err != nil {
			return err
		}
		known = known || slices.ContainsFunc(set.Keys, func(k federation.RootKey) bool { return k.ID == c.Key })
		valid = valid || slices.Contains(good, c.Key)
	}
	if !known {
		return cli.Errorf("key %s is not a root key in %s, so nothing was written", c.Key, c.Roots)
	}
	if !valid {
		return cli.Errorf("key %s differs from the key with that ID in %s, so nothing was written", c.Key, c.Roots)
	}
	if err = cli.ReplaceFile(c.Out, signed, cli.PublicMode); err != nil {
		return err
	}
	threshold := sets[len(sets)-1].Threshold
	err = p.Print("%s: signed by %s: %d of %d signatures, %s\n", c.Out, strings.Join(good, ", "), len(good),
		threshold, signaturesLeft(p.Out, len(good), threshold))
	if len(sets) == 1 {
		return err
	}
	return errors.Join(err, showMissingSigners(p, sets, signed, c.allFollow))
}

func signaturesLeft(v cli.Voice, good, threshold int) string {
	if good >= threshold {
		return v.Text("ready to publish / 签名已足，可以发布")
	}
	return v.Sprintf("%d more must sign / 尚缺 %d 个签名", threshold-good, threshold-good)
}

// readEnvelope returns the file if it is in signed form, or else the draft in that form, without signatures.
func (c *dirSign) readEnvelope() ([]byte, error) {
	text, err := textfile.Read(c.File, DraftMax)
	if err != nil {
		return nil, err
	}
	if _, err = federation.LoadDirectory(emm.New().Sum, text); err == nil {
		return text, nil
	}
	d, err := root.Decode(text)
	if err != nil {
		return nil, cli.Errorf("%s is neither a signed directory nor a draft: %w", c.File, err)
	}
	envelope, err := federation.SignDirectory(d)
	if err == nil {
		return envelope, nil
	}
	if size, _ := root.Size(d); size > federation.DirectoryMax {
		return nil, cli.RefuseWith("%s is larger than %d KiB when signed: run gateway directory prune-keys and prune-pairs",
			"%s 签名后超过 %d KiB：请执行 gateway directory prune-keys 和 prune-pairs", c.File, federation.DirectoryMax>>10)
	}
	return nil, cli.Errorf("%s: the draft is inconsistent: %w", c.File, err)
}

// checkPrevious checks that the directory can be published once it is signed, and returns the previous version.
func (c *dirSign) checkPrevious(
	s trusted.SignatureChecker, roots federation.Roots, d *federation.Directory, now time.Time,
) (federation.DirectoryData, error) {
	if d.Expired(now) {
		return federation.DirectoryData{}, cli.Errorf("%s has expired: run gateway directory renew", c.File)
	}
	if c.Previous == "" {
		if d.Version() > 1 {
			return federation.DirectoryData{}, cli.Errorf("version 2 and later need the current directory: specify it with " +
				"--previous")
		}
		return federation.DirectoryData{}, root.CheckClearing(federation.DirectoryData{}, d.Data())
	}
	previous, err := ReadSignedBy(s, roots, c.Previous)
	if err != nil {
		return federation.DirectoryData{}, err
	}
	return previous.Data(), cmp.Or(checkNextVersion(d, previous), root.CheckRevocations(previous.Data(), d.Data()),
		root.CheckClearing(previous.Data(), d.Data()))
}

// checkNextVersion checks that no version is left out, which Follows allows.
func checkNextVersion(d, previous *federation.Directory) error {
	if previous == nil {
		if d.Version() != 1 {
			return cli.Errorf("version %d cannot be published before version %d", d.Version(), d.Version()-1)
		}
		return nil
	}
	if d.Version() != previous.Version()+1 {
		return cli.Errorf("version %d cannot follow version %d: create a new draft from the current directory",
			d.Version(), previous.Version())
	}
	if err := d.Follows(previous); err != nil {
		return cli.Errorf("the draft is based on a different version %d: create a new draft from the current directory: %w",
			previous.Version(), err)
	}
	return nil
}

// withSigner asks the holder, unlocks the root key, and sets c.Key to its ID. The file must still be the one shown.
func (c *dirSign) withSigner(
	ctx context.Context, p *cli.Program, shown []byte, work func(federation.SignFunc) error,
) error {
	err := p.Confirm(ctx, "Sign these changes?", "是否签署以上变更？")
	if err == nil && c.unlock != nil {
		c.KeeperFlags, err = c.unlock(p)
	}
	if err != nil {
		return err
	}
	return c.WithKeys(p, func(ring crypto.KeyKeeper) error {
		if now, _ := c.readEnvelope(); !bytes.Equal(now, shown) {
			return cli.RefuseWith("%s has changed meanwhile, so nothing was signed: repeat the command",
				"%s 在此期间已被修改，未作签名：请重新执行命令", c.File)
		}
		if err = checkInterrupt(ctx); err != nil {
			return err
		}
		if c.Key == "" {
			if c.Key, err = ring.Current(crypto.UseSign); err != nil {
				return cli.Errorf("the key folder has no signing key (create one with gateway directory root-key): %w", err)
			}
		}
		return work(func(message []byte) (string, []byte, error) {
			signature, failed := ring.Sign(c.Key, message)
			return c.Key, signature, failed
		})
	})
}

type dirShow struct {
	cli.OutputFlag

	File string `arg:"" help:"A draft or a directory."`
}

// Run prints the content of a directory.
func (c *dirShow) Run(p *cli.Program) error {
	text, err := textfile.Read(c.File, DraftMax)
	if err != nil {
		return err
	}
	var data federation.DirectoryData
	if d, failed := federation.LoadDirectory(emm.New().Sum, text); failed == nil {
		data = d.Data()
	} else if data, err = root.Decode(text); err != nil {
		return cli.Errorf("%s is neither a signed directory nor a draft: %w", c.File, err)
	}
	if c.WantsJSON() {
		all, failed := root.Encode(data)
		if failed != nil {
			return failed
		}
		return p.Print("%s", all)
	}
	content := root.Changes(federation.DirectoryData{}, data)
	return printLines(p, slices.Concat(root.Head(data, p.Now()), content, root.Ends(data, p.Now())))
}

// readSigned reads a roots file, and a directory that has not been verified yet.
func readSigned(rootsFile, directoryFile string) (federation.Roots, []byte, error) {
	roots, err := cli.ParseFile(rootsFile, config.FileMax, cli.ParseRoots)
	signed, unread := textfile.Read(directoryFile, federation.DirectoryMax)
	return roots, signed, cmp.Or(err, unread)
}

type dirVerify struct {
	File     string `arg:"" help:"A signed directory."`
	Roots    string `required:"" placeholder:"FILE" help:"Roots file."`
	Previous string `placeholder:"FILE" help:"Previous directory."`
}

// Run verifies a directory as the regions do.
func (c *dirVerify) Run(p *cli.Program) error {
	roots, signed, err := readSigned(c.Roots, c.File)
	if err != nil {
		return err
	}
	s := trusted.NewChecker()
	var previous *federation.Directory
	var before federation.DirectoryData
	if c.Previous != "" {
		if previous, err = cli.ReadDirectory(c.Previous); err != nil {
			return err
		}
		before = previous.Data()
	}
	d, err := federation.ParseDirectory(s, roots, signed, previous, p.Now())
	if err != nil {
		good, _ := federation.DirectorySigners(s, roots, signed) // none where the form is bad
		p.Warn("%s: rejected / 不予采用: %v. Valid signatures / 有效签名: %d of %d\n",
			c.File, err, len(good), roots.Threshold)
		return cli.RefuseWith("regions would reject this directory: see the reason above", "各统筹区不会接受该目录：原因见上")
	}
	if err = checkCertificates(p, c.File, d, before); err != nil {
		return err
	}
	good, err := federation.DirectorySigners(s, d.RootChain().Current(s, roots), signed)
	if err != nil {
		return err
	}
	lines := slices.Concat(root.Head(d.Data(), p.Now()), root.Changes(before, d.Data()), root.Ends(d.Data(), p.Now()))
	return errors.Join(printLines(p, lines), p.Print("%s: valid, signed by %s / 签名有效\n", c.File, strings.Join(good, ", ")))
}

type dirPublish struct {
	File string `arg:"" help:"The signed directory."`
	kafkacmd.Flags

	Roots    string `required:"" placeholder:"FILE" help:"Roots file."`
	Previous string `placeholder:"FILE" help:"Current directory. Default: the one on the topic or in --to."`
	To       string `placeholder:"FILE" help:"Write the directory to this file, which nodes watch."`
}

// Run publishes a directory that follows the previous one. Publishing the same directory again is no error.
func (c *dirPublish) Run(ctx context.Context, p *cli.Program) error {
	if c.To == "" && len(c.Brokers) == 0 {
		return cli.UsageErrorf("specify --brokers, --to or both")
	}
	roots, signed, err := readSigned(c.Roots, c.File)
	if err != nil {
		return err
	}
	s := trusted.NewChecker()
	d, err := federation.ParseDirectory(s, roots, signed, nil, p.Now())
	if err != nil {
		return cli.Errorf("failed to publish %s: %w", c.File, err)
	}
	var board federation.Board
	if len(c.Brokers) > 0 {
		bus, failed := c.OpenBus()
		if failed != nil {
			return failed
		}
		defer func() { _ = bus.Close() }()
		board = bus
	}
	previous, err := c.findPrevious(ctx, s, roots, board, d)
	if err != nil {
		return err
	}
	if previous == nil || previous.Digest() != d.Digest() {
		if err = checkNextVersion(d, previous); err != nil {
			return cli.Errorf("failed to publish %s: %w", c.File, err)
		}
	}
	return c.publishTo(ctx, p, board, d)
}

func (c *dirPublish) publishTo(
	ctx context.Context, p *cli.Program, board federation.Board, d *federation.Directory,
) error {
	if c.To != "" {
		if err := cli.ReplaceFile(c.To, d.Signed(), cli.PublicMode); err != nil {
			return err
		}
		if err := p.Print("%s: version %d / 已写入第 %d 版\n", c.To, d.Version(), d.Version()); err != nil {
			return err
		}
	}
	if board == nil {
		return nil
	}
	if err := root.Post(ctx, board, d); err != nil {
		return kafkacmd.Explain(err, c.Brokers)
	}
	return p.Print("%s: version %d is published / 第 %d 版已发布\n", federation.DirectoryTopic, d.Version(), d.Version())
}

// findPrevious returns the newest directory that is known: from the file that --previous names, the topic, or the file
// to be written.
func (c *dirPublish) findPrevious(
	ctx context.Context, s trusted.SignatureChecker, roots federation.Roots, board federation.Board,
	d *federation.Directory,
) (*federation.Directory, error) {
	var newest *federation.Directory
	take := func(o *federation.Directory) {
		if o != nil && (newest == nil || o.Version() > newest.Version()) {
			newest = o
		}
	}
	for _, path := range []string{c.Previous, c.To} {
		if path == "" {
			continue
		}
		o, err := ReadSignedBy(s, roots, path)
		if errors.Is(err, fs.ErrNotExist) && path == c.To {
			continue
		}
		if err != nil {
			return nil, err
		}
		take(o)
	}
	if board != nil {
		o, err := root.Newest(ctx, board, s, roots)
		if err != nil {
			return nil, kafkacmd.Explain(err, c.Brokers)
		}
		take(o)
	}
	if newest != nil && newest.Version() == d.Version() && newest.Digest() != d.Digest() {
		return nil, cli.Errorf("a different version %d is already published: create a new draft from it", d.Version())
	}
	return newest, nil
}
