package authority

// This file has the federation authority's audit file, its CA key, and the comparison of fingerprints.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/internal/formats/papers"
)

const (
	officeAuditName = "audit.jsonl"
	eventAdmitted   = "admitted"
)

// officeEvent is one line of the audit file.
type officeEvent struct {
	Time        time.Time `json:"time"`
	Event       string    `json:"event"`
	Region      string    `json:"region,omitempty"`
	Fingerprint string    `json:"fingerprint,omitempty"`
	Version     uint64    `json:"version,omitempty"` // of the directory
	Digest      string    `json:"digest,omitempty"`
	File        string    `json:"file,omitempty"`
	Detail      string    `json:"detail,omitempty"`
}

// audit appends to the audit file. No command changes or removes a line.
func (o OfficeFolder) audit(p *cli.Program, events ...officeEvent) error {
	var lines bytes.Buffer
	for _, e := range events {
		e.Time = p.Now().UTC().Truncate(time.Second)
		if err := json.NewEncoder(&lines).Encode(e); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(filepath.Clean(o.Path(officeAuditName)), os.O_WRONLY|os.O_CREATE|os.O_APPEND, cli.PublicMode)
	if err != nil {
		return err
	}
	_, err = f.Write(lines.Bytes())
	return errors.Join(err, f.Sync(), f.Close())
}

// auditRejection records why a file was rejected, and returns the reason. A mistake in the command is not recorded.
func (o OfficeFolder) auditRejection(p *cli.Program, file string, why error) error {
	if errors.Is(why, cli.ErrUsage) || errors.Is(why, fs.ErrNotExist) {
		return why
	}
	if err := o.audit(p, officeEvent{Event: "rejected", File: file, Detail: why.Error()}); err != nil {
		return errors.Join(why, err)
	}
	return why
}

// confirmFingerprint compares a fingerprint with the first of typed, or else with one that it prompts for. It never
// prints the right one, which a hurried person would copy instead of calling the sender.
func confirmFingerprint(p *cli.Program, file, fingerprint string, typed []string) error {
	if len(typed) == 0 {
		if p.Ask == nil {
			return cli.UsageErrorf("ask the sender of %s for its fingerprint, and pass it with --fingerprint "+
				"/ 请向发送方询问 %[1]s 的指纹，并用 --fingerprint 指定", file)
		}
		answer, err := p.Ask(p.Err.Sprintf("%s: type the fingerprint that its sender reads to you / 请输入发送方读出的指纹: ", file))
		if err != nil {
			return err
		}
		typed = []string{answer}
	}
	if papers.TidyFingerprint(typed[0]) != fingerprint {
		return cli.RefuseWith("%s does not have the fingerprint that you typed: call its sender, and compare it again",
			"%s 的指纹与输入的不符：请致电发送方重新核对", file)
	}
	return nil
}

// authority is the federation's CA with its unlocked key.
type authority struct {
	*cert.Issuer

	sign federation.SignFunc
}

func withAuthority(
	ctx context.Context, p *cli.Program, r keycmd.OfficeRing, o OfficeFolder, work func(authority) error,
) error {
	flags, err := r.UnlockRing(p)
	if err != nil {
		return err
	}
	return flags.WithKeys(p, func(ring crypto.KeyKeeper) error {
		issuer, err := keycmd.IssuerFlags{CA: o.Path(authorityName)}.FindIssuer(ring)
		if err = cmp.Or(err, checkInterrupt(ctx)); err != nil {
			return err
		}
		return work(authority{issuer, func(message []byte) (string, []byte, error) {
			return signWithPublic(ring, issuer.Certificate().Public, message)
		}})
	})
}

// checkInterrupt follows the opening of a key, which takes long enough for a person to press Ctrl-C.
func checkInterrupt(ctx context.Context) error {
	if ctx.Err() != nil {
		return cli.RefuseWith("the command was interrupted, so nothing was signed", "命令已中断，未作任何签名")
	}
	return nil
}

func signWithPublic(ring crypto.KeyKeeper, public, message []byte) (string, []byte, error) {
	ids, err := ring.IDs(crypto.UseSign)
	for _, id := range ids {
		if own, failed := ring.Public(id); failed == nil && bytes.Equal(own, public) {
			signature, failed := ring.Sign(id, message)
			return id, signature, failed
		}
	}
	return "", nil, errors.Join(err, crypto.ErrNoKey)
}

// certify issues the certificates of a signing key and an encryption key, which must be in this order.
func (a authority) certify(p *cli.Program, csr *cert.Request, keys []federation.Key) error {
	terms, err := keycmd.ValidityOf(p, certificateDays)
	if err == nil {
		keys[0].Certificate, err = a.Sign(csr, terms)
	}
	if err == nil {
		keys[1].Certificate, err = a.Seal(csr, csr.Seal, terms)
	}
	return err
}

// writeCertificates writes the files that gateway cert revoke asks for.
func (o OfficeFolder) writeCertificates(code federation.Region, keys []federation.Key) error {
	var err error
	for _, k := range keys {
		text := pem.EncodeToMemory(&pem.Block{Type: keycmd.PEMCertificate, Bytes: k.Certificate})
		err = errors.Join(err, cli.ReplaceFile(o.Path(fmt.Sprintf("%s-%s.pem", code, k.Use)), text, cli.PublicMode))
	}
	return err
}

// writeOfficeJSON replaces a file in a subfolder of the authority's folder.
func writeOfficeJSON(path string, content any) error {
	text, err := json.Marshal(content)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o750)
	}
	if err != nil {
		return err
	}
	return cli.ReplaceFile(path, text, cli.PublicMode)
}
