package keycmd

// This file has what the commands about certificates share: rings, subjects and PEM files.

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"os"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/textfile"
)

// CertCommands are the commands about the federation's certificates: a region requests its two, and an authority
// issues, revokes and lists them. Private keys stay in a folder of key files; a command names them by id.
type CertCommands struct {
	Root      CertRoot   `cmd:"" help:"Create a root CA key and its self-signed certificate."`
	CSR       certCSR    `cmd:"" name:"csr" help:"Create a certificate request for a region or an intermediate CA."`
	Issue     certIssue  `cmd:"" help:"Issue a region's two certificates, or a CA certificate."`
	Check     certCheck  `cmd:"" help:"Check certificates against CAs and revocation lists."`
	Show      certShow   `cmd:"" help:"Print certificates, requests and revocation lists."`
	Revoke    certRevoke `cmd:"" help:"Add a certificate to the CA's revocation list."`
	CRL       certCRL    `cmd:"" name:"crl" help:"Sign the CA's next revocation list."`
	ImportKey certImport `cmd:"" help:"Import an encryption key from a key management center (GB/T 35276)."`
}

// RingFlags name a folder of key files and what opens it.
type RingFlags struct { //nolint:recvcheck // only the parser changes it
	Keys       string `required:"" placeholder:"DIR" help:"Key folder."`
	KEK        string `name:"kek-file" placeholder:"FILE" help:"Key-encryption key (KEK) of the folder."`
	Passphrase string `name:"passphrase-file" placeholder:"FILE" help:"Passphrase of the folder, or prompt."`

	known    *keyfile.KEK // instead of both, from a command that has asked for the passphrase
	prompted bool         // known is from a prompt
	asker    *cli.Program // prompts if the command line has neither file
}

// AfterApply is called by the parser of the command line, once for each level of embedding. It is idempotent.
func (r *RingFlags) AfterApply(p *cli.Program) error {
	if r.KEK+r.Passphrase == "" && p.Secret != nil {
		r.asker, r.prompted = p, true
	}
	return nil
}

// WithRing opens the ring, calls work, and closes the ring.
func (r RingFlags) WithRing(work func(*keyfile.Ring) error) error {
	if err := requireFolder(r.Keys); err != nil {
		return err
	}
	kek, err := r.readKEK()
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(r.Keys, kek, emm.New())
	if errors.Is(err, keyfile.ErrKEK) && r.prompted {
		return cli.RefuseWrongPassphrase(r.Keys)
	}
	if err != nil {
		return cli.Errorf("failed to open the key folder %s: %w", r.Keys, err)
	}
	return errors.Join(work(ring), ring.Close())
}

func (r RingFlags) readKEK() (*keyfile.KEK, error) {
	switch {
	case r.known != nil:
		return r.known, nil
	case r.asker != nil:
		files, _ := os.ReadDir(r.Keys) // keyfile.Open reports a folder that it cannot use
		return KEKFlags{}.openOrMake(r.asker, "Passphrase", len(files) == 0, "")
	case (r.KEK == "") == (r.Passphrase == ""):
		return nil, cli.UsageErrorf("specify exactly one of --kek-file and --passphrase-file to unlock the key folder")
	case r.KEK != "":
		kek, err := keyfile.ReadKEK(r.KEK)
		if errors.Is(err, os.ErrNotExist) {
			err = cli.Errorf("%w\nAn existing key folder needs its own --kek-file. For a new folder, create the file first / "+
				"已有的密钥目录须使用原 --kek-file，新目录请先创建该文件: (umask 077; openssl rand -hex 32 > %s)", err, r.KEK)
		}
		return kek, err
	}
	raw, err := textfile.Read(r.Passphrase, 1<<10)
	if err != nil {
		return nil, err
	}
	return keyfile.PassphraseKEK(bytes.TrimRight(raw, "\r\n"), keyfile.DefaultCost())
}

// FindSigner returns a signing key of the ring; the newest if id is empty.
func FindSigner(ring crypto.KeyKeeper, id string) (cert.Signer, error) {
	if id == "" {
		var err error
		if id, err = ring.Current(crypto.UseSign); err != nil {
			return nil, cli.Errorf("the key folder has no signing key (create one with gateway keys generate): %w", err)
		}
	}
	key, err := cert.RingSigner(ring, id)
	if err != nil {
		return nil, cli.Errorf("failed to use key %s: %w", id, err)
	}
	return key, nil
}

// candidateIDs are the keys to try: the one that is named, or else all of a use.
func candidateIDs(ring crypto.KeyKeeper, id string, use crypto.Use) ([]string, error) {
	if id != "" {
		return []string{id}, nil
	}
	return ring.IDs(use)
}

