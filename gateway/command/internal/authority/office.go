package authority

// This file has the commands of the federation's office. They are those of gateway cert and gateway directory, on one
// folder. That folder has no secret, so that it can travel to the holders of the root's keys and to the regions.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/internal/formats/papers"
)

// OfficeCommands are the commands of gateway office.
type OfficeCommands struct {
	Key     officeKey     `cmd:"" help:"Create one root key. Each key holder does this on their own machine."`
	Init    officeInit    `cmd:"" help:"Create the federation authority's folder, its CA and the first draft."`
	Needs   officeNeeds   `cmd:"" help:"Print or create the federation authority's Kafka topics and ACLs."`
	Invite  officeInvite  `cmd:"" help:"Write the invitation with which a region sets itself up."`
	Admit   officeAdmit   `cmd:"" help:"Issue certificates to regions, and add the regions to the draft."`
	Renew   officeRenew   `cmd:"" help:"Extend the directory, and add the keys that the regions have renewed."`
	Roots   officeRoots   `cmd:"" help:"Replace, add or remove root keys in the draft."`
	Status  officeStatus  `cmd:"" help:"Show what is due, what waits for signatures, and the members' releases."`
	Sign    officeSign    `cmd:"" help:"Print the changes in the draft, and sign it with one root key."`
	Publish officePublish `cmd:"" help:"Publish the signed draft to the folder and to Kafka."`
}

// Files of the office's folder, beside rootsName and directoryName.
const (
	authorityName = "authority.pem"
	draftName     = "draft.json"
	signedName    = "signed.json"
	versionsName  = "versions"
)

// Validities in days, as gateway cert and gateway directory have them by default.
const (
	authorityDays   = 7300
	certificateDays = 1095
	// OfferDays is how long the keys that a new region offers are valid.
	OfferDays = 730
)

// OfficeFolder names the federation authority's folder.
type OfficeFolder struct {
	Office string `default:"office" placeholder:"DIR" help:"The federation authority's folder. It contains no secrets."`
}

// Path returns the path of a file in the folder.
func (o OfficeFolder) Path(name string) string { return filepath.Join(o.Office, name) }

func (o OfficeFolder) versionPath(version uint64) string {
	return filepath.Join(o.Path(versionsName), fmt.Sprintf("%d.json", version))
}

func (o OfficeFolder) draft() *draftFile {
	return &draftFile{Draft: o.Path(draftName), Previous: o.PreviousFile()}
}

func (o OfficeFolder) requireOffice() error {
	if cli.IsMissing(o.Path(mail.RootsName)) {
		return cli.RefuseWith("%s was not created by gateway office init: specify the correct folder with --office",
			"%s 不是 gateway office init 生成的目录：请用 --office 指定", o.Office)
	}
	return nil
}

// PreviousFile is the directory in force; empty before the first.
func (o OfficeFolder) PreviousFile() string {
	if cli.IsMissing(o.Path(mail.DirectoryName)) {
		return ""
	}
	return o.Path(mail.DirectoryName)
}

// hasSignedDraft reports whether somebody has signed the draft as it stands now.
func (o OfficeFolder) hasSignedDraft() (bool, error) {
	if cli.IsMissing(o.Path(signedName)) {
		return false, nil
	}
	draft, err := o.readUnsignedDraft()
	if err != nil {
		return false, err
	}
	signed, err := cli.ReadDirectory(o.Path(signedName))
	return err == nil && signed.Digest() == draft.Digest(), err
}

type officeKey struct {
	keycmd.OfficeRing

	Out string `required:"" placeholder:"FILE" help:"Output file for the public key, for gateway office init."`
}

// Run makes a ring with one key.
func (c *officeKey) Run(p *cli.Program) error {
	return c.MakeRing(p, func(ring keycmd.KeeperFlags) error {
		var half bytes.Buffer
		if err := (&dirRootKey{ring}).Run(p.RedirectOutput(&half)); err != nil {
			return err
		}
		if err := cli.WriteNew(c.Out, half.Bytes()); err != nil {
			return err
		}
		key, err := readRootKey(c.Out)
		if err != nil {
			return err
		}
		return errors.Join(p.ShowFingerprint(key.ID, papers.Fingerprint(emm.New(), key.Public)),
			p.Print("%s: send only this file to the federation authority / 请仅将此文件交给联盟办公室\n", c.Out))
	})
}

