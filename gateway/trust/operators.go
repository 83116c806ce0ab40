package trust

// This file checks the certificates of operators' tokens. The region stores no certificate. An operator presents it at
// each login, so a certificate that is renewed for the same key needs no approval.

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// OperatorNotice is how long before the expiry of an operator's certificate, or of its CA, warnings begin.
const OperatorNotice = 60 * 24 * time.Hour

// Operators applies the certificate settings of the section operators. It is safe for concurrent use.
type Operators struct {
	config config.Operators
	files  *textfile.Cache[operatorCAs] // nil without operators.ca_file
}

type operatorCAs struct {
	trust    *cert.Trust
	unusable error // why operators.crl_file has never been loaded; trust is then nil
}

// OpenOperators reads the CAs and their lists, and follows changes of the files unless watch is nil. An unusable list
// is not an error, because a failed download must not stop payments. It fails each Check of a certificate instead.
func OpenOperators(c config.Operators, suite crypto.Suite, watch *textfile.Watch) (*Operators, error) {
	o := &Operators{config: c}
	if c.CAFile == "" {
		return o, nil
	}
	var previous *cert.Trust // the cache serializes its loads
	load := func() (operatorCAs, error) {
		next, err := readOperatorCAs(c.CAFile, suite)
		if err != nil {
			return operatorCAs{}, fmt.Errorf("operators.ca_file: %w", err)
		}
		if next, err = readOperatorLists(c.CRLFile, next); previous == nil {
			previous = next
			return operatorCAs{next, err}, nil
		}
		if err == nil {
			err = checkListsFollow(c.CRLFile, previous, next)
		}
		if err == nil {
			previous = next
		}
		return operatorCAs{trust: next}, err
	}
	var err error
	o.files, err = textfile.NewCache(watch, "operators", load, c.CAFile, c.CRLFile)
	return o, err
}

func readOperatorCAs(path string, suite crypto.Suite) (*cert.Trust, error) {
	all, err := readObjects(path, "CERTIFICATE", textfile.SmallMax)
	if err != nil {
		return nil, err
	}
	t, err := cert.NewTrust(suite, all, nil, time.Time{})
	if err != nil {
		return nil, errors.Join(fileError(path, "list only SM2 certificates of CAs", "请只列出 CA 的 SM2 证书"), err)
	}
	for _, a := range t.Authorities() {
		if !slices.ContainsFunc(t.Authorities(), func(o *cert.Certificate) bool { return o.Subject == a.Issuer }) {
			return nil, fileError(path, "the chain is incomplete: add the certificate of %q", "证书链不完整：请加入 %q 的证书", a.Issuer)
		}
	}
	return t, nil
}

// checkListsFollow keeps an old copy of the file from undoing a revocation.
func checkListsFollow(path string, previous, next *cert.Trust) error {
	for _, a := range next.Authorities() {
		if old, l := previous.ListOf(a), next.ListOf(a); old != nil && (l == nil || l.Number.Cmp(old.Number) < 0) {
			return fileError(path, "the list of %q is missing, or older than the one in use: download the newest list",
				"%q 的吊销列表缺失，或比正在使用的更旧：请下载最新的列表", a.Subject)
		}
	}
	return nil
}

// Rejection says why an operator's certificate is not accepted. It never quotes the subject, in which some CAs put an
// identity number.
type Rejection struct {
	Reason string // for the audit log
	EN, ZH string
}

func reject(reason cert.Reason, en, zh string, args ...any) *Rejection {
	text := bilingual.Format(en, zh, args...)
	return &Rejection{"certificate_" + string(reason), text.EN, text.ZH}
}

