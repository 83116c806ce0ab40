package command

// This file has a region's two authorities for TLS. They are two because every holder of a certificate of the nodes'
// authority may read and write the region's log.

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"path/filepath"
	"time"

	"gongji/gateway/internal/support/textfile"
)

const (
	authorityFolder = "authority"
	nodesCA         = "ca"
	platformsCA     = "platforms-ca"

	clusterYears = 10
	nodeDays     = 730
)

// makePair returns a new key and its certificate, as NAME.key and NAME.crt. Without an issuer the key signs for itself.
func makePair(name string, form *x509.Certificate, issuer *tls.Certificate) (folderContent, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: form, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, form, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return nil, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	return folderContent{
		name + ".crt": pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: der}),
		name + ".key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}),
	}, err
}

// makeAuthority writes an authority into a region's folder, and returns its certificate.
func makeAuthority(folder, name, code string, now time.Time) ([]byte, error) {
	pair, err := makePair(name, &x509.Certificate{
		Subject: pkix.Name{CommonName: code + " " + name}, NotBefore: now.Add(-skew),
		NotAfter: now.AddDate(clusterYears, 0, 0), KeyUsage: x509.KeyUsageCertSign,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
	}, nil)
	if err != nil {
		return nil, err
	}
	return pair[name+".crt"], pair.writeInto(filepath.Join(folder, authorityFolder))
}

type regionCert struct {
	Folder   string   `arg:"" help:"Folder that gateway region init created."`
	Name     string   `arg:"" help:"Node ID, or platform name."`
	Host     []string `xor:"whose" required:"" help:"For a node: its host names and addresses."`
	Platform bool     `xor:"whose" required:"" help:"For a platform: valid only for the platform API."`
	Days     int      `default:"730" help:"Validity in days."`
	Out      string   `required:"" placeholder:"DIR" help:"New folder for the certificate and its key."`
}

// Run writes a new key and its certificate.
func (c *regionCert) Run(p *Program) error {
	pair, err := c.issuePair(p)
	if err == nil {
		err = fillNewFolder(c.Out, func() error { return pair.writeInto(c.Out) })
	}
	if err != nil {
		return err
	}
	return p.print("%s: created the certificate and its key / 证书和私钥已生成\n", c.Out)
}

func (c *regionCert) issuePair(p *Program) (folderContent, error) {
	terms, err := p.validityOf(c.Days)
	if err != nil {
		return nil, err
	}
	form := &x509.Certificate{
		Subject: pkix.Name{CommonName: c.Name}, NotBefore: terms.NotBefore, NotAfter: terms.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	name, ca := "client", platformsCA
	if !c.Platform {
		name, ca = "node", nodesCA
		form.ExtKeyUsage = append(form.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range c.Host {
		switch ip := net.ParseIP(host); {
		case !isHost(host):
			return nil, refuseWith("--host %q: specify a name or an address without a port", "--host %q：应为不带端口的主机名或地址", host)
		case ip != nil:
			form.IPAddresses = append(form.IPAddresses, ip)
		default:
			form.DNSNames = append(form.DNSNames, host)
		}
	}
	ca = filepath.Join(c.Folder, authorityFolder, ca)
	issuer, err := textfile.ReadKeyPair(ca+".crt", ca+".key")
	if err != nil {
		return nil, errors.Join(err, refuseRegionFolder(c.Folder))
	}
	if form.NotAfter.After(issuer.Leaf.NotAfter) {
		return nil, refuseWith("the CA certificate expires on %s: reduce --days", "签发机构于 %s 到期：请减小 --days",
			issuer.Leaf.NotAfter.Format(time.DateOnly))
	}
	return makePair(name, form, &issuer)
}

func refuseRegionFolder(folder string) error {
	return refuseWith("%s was not created by gateway region init, or was changed: specify that folder",
		"%s 与 gateway region init 生成的目录不符：请指定该目录", folder)
}
