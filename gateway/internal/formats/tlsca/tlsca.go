// Package tlsca creates a region's TLS certificate authorities (CAs), and issues certificates for nodes and platforms.
// A region has two hierarchies, because a certificate of the nodes' CA identifies a node. Each has a root that stays
// offline, and an online CA below it. All keys are ECDSA P-256.
package tlsca

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"gongji/internal/bilingual"
)

const (
	rootYears   = 30
	onlineYears = 10
	skew        = time.Hour // a certificate is valid that long before it is issued, for clocks that are behind
)

// CA is a certificate authority with its key. All fields are PEM.
type CA struct {
	Root        []byte `json:"root"`
	Certificate []byte `json:"certificate"` // the same as Root for a root
	Key         []byte `json:"key"`
}

// Issuer has the two online CAs of a region.
type Issuer struct {
	Nodes     CA `json:"nodes"`
	Platforms CA `json:"platforms"`
}

// NewKey returns a private key as PEM, and its public key as a DER-encoded SubjectPublicKeyInfo.
func NewKey() ([]byte, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	public, failed := x509.MarshalPKIXPublicKey(key.Public())
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), public, errors.Join(err, failed)
}

// ParseKey reads a private key that NewKey has written.
func ParseKey(text []byte) (*ecdsa.PrivateKey, error) {
	if block, _ := pem.Decode(text); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(*ecdsa.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, bilingual.Errorf("the file has no ECDSA private key in PKCS #8", "文件中没有 PKCS #8 格式的 ECDSA 私钥")
}

// ParseChain reads the certificates of a PEM file. It fails if there is none.
func ParseChain(text []byte) ([]*x509.Certificate, error) {
	var der []byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			der = append(der, block.Bytes...)
		}
	}
	if len(der) == 0 {
		return nil, bilingual.Errorf("the file has no PEM certificate", "文件中没有 PEM 格式的证书")
	}
	return x509.ParseCertificates(der)
}

func encode(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func formOfCA(name string, now time.Time, years, below int) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-skew), NotAfter: now.AddDate(years, 0, 0),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
		MaxPathLen: below, MaxPathLenZero: below == 0,
	}
}

// NewRoot creates a root that may have one level of CAs below it.
func NewRoot(name string, now time.Time) (CA, error) {
	return newRoot(formOfCA(name, now, rootYears, 1))
}

// NewLoneRoot creates a root that may have no CA below it, as in a region that was set up by hand.
func NewLoneRoot(name string, now time.Time) (CA, error) {
	return newRoot(formOfCA(name, now, onlineYears, 0))
}

func newRoot(form *x509.Certificate) (CA, error) {
	text, _, err := NewKey()
	if err != nil {
		return CA{}, err
	}
	key, err := ParseKey(text)
	if err != nil {
		return CA{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, form, form, key.Public(), key)
	return CA{Root: encode(der), Certificate: encode(der), Key: text}, err
}

// Online creates an online CA below a root. A root from NewLoneRoot allows none, so it is returned
// unchanged and becomes the online CA itself.
func (c CA) Online(now time.Time) (CA, error) {
	pair, err := tls.X509KeyPair(c.Certificate, c.Key)
	if err != nil || pair.Leaf.MaxPathLenZero {
		return c, err
	}
	key, public, err := NewKey()
	if err != nil {
		return CA{}, err
	}
	name := pair.Leaf.Subject.CommonName + " online " + now.UTC().Format(time.DateOnly)
	certificate, err := c.sign(formOfCA(name, now, onlineYears, 0), public, now)
	return CA{Root: c.Root, Certificate: certificate, Key: key}, err
}

// IsRoot reports whether the CA has none above it.
func (c CA) IsRoot() bool { return slices.Equal(c.Root, c.Certificate) }

// sign shortens the validity to that of the CA.
func (c CA) sign(form *x509.Certificate, public []byte, now time.Time) ([]byte, error) {
	pair, err := tls.X509KeyPair(c.Certificate, c.Key)
	if err != nil {
		return nil, fmt.Errorf("CA: %w", err)
	}
	key, err := x509.ParsePKIXPublicKey(public)
	if err != nil {
		return nil, err
	}
	if now.Before(pair.Leaf.NotBefore) || !now.Before(pair.Leaf.NotAfter) {
		return nil, bilingual.Errorf("the CA %q is not valid on %s: correct the clock, or replace the CA",
			"CA %q 在 %s 无效：请校正时钟或更换 CA", pair.Leaf.Subject.CommonName, now.Format(time.DateOnly))
	}
	form.NotAfter = earlier(form.NotAfter, pair.Leaf.NotAfter)
	der, err := x509.CreateCertificate(rand.Reader, form, pair.Leaf, key, pair.PrivateKey)
	return encode(der), err
}

// Leaf describes the certificate of a node or a platform.
type Leaf struct {
	Name   string
	Hosts  []string // of a node, which is also a server; a platform has none
	Public []byte   // a DER-encoded SubjectPublicKeyInfo
	Days   int      // 0: LeafDays
}

// LeafDays is the validity of the certificates of nodes and platforms.
const LeafDays = 730

// Issue returns a certificate as PEM, followed by that of the CA unless it is a root.
func (c CA) Issue(l Leaf, now time.Time) ([]byte, error) {
	form := &x509.Certificate{
		Subject: pkix.Name{CommonName: l.Name}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		RawSubjectPublicKeyInfo: l.Public,
	}
	if len(l.Hosts) > 0 {
		form.ExtKeyUsage = append(form.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range l.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			form.IPAddresses = append(form.IPAddresses, ip)
		} else {
			form.DNSNames = append(form.DNSNames, host)
		}
	}
	return c.reissue(form, now, now.Add(-skew), now.AddDate(0, 0, cmp.Or(l.Days, LeafDays)))
}

// Renew is Issue with the key, the subject, the hosts and the uses of an existing certificate. The caller must have
// checked that certificate.
func (c CA) Renew(old *x509.Certificate, now time.Time) ([]byte, error) {
	return c.reissue(old, now, now.Add(-skew), now.AddDate(0, 0, LeafDays))
}

func (c CA) reissue(old *x509.Certificate, now, from, until time.Time) ([]byte, error) {
	text, err := c.sign(&x509.Certificate{
		Subject: old.Subject, RawSubject: old.RawSubject, DNSNames: old.DNSNames, IPAddresses: old.IPAddresses,
		ExtKeyUsage: old.ExtKeyUsage, KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		NotBefore: from, NotAfter: until,
	}, old.RawSubjectPublicKeyInfo, now)
	if err != nil || c.IsRoot() {
		return text, err
	}
	return append(text, c.Certificate...), nil
}

// HasIssued reports whether a chain, which begins with the leaf, leads to the CA's root. It may have expired.
func (c CA) HasIssued(chain []*x509.Certificate) bool {
	if len(chain) == 0 || chain[0].IsCA {
		return false
	}
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: chain[0].NotBefore.Add(skew),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	options.Roots.AppendCertsFromPEM(c.Root)
	options.Intermediates.AppendCertsFromPEM(c.Certificate)
	for _, above := range chain[1:] {
		options.Intermediates.AddCert(above)
	}
	_, err := chain[0].Verify(options)
	return err == nil
}