// Check returns nil if the owner of a registration may enroll or log in with a certificate, which is in DER or empty.
func (o *Operators) Check(r *operator.Registration, der []byte, now time.Time) *Rejection {
	switch {
	case o.files == nil, len(der) == 0 && !o.config.RequireCertificates && !r.HasToken():
		return nil
	case len(der) == 0:
		return reject(cert.ReasonMissing, "This operator needs a token's certificate. Enroll and log in with --certificate "+
			"and --signer. See docs/operations/operators.md.",
			"该操作员须出示 UKey 证书。请用 --certificate 和 --signer 登记并登录，见 docs/operations/operators.zh-CN.md。")
	}
	c, err := cert.Parse(der)
	if err != nil || !c.AllowsSignatures() || !bytes.Equal(c.Public, r.Public) {
		return reject(cert.ReasonKey, "This is not an SM2 signing certificate for the operator's key. Export it from the "+
			"token again.", "这不是该操作员密钥的 SM2 签名证书。请从 UKey 重新导出。")
	}
	cas := o.files.Latest()
	if cas.unusable != nil {
		return reject(cert.ReasonList, "The file operators.crl_file is missing or invalid. Replace it with the CA's newest "+
			"revocation list.", "operators.crl_file 缺失或无效。请换成 CA 最新的吊销列表。")
	}
	if err = cas.trust.Check(c, now); err != nil {
		return explainPath(c, err)
	}
	return nil
}

func explainPath(c *cert.Certificate, err error) *Rejection {
	refused, ok := errors.AsType[*cert.RefusedError](err)
	switch {
	case ok && refused.Reason == cert.ReasonRevoked:
		return reject(cert.ReasonRevoked, "The certificate %s or its CA is revoked. Enroll with a new token.",
			"证书 %s 或其 CA 已被吊销。请用新的 UKey 重新登记。", c.Serial)
	case ok && refused.Reason == cert.ReasonValidity:
		return reject(cert.ReasonValidity, "The certificate (%s to %s) or its CA is not valid now. Ask the CA to renew it.",
			"证书（%s 至 %s）或其 CA 不在有效期内。请向 CA 申请更新。", c.NotBefore.Format(time.RFC3339), c.NotAfter.Format(time.RFC3339))
	}
	return reject(cert.ReasonIssuer, "The certificate has no valid chain to a root in operators.ca_file. Use a token "+
		"from the region's CA, or have the certificate's CA added.",
		"该证书无法链接到 operators.ca_file 中的根证书。请使用本统筹区 CA 的 UKey，或加入该证书的 CA。")
}

// Findings returns the problems of the CAs and their lists. An overdue list stays in use, because an outage of the CA
// must not lock everybody out.
func (o *Operators) Findings(now time.Time) []admin.Finding {
	if o.files == nil {
		return nil
	}
	var out []admin.Finding
	cas := o.files.Get()
	add := func(seen, en, zh string, fix admin.Words) {
		out = append(out, admin.Finding{
			Step: "staff", Failed: cas.unusable != nil, Seen: seen, What: admin.Words{EN: en, ZH: zh}, Fix: fix,
		})
	}
	download := admin.Words{
		EN: "Put the CA's newest list into operators.crl_file.", ZH: "请将 CA 最新的吊销列表写入 operators.crl_file。",
	}
	if cas.unusable != nil {
		add(cas.unusable.Error(), "tokens cannot log in without the revocation list", "缺少可用的吊销列表，UKey 无法登录", download)
		return out
	}
	all := cas.trust.Authorities()
	for _, a := range all {
		isParent := slices.ContainsFunc(all, func(c *cert.Certificate) bool {
			return c.Issuer == a.Subject && c.Subject != a.Subject
		})
		if l := cas.trust.ListOf(a); l != nil && l.Overdue(now) {
			add(a.Subject, "the revocation list of an operators' CA is outdated", "操作员 CA 的吊销列表已过期", download)
		} else if l == nil && !isParent && o.config.CRLFile != "" {
			add(a.Subject, "an operators' CA has no revocation list", "操作员 CA 没有吊销列表", download)
		}
		if a.NotAfter.Sub(now) < OperatorNotice {
			add(a.Subject+", "+a.NotAfter.Format(time.DateOnly), "an operators' CA expires soon or has expired",
				"操作员 CA 即将到期或已到期", admin.Words{
					EN: "Add its successor to operators.ca_file, renew the certificates, and remove the old CA and its list.",
					ZH: "请将新 CA 加入 operators.ca_file，更新各证书，再删除旧 CA 及其吊销列表。",
				})
		}
	}
	return out
}
