package command

// This file has the commands gateway cert check and show.

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
)

type certCheck struct {
	CA     []string `name:"ca" placeholder:"FILE" help:"Root and intermediate CA certificates, PEM."`
	CRL    []string `name:"crl" placeholder:"FILE" help:"Revocation lists, PEM or DER."`
	Region string   `placeholder:"CODE" help:"Region code or other common name that the certificates must have."`
	Use    string   `enum:",sign,seal" default:"" help:"Required purpose: sign, or seal (encryption)."`
	At     string   `placeholder:"TIME" help:"Time at which to check them, RFC 3339. Default: now."`
	Files  []string `arg:"" optional:"" name:"file" help:"Certificates, PEM."`

	Directory string `placeholder:"FILE" help:"Signed directory to compare with --crl, instead of files and --ca."`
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
	if c.Directory != "" {
		return c.checkDirectory(p, lists, now)
	}
	if len(c.CA) == 0 || len(c.Files) == 0 {
		return usageErrorf("specify certificate files with --ca, or --directory with --crl")
	}
	trust, err := cert.NewLargeTrust(emm.New(), authorities, lists, now)
	if err != nil {
		return err
	}
	p.warnOfOverdueLists(trust, now)
	return c.checkFiles(p, trust, now)
}

// checkDirectory is for monitoring, so it also fails for an overdue list, which may lack a revocation.
func (c *certCheck) checkDirectory(p *Program, lists [][]byte, now time.Time) error {
	if len(lists) == 0 || len(c.CA)+len(c.Files) > 0 || c.Region+c.Use != "" {
		return usageErrorf("--directory requires --crl, and cannot be combined with files, --ca, --region or --use")
	}
	d, err := readDirectory(c.Directory)
	if err != nil {
		return err
	}
	trust, err := cert.NewLargeTrust(emm.New(), d.Data().Authorities, lists, now)
	if err != nil {
		return err
	}
	p.warnOfOverdueLists(trust, now)
	if err = requireRevocations(trust, d.Members()); err != nil {
		return err
	}
	if slices.ContainsFunc(trust.Lists(), func(l *cert.List) bool { return l.Overdue(now) }) {
		return refuseWith("a revocation list is overdue: get the current one from the CA", "吊销列表已逾期：请向 CA 获取最新的列表")
	}
	return p.printPair("%s: the revocation lists name no key in use", "%s：吊销列表不涉及在用的密钥", c.Directory)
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
		l, err := cert.ParseLargeList(der)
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
		if _, failed := cert.ParseLargeList(der); failed == nil { // a file in DER does not name its kind
			return p.printObject(path, pemList, der)
		}
		return err
	}
	return p.print("%s: certificate for %s of %q\n  issuer %q\n  serial number %s\n  valid  %s to %s\n  key    %x\n", path,
		parsed.Use, parsed.Subject, parsed.Issuer, parsed.Serial, parsed.NotBefore.Format(time.RFC3339),
		parsed.NotAfter.Format(time.RFC3339), parsed.Public)
}
