package accesscmd

// This file enrolls an operator: the keys, the card for the security officers, and the profile.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
)

type opEnroll struct {
	cli.LoginFactors

	Officer bool   `help:"Also create a recovery key, which a security officer needs."`
	Admin   string `placeholder:"URL" help:"Admin API of each node, with commas. Writes a profile that logs in."`
	CA      string `placeholder:"FILE" help:"The region's ca.crt, for the profile. Default: next to the key folder."`
	Out     string `placeholder:"FILE" help:"Output file for the registration. Default: NAME.card."`
}

// Run creates the keys that the folder lacks, and the registration.
func (e *opEnroll) Run(ctx context.Context, p *cli.Program) error {
	if !operator.ValidName(e.Name) {
		return cli.UsageErrorf("--name must have 2 to 32 lower-case letters, digits, dots and dashes, and begin with a " +
			"letter / --name 须为 2 至 32 个小写字母、数字、点或连字符，且以字母开头")
	}
	var err error
	if e.LoginFactors, err = e.ChooseFolder(e.Officer); err != nil {
		return err
	}
	e.Out = cmp.Or(e.Out, e.Name+".card")
	if !cli.IsMissing(e.Key) {
		p.Warn("keeping the key in %s. If you have forgotten its passphrase, use --key with a new folder / "+
			"沿用 %[1]s 中的密钥。如果忘记了它的口令，请用 --key 指定一个新文件夹\n", e.Key)
	}
	own, word, err := e.OpenFactors(p, true)
	if err != nil {
		return err
	}
	card, err := e.newCard(ctx, own, word)
	if err = errors.Join(err, own.Close()); errors.Is(err, cli.ErrRefused) {
		return err
	} else if err != nil {
		return cli.UsageErrorf("%w", err)
	}
	data, err := json.MarshalIndent(card, "", "  ")
	if err == nil {
		err = os.WriteFile(e.Out, append(data, '\n'), 0o600)
	}
	if err == nil && e.Admin != "" {
		err = e.writeProfile(p)
	}
	if err != nil {
		return err
	}
	return errors.Join(p.Print("%s: send this file to the security officers, or to a new region's engineer\n", e.Out),
		p.ShowFingerprint(e.Out, papers.Fingerprint(emm.New(), card.Identity(emm.New().Sum))))
}

func ensureKey(ring *keyfile.Ring, use crypto.Use) (crypto.Public, error) {
	id, err := ring.Current(use)
	if errors.Is(err, crypto.ErrNoKey) {
		id, err = ring.Generate(use)
	}
	if err != nil {
		return nil, err
	}
	return ring.Public(id)
}

func (e *opEnroll) newCard(ctx context.Context, own cli.PersonalKeys, word []byte) (operator.Card, error) {
	var card operator.Card
	var err error
	enroll := operator.Enroll
	if c := own.Certificate(); c != nil {
		enroll, card.Certificate = operator.EnrollToken, c.Raw
	} else if _, err = ensureKey(own.Ring, crypto.UseSign); err != nil {
		return card, err
	}
	salt := make([]byte, operator.SaltSize)
	_, _ = rand.Read(salt) // never fails: crypto/rand ends the program instead
	copy(salt, operator.SaltMark)
	card.Registration, err = enroll(emm.New(), e.Name, own.Public(), word, salt, func(m []byte) ([]byte, error) {
		return own.Sign(ctx, m)
	})
	if err != nil || !e.Officer {
		return card, err
	}
	card.Recovery = &operator.RecoveryKey{}
	if card.Recovery.Public, err = ensureKey(own.Ring, crypto.UseDecrypt); err == nil {
		card.Recovery.Signature, err = own.Sign(ctx, operator.RecoveryMessage(e.Name, card.Recovery.Public))
	}
	return card, err
}

// writeProfile writes the profile with the operator's name. The first profile becomes the default.
func (e *opEnroll) writeProfile(p *cli.Program) error {
	nodes := strings.Split(papers.TidyPasted(e.Admin), ",")
	c := cli.Connection{
		Admin: nodes[0], CA: e.CA, Name: e.Name, Key: e.Key, KeyPassphraseFile: e.KeyPassphraseFile,
		PassphraseFile: e.PassphraseFile, Certificate: e.Certificate, Signer: e.Signer,
	}
	var err error
	for _, path := range c.ListPaths() {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	if err = cmp.Or(err, cli.CheckProfile(p.ProfilePath(), e.Name, c)); err != nil {
		return err
	}
	others := nodes[1:]
	for i, n := range others {
		if u, failed := url.Parse(n); failed != nil || u.Scheme != "https" || u.Host == "" {
			return cli.UsageErrorf("--admin lists %q: write each node as https://HOST:18001", n)
		}
		others[i] = strings.TrimSuffix(n, "/")
	}
	err = p.ChangeProfile(e.Name, func(old *cli.Connection) {
		c.CA, c.Session = cmp.Or(c.CA, old.CA), cmp.Or(old.Session, e.Name+".session")
		c.TLSCert, c.TLSKey = old.TLSCert, old.TLSKey
		*old = c
	})
	if err != nil || len(others) == 0 {
		return err
	}
	// The region may not exist yet, and it names its members only to those who have logged in.
	return p.RememberNodes(e.Name, c.Admin, "", others)
}
