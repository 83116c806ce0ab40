// Package platformcheck tests a platform's key and its connection to a region. It reports each problem with a suggested
// fix, in Chinese and English. It changes no business data, and its findings never contain private key material.
package platformcheck

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"net"
	"net/http"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/support/finding"
)

// Finding is what a step has found.
type Finding = finding.Finding

// Options say what is checked. With neither URL nor RequestFile it is the key alone.
type Options struct {
	KeyFile, KeyID string
	URL            string
	RequestFile    string // an HTTP request that the platform has signed; it is never sent

	CAFile, TLSCertFile, TLSKeyFile string

	Suite  crypto.Suite
	Clock  func() time.Time
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error) // nil: the system's
	Report func(Finding)
}

// checker is one run.
type checker struct {
	Options

	failed   bool
	public   crypto.Public
	private  crypto.Private // nil if the file has a public key
	hasPoint bool           // the file has the public key beside the private one

	http            *http.Client
	base            string
	leaf            *x509.Certificate // nil without a client certificate
	skew            time.Duration     // what the node's clock is ahead by
	certificateWish chan struct{}     // has one when the server has asked for a client certificate
}

// Run reports each step as it ends, leaves out those that need a failed one, and returns whether none has failed.
func Run(ctx context.Context, o Options) bool {
	c := &checker{Options: o}
	isRead := c.report("key", c.checkKey())
	if c.private != nil {
		c.report("key", c.checkForm())
	}
	if isRead && o.RequestFile != "" {
		for _, f := range c.checkRequest() {
			c.report("request", f)
		}
	}
	if o.URL != "" {
		c.checkRegion(ctx)
	}
	return !c.failed
}

// report returns whether the steps that need this one can go on.
func (c *checker) report(step string, f Finding) bool {
	f.Step = step
	c.Report(f)
	c.failed = c.failed || f.Verdict == finding.Failed
	return f.Verdict != finding.Failed
}

func (c *checker) publicText() string { return base64.StdEncoding.EncodeToString(c.public) }
