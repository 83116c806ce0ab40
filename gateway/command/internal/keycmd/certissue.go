package keycmd

// This file has the commands by which certificates are requested, issued and revoked: gateway cert root, csr, issue,
// revoke and crl.

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/lists"
)

// CertRoot is the command gateway cert root.
type CertRoot struct {
	KeeperFlags
	NameFlags

	Name    string `required:"" help:"Common name of the CA."`
	Days    int    `default:"7300" help:"Validity in days."`
	PathLen int    `default:"1" help:"Maximum number of CA levels below this one."`
	Out     string `required:"" placeholder:"FILE" help:"Output file for the certificate, PEM."`
}

// Run makes a new key in the ring, and its certificate.
func (c *CertRoot) Run(p *cli.Program) error {
	terms, err := ValidityOf(p, c.Days)
	if err != nil {
		return err
	}
	return c.WithKeys(p, func(ring crypto.KeyKeeper) error {
		id, err := ring.Generate(crypto.UseSign)
		if err != nil {
			return err
		}
		key, err := FindSigner(ring, id)
		if err != nil {
			return err
		}
		der, err := cert.NewRoot(key, c.subjectName(c.Name), terms, c.PathLen)
		if err != nil {
			return err
		}
		return errors.Join(p.Print("key %s\n", id), writePEM(p, c.Out, PEMCertificate, der, false))
	})
}

type certCSR struct {
	KeeperFlags
	NameFlags

	Region    string `placeholder:"CODE" help:"Six-digit code of the requesting region."`
	Subject   string `placeholder:"NAME" help:"Common name that an external CA puts into the region's certificates."`
	Authority string `placeholder:"NAME" help:"Common name, if the request is for a CA instead of a region."`
	Key       string `placeholder:"ID" help:"Signing key. Default: the newest."`
	SealKey   string `placeholder:"ID" help:"Encryption key. Default: the newest."`
	Out       string `required:"" placeholder:"FILE" help:"Output file for the request, PEM."`
}

// Run signs a request with a key of the ring. The request of a region also has its encryption key.
func (c *certCSR) Run(p *cli.Program) error {
	switch {
	case c.Subject != "" && c.Region == "":
		return cli.UsageErrorf("--subject requires --region")
	case (c.Region == "") == (c.Authority == ""), c.Region != "" && !federation.Region(c.Region).Valid():
		return cli.UsageErrorf("specify either --region with a six-digit code, or --authority")
	}
	return c.WithKeys(p, func(ring crypto.KeyKeeper) error {
		key, err := FindSigner(ring, c.Key)
		if err != nil {
			return err
		}
		var seal crypto.Public
		if c.Region != "" {
			id := c.SealKey
			if id == "" {
				if id, err = ring.Current(crypto.UseDecrypt); err != nil {
					return cli.Errorf("the key folder has no encryption key (create one with gateway keys generate): %w", err)
				}
			}
			if seal, err = ring.Public(id); err != nil {
				return cli.Errorf("failed to use key %s: %w", id, err)
			}
		}
		der, err := cert.NewRequest(key, c.subjectName(cmp.Or(c.Subject, c.Region+c.Authority)), seal)
		if err != nil {
			return err
		}
		return writePEM(p, c.Out, pemRequest, der, false)
	})
}

// IssuerFlags name the authority that issues.
type IssuerFlags struct {
	KeeperFlags

	CA  string `required:"" name:"ca" placeholder:"FILE" help:"Certificate of the CA, PEM."`
	Key string `placeholder:"ID" help:"Key of the CA. Default: the key that matches its certificate."`
}

// FindIssuer finds the key that belongs to the authority's certificate.
func (i IssuerFlags) FindIssuer(ring crypto.KeyKeeper) (*cert.Issuer, error) {
	der, err := readOneBlock(i.CA, PEMCertificate)
	if err != nil {
		return nil, err
	}
	ids, err := candidateIDs(ring, i.Key, crypto.UseSign)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		key, failed := FindSigner(ring, id)
		if failed != nil {
			return nil, failed
		}
		issuer, failed := cert.NewIssuer(der, key)
		switch {
		case failed == nil:
			return issuer, nil
		case !isRefusedFor(failed, cert.ReasonKey):
			return nil, failed
		}
	}
	return nil, cli.Errorf("the key folder does not contain the private key for %s: check --keys and --ca", i.CA)
}