// NameFlags are the parts of a subject beside the common name.
type NameFlags struct {
	Organization string `placeholder:"NAME" help:"Organization in the subject."`
	Country      string `default:"CN" help:"Country in the subject."`
}

func (n NameFlags) subjectName(common string) cert.Name {
	return cert.Name{Country: n.Country, Organization: n.Organization, Common: common}
}

// Kinds of PEM blocks.
const (
	PEMCertificate = "CERTIFICATE"
	pemRequest     = "CERTIFICATE REQUEST"
	PEMList        = "X509 CRL"
	pemEnveloped   = "SM2 ENVELOPED KEY"
	// PEMFileMax limits a file with certificates, in bytes.
	PEMFileMax = 2 << 20
)

// DecodeBlocks returns the PEM blocks of a file. DER, or DER in Base64, is one block of the given kind.
func DecodeBlocks(raw []byte, kind string) []*pem.Block {
	isDER := func(b []byte) bool { return len(b) > 0 && b[0] == 0x30 }
	if isDER(raw) {
		return []*pem.Block{{Type: kind, Bytes: raw}}
	}
	if text, err := textfile.DecodeText(raw); err == nil { // Windows editors add a byte order mark, or write UTF-16
		raw = text
	}
	raw = bytes.ReplaceAll(raw, []byte("\r"), []byte("\n"))
	if der, err := base64.StdEncoding.AppendDecode(nil, bytes.TrimSpace(raw)); err == nil && isDER(der) {
		return []*pem.Block{{Type: kind, Bytes: der}}
	}
	var out []*pem.Block
	for b, rest := pem.Decode(raw); b != nil; b, rest = pem.Decode(rest) {
		out = append(out, b)
	}
	return out
}

func isRefusedFor(err error, reason cert.Reason) bool {
	refusal, refused := errors.AsType[*cert.RefusedError](err)
	return refused && refusal.Reason == reason
}

// ReadBlocks reads all PEM blocks of some kinds from a file. A file in DER is taken for one block of the first kind.
func ReadBlocks(path string, kinds ...string) ([]*pem.Block, error) {
	limit := int64(PEMFileMax)
	if slices.Contains(kinds, PEMList) {
		limit = cert.LargeListMax * 3 / 2 // as PEM
	}
	raw, err := textfile.Read(path, limit)
	if err != nil {
		return nil, err
	}
	var out []*pem.Block
	for _, b := range DecodeBlocks(raw, kinds[0]) {
		for _, kind := range kinds {
			if b.Type == kind || (kind == pemRequest && b.Type == "NEW "+pemRequest) || kind == PEMList && b.Type == "CRL" {
				b.Type = kind
				out = append(out, b)
			}
		}
	}
	if len(out) == 0 {
		return nil, cli.Errorf("%s contains no PEM block of type %s", path, kinds[0])
	}
	return out, nil
}

// readOneBlock reads a file that must have exactly one block of a kind.
func readOneBlock(path, kind string) ([]byte, error) {
	all, err := ReadBlocks(path, kind)
	if err != nil {
		return nil, err
	}
	if len(all) != 1 {
		return nil, cli.Errorf("%s contains %d PEM blocks of type %s, but exactly one is required", path, len(all), kind)
	}
	return all[0].Bytes, nil
}

// ReadObject reads a file that must have exactly one block of a kind, and parses it.
func ReadObject[T any](path, kind string, parse func(der []byte) (*T, error)) (*T, error) {
	der, err := readOneBlock(path, kind)
	if err != nil {
		return nil, err
	}
	return parse(der)
}

// ReadAllBlocks reads the blocks of a kind from several files.
func ReadAllBlocks(paths []string, kind string) ([][]byte, error) {
	var out [][]byte
	for _, path := range paths {
		found, err := ReadBlocks(path, kind)
		if err != nil {
			return nil, err
		}
		for _, b := range found {
			out = append(out, b.Bytes)
		}
	}
	return out, nil
}

// writePEM writes a PEM file and prints its name. It replaces an existing file only if replace is set.
func writePEM(p *cli.Program, path, kind string, der []byte, replace bool) error {
	if _, err := os.Stat(path); err == nil && !replace {
		return cli.Errorf("%s already exists: choose another file name", path)
	}
	if err := cli.ReplaceFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		return err
	}
	return p.Print("%s: written\n", path)
}

// ValidityOf returns a validity of some days. It begins an hour ago, for clocks that are behind.
func ValidityOf(p *cli.Program, days int) (cert.Terms, error) {
	end, err := p.DaysFromNow(days, 40*cli.YearDays)
	return cert.Terms{NotBefore: p.Now().Add(-time.Hour), NotAfter: end}, err
}
