package certkeeper

// This file issues and renews the certificates of platforms.

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"log/slog"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/support/textfile"
)

// issuesPerHour limits the certificates that one node issues for one platform key.
const issuesPerHour = 10

func refuse(c code.Code, en, zh string) error {
	return &code.Refusal{Code: c, Detail: en, DetailZH: zh}
}

// digestOf is the form in which a platform key is bound to a TLS key.
func digestOf(public []byte) string {
	sum := sha256.Sum256(public)
	return hex.EncodeToString(sum[:])
}

// isOwner reports whether a certificate belongs to a platform key.
func isOwner(key *access.PlatformKey, leaf *x509.Certificate) bool {
	if name := leaf.Subject.CommonName; key.CertDigest == "" && key.CertSubject == "" {
		return name == key.ID || name == key.Platform
	}
	return (key.CertDigest == "" || key.CertDigest == digestOf(leaf.RawSubjectPublicKeyInfo)) &&
		(key.CertSubject == "" || key.CertSubject == leaf.Subject.String())
}

func (k *Keeper) requireIssuer() (*tlsca.Issuer, error) {
	issuer, err := k.openIssuer(k.findIssuer())
	if err == nil && issuer == nil {
		err = refuse(code.NotSupported, "This region has no online CA. Get the certificate from the CA that the region uses.",
			"本统筹区没有在线 CA。请向统筹区所用的 CA 申请证书。")
	}
	return issuer, err
}

// Renew returns the certificate that a platform should use, which is the presented one while more than half of its
// validity is left. The caller has verified that the platform has the certificate's key and has signed with keyID.
// A rejection is a *code.Refusal.
func (k *Keeper) Renew(keyID string, chain []*x509.Certificate) (client.PlatformCertificate, error) {
	issuer, err := k.requireIssuer()
	if err != nil {
		return client.PlatformCertificate{}, err
	}
	ca, leaf, key, now := issuer.Platforms, chain[0], k.InForce().Platforms[keyID], k.Now()
	if key == nil || !key.IsUsable(now) || !isOwner(key, leaf) || now.After(leaf.NotAfter) || !ca.HasIssued(chain) {
		k.Audit("platform_certificate_refused", slog.String("key", keyID), slog.String("subject", subjectOf(leaf)))
		return client.PlatformCertificate{}, refuse(code.Forbidden,
			"The region renews only a valid certificate of its own CA that belongs to the signing key. "+
				"Ask the regional agency for a new one.",
			"统筹区只换发由本区 CA 签发、仍在有效期内且属于该签名密钥的证书。请向经办机构申请新证书。")
	}
	if !tlsca.IsHalfSpent(leaf, now) || !ca.Outlasts(leaf) {
		return k.describe(issuer, chain), nil
	}
	out, err := k.issue(issuer, keyID, func() ([]byte, error) { return ca.Renew(leaf, now) })
	if out.Renewed = err == nil; out.Renewed {
		k.Audit("platform_certificate_renewed", slog.String("key", keyID), slog.String("subject", subjectOf(leaf)),
			slog.String("not_after", out.NotAfter))
	}
	return out, err
}

// Issue returns a new certificate for the TLS key to which two officers have bound a platform key. The caller audits
// it. A rejection is a *code.Refusal.
func (k *Keeper) Issue(keyID string, public []byte) (client.PlatformCertificate, error) {
	issuer, err := k.requireIssuer()
	if err != nil {
		return client.PlatformCertificate{}, err
	}
	key, now := k.InForce().Platforms[keyID], k.Now()
	form := &x509.Certificate{Subject: pkix.Name{CommonName: keyID}, RawSubjectPublicKeyInfo: public}
	switch {
	case key == nil || key.CertDigest == "" || !isOwner(key, form):
		return client.PlatformCertificate{}, refuse(code.NotFound,
			"No platform key with this ID is bound to this request. Register it with gateway platforms register --request, "+
				"and have that approved.",
			"没有以此编号绑定该申请的平台密钥。请用 gateway platforms register --request 登记，并完成复核。")
	case !key.Revoked.IsZero() || !key.Until.IsZero() && !now.Before(key.Until):
		return client.PlatformCertificate{}, refuse(code.WrongState,
			"The platform key was revoked or has expired. Register a new key.", "该平台密钥已吊销或已过期。请登记新密钥。")
	}
	return k.issue(issuer, keyID, func() ([]byte, error) {
		return issuer.Platforms.Issue(tlsca.Leaf{Name: keyID, Public: public}, now)
	})
}

func (k *Keeper) issue(i *tlsca.Issuer, keyID string, sign func() ([]byte, error)) (client.PlatformCertificate, error) {
	var none client.PlatformCertificate
	if !k.mayRenew() {
		return none, refuse(code.NoLeader, "This node is not a member, or its clock may be wrong. Use another node.",
			"本节点不是集群成员，或其时钟可能有误。请改用其他节点。")
	}
	if !k.issues.take(keyID, k.Now()) {
		return none, refuse(code.RateLimited, "This key has received too many certificates. Retry in an hour.",
			"该密钥领取证书的次数过多。请一小时后重试。")
	}
	text, err := sign()
	if err != nil {
		return none, err
	}
	chain, err := tlsca.ParseChain(text)
	if err != nil {
		return none, err
	}
	k.seen.merge([]record{{ID: identify(keyID, chain[0])}})
	return k.describe(i, chain), nil
}

// describe adds the nodes' root, and the other CAs that the nodes trust while operators replace it.
func (k *Keeper) describe(i *tlsca.Issuer, chain []*x509.Certificate) client.PlatformCertificate {
	trusted, _ := textfile.Read(k.CAFile, textfile.SmallMax) // The node reports a bad file.
	roots, _ := tlsca.ParseChain(bytes.Join([][]byte{i.Nodes.Root, trusted}, []byte("\n")))
	return client.PlatformCertificate{
		Certificate: encodeOnce(chain), CA: encodeOnce(roots), NotAfter: client.FormatTime(chain[0].NotAfter),
	}
}

func encodeOnce(all []*x509.Certificate) string {
	var text []byte
	for _, c := range all {
		if block := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}); !bytes.Contains(text, block) {
			text = append(text, block...)
		}
	}
	return string(text)
}
