package keycmd

// This file has the commands gateway cert check and show.

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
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
func (c *certCheck) Run(p *cli.Program) error {
	now := p.Now()
	if c.At != "" {
		var err error
		if now, err = time.Parse(time.RFC3339, c.At); err != nil {
			return cli.UsageErrorf("--at: %w", err)
		}
	}
	authorities, err := ReadAllBlocks(c.CA, PEMCertificate)
	if err != nil {
		return err
	}
	lists, err := ReadAllBlocks(c.CRL, PEMList)
	if err != nil {
		return err
	}
	if c.Directory != "" {
		return c.checkDirectory(p, lists, now)
	}
	if len(c.CA) == 0 || len(c.Files) == 0 {
		return cli.UsageErrorf("specify certificate files with --ca, or --directory with --crl")
	}
	trust, err := cert.NewLargeTrust(emm.New(), authorities, lists, now)
	if err != nil {
		return err
	}
	WarnOfOverdueLists(p, trust, now)
	return c.checkFiles(p, trust, now)
}

// checkDirectory is for monitoring, so it also fails for an overdue list, which may lack a revocation.
func (c *certCheck) checkDirectory(p *cli.Program, lists [][]byte, now time.Time) error {
	if len(lists) == 0 || len(c.CA)+len(c.Files) > 0 || c.Region+c.Use != "" {
		return cli.UsageErrorf("--directory requires --crl, and cannot be combined with files, --ca, --region or --use")
	}
	d, err := cli.ReadDirectory(c.Directory)
	if err != nil {
		return err
	}
	trust, err := cert.NewLargeTrust(emm.New(), d.Data().Authorities, lists, now)
	if err != nil {
		return err
	}
	WarnOfOverdueLists(p, trust, now)
	if err = RequireRevocations(trust, d.Members()); err != nil {
		return err
	}
	if slices.ContainsFunc(trust.Lists(), func(l *cert.List) bool { return l.Overdue(now) }) {
		return cli.RefuseWith("a revocation list is overdue: get the current one from the CA", "吊销列表已逾期：请向 CA 获取最新的列表")
	}
	return p.PrintPair("%s: the revocation lists name no key in use", "%s：吊销列表不涉及在用的密钥", c.Directory)
}

// RequireRevocations names each key that the directory has not revoked, although its certificate or its CA is revoked.
func RequireRevocations(trust *cert.Trust, members []federation.Member) error {
	var all []error
	for _, m := range members {
		for _, k := range m.Keys {
			c, err := cert.Parse(k.Certificate) // gateway directory sign rejects a missing or malformed one
			if err == nil && !k.Revoked && trust.RevokedOnPath(c) {
				all = append(all, cli.RefuseWith("the CA has revoked a certificate: run gateway directory revoke %s --key %s",
					"CA 已吊销证书：请执行 gateway directory revoke %s --key %s", m.Code, k.ID))
			}
		}
	}
	return errors.Join(all...)
}

// WarnOfOverdueLists warns of each revocation list whose successor is overdue.
func WarnOfOverdueLists(p *cli.Program, trust *cert.Trust, now time.Time) {
	for _, l := range trust.Lists() {
		if l.Overdue(now) {
			p.Warn("warning: the next revocation list of %q has been overdue since %s\n", l.Issuer,
				l.NextUpdate.Format(time.RFC3339))
		}
	}
}

func (c *certCheck) checkFiles(p *cli.Program, trust *cert.Trust, now time.Time) error {
	bad := false
	for _, path := range c.Files {
		found, err := ReadBlocks(path, PEMCertificate)
		if err != nil {
			return err
		}
		for _, b := range found {
			parsed, err := c.checkCertificate(trust, b.Bytes, now)
			if err != nil {
				bad = true
				p.Warn("%s: %v\n", path, err)
				continue
			}
			if err = p.Print("%s: ok: %q for %s, until %s\n", path, parsed.Subject, parsed.Use,
				parsed.NotAfter.Format(time.RFC3339)); err != nil {
				return err
			}
		}
	}
	if bad {
		return cli.RefuseWith("a certificate is invalid: see the reason above", "证书无效：原因见上")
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
func (c *certShow) Run(p *cli.Program) error {
	for _, path := range c.Files {
		found, err := ReadBlocks(path, PEMCertificate, pemRequest, PEMList)
		if err != nil {
			return err
		}
		for _, b := range found {
			if err = printObject(p, path, b.Type, b.Bytes); err != nil {
				return cli.Errorf("%s: %w", path, err)
			}
		}
	}
	return nil
}

func printObject(p *cli.Program, path, kind string, der []byte) error {
	switch kind {
	case pemRequest:
		r, err := cert.ParseRequest(emm.New(), der)
		if err != nil {
			return err
		}
		return p.Print("%s: request of %q\n  signing key    %x\n  encryption key %x\n", path, r.Subject, r.Public, r.Seal)
	case PEMList:
		l, err := cert.ParseLargeList(der)
		if err != nil {
			return err
		}
		err = p.Print("%s: list %s of %q, %s to %s\n", path, l.Number, l.Issuer, l.ThisUpdate.Format(time.RFC3339),
			l.NextUpdate.Format(time.RFC3339))
		for _, e := range l.Entries {
			err = errors.Join(err, p.Print("  %s since %s, reason code %d\n", e.Serial, e.Since.Format(time.RFC3339), e.Code))
		}
		return err
	}
	parsed, err := cert.Parse(der)
	if err != nil {
		if _, failed := cert.ParseLargeList(der); failed == nil { // a file in DER does not name its kind
			return printObject(p, path, PEMList, der)
		}
		return err
	}
	return p.Print("%s: certificate for %s of %q\n  issuer %q\n  serial number %s\n  valid  %s to %s\n  key    %x\n", path,
		parsed.Use, parsed.Subject, parsed.Issuer, parsed.Serial, parsed.NotBefore.Format(time.RFC3339),
		parsed.NotAfter.Format(time.RFC3339), parsed.Public)
}