// signAfterConfirming shows what the CA will sign, asks, and only then opens its key.
func (i IssuerFlags) signAfterConfirming(
	ctx context.Context, p *cli.Program, summary string, sign func(*cert.Issuer) error,
) error {
	if p.Terminal != nil {
		p.Warn("%s\n", summary)
	}
	if err := p.Confirm(ctx, "Sign this with the CA's key?", "是否用 CA 的密钥签名？"); err != nil {
		return err
	}
	return i.WithKeys(p, func(ring crypto.KeyKeeper) error {
		issuer, err := i.FindIssuer(ring)
		if err = cmp.Or(err, ctx.Err()); err != nil { // Opening the key takes long enough for Ctrl-C.
			return err
		}
		return sign(issuer)
	})
}

type certIssue struct {
	IssuerFlags

	Request   string `arg:"" help:"Certificate request, PEM."`
	Region    string `placeholder:"CODE" help:"Region whose identity you have verified. The request must match."`
	Authority bool   `help:"Issue a CA certificate instead of a region's certificates."`
	SealKey   string `placeholder:"FILE" help:"Enveloped key (GB/T 35276) to issue the encryption certificate for."`
	Days      int    `default:"1095" help:"Validity in days."`
	Out       string `required:"" placeholder:"DIR" help:"Output folder for the certificates."`
}

// Run issues. Of the request it takes only the subject and the keys: the authority decides what they may be used for.
func (c *certIssue) Run(ctx context.Context, p *cli.Program) error {
	terms, err := ValidityOf(p, c.Days)
	if err != nil {
		return err
	}
	der, err := readOneBlock(c.Request, pemRequest)
	if err != nil {
		return err
	}
	r, err := cert.ParseRequest(emm.New(), der)
	if err != nil {
		return err
	}
	if !c.Authority && (c.Region == "" || r.Region != c.Region) {
		return cli.UsageErrorf("the request is for region %q, and --region must match it", r.Region)
	}
	summary := p.Err.Sprintf("%q gets a region's certificates for %d days.", r.Subject, c.Days)
	if c.Authority {
		summary = p.Err.Sprintf("%q becomes a CA for %d days, and can then certify any region.", r.Subject, c.Days)
	}
	return c.signAfterConfirming(ctx, p, summary, func(issuer *cert.Issuer) error {
		if c.Authority {
			made, err := issuer.Authority(r, terms, 0)
			if err != nil {
				return err
			}
			return writePEM(p, filepath.Join(c.Out, "authority.pem"), PEMCertificate, made, false)
		}
		return c.issueForRegion(p, issuer, r, terms)
	})
}

// issueForRegion issues both certificates of a region, or only the one for signing if there is no encryption key.
func (c *certIssue) issueForRegion(p *cli.Program, issuer *cert.Issuer, r *cert.Request, terms cert.Terms) error {
	sign, err := issuer.Sign(r, terms)
	if err != nil {
		return err
	}
	public := r.Seal
	if c.SealKey != "" {
		e, failed := ReadObject(c.SealKey, pemEnveloped, cert.ParseEnveloped)
		if failed != nil {
			return failed
		}
		public = e.Public
	}
	err = writePEM(p, filepath.Join(c.Out, r.Region+"-sign.pem"), PEMCertificate, sign, false)
	if public == nil || err != nil {
		return err
	}
	seal, err := issuer.Seal(r, public, terms)
	if err != nil {
		return err
	}
	return writePEM(p, filepath.Join(c.Out, r.Region+"-seal.pem"), PEMCertificate, seal, false)
}

// listFlags name the revocation list, and the time until the next one.
type listFlags struct {
	IssuerFlags

	List string `required:"" placeholder:"FILE" help:"Revocation list of the CA, PEM. It is created or replaced."`
	Days int    `default:"30" help:"Days until the next list is due."`
}

