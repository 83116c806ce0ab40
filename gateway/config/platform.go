package config

// This file has the settings of who may ask this region: platforms' keys, client certificates, trusted fronts.

import (
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
)

// Words of the field role, which older configurations have. The words of roles are the API's.
const (
	RolePlatform = "platform" // as roles: [all]
	RoleReader   = "reader"   // as roles: [read]
)

// Platform is one program that may ask this region. The keys of the file are brought into the region's state once;
// afterwards they are registered and revoked there (gateway platforms).
type Platform struct {
	KeyID    string   `yaml:"key_id"` // Gongji-Key; unique
	Platform string   `yaml:"platform"`
	Region   string   `yaml:"region"` // it speaks for; empty: this region. Another region's key is known, and refused
	Public   string   `yaml:"public"` // base64 of 04 ‖ x ‖ y
	Role     string   `yaml:"role"`   // or roles
	Roles    []string `yaml:"roles"`
	// For names the platforms that the key works for besides its own; or all, or own, which is what it is when empty.
	For           []string `yaml:"for"`
	RatePerSecond int      `yaml:"rate_per_second"` // 0: no limit of its own
	Revoked       bool     `yaml:"revoked"`
	// CertDigest and CertSubject bind the key to a client certificate, where they are not empty: the lower-case hex
	// SHA-256 of its SubjectPublicKeyInfo, and its subject as RFC 2253 writes it.
	CertDigest  string `yaml:"certificate_digest"`
	CertSubject string `yaml:"certificate_subject"`
	// Institutions has the codes under which the key may pay, or only all. An empty list also allows all.
	Institutions []string `yaml:"institutions,omitempty"`
}

// Granted are the roles that the platform has, whichever field says so.
func (p Platform) Granted() []string {
	switch p.Role {
	case RolePlatform:
		return []string{"all"}
	case RoleReader:
		return []string{"read"}
	}
	return p.Roles
}

// APITLS is the API's TLS. With ClientCAFile clients must show a certificate. Files that change are read again.
type APITLS struct {
	CertFile     string `yaml:"cert_file"`
	KeyFile      string `yaml:"key_file"`
	ClientCAFile string `yaml:"client_ca_file"`
	// MinTLS is the oldest version of TLS that a platform may use: "1.2" or "1.3". Empty means "1.3". The operators'
	// listener always requires 1.3.
	MinTLS string `yaml:"min_tls,omitempty"`
}

// Front is the mutual TLS of listen.api_front, and which fronts are trusted.
type Front struct {
	CertFile     string `yaml:"cert_file"`
	KeyFile      string `yaml:"key_file"`
	ClientCAFile string `yaml:"client_ca_file"`
	// Pins are the lower-case hex SHA-256 of the SubjectPublicKeyInfo of the fronts' certificates.
	Pins []string `yaml:"pins"`
	// MinTLS is the oldest version of TLS that a front may use: "1.2" or "1.3". Empty means "1.3".
	MinTLS string `yaml:"min_tls,omitempty"`
	// CertificateHeader names the header in which fronts forward the client's whole certificate. If it is empty, they
	// report the certificate's digest or subject.
	CertificateHeader string `yaml:"certificate_header,omitempty"`
}

// Notices says how the node calls the addresses at which platforms take their notices.
type Notices struct {
	CAFile string `yaml:"ca_file"` // authorities of the platforms' certificates, in PEM; empty: the system's
	// AllowLocal lets the node call loopback and link-local addresses, loopback also by plain HTTP. For a testnet, or a
	// proxy on the node's machine.
	AllowLocal bool `yaml:"allow_local"`
}

// National says where the secrets of apps stand that speak the national mobile-payment convention.
type National struct {
	// SecretsFile has a line "appId secret" for each app, and nobody but its owner may read it. Empty: the region does not
	// speak the convention.
	SecretsFile string `yaml:"secrets_file"`
}

const (
	pinsMax     = 64
	rolesMax    = 16
	worksForMax = 64
	pinBytes    = 32 // SHA-256
)

