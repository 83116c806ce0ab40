package command

// This file has the commands of the federation's office. They are those of gateway cert and gateway directory, on one
// folder. That folder has no secret, so that it can travel to the holders of the root's keys and to the regions.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/textfile"
)

type officeCommands struct {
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
	offerDays       = 730
)

// twoPersons is the least number of those who decide together: holders of the root's keys, security officers.
const twoPersons = 2

type officeFolder struct {
	Office string `default:"office" placeholder:"DIR" help:"The federation authority's folder. It contains no secrets."`
}

func (o officeFolder) path(name string) string { return filepath.Join(o.Office, name) }

func (o officeFolder) versionPath(version uint64) string {
	return filepath.Join(o.path(versionsName), fmt.Sprintf("%d.json", version))
}

func (o officeFolder) draft() *draftFile {
	return &draftFile{Draft: o.path(draftName), Previous: o.previousFile()}
}

func (o officeFolder) requireOffice() error {
	if isMissing(o.path(rootsName)) {
		return refuseWith("%s was not created by gateway office init: specify the correct folder with --office",
			"%s 不是 gateway office init 生成的目录：请用 --office 指定", o.Office)
	}
	return nil
}

// previousFile is the directory in force; empty before the first.
func (o officeFolder) previousFile() string {
	if isMissing(o.path(directoryName)) {
		return ""
	}
	return o.path(directoryName)
}

// hasSignedDraft reports whether somebody has signed the draft as it stands now.
func (o officeFolder) hasSignedDraft() (bool, error) {
	if isMissing(o.path(signedName)) {
		return false, nil
	}
	envelope, err := (&dirSign{File: o.path(draftName)}).readEnvelope()
	if err != nil {
		return false, err
	}
	draft, err := federation.LoadDirectory(emm.New().Sum, envelope)
	if err != nil {
		return false, err
	}
	signed, err := readDirectory(o.path(signedName))
	return err == nil && signed.Digest() == draft.Digest(), err
}

// officeRing names the key ring of the authority, or of one holder.
type officeRing struct {
	Keys string `required:"" placeholder:"DIR" help:"Folder of the secret key, outside the --office folder."`
	kekFlags
	pinFlag
}

func (r officeRing) asModule() keeperFlags {
	return keeperFlags{ringFlags: ringFlags{Keys: r.Keys, KEK: r.KEK, Passphrase: r.Passphrase}, pinFlag: r.pinFlag}
}

func (r officeRing) unlockRing(p *Program) (keeperFlags, error) {
	if r.wantsModule(r.Keys) {
		return r.asModule(), nil
	}
	if isMissing(r.Keys) {
		return keeperFlags{}, refuseWith("folder %s does not exist: check --keys", "目录 %s 不存在：请核对 --keys", r.Keys)
	}
	kek, err := r.open(p, "Passphrase")
	return keeperFlags{ringFlags: ringFlags{Keys: r.Keys, known: kek, prompted: r.KEK+r.Passphrase == ""}}, err
}

func (r officeRing) makeRing(p *Program, fill func(keeperFlags) error) error {
	if r.wantsModule(r.Keys) {
		module := r.asModule()
		module.mustBeEmpty = true
		return fill(module)
	}
	return fillNewFolder(r.Keys, func() error {
		kek, err := r.openOrMake(p, "New passphrase", true, "")
		if err != nil {
			return err
		}
		return fill(keeperFlags{ringFlags: ringFlags{Keys: r.Keys, known: kek}})
	})
}

type officeKey struct {
	officeRing

	Out string `required:"" placeholder:"FILE" help:"Output file for the public key, for gateway office init."`
}

// Run makes a ring with one key.
func (c *officeKey) Run(p *Program) error {
	return c.makeRing(p, func(ring keeperFlags) error {
		var half bytes.Buffer
		if err := (&dirRootKey{ring}).Run(p.redirectOutput(&half)); err != nil {
			return err
		}
		if err := writeNew(c.Out, half.Bytes()); err != nil {
			return err
		}
		key, err := readRootKey(c.Out)
		if err != nil {
			return err
		}
		return errors.Join(p.showFingerprint(key.ID, papers.Fingerprint(emm.New(), key.Public)),
			p.print("%s: send only this file to the federation authority / 请仅将此文件交给联盟办公室\n", c.Out))
	})
}

