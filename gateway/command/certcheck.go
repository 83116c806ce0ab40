package command

// This file has the commands gateway cert check, show and import-key.

import (
	"cmp"
	"errors"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

type certCheck struct {
	CA     []string `required:"" name:"ca" placeholder:"FILE" help:"Root and intermediate CA certificates, PEM."`
	CRL    []string `name:"crl" placeholder:"FILE" help:"Revocation lists, PEM."`
	Region string   `placeholder:"CODE" help:"Region that the certificates must belong to."`
	Use    string   `enum:",sign,seal" default:"" help:"Required purpose: sign, or seal (encryption)."`
	At     string   `placeholder:"TIME" help:"Time at which to check them, RFC 3339. Default: now."`
	Files  []string `arg:"" name:"file" help:"Certificates, PEM."`
}

// Run checks every certificate of the files.
func (c *certCheck) Run(p *Program) error {
	now := p.now()
	if c.At != "" {
		var err error
		if now, err = time.Parse(time.RFC3339, c.At); err != nil {
			return usageErrorf("--at: %w", err)
		}
	}
	authorities, err := readAllBlocks(c.CA, pemCertificate)
	if err != nil {
		return err
	}
	lists, err := readAllBlocks(c.CRL, pemList)
	if err != nil {
		return err
	}
	trust, err := cert.NewTrust(emm.New(), authorities, lists, now)
	if err != nil {
		return err
	}
	for _, l := range trust.Lists() {
		if l.Overdue(now) {
			p.warn("warning: the next revocation list of %q has been overdue since %s\n", l.Issuer,
				l.NextUpdate.Format(time.RFC3339))
		}
	}
	return c.checkFiles(p, trust, now)
}

func (c *certCheck) checkFiles(p *Program, trust *cert.Trust, now time.Time) error {
	bad := false
	for _, path := range c.Files {
		found, err := readBlocks(path, pemCertificate)
		if err != nil {
			return err
		}
		for _, b := range found {
			parsed, err := c.checkCertificate(trust, b.Bytes, now)
			if err != nil {
				bad = true
				p.warn("%s: %v\n", path, err)
				continue
			}
			if err = p.print("%s: ok: %q for %s, until %s\n", path, parsed.Subject, parsed.Use,
				parsed.NotAfter.Format(time.RFC3339)); err != nil {
				return err
			}
		}
	}
	if bad {
		return refuseWith("a certificate is invalid: see the reason above", "证书无效：原因见上")
	}
	return nil
}

func (c *certCheck) checkCertificate(trust *cert.Trust, der []byte, now time.Time) (*cert.Certificate, error) {
	parsed, err := cert.Parse(der)
	if err != nil {
		return nil, err
	}
	if err = parsed.Check(cmp.Or(cert.Use(c.Use), parsed.Use), cmp.Or(c.Region, parsed.Region)); err != nil {
		return nil, err
	}
	return parsed, trust.Check(parsed, now)
}

type certShow struct {
	Files []string `arg:"" name:"file" help:"Certificates, requests and revocation lists, PEM."`
}

// Run prints a few lines for each object. It checks the form, and the signature that a request has made for itself, but
// no certificate.
func (c *certShow) Run(p *Program) error {
	for _, path := range c.Files {
		found, err := readBlocks(path, pemCertificate, pemRequest, pemList)
		if err != nil {
			return err
		}
		for _, b := range found {
			if err = p.printObject(path, b.Type, b.Bytes); err != nil {
				return errorf("%s: %w", path, err)
			}
		}
	}
	return nil
}

func (p *Program) printObject(path, kind string, der []byte) error {
	switch kind {
	case pemRequest:
		r, err := cert.ParseRequest(emm.New(), der)
		if err != nil {
			return err
		}
		return p.print("%s: request of %q\n  signing key    %x\n  encryption key %x\n", path, r.Subject, r.Public, r.Seal)
	case pemList:
		l, err := cert.ParseList(der)
		if err != nil {
			return err
		}
		err = p.print("%s: list %s of %q, %s to %s\n", path, l.Number, l.Issuer, l.ThisUpdate.Format(time.RFC3339),
			l.NextUpdate.Format(time.RFC3339))
		for _, e := range l.Entries {
			err = errors.Join(err, p.print("  %s since %s, reason code %d\n", e.Serial, e.Since.Format(time.RFC3339), e.Code))
		}
		return err
	}
	parsed, err := cert.Parse(der)
	if err != nil {
		return err
	}
	return p.print("%s: certificate for %s of %q\n  issuer %q\n  serial number %s\n  valid  %s to %s\n  key    %x\n", path,
		parsed.Use, parsed.Subject, parsed.Issuer, parsed.Serial, parsed.NotBefore.Format(time.RFC3339),
		parsed.NotAfter.Format(time.RFC3339), parsed.Public)
}

type certImport struct {
	ringFlags

	Key  string `placeholder:"ID" help:"Encryption key that the envelope is for. Default: try all."`
	File string `arg:"" help:"SM2EnvelopedKey, DER or PEM."`
}

// Run adds the pair of keys to the ring. The envelope must be encrypted for an encryption key of the ring, since
// signing keys decrypt nothing.
func (c *certImport) Run(p *Program) error {
	e, err := readObject(c.File, pemEnveloped, cert.ParseEnveloped)
	if err != nil {
		return err
	}
	return c.withRing(func(ring *keyfile.Ring) error {
		ids, err := candidateIDs(ring, c.Key, crypto.UseDecrypt)
		if err != nil {
			return err
		}
		if len(ids) == 0 {
			return errorf("the key folder has no encryption key: %w", crypto.ErrNoKey)
		}
		for _, id := range ids {
			made, failed := e.Import(emm.New(), ring, id)
			if failed == nil {
				return p.print("key %s: %x\n", made, e.Public)
			}
			err = failed
		}
		return errorf("no encryption key in the key folder can decrypt %s: %w", c.File, err)
	})
}
