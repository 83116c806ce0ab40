package command

// This file enrolls an operator: the keys, the card for the security officers, and the profile.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
)

type opEnroll struct {
	loginFactors

	Officer bool   `help:"Also create a recovery key, which a security officer needs."`
	Admin   string `placeholder:"URL" help:"Admin API of a node. Writes a profile that logs in automatically."`
	CA      string `placeholder:"FILE" help:"The region's ca.crt, for the profile. Default: next to the key folder."`
	Out     string `placeholder:"FILE" help:"Output file for the registration. Default: NAME.card."`
}

// Run creates the keys that the folder lacks, and the registration.
func (e *opEnroll) Run(ctx context.Context, p *Program) error {
	if !operator.ValidName(e.Name) {
		return usageErrorf("--name must have 2 to 32 lower-case letters, digits, dots and dashes, and begin with a letter " +
			"/ --name 须为 2 至 32 个小写字母、数字、点或连字符，且以字母开头")
	}
	var err error
	if e.loginFactors, err = e.chooseFolder(e.Officer); err != nil {
		return err
	}
	e.Out = cmp.Or(e.Out, e.Name+".card")
	own, word, err := e.openFactors(p, true)
	if err != nil {
		return err
	}
	card, err := e.newCard(ctx, own, word)
	if err = errors.Join(err, own.close()); errors.Is(err, ErrRefused) {
		return err
	} else if err != nil {
		return usageErrorf("%w", err)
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
	return errors.Join(p.print("%s: send this file to the security officers\n", e.Out),
		p.showFingerprint(e.Out, papers.Fingerprint(emm.New(), card.Public)))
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

func (e *opEnroll) newCard(ctx context.Context, own personalKeys, word []byte) (operator.Card, error) {
	var card operator.Card
	var err error
	enroll := operator.Enroll
	if own.token != nil {
		enroll, card.Certificate = operator.EnrollToken, own.token.certificate.Raw
	} else if _, err = ensureKey(own.ring, crypto.UseSign); err != nil {
		return card, err
	}
	salt := make([]byte, operator.SaltSize)
	_, _ = rand.Read(salt) // never fails: crypto/rand ends the program instead
	card.Registration, err = enroll(emm.New(), e.Name, own.public(), word, salt, func(m []byte) ([]byte, error) {
		return own.sign(ctx, m)
	})
	if err != nil || !e.Officer {
		return card, err
	}
	card.Recovery = &operator.RecoveryKey{}
	if card.Recovery.Public, err = ensureKey(own.ring, crypto.UseDecrypt); err == nil {
		card.Recovery.Signature, err = own.sign(ctx, operator.RecoveryMessage(e.Name, card.Recovery.Public))
	}
	return card, err
}

// writeProfile writes the profile with the operator's name. The first profile becomes the default.
func (e *opEnroll) writeProfile(p *Program) error {
	c := connection{
		Admin: e.Admin, CA: e.CA, Name: e.Name, Key: e.Key, KeyPassphraseFile: e.KeyPassphraseFile,
		PassphraseFile: e.PassphraseFile, Certificate: e.Certificate, Signer: e.Signer,
	}
	var err error
	for _, path := range c.listPaths() {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	if err = cmp.Or(err, checkProfile(p.profilePath(), e.Name, c)); err != nil {
		return err
	}
	return p.changeProfile(e.Name, func(old *connection) {
		c.CA, c.Session = cmp.Or(c.CA, old.CA), cmp.Or(old.Session, e.Name+".session")
		c.TLSCert, c.TLSKey = old.TLSCert, old.TLSKey
		*old = c
	})
}

// followPlan points a profile to the node whose fingerprint its owner has just checked, and stores the region's CA.
func (p *Program) followPlan(name, admin string, ca []byte) error {
	file := filepath.Join(filepath.Dir(p.profilePath()), name+"-ca.crt")
	if err := replaceFile(file, ca, publicMode); err != nil {
		return err
	}
	return p.changeProfile(name, func(c *connection) { c.Admin, c.CA = admin, file })
}

// changeProfile changes or adds one profile. It keeps the others, and the comments between them.
func (p *Program) changeProfile(name string, change func(*connection)) error {
	path, file := p.profilePath(), profileFile{}
	if path == "" {
		return usageErrorf("there is no folder for the profile: set %s / 没有存放连接配置的目录：请设置 %[1]s", envProfileFile)
	}
	var document yaml.Node
	if !isMissing(path) {
		text, err := readProfileText(path)
		if err == nil {
			file, err = readProfiles(path)
		}
		if err = cmp.Or(err, yaml.Unmarshal(text, &document)); err != nil {
			return err
		}
	}
	top := &yaml.Node{Kind: yaml.MappingNode}
	if len(document.Content) > 0 && document.Content[0].Kind == yaml.MappingNode {
		top = document.Content[0]
	}
	c := file.Profiles[name]
	change(&c)
	err := findEntry(findEntry(top, "profiles"), name).Encode(c)
	if len(file.Profiles) == 0 {
		findEntry(top, "default").SetString(name)
	}
	text, failed := yaml.Marshal(top)
	if err = errors.Join(err, failed, os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return err
	}
	return replaceFile(path, text, 0o600)
}

// findEntry returns the value of a key in a mapping, and adds the key if it is missing.
func findEntry(mapping *yaml.Node, key string) *yaml.Node {
	if mapping.Kind != yaml.MappingNode {
		*mapping = yaml.Node{Kind: yaml.MappingNode}
	}
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	name, value := &yaml.Node{}, &yaml.Node{Kind: yaml.ScalarNode}
	name.SetString(key)
	mapping.Content = append(mapping.Content, name, value)
	return value
}
