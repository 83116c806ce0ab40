package topology

// This file makes the keys and certificates of regions and nodes, and signs the first directory.

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/config"
)

// Validity of keys and certificates. Renew extends it.
const (
	validBefore = 24 * time.Hour // for clocks that are behind
	validFor    = 2 * 365 * 24 * time.Hour
	// Nodes verify TLS by the advanced clock, and must still reach each other when the directory has expired.
	tlsValidFor = validFor + AheadMax
)

// Files of a region's folder.
const (
	keysName   = "keys"
	kekName    = "kek"
	peopleName = "people.json"
	rulesName  = "rules.json"
	caName     = "ca.crt"
	certName   = "node.crt"
	keyName    = "node.key"

	appSecretsName = "app-secrets" //nolint:gosec // The name of a file, which has no secret at first.
)

func makeRegionFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	return WriteFile(filepath.Join(dir, appSecretsName), []byte("# appId secret\n"))
}

// makeRegionKeys makes a region's key ring with a key for every use, encrypted under a key in a file beside it. It
// returns the two public keys as entries for the directory.
func (a *certifier) makeRegionKeys(dir, code string, now time.Time) ([]federation.Key, error) {
	if err := makeRegionFolder(dir); err != nil {
		return nil, err
	}
	kek, err := keyfile.CreateKEK(filepath.Join(dir, kekName))
	if err != nil {
		return nil, err
	}
	ring, err := keyfile.Open(filepath.Join(dir, keysName), kek, emm.New())
	if err != nil {
		return nil, err
	}
	keys, err := a.fillRing(ring, code, now)
	return keys, errors.Join(err, ring.Close())
}

func (a *certifier) fillRing(ring crypto.KeyKeeper, code string, now time.Time) ([]federation.Key, error) {
	for _, use := range []crypto.Use{crypto.UseToken, crypto.UseEvidence} {
		if _, err := ring.Generate(use); err != nil {
			return nil, err
		}
	}
	if _, err := ring.Monthly(now); err != nil {
		return nil, err
	}
	signID, err := ring.Generate(crypto.UseSign)
	if err != nil {
		return nil, err
	}
	sealID, err := ring.Generate(crypto.UseDecrypt)
	if err != nil {
		return nil, err
	}
	return a.certifyKeys(ring, code, signID, sealID)
}

// RootRing opens the key ring of the federation's office in a data folder. Tests sign later versions of the directory
// with it.
func RootRing(l Layout) (*keyfile.Ring, error) {
	kek, err := keyfile.ReadKEK(filepath.Join(l.Office(), kekName))
	if err != nil {
		return nil, err
	}
	return keyfile.Open(filepath.Join(l.Office(), keysName), kek, emm.New())
}

// makeRoot makes the office's key ring with the root's key.
func makeRoot(l Layout) error {
	if err := os.MkdirAll(l.Office(), 0o700); err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	if _, err := keyfile.CreateKEK(filepath.Join(l.Office(), kekName)); err != nil {
		return err
	}
	ring, err := RootRing(l)
	if err != nil {
		return err
	}
	_, err = ring.Generate(crypto.UseSign)
	return errors.Join(err, ring.Close())
}

// makeDirectory makes and signs the first directory with the code of `gateway directory`. It returns the root's public
// key for the nodes' configuration.
func makeDirectory(
	l Layout, plan Plan, keys map[string][]federation.Key, a *certifier, now time.Time,
) (config.Root, error) {
	if err := makeRoot(l); err != nil {
		return config.Root{}, err
	}
	data := root.Begin(now.Add(-validBefore), now.Add(validFor))
	root.Trust(&data, [][]byte{a.root, a.issuer.Certificate().Raw}, [][]byte{a.list})
	for _, r := range Regions() {
		member := federation.Member{
			Code: federation.Region(r.Code), Name: r.NameZH, Aliases: plan.aliases(r), State: federation.MemberOpen,
			Protocol: federation.ProtocolInbox, Keys: keys[r.Code],
		}
		err := addMember(&data, member)
		if err = cmp.Or(err, root.SetContact(&data, member.Code, "测试值班室 000-00"+r.Code)); err != nil {
			return config.Root{}, err
		}
	}
	if !plan.NoCenter {
		if err := root.NameCenter(&data, CenterRegion); err != nil {
			return config.Root{}, err
		}
	}
	ring, err := RootRing(l)
	if err != nil {
		return config.Root{}, err
	}
	listed, err := signDirectory(l, ring, data)
	return listed, errors.Join(err, ring.Close())
}

// addMember adds a member and its bank account to a draft of the directory.
func addMember(data *federation.DirectoryData, member federation.Member) error {
	if err := root.AddRegion(data, member); err != nil {
		return err
	}
	return root.SetBankAccount(data, member.Code, BankAccount(string(member.Code)))
}

// signDirectory signs a directory with the root's key, and replaces the file. It returns the public key.
func signDirectory(l Layout, ring *keyfile.Ring, data federation.DirectoryData) (config.Root, error) {
	id, err := ring.Current(crypto.UseSign)
	if err != nil {
		return config.Root{}, err
	}
	public, err := ring.Public(id)
	if err != nil {
		return config.Root{}, err
	}
	signed, err := federation.SignDirectory(data, func(message []byte) (string, []byte, error) {
		signature, failed := ring.Sign(id, message)
		return id, signature, failed
	})
	if err != nil {
		return config.Root{}, err
	}
	return config.Root{ID: id, Public: base64.StdEncoding.EncodeToString(public)}, WriteFile(l.Directory(), signed)
}

// authority is the certificate authority for the nodes of one region. Its key is not stored.
type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	serial      int64
}

func newAuthority(dir, name string, now time.Time) (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("topology: certificates: %w", err)
	}
	since := slices.MinFunc([]time.Time{now, time.Now()}, time.Time.Compare) // only nodes use the testnet's clock
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name},
		NotBefore: since.Add(-validBefore), NotAfter: now.Add(tlsValidFor),
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("topology: certificates: %w", err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("topology: certificates: %w", err)
	}
	a := &authority{certificate: certificate, key: key, serial: 1}
	return a, WriteFile(filepath.Join(dir, caName), pemBlock("CERTIFICATE", der))
}

// issueCertificate writes a node's key, and its certificate for connections in both directions.
func (a *authority) issueCertificate(dir, id string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return fmt.Errorf("topology: certificates: %w", err)
	}
	return a.certify(dir, id, key)
}

func (a *authority) certify(dir, id string, key *ecdsa.PrivateKey) error {
	a.serial++
	template := &x509.Certificate{
		SerialNumber: big.NewInt(a.serial), Subject: pkix.Name{CommonName: id},
		NotBefore: a.certificate.NotBefore, NotAfter: a.certificate.NotAfter, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{id, "localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	if err != nil {
		return fmt.Errorf("topology: certificates: %w", err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return fmt.Errorf("topology: certificates: %w", err)
	}
	return errors.Join(
		WriteFile(filepath.Join(dir, certName), pemBlock("CERTIFICATE", der)),
		WriteFile(filepath.Join(dir, keyName), pemBlock("PRIVATE KEY", secret)),
	)
}

func pemBlock(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// WriteFile replaces a file in one step: readers see the old or the new content, never a part.
func WriteFile(path string, content []byte) error {
	temporary := path + ".new"
	if err := os.WriteFile(temporary, content, 0o600); err != nil { //nolint:gosec // in the folder that its user named
		return fmt.Errorf("topology: %w", err)
	}
	if err := os.Rename(temporary, path); err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	return nil
}
