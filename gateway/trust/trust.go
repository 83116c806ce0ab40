// Package trust verifies the certificates in a directory (the signed member list). Package federation treats
// certificates as opaque bytes, and crypto/cert knows nothing about directories, so this package connects the two. A
// node calls it before it accepts a directory, and the command line calls it before it signs one.
//
// The certificate of each key that is not revoked must meet these conditions:
//
//   - It matches the key, its use (double certificates, GM/T 0015) and its region's code or stated name.
//   - It covers the key's validity period.
//   - It chains to a certificate authority in the directory.
//   - It is not on a revocation list.
//
// If a revocation list names a certificate, its key must be marked as revoked in the directory, because nodes check
// only the directory. The lists tell the federation authority which keys to mark. An overdue list therefore causes no
// rejection, and only raises an alarm.
package trust

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/federation"
	"gongji/internal/bilingual"
)

// Reasons beside those of crypto/cert.
const (
	// ReasonDropped: the directory before had certificates, this one has none.
	ReasonDropped cert.Reason = "certificates_dropped"
	// ReasonNoList: an authority that issued a certificate here has no revocation list.
	ReasonNoList cert.Reason = "no_revocation_list"
	// ReasonRequired: this region takes only directories with certificates, this one has none.
	ReasonRequired cert.Reason = "certificates_required"
)

// Problem is one thing that is wrong with the certificates of a directory.
type Problem struct {
	Region  federation.Region // "" for authorities and lists
	KeyID   string            // "" if it is of no single key
	Reason  cert.Reason
	Detail  string
	Warning bool // the directory may be used all the same
}

// String is the problem in one line, in English and Chinese.
func (p Problem) String() string { return p.explain().Error() }

func (p Problem) explain() error {
	where := "the authorities"
	if p.Region != "" {
		where = fmt.Sprintf("%s key %s", p.Region, p.KeyID)
	}
	detail := bilingual.Text{EN: p.Detail, ZH: cmp.Or(textsZH[p.Reason], "证书不符合要求")}
	return bilingual.Errorf("%s: %s: %s", "%[3]s", where, p.Reason, detail)
}

var textsZH = map[cert.Reason]string{
	cert.ReasonMalformed: "格式错误", cert.ReasonAlgorithm: "不是SM2/SM3算法", cert.ReasonKey: "证书与目录中的公钥不一致",
	cert.ReasonSubject:     "证书主体不是该统筹区，机构名称须用 gateway directory alias --subject 声明",
	cert.ReasonUsage:       "密钥用途不符(双证书)",
	cert.ReasonConstraints: "基本约束不符", cert.ReasonExtension: "含有不支持的关键扩展",
	cert.ReasonValidity: "不在有效期内", cert.ReasonSignature: "签名验证失败", cert.ReasonIssuer: "无可信的签发机构",
	cert.ReasonPath: "证书链过长", cert.ReasonRevoked: "证书已被吊销，目录中的密钥也须标为撤销",
	cert.ReasonTwice: "重复", cert.ReasonMissing: "缺少证书", cert.ReasonEnvelope: "加密私钥信封无法打开", cert.ReasonTooMany: "数量超出上限",
	cert.ReasonList: "吊销列表不属于目录中的签发机构或时间不符", cert.ReasonListExpired: "吊销列表已过期，应更新",
	ReasonDropped: "上一版目录有证书，本版没有", ReasonNoList: "签发机构没有吊销列表",
	ReasonRequired: "本区要求目录附有证书，本版没有",
}

// Refused is an error that names the first problems that are no warnings, or nil.
func Refused(problems []Problem) error {
	var faults []error
	for _, p := range problems {
		if !p.Warning {
			faults = append(faults, p.explain())
		}
	}
	const shown = 3
	switch {
	case len(faults) == 0:
		return nil
	case len(faults) > shown:
		faults = append(faults[:shown], fmt.Errorf("and %d more", len(faults)-shown))
	}
	all := bilingual.List(faults, "; ")
	return &RefusedError{text: all.Error(), halves: bilingual.Describe(all)}
}

// RefusedError says what keeps a directory from being taken.
type RefusedError struct {
	text   string
	halves bilingual.Text
}

// Error names the problems.
func (e *RefusedError) Error() string { return refusedHead + e.text }

// Describe returns the error in each language.
func (e *RefusedError) Describe() bilingual.Text {
	return bilingual.Format(refusedHead+"%s", "目录中的证书无效：%s", e.halves)
}

const refusedHead = "trust: invalid certificates in the directory: "

