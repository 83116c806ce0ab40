package keycmd

// This file has gateway cert import-key, the only place where a signing key decrypts.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/lists"
)

type certImport struct {
	RingFlags

	Key  string `placeholder:"ID" help:"Signing or encryption key that the envelope is for. Default: try all."`
	Out  string `placeholder:"DIR" help:"Output folder for the certificates."`
	File string `arg:"" help:"The CA's response (GM/T 0092) or an SM2EnvelopedKey: DER, PEM or Base64."`
}

var errDeliveredToDevice = cli.RefuseWith("only the vendor's tool can import a delivered key into a cryptographic "+
	"device: follow \"Use an external CA\" in docs/operations/device.md",
	"只有厂商工具才能把下发的密钥导入密码设备：请按 docs/operations/device.zh-CN.md 的“使用外部 CA”操作")

// Run adds the delivered key pair to the ring, and writes the certificates that came with it. It can be repeated.
func (c *certImport) Run(p *cli.Program) error {
	d, err := ReadObject(c.File, pemEnveloped, cert.ParseDelivery)
	switch {
	case err != nil:
		return cli.Errorf("failed to read %s, which must be a response of GM/T 0092 or an SM2EnvelopedKey: %w", c.File, err)
	case isModule(c.Keys):
		return errors.Join(requireFolder(c.Keys), errDeliveredToDevice)
	case d.Sign != nil && c.Out == "":
		return cli.UsageErrorf("%s also contains certificates: name a folder for them with --out", c.File)
	case d.Sign == nil && c.Out != "":
		return cli.UsageErrorf("%s contains no certificates: omit --out", c.File)
	}
	if err = c.WithRing(func(ring *keyfile.Ring) error { return c.importKey(p, ring, d) }); err != nil || d.Sign == nil {
		return err
	}
	return c.writeCertificates(p, d)
}

func (c *certImport) importKey(p *cli.Program, ring *keyfile.Ring, d *cert.Delivery) error {
	if errors.Is(ring.Health(), keyfile.ErrNoDevice) { // The new key would be stored without the device.
		return errDeliveredToDevice
	}
	signing, err := candidateIDs(ring, c.Key, crypto.UseSign)
	decrypting, failed := candidateIDs(ring, c.Key, crypto.UseDecrypt)
	if err = cmp.Or(err, failed); err != nil {
		return err
	}
	if d.Sign != nil {
		if _, err = cert.FindKey(ring, crypto.UseSign, d.Sign.Public); err != nil {
			return cli.Errorf("no key can decrypt %s (use the key folder that made the request): %w", c.File, err)
		}
	}
	err = crypto.ErrNoKey
	for _, id := range slices.Concat(signing, decrypting) {
		var made string
		if made, err = d.Key.Import(emm.New(), keyfile.DeliveryRing{Ring: ring}, id); err == nil {
			return p.Print("key %s: %x\n", made, d.Key.Public)
		}
		if !isRefusedFor(err, cert.ReasonEnvelope) {
			return cli.Errorf("failed to use key %s: %w", id, err)
		}
	}
	return cli.Errorf("no key can decrypt %s (use the key folder that made the request): %w", c.File, err)
}

func (c *certImport) writeCertificates(p *cli.Program, d *cert.Delivery) error {
	files := map[string][]byte{"sign.pem": d.Sign.Raw, "seal.pem": d.Seal.Raw}
	for i, a := range d.Authorities {
		files[fmt.Sprintf("ca-%d.pem", i+1)] = a.Raw
	}
	if err := os.MkdirAll(c.Out, 0o750); err != nil {
		return err
	}
	for _, name := range lists.Keys(files) {
		path := filepath.Join(c.Out, name)
		old, _ := readOneBlock(path, PEMCertificate) // only the same certificate is replaced
		if err := writePEM(p, path, PEMCertificate, files[name], bytes.Equal(old, files[name])); err != nil {
			return err
		}
	}
	return nil
}
