package config

// This file has the settings of a core system behind the HTTP contract.

import (
	"net/url"
	"slices"
	"time"

	"gongji/adapters/rest"
)

// Dialects by which a core system behind REST is told who calls.
const (
	// SignTIF is what most provinces' platforms ask: x-tif- headers with SHA-256.
	SignTIF = "tif"
	// SignCA is what Zhejiang's platform asks: x-ca- headers with HMAC-SM3.
	SignCA = "ca"
	// SignKey is a fixed key in the header apikey.
	SignKey = "key"
)

// REST is a core system behind the published HTTP contract, adapters/rest/openapi.yaml.
type REST struct {
	URL        string `yaml:"url"`         // what the contract's paths are put behind
	CAFile     string `yaml:"ca_file"`     // authorities of the core's certificate; empty: those of the machine
	CertFile   string `yaml:"cert_file"`   // what the gateway shows: mutual TLS
	KeyFile    string `yaml:"key_file"`    //
	ServerName string `yaml:"server_name"` // in the core's certificate, if it is not the host of url
	Sign       Sign   `yaml:"sign"`        // who calls, beside or in place of a certificate

	Timeout     time.Duration `yaml:"timeout"`     // of one attempt
	Attempts    int           `yaml:"attempts"`    // of one call, all under the same reference
	Connections int           `yaml:"connections"` // at most so many of one node

	// NativeHolds: the core system knows holds. Otherwise the adapter keeps them in adapter.postgres.
	NativeHolds bool `yaml:"native_holds"`
	// What else the core system promises: rules 1 (for refusals) and 2 of the contract. One of them at least.
	RemembersRefusals bool `yaml:"remembers_refusals"`
	ReleaseIsFinal    bool `yaml:"release_is_final"`
	Premiums          bool `yaml:"premiums"` // it registers premiums
}

// Sign names a dialect with its caller and secret.
type Sign struct {
	Dialect    string `yaml:"dialect"`     // empty, tif, ca, key
	ID         string `yaml:"id"`          // who calls, as the core system knows it: tif, ca
	SecretFile string `yaml:"secret_file"` // readable by its owner only
}

func (r REST) validate(p *problems) {
	if err := rest.CheckURL(r.URL); err != nil {
		p.add("adapter.rest.url", "%v", err)
	}
	p.check((r.CertFile == "") == (r.KeyFile == ""), "adapter.rest.cert_file", "must be set together with key_file")
	u, err := url.Parse(r.URL)
	p.check(err != nil || u.Scheme != "https" || r.CertFile != "" || r.Sign.Dialect != "", "adapter.rest.cert_file",
		"is required unless sign.dialect is set, because the core system must authenticate the gateway")
	checkRange(p, "adapter.rest.timeout", r.Timeout, timeoutMin, timeoutMax)
	checkRange(p, "adapter.rest.attempts", r.Attempts, 1, 10)
	checkRange(p, "adapter.rest.connections", r.Connections, 1, connectionsMax)
	p.check(r.RemembersRefusals || r.ReleaseIsFinal, "adapter.rest.release_is_final",
		"must be true unless remembers_refusals is true, or else a delayed call could undo a settled result")
	r.Sign.validate(p)
}

func (s Sign) validate(p *problems) {
	p.check(slices.Contains([]string{"", SignTIF, SignCA, SignKey}, s.Dialect), "adapter.rest.sign.dialect",
		"must be tif, ca, key or empty")
	p.check((s.Dialect == "") == (s.SecretFile == ""), "adapter.rest.sign.secret_file",
		"must be set together with sign.dialect")
	p.check(s.ID != "" || s.Dialect != SignTIF && s.Dialect != SignCA, "adapter.rest.sign.id", "is missing")
}