// CheckDirectory returns what is wrong with the certificates of a directory at a moment. previous is what is in force,
// or nil. A federation may run without certificates: then there are no authorities, and no key has one.
func CheckDirectory(
	suite crypto.Suite, data federation.DirectoryData, previous *federation.DirectoryData, now time.Time,
) []Problem {
	c := &directoryCheck{now: now}
	if len(data.Authorities) == 0 {
		c.checkNoAuthority(data, previous)
		return c.problems
	}
	t, err := cert.NewTrust(suite, data.Authorities, data.RevocationLists, now)
	if err != nil {
		c.addError("", "", err)
		return c.problems
	}
	c.trust = t
	for i := range data.Members {
		m := &data.Members[i]
		for j := range m.Keys {
			if err = c.checkKey(m, &m.Keys[j]); err != nil {
				c.addError(m.Code, m.Keys[j].ID, err)
			}
		}
	}
	for _, l := range t.Lists() {
		if l.Overdue(now) {
			c.addWarning(cert.ReasonListExpired, "the next revocation list of "+l.Issuer+" is overdue")
		}
	}
	for _, a := range t.Authorities() {
		listed := slices.ContainsFunc(t.Lists(), func(l *cert.List) bool { return l.Issuer == a.Subject })
		if len(data.RevocationLists) > 0 && !listed {
			c.addWarning(ReasonNoList, a.Subject+" has no revocation list in the directory")
		}
	}
	return c.problems
}

// Require returns what is wrong with a directory for a region that takes no key without a certificate: that it has no
// authority. Where there is one, CheckDirectory asks every key for its certificate.
func Require(data federation.DirectoryData) []Problem {
	if len(data.Authorities) > 0 {
		return nil
	}
	return []Problem{{
		Reason: ReasonRequired,
		Detail: "the directory has no certificate authority and no certificates, but directory.require_certificates is set",
	}}
}

// directoryCheck is one CheckDirectory.
type directoryCheck struct {
	trust    *cert.Trust
	now      time.Time
	problems []Problem
}

func (c *directoryCheck) addError(region federation.Region, key string, err error) {
	p := Problem{Region: region, KeyID: key, Reason: cert.ReasonMalformed, Detail: err.Error()}
	if refused, ok := errors.AsType[*cert.RefusedError](err); ok {
		p.Reason, p.Detail = refused.Reason, refused.Detail
	}
	c.problems = append(c.problems, p)
}

func (c *directoryCheck) addWarning(reason cert.Reason, detail string) {
	c.problems = append(c.problems, Problem{Reason: reason, Detail: detail, Warning: true})
}

// checkNoAuthority judges a directory without authorities.
func (c *directoryCheck) checkNoAuthority(data federation.DirectoryData, previous *federation.DirectoryData) {
	if previous != nil && len(previous.Authorities) > 0 {
		c.problems = append(c.problems, Problem{
			Reason: ReasonDropped, Detail: "the previous directory had certificates, but this one has no certificate " +
				"authority",
		})
	}
	for _, m := range data.Members {
		for _, k := range m.Keys {
			if len(k.Certificate) > 0 {
				c.addError(m.Code, k.ID, &cert.RefusedError{Reason: cert.ReasonIssuer, Detail: "the directory has no " +
					"certificate authority"})
			}
		}
	}
}

// checkKey checks one key. A revoked key stays in the directory because older evidence names it; nobody signs with it,
// so its certificate and that certificate's authority may be missing.
func (c *directoryCheck) checkKey(m *federation.Member, k *federation.Key) error {
	if k.Revoked && len(k.Certificate) == 0 {
		return nil
	}
	if len(k.Certificate) == 0 {
		return &cert.RefusedError{Reason: cert.ReasonMissing, Detail: "the key has no certificate"}
	}
	certificate, err := cert.Parse(k.Certificate)
	if err != nil {
		return err
	}
	if err = checkKeyCertificate(m, k, certificate); err != nil || k.Revoked {
		return err
	}
	return c.trust.Check(certificate, checkTime(k, c.now))
}

// checkKeyCertificate checks that a certificate is of the key, use and region of the entry, and covers its validity.
func checkKeyCertificate(m *federation.Member, k *federation.Key, c *cert.Certificate) error {
	if !bytes.Equal(c.Public, k.Public) {
		return &cert.RefusedError{Reason: cert.ReasonKey, Detail: "the certificate belongs to a different key"}
	}
	use := cert.UseSign
	if k.Use == federation.UseSeal {
		use = cert.UseSeal
	}
	if err := c.Check(use, c.Region); err != nil {
		return err
	}
	if !m.HasSubject(c.Region) {
		return &cert.RefusedError{Reason: cert.ReasonSubject, Detail: fmt.Sprintf(
			"the common name is %q, but it must be the region code %s or be stated with gateway directory alias --subject",
			c.Region, m.Code)}
	}
	if k.NotBefore.Before(c.NotBefore) || k.NotAfter.After(c.NotAfter) {
		return &cert.RefusedError{Reason: cert.ReasonValidity, Detail: fmt.Sprintf(
			"the key is valid from %s to %s, but its certificate is valid from %s to %s", k.NotBefore.Format(time.RFC3339),
			k.NotAfter.Format(time.RFC3339), c.NotBefore.Format(time.RFC3339), c.NotAfter.Format(time.RFC3339))}
	}
	return nil
}

// checkTime is when the path is judged: now, or for a key of before or of later the nearest moment of its validity. An
// old key stays beside the new one as long as something signed with it may have to be verified.
func checkTime(k *federation.Key, now time.Time) time.Time {
	switch {
	case now.Before(k.NotBefore):
		return k.NotBefore
	case !now.Before(k.NotAfter):
		return k.NotAfter.Add(-time.Second)
	}
	return now
}