func (c Config) validatePlatforms(p *problems) {
	p.check(len(c.Platforms) <= platformsMax, "platforms", "must have at most %d entries", platformsMax)
	ids := map[string]bool{}
	for i, f := range c.Platforms {
		field := "platforms[" + strconv.Itoa(i) + "]"
		p.check(!ids[f.KeyID], field+".key_id", "is a duplicate")
		ids[f.KeyID] = true
		f.validate(p, field)
	}
}

func (p Platform) validate(out *problems, field string) {
	out.checkName(field+".key_id", p.KeyID)
	out.checkName(field+".platform", p.Platform)
	out.check(p.Region == "" || regionForm.MatchString(p.Region), field+".region", "must have six digits")
	out.check(isPublicKey(p.Public), field+".public", "must be an SM2 public key (04 ‖ x ‖ y) in base64")
	out.check(p.Role == "" || p.Role == RolePlatform || p.Role == RoleReader, field+".role", "must be platform or reader")
	out.check((p.Role == "") != (len(p.Roles) == 0), field+".roles", "exactly one of role and roles must be set")
	out.check(len(p.Roles) <= rolesMax, field+".roles", "must have at most %d entries", rolesMax)
	out.check(len(p.For) <= worksForMax, field+".for",
		"must list at most %d platforms (use all for every platform)", worksForMax)
	alone := !slices.Contains(p.For, "all") && !slices.Contains(p.For, "own") || len(p.For) == 1
	out.check(alone, field+".for", "all and own cannot be combined with other values")
	const mandates = "gongji/premium" // the reserved platform of the payments that mandates make
	isInvalid := func(s string) bool { return s != mandates && !nameForm.MatchString(s) }
	out.check(!slices.ContainsFunc(p.For, isInvalid), field+".for", "must contain valid platform names")
	checkRange(out, field+".rate_per_second", p.RatePerSecond, 0, 1_000_000)
	out.check(p.CertDigest == "" || isDigest(p.CertDigest), field+".certificate_digest",
		"must be 64 lower-case hex digits")
}

func isDigest(s string) bool {
	b, err := hex.DecodeString(s)
	return err == nil && len(b) == pinBytes && hex.EncodeToString(b) == s
}

// validateFront: the node believes what a trusted front says about its clients, so the front's own certificate must be
// pinned.
func (c Config) validateFront(p *problems) {
	if c.Listen.APIFront == "" {
		p.check(c.Front.CertFile == "" && c.Front.KeyFile == "" && c.Front.ClientCAFile == "" && len(c.Front.Pins) == 0 &&
			c.Front.MinTLS == "" && c.Front.CertificateHeader == "", "front", "requires listen.api_front")
		return
	}
	p.require(c.Front.CertFile, "front.cert_file")
	p.require(c.Front.KeyFile, "front.key_file")
	p.require(c.Front.ClientCAFile, "front.client_ca_file")
	p.check(len(c.Front.Pins) > 0 && len(c.Front.Pins) <= pinsMax, "front.pins",
		"must list 1 to %d digests", pinsMax)
	p.check(!slices.ContainsFunc(c.Front.Pins, func(s string) bool { return !isDigest(s) }), "front.pins",
		"must have 64 lower-case hex digits each")
	checkMinTLS(p, "front.min_tls", c.Front.MinTLS)
	p.checkPair(
		headerName.MatchString(c.Front.CertificateHeader) && !reservedHeader.MatchString(c.Front.CertificateHeader),
		"front.certificate_header", "must be a header name that the API does not use, such as X-Client-Cert",
		"应为 API 未使用的请求头名称，如 X-Client-Cert")
}

func checkMinTLS(p *problems, key, version string) {
	p.checkPair(slices.Contains([]string{"", "1.2", "1.3"}, version), key, `must be "1.2" or "1.3"`, `应为 "1.2" 或 "1.3"`)
}

var (
	headerName = regexp.MustCompile(`^[\w-]{0,64}$`)
	// reservedHeader matches what platforms send themselves. listen.api rejects requests with the certificate header.
	reservedHeader = regexp.MustCompile(
		`(?i)^((gongji-|content-|accept|trace).*|host|connection|user-agent|transfer-encoding)$`)
)
