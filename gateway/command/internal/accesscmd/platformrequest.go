package accesscmd

// This file has the folder of a platform: its two keys, its request to a region, and the certificates that come back.

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/ops/platformcheck"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/textfile"
)

const platformRequestEnding = ".request"

// PlatformRequest is a platform's request, after both of its keys have proved that they belong to its author.
type PlatformRequest struct {
	Name        string
	Public      []byte // SM2
	TLSPublic   []byte // a DER-encoded SubjectPublicKeyInfo
	Fingerprint string
}

func isPlatformName(name string) bool {
	return cli.PlainName.MatchString(name) && len(name) <= api.KeyIDMax &&
		name != api.UnsignedPlatform && name != cli.NodesCA
}

// ReadPlatformRequest reads a file of gateway platforms request, and verifies both signatures.
func ReadPlatformRequest(file string) (PlatformRequest, error) {
	text, err := cli.ParseFile(file, textfile.SmallMax, textfile.DecodeText)
	if err != nil {
		return PlatformRequest{}, err
	}
	suite := emm.New()
	paper, err := papers.Read[papers.PlatformRequest](text)
	body := paper.Body
	csr, failed := x509.ParseCertificateRequest(body.CSR)
	if err != nil || failed != nil || paper.Verify(suite, body.Public) != nil || csr.CheckSignature() != nil ||
		csr.Subject.CommonName != body.Name || !isPlatformName(body.Name) {
		return PlatformRequest{}, cli.RefuseWith(
			"%s is not a valid platform request: have the platform create it with gateway platforms request",
			"%s 不是有效的平台申请：请平台用 gateway platforms request 生成", file)
	}
	return PlatformRequest{body.Name, body.Public, csr.RawSubjectPublicKeyInfo, paper.Fingerprint(suite)}, nil
}

type platformRequestCommand struct {
	Name string `arg:"" help:"Platform name, which is also its key ID."`
	Out  string `placeholder:"DIR" help:"Folder for the keys and the request. Default: the name."`
}

// Run creates what the folder lacks, so a second run prints the same fingerprint.
func (c *platformRequestCommand) Run(p *cli.Program) error {
	if !isPlatformName(c.Name) {
		return cli.RefuseWith("%q is invalid or reserved: use up to 64 letters, digits, dots, hyphens and underscores",
			"%q 无效或为保留名称：请使用至多 64 个字母、数字、点、连字符和下划线", c.Name)
	}
	base := filepath.Join(cmp.Or(c.Out, c.Name), c.Name)
	file := base + platformRequestEnding
	if cli.IsMissing(file) {
		if err := c.writeRequest(base); err != nil {
			return err
		}
	}
	r, err := ReadPlatformRequest(file)
	if err != nil {
		return err
	}
	if !r.hasKeysAt(base) {
		return cli.RefuseWith("the keys next to %s are missing or have changed: restore them, or choose another --out",
			"%s 旁的密钥已丢失或已更改：请恢复密钥，或另选 --out", file)
	}
	return errors.Join(p.Print("%s: fingerprint %s\n", file, r.Fingerprint),
		p.Print("Send only this file to the regional agency. Put the two certificates of its reply into the same folder.\n"))
}

func (r PlatformRequest) hasKeysAt(base string) bool {
	public, _, err := platformcheck.ReadKey(emm.New(), base+".pem")
	key, failed := cli.ParseFile(base+".key", textfile.SmallMax, tlsca.ParseKey)
	if err != nil || failed != nil {
		return false
	}
	tlsPublic, err := x509.MarshalPKIXPublicKey(key.Public())
	return err == nil && bytes.Equal(public, r.Public) && bytes.Equal(tlsPublic, r.TLSPublic)
}

func (c *platformRequestCommand) writeRequest(base string) error {
	if err := makePlatformKeys(base); err != nil {
		return err
	}
	signer, err := readPrivateKey(base + ".pem")
	if err != nil {
		return err
	}
	key, err := cli.ParseFile(base+".key", textfile.SmallMax, tlsca.ParseKey)
	if err != nil {
		return err
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader,
		&x509.CertificateRequest{Subject: pkix.Name{CommonName: c.Name}}, key)
	if err != nil {
		return err
	}
	text, err := papers.Sign(papers.PlatformRequest{Name: c.Name, Public: signer.Public(), CSR: csr},
		func(message []byte) (string, []byte, error) {
			signature, failed := signer.Sign(message)
			return c.Name, signature, failed
		})
	if err != nil {
		return err
	}
	return cli.ReplaceFile(base+platformRequestEnding, append(text, '\n'), 0o600)
}

// makePlatformKeys keeps the keys that exist.
func makePlatformKeys(base string) error {
	signer, err := emm.New().Generate()
	if err != nil {
		return err
	}
	signing, err := encodeSigningKey(signer)
	tlsKey, _, failed := tlsca.NewKey()
	err = errors.Join(err, failed, os.MkdirAll(filepath.Dir(base), 0o700))
	for file, text := range map[string][]byte{base + ".pem": signing, base + ".key": tlsKey} {
		if err == nil && cli.IsMissing(file) {
			err = cli.ReplaceFile(file, text, 0o600)
		}
	}
	return err
}

// encodeSigningKey writes PKCS #8 as OpenSSL does, which all clients read.
func encodeSigningKey(key crypto.Private) ([]byte, error) {
	inner, err := asn1.Marshal(struct {
		Version int
		D       []byte
		Point   asn1.BitString `asn1:"explicit,tag:1"`
	}{1, key.Bytes(), asn1.BitString{Bytes: key.Public(), BitLength: 8 * crypto.PublicSize}})
	der, failed := asn1.Marshal(struct {
		Version   int
		Algorithm []asn1.ObjectIdentifier
		Key       []byte
	}{0, []asn1.ObjectIdentifier{{1, 2, 840, 10045, 2, 1}, {1, 2, 156, 10197, 1, 301}}, inner})
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), errors.Join(err, failed)
}

// fillFromFolder lets --key name the folder of gateway platforms request, or the signing key in it. The files of that
// folder then are the defaults of the other flags.
func fillFromFolder(key, ca, tlsCert, tlsKey *string) error {
	if entries, err := os.ReadDir(*key); err == nil {
		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
			return filepath.Ext(e.Name()) != platformRequestEnding
		})
		if len(entries) != 1 {
			return cli.RefuseWith("the folder %s has %d requests instead of one: specify the key file",
				"目录 %s 中有 %d 份申请，应只有一份：请指定密钥文件", *key, len(entries))
		}
		*key = filepath.Join(*key, KeyIDOf(entries[0].Name())+".pem")
	}
	base := strings.TrimSuffix(*key, ".pem")
	if _, err := os.Stat(base + platformRequestEnding); err != nil {
		return nil //nolint:nilerr // The key is not in such a folder.
	}
	if file := filepath.Join(filepath.Dir(base), cli.NodesCA+".crt"); *ca == "" && !cli.IsMissing(file) {
		*ca = file
	}
	if *tlsCert == "" && *tlsKey == "" && !cli.IsMissing(base+".crt") {
		*tlsCert, *tlsKey = base+".crt", base+".key"
	}
	return nil
}
