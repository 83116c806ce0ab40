package setup

// This file has the calls of a node that joins, and of a person who approves.

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/support/webproxy"
	"gongji/internal/bilingual"
)

// pinTLS lets verify decide whether a server is the right one, because no CA is known yet.
func pinTLS(verify func(tls.ConnectionState) error) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, VerifyConnection: verify, InsecureSkipVerify: true, //nolint:gosec // see verify
	}
}

// call sends one request. A rejection is a *RefusalError, and any other error is worth a retry.
func call(ctx context.Context, url string, web http.RoundTripper, body, result any) error {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	method, text := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		text, _ = json.Marshal(body) //nolint:errchkjson // the types of this package cannot fail
	}
	q, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(text))
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set(testsHeader, "1")
	response, err := web.RoundTrip(q)
	if err != nil {
		return bilingual.Errorf("cannot reach %s: check this address, and that the gateway runs there",
			"无法访问 %s：请核对该地址，并确认网关已在该处启动: %w", q.URL.Host, err)
	}
	text, err = io.ReadAll(http.MaxBytesReader(nil, response.Body, FileMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	if response.StatusCode == http.StatusOK {
		return json.Unmarshal(text, result)
	}
	p := problem{
		Detail: "This region is not being set up. See gateway status.", DetailZH: "该统筹区不在设置过程中。请查看 gateway status。",
	}
	_ = json.Unmarshal(text, &p) // a running node has no plan, and responds in plain text
	if response.StatusCode >= http.StatusInternalServerError {
		return bilingual.JoinedError(tell(p.Detail, p.DetailZH).Join())
	}
	return &RefusalError{Text: tell(p.Detail, p.DetailZH)}
}

// Join claims the node's place or repeats that claim. It returns the release, or else what it waits for. done says that
// the node has stored its release.
func (s State) Join(
	ctx context.Context, suite crypto.Suite, now time.Time, done bool,
) (*Release, bilingual.Text, error) {
	a, err := s.callIssuer(ctx, webproxy.Transport{TLS: s.pinIssuer(now)}, done, addressReport{})
	if err != nil {
		return nil, a.Waiting, err
	}
	return s.openRelease(suite, a.JoinAnswer)
}

// Join is State.Join for the waiting node itself, which also tests the addresses. Nodes never use a proxy to reach
// each other.
func (t *AddressTest) Join(
	ctx context.Context, s State, suite crypto.Suite, now time.Time, done bool,
) (*Release, bilingual.Text, error) {
	direct := webproxy.NewDirect(s.pinIssuer(now))
	direct.DisableKeepAlives = true
	a, err := s.callIssuer(ctx, direct, done, t.report)
	if err != nil {
		t.report.List = ""
		return nil, a.Waiting, err
	}
	if t.run(ctx, s.Keys, a.Addresses); len(a.Addresses.Nodes) == 0 {
		t.Close()
	}
	return s.openRelease(suite, a.JoinAnswer)
}

func (s State) pinIssuer(now time.Time) *tls.Config {
	t, _ := ParseToken(s.Token)
	host, _, _ := net.SplitHostPort(t.Addr)
	return pinTLS(func(c tls.ConnectionState) error { return t.verifyServer(c, host, now) })
}

func (s State) callIssuer(
	ctx context.Context, web http.RoundTripper, done bool, report addressReport,
) (founderAnswer, error) {
	t, _ := ParseToken(s.Token)
	c := founderCall{JoinCall: JoinCall{Secret: t.Secret, Keys: s.Keys, Done: done}}
	if report.List != "" {
		c.Report = report
	}
	var a founderAnswer
	err := call(ctx, "https://"+t.Addr+JoinPath, web, c, &a)
	return a, err
}

func (s State) openRelease(suite crypto.Suite, a JoinAnswer) (*Release, bilingual.Text, error) {
	if len(a.Release.Sealed) == 0 {
		return nil, a.Waiting, nil
	}
	key, err := suite.Private(s.SealKey)
	if err != nil {
		return nil, a.Waiting, err
	}
	text, err := a.Release.Open(suite, key.Unwrap, releasePurpose)
	defer clear(text)
	var r Release
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	return &r, a.Waiting, err
}

// FetchPlan returns the plan of the server at an https URL, if that server has the key of the plan's first node. The
// caller must compare that node's fingerprint before it trusts the plan.
func FetchPlan(ctx context.Context, url string) (Progress, error) {
	var p Progress
	var presented []byte
	err := call(ctx, url+PlanPath, webproxy.Transport{TLS: pinTLS(func(c tls.ConnectionState) error {
		presented = c.PeerCertificates[0].RawSubjectPublicKeyInfo
		return nil
	})}, nil, &p)
	if err == nil && (len(p.Plan.Keys) == 0 || len(p.Plan.Keys) != len(p.Plan.Nodes) ||
		!bytes.Equal(presented, p.Plan.Keys[0].TLS)) {
		err = errImpostor
	}
	return p, err
}

var errImpostor = refuse(WrongFingerprint, "The server does not have the key of the plan's first node. Connect to "+
	"that node directly, without a proxy.", "该服务器没有方案中第一个节点的密钥。请直接连接该节点，不要经过代理。")

// SendApproval sends an approval to the plan's first node.
func SendApproval(ctx context.Context, url string, plan *Plan, a Approval) (Progress, error) {
	var p Progress
	err := call(ctx, url+PlanPath, webproxy.Transport{TLS: pinTLS(requireKey(plan.Keys[0].TLS))}, a, &p)
	return p, err
}