type officeInit struct {
	OfficeFolder
	keycmd.OfficeRing
	rootFingerprints

	Name      string   `required:"" help:"Name of the CA that issues the regions' certificates."`
	Roots     []string `required:"" placeholder:"FILE" help:"Public root keys, from gateway office key."`
	Threshold int      `default:"2" help:"Number of key holders who must sign. At least 2."`
	Days      int      `default:"180" help:"Days until the first directory expires."`
}

// Run makes the office's folder and the authority's ring, or neither.
func (c *officeInit) Run(p *cli.Program) error {
	if c.Threshold < cli.TwoPersons || c.Threshold > len(c.Roots) {
		return cli.RefuseWith("one person must not sign alone: --threshold must be between 2 and the number of --roots (%d)",
			"不得单人签发：--threshold 应不小于 2，且不大于 --roots 的个数（%d）", len(c.Roots))
	}
	keys, err := c.readConfirmed(p, c.Roots)
	if err != nil {
		return err
	}
	text := encodeRoots(federation.Roots{Threshold: c.Threshold, Keys: keys})
	roots, err := cli.ParseRoots(text)
	if err != nil || len(roots.Keys) != len(c.Roots) {
		return cli.RefuseWith("--roots needs a different file from gateway office key --out for each key holder",
			"--roots 应为各持有人用 gateway office key --out 生成的文件，且互不相同")
	}
	err = cli.FillNewFolder(c.Office, func() error {
		return c.MakeRing(p, func(ring keycmd.KeeperFlags) error {
			return c.fillOffice(p.RedirectOutput(io.Discard), ring, text)
		})
	})
	if err != nil {
		return err
	}
	return errors.Join(mail.PrintFingerprint(p, c.Path(mail.RootsName), roots),
		p.Print("next / 下一步: gateway office needs --brokers HOST:PORT,HOST:PORT,HOST:PORT --make\n"))
}

func (c *officeInit) fillOffice(p *cli.Program, ring keycmd.KeeperFlags, roots []byte) error {
	for _, step := range []interface{ Run(p *cli.Program) error }{
		&dirInit{Draft: c.Path(draftName), Days: c.Days},
		&keycmd.CertRoot{
			KeeperFlags: ring, NameFlags: keycmd.NameFlags{Country: "CN"}, Name: c.Name, Days: authorityDays, PathLen: 1,
			Out: c.Path(authorityName),
		},
		&dirTrust{draftFile: draftFile{Draft: c.Path(draftName)}, Authority: []string{c.Path(authorityName)}},
	} {
		if err := step.Run(p); err != nil {
			return err
		}
	}
	return cli.ReplaceFile(c.Path(mail.RootsName), roots, cli.PublicMode)
}

type officeSign struct {
	OfficeFolder
	keycmd.OfficeRing
}

// Run adds a signature. Those under an earlier state of the draft do not count.
func (c *officeSign) Run(ctx context.Context, p *cli.Program) error {
	if err := c.requireOffice(); err != nil {
		return err
	}
	if cli.IsMissing(c.Path(draftName)) {
		return cli.RefuseWith("%s has no draft: create one with gateway office admit or gateway office renew",
			"%s 中没有草稿：请先执行 gateway office admit 或 gateway office renew", c.Office)
	}
	if _, err := c.readRoots(); err != nil {
		return err
	}
	r, unread := c.readRenewals(p)
	if unread != nil {
		return unread
	}
	sign := dirSign{
		File: c.Path(draftName), Roots: c.Path(mail.RootsName), Previous: c.PreviousFile(), Out: c.Path(signedName),
	}
	sign.summarize = func(before, after federation.DirectoryData) error { return r.summarize(p, before, after) }
	sign.unlock, sign.allFollow = c.UnlockRing, r.allFollowRoots()
	switch begun, err := c.hasSignedDraft(); {
	case err != nil:
		return err
	case begun:
		sign.File = sign.Out
	case !cli.IsMissing(sign.Out):
		p.Warn("the draft has changed, so all key holders must sign again / 草稿已修改，须全部重新签名\n")
	}
	return sign.Run(ctx, p)
}