type officeInit struct {
	officeFolder
	officeRing

	Name      string   `required:"" help:"Name of the CA that issues the regions' certificates."`
	Roots     []string `required:"" placeholder:"FILE" help:"Public root keys, from gateway office key."`
	Threshold int      `default:"2" help:"Number of key holders who must sign. At least 2."`
	Days      int      `default:"180" help:"Days until the first directory expires."`
}

// Run makes the office's folder and the authority's ring, or neither.
func (c *officeInit) Run(p *Program) error {
	if c.Threshold < twoPersons || c.Threshold > len(c.Roots) {
		return refuseWith("one person must not sign alone: --threshold must be between 2 and the number of --roots (%d)",
			"不得单人签发：--threshold 应不小于 2，且不大于 --roots 的个数（%d）", len(c.Roots))
	}
	text := fmt.Appendf(nil, "threshold: %d\nroots:\n", c.Threshold)
	for _, file := range c.Roots {
		half, err := textfile.Read(file, config.FileMax)
		if err != nil {
			return err
		}
		text = fmt.Appendf(text, "%s\n", bytes.TrimRight(half, "\r\n"))
	}
	roots, err := parseRoots(text)
	if err != nil || len(roots.Keys) != len(c.Roots) { // the error could quote a secret that was named by mistake
		return refuseWith("--roots needs a different file from gateway office key --out for each key holder",
			"--roots 应为各持有人用 gateway office key --out 生成的文件，且互不相同")
	}
	err = fillNewFolder(c.Office, func() error {
		return c.makeRing(p, func(ring keeperFlags) error { return c.fillOffice(p.redirectOutput(io.Discard), ring, text) })
	})
	if err != nil {
		return err
	}
	return errors.Join(p.printFingerprint(c.path(rootsName), roots), p.print("next / 下一步: gateway office invite\n"))
}

func (c *officeInit) fillOffice(p *Program, ring keeperFlags, roots []byte) error {
	for _, step := range []interface{ Run(p *Program) error }{
		&dirInit{Draft: c.path(draftName), Days: c.Days},
		&certRoot{
			keeperFlags: ring, nameFlags: nameFlags{Country: "CN"}, Name: c.Name, Days: authorityDays, PathLen: 1,
			Out: c.path(authorityName),
		},
		&dirTrust{draftFile: draftFile{Draft: c.path(draftName)}, Authority: []string{c.path(authorityName)}},
	} {
		if err := step.Run(p); err != nil {
			return err
		}
	}
	return replaceFile(c.path(rootsName), roots, publicMode)
}

type officeSign struct {
	officeFolder
	officeRing
}

// Run adds a signature. Those under an earlier state of the draft do not count.
func (c *officeSign) Run(p *Program) error {
	if err := c.requireOffice(); err != nil {
		return err
	}
	if isMissing(c.path(draftName)) {
		return refuseWith("%s has no draft: create one with gateway office admit or gateway office renew",
			"%s 中没有草稿：请先执行 gateway office admit 或 gateway office renew", c.Office)
	}
	if _, err := c.readRoots(); err != nil {
		return err
	}
	sign := dirSign{File: c.path(draftName), Roots: c.path(rootsName), Previous: c.previousFile(), Out: c.path(signedName)}
	sign.summarize = func(before, after federation.DirectoryData) error { return c.summarize(p, before, after) }
	switch begun, err := c.hasSignedDraft(); {
	case err != nil:
		return err
	case begun:
		sign.File = sign.Out
	case !isMissing(sign.Out):
		p.warn("the draft has changed, so all key holders must sign again / 草稿已修改，须全部重新签名\n")
	}
	var err error
	if sign.keeperFlags, err = c.unlockRing(p); err != nil {
		return err
	}
	return sign.Run(p)
}
