// Package platformcheck tries a platform's key and its way to a region, and says what is wrong and how to mend it, in
// Chinese and English. It changes nothing of the region's business, and no finding has anything of a private key.
package platformcheck

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
	"unicode"

	"gongji/crypto"
)

// Verdict is how a step has ended.
type Verdict string

// The verdicts.
const (
	Good    Verdict = "ok"
	Warning Verdict = "warn" // requests work all the same
	Failed  Verdict = "FAIL"
)

// Finding is what a step has found.
type Finding struct {
	Step           string
	Verdict        Verdict
	ZH, EN         string
	Seen           string // the same in both languages; may come from the server
	CureZH, CureEN string
}

func judge(v Verdict, zh, en string) Finding { return Finding{Verdict: v, ZH: zh, EN: en} }

func (f Finding) show(what any) Finding {
	f.Seen = fmt.Sprint(what)
	return f
}

func (f Finding) cure(zh, en string) Finding {
	f.CureZH, f.CureEN = zh, en
	return f
}

// String is one line, and two more for a cure. It has nothing that could steer a terminal.
func (f Finding) String() string {
	line := fmt.Sprintf("%-4s  %-9s  %s / %s", f.Verdict, f.Step, f.ZH, f.EN)
	if f.Seen != "" {
		line += ": " + strings.Join(strings.FieldsFunc(f.Seen, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	}
	if f.CureEN != "" {
		line += "\n      → " + f.CureZH + "\n      → " + f.CureEN
	}
	return line
}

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

	failed  bool
	public  crypto.Public
	private crypto.Private // nil if the file has a public key

	http            *http.Client
	base            string
	skew            time.Duration // what the node's clock is ahead by
	certificateWish chan struct{} // has one when the server has asked for a client certificate
}

// Run reports each step as it ends, leaves out those that need a failed one, and returns whether none has failed.
func Run(ctx context.Context, o Options) bool {
	c := &checker{Options: o}
	if c.report("key", c.checkKey()) && o.RequestFile != "" {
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
	c.failed = c.failed || f.Verdict == Failed
	return f.Verdict != Failed
}

func (c *checker) publicText() string { return base64.StdEncoding.EncodeToString(c.public) }