type certCRL struct{ listFlags }

// Run signs the list again, with the next number.
func (c *certCRL) Run(ctx context.Context, p *cli.Program) error { return c.signNextList(ctx, p, nil) }

type certRevoke struct {
	listFlags

	Certificate string `xor:"which" placeholder:"FILE" help:"Certificate to revoke, PEM."`
	Serial      string `xor:"which" placeholder:"HEX" help:"Serial number, if you do not have the certificate."`
	Reason      string `default:"unspecified" help:"One of ${reasons}."`
}

// reasonCodes are the reason codes of RFC 5280, section 5.3.1.
func reasonCodes() map[string]int {
	return map[string]int{
		"unspecified": 0, "key_compromise": 1, "affiliation_changed": 3, "superseded": 4, "cessation_of_operation": 5,
	}
}

// ReasonNames returns the reasons for a revocation that the command line accepts.
func ReasonNames() string { return strings.Join(lists.Keys(reasonCodes()), ", ") }

// Run adds one certificate to the list. The directory must revoke the key, too: that is what the nodes check.
func (c *certRevoke) Run(ctx context.Context, p *cli.Program) error {
	code, known := reasonCodes()[c.Reason]
	if !known {
		return cli.UsageErrorf("--reason must be one of %s", ReasonNames())
	}
	entry := cert.Entry{
		Serial: strings.ToLower(strings.ReplaceAll(c.Serial, ":", "")), Since: p.Now(), Code: code,
	}
	if c.Certificate != "" {
		parsed, err := ReadObject(c.Certificate, PEMCertificate, cert.Parse)
		if err != nil {
			return err
		}
		entry.Serial = parsed.Serial
	}
	if entry.Serial == "" {
		return cli.UsageErrorf("specify the certificate to revoke with --certificate or --serial")
	}
	if err := c.signNextList(ctx, p, &entry); err != nil {
		return err
	}
	return p.Print("serial number %s is now on the revocation list. Publish the list in the federation's directory, "+
		"and revoke the key there with gateway directory revoke.\n", entry.Serial)
}

// signNextList signs the list that follows the one in the file, with one more entry if entry is set.
func (l listFlags) signNextList(ctx context.Context, p *cli.Program, entry *cert.Entry) error {
	next, err := p.DaysFromNow(l.Days, cli.YearDays)
	if err != nil {
		return err
	}
	summary := p.Err.Sprintf("The revocation list %s is renewed for %d days.", l.List, l.Days)
	if entry != nil {
		summary += "\n" + p.Err.Sprintf("The certificate with the serial number %s is revoked permanently.", entry.Serial)
	}
	return l.signAfterConfirming(ctx, p, summary, func(issuer *cert.Issuer) error {
		number, entries, err := l.readList(issuer)
		if err != nil {
			return err
		}
		if entry != nil {
			if slices.ContainsFunc(entries, func(e cert.Entry) bool { return e.Serial == entry.Serial }) {
				return cli.Errorf("serial number %s is already on the revocation list", entry.Serial)
			}
			entries = append(entries, *entry)
		}
		der, err := issuer.List(entries, number, p.Now().Add(-time.Minute), next)
		if err != nil {
			return err
		}
		return writePEM(p, l.List, PEMList, der, true)
	})
}

// readList reads the existing list, which must be signed by the authority, and returns the next number.
func (l listFlags) readList(issuer *cert.Issuer) (*big.Int, []cert.Entry, error) {
	list, err := ReadObject(l.List, PEMList, cert.ParseList)
	if errors.Is(err, fs.ErrNotExist) {
		return big.NewInt(1), nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if err = list.Verify(emm.New(), issuer.Certificate()); err != nil {
		return nil, nil, err
	}
	return NextListNumber(list), list.Entries, nil
}

// NextListNumber returns the number of the revocation list that follows list.
func NextListNumber(list *cert.List) *big.Int { return new(big.Int).Add(list.Number, big.NewInt(1)) }
