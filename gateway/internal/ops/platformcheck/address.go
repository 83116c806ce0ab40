package platformcheck

// This file finds out whether a gateway's API answers at an address, and what is there instead.

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/internal/support/webproxy"
)

const (
	answerWait = 25 * time.Second // above the gateway's own limit for the calls that are made
	answerMax  = 1 << 20          // far above all answers that are asked for
)

// answer is what a request has come to.
type answer struct {
	err        error
	status     int
	header     http.Header
	body       []byte
	problem    client.Problem // zero unless a gateway has refused
	sent, came time.Time
}

func (a answer) describe() string {
	if a.err != nil {
		return a.err.Error()
	}
	return strings.TrimSpace(fmt.Sprintln("HTTP", a.status, a.problem.Code, a.problem.DetailZH, a.problem.Detail))
}

// send makes one request: a GET, or with a body a POST. gateway/client would hide what is looked for, since it repeats,
// goes to the leader and corrects its clock.
func (c *checker) send(ctx context.Context, path, body string, signed bool) answer {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, strings.NewReader(body))
	if err == nil && signed {
		err = c.sign(r, []byte(body))
	}
	if err != nil {
		return answer{err: err}
	}
	r.Header.Set("Content-Type", "application/json")
	sent := c.Clock()
	got, err := c.http.Do(r)
	if err != nil {
		return answer{err: err}
	}
	a := answer{status: got.StatusCode, header: got.Header, sent: sent, came: c.Clock()}
	a.body, err = io.ReadAll(http.MaxBytesReader(nil, got.Body, answerMax))
	if err = errors.Join(err, got.Body.Close()); err != nil {
		return answer{err: err}
	}
	if json.Unmarshal(a.body, &a.problem) != nil || !strings.HasPrefix(a.problem.Type, "urn:gongji:") {
		a.problem = client.Problem{}
	}
	return a
}

func (c *checker) sign(r *http.Request, body []byte) error {
	r.Header.Set("Gongji-Key", c.KeyID)
	r.Header.Set("Gongji-Time", client.FormatTime(c.Clock().Add(c.skew)))
	r.Header.Set("Gongji-Nonce", rand.Text())
	der, err := c.private.Sign(c.signingOf(r, body).text())
	r.Header.Set("Gongji-Signature", base64.StdEncoding.EncodeToString(der))
	return err
}

func (c *checker) makeClient() error {
	var own tls.Certificate
	var err error
	c.certificateWish = make(chan struct{}, 1)
	secured := &tls.Config{MinVersion: tls.VersionTLS12}
	secured.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		select {
		case c.certificateWish <- struct{}{}:
		default:
		}
		return &own, nil
	}
	if c.CAFile != "" {
		secured.RootCAs, err = textfile.ReadCertPool(c.CAFile)
	}
	if err == nil && c.TLSCertFile != "" {
		own, err = textfile.ReadKeyPair(c.TLSCertFile, c.TLSKeyFile)
		c.leaf = own.Leaf
	}
	direct := webproxy.NewDirect(secured)
	direct.DisableKeepAlives = true
	if c.Dial != nil {
		direct.DialContext = c.Dial
	}
	c.http = &http.Client{
		Transport: direct,
		Timeout:   answerWait, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return err
}

// checkAddress also returns the answer to an unsigned request, which has the node's time.
func (c *checker) checkAddress(ctx context.Context) (Finding, answer) {
	u, err := url.Parse(strings.TrimSpace(c.URL))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
		u.RequestURI() != "/" {
		return finding.Fail("--url is not a valid node address", "--url 格式不正确").Fix(
			"Use https://HOST:PORT without a path (http:// on a testnet).", "应写作 https://主机:端口（测试网用 http://），不带路径。",
		), answer{}
	}
	c.base = u.Scheme + "://" + u.Host
	if err = c.makeClient(); err != nil {
		return finding.Fail("the TLS files cannot be used", "TLS 文件不可用").Show(err).Fix(
			"--ca, --tls-cert and --tls-key must be unencrypted PEM files, and the certificate must match the key. SM2 "+
				"certificates are for TLCP only.",
			"--ca、--tls-cert、--tls-key 应为未加密的 PEM，证书与私钥须配对；SM2 证书仅用于 TLCP。",
		), answer{}
	}
	a := c.send(ctx, "/v1/rules", "", false)
	if a.err != nil {
		return c.explainFailure(a.err).Show(a.err), a
	}
	return c.explainAnswer(ctx, a), a
}

func (c *checker) explainAnswer(ctx context.Context, a answer) Finding {
	const askZH, ask = "请向统筹区核对平台接口的地址和端口（listen.api）。",
		"Ask the regional agency for the host and port of the platform API (listen.api)."
	var rules client.Rules
	switch turnedAway := a.status == http.StatusNotFound || a.status == http.StatusForbidden; {
	case a.problem.Code != "" && !turnedAway, json.Unmarshal(a.body, &rules) == nil && rules.AnnualShare != "":
		return finding.Pass("the gateway responds", "网关已响应").Show(c.base)
	case a.status == http.StatusBadRequest && strings.Contains(string(a.body), "HTTPS"):
		return finding.Fail("the port uses HTTPS", "该端口使用 HTTPS").Fix("Use https:// instead.", "请改用 https://。")
	case turnedAway && c.readiness(ctx).Reasons != nil:
		return finding.Fail("this is the port of the admin API", "这是运维端口").Fix(ask, askZH)
	case a.header.Get("Location") != "":
		return finding.Fail("the request was redirected, but a gateway never redirects", "被重定向，而网关从不重定向").
			Show(a.header.Get("Location")).Fix(ask, askZH)
	}
	return finding.Fail("the server is not a gateway", "响应的不是网关").Show(a.describe()).Fix(ask, askZH)
}

func isA[E error](err error) bool { return errors.As(err, new(E)) }

func (c *checker) explainFailure(err error) Finding {
	op, _ := errors.AsType[*net.OpError](err)
	// In TLS 1.3 the server's alert comes after the client's handshake, and may be lost with the connection.
	wanted := len(c.certificateWish) > 0
	switch {
	case isA[*net.DNSError](err):
		return finding.Fail("the host name cannot be resolved", "无法解析主机名").
			Fix("Check the spelling, and check that you use the DNS server of the region's network.",
				"请检查拼写，以及是否使用医保专网的 DNS。")
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return finding.Fail("the request timed out", "未及时响应").
			Fix("Check firewalls and routes, and check that the region allows your IP address.", "请检查防火墙、专线和对方的 IP 白名单。")
	case op != nil && op.Op == "dial":
		return finding.Fail("the connection was refused, or the host is unreachable", "连接被拒绝或不可达").
			Fix("Check the host and port, and check that the node is running.", "请核对主机和端口，并确认节点已启动。")
	case errors.Is(err, http.ErrSchemeMismatch):
		return finding.Fail("the port uses plain HTTP", "该端口使用明文 HTTP").
			Fix("On a testnet, use http:// instead. Otherwise, check the port.", "测试网请改用 http://，否则请核对端口。")
	case isA[x509.HostnameError](err):
		return finding.Fail("the server's certificate is for a different host name", "服务器证书属于其他主机名").
			Fix("Use the host name from the certificate in --url.", "请在 --url 中使用证书上的名称。")
	case isA[x509.CertificateInvalidError](err):
		return finding.Fail("the server's certificate is invalid or has expired", "服务器证书无效或已过期").
			Fix("Check the date on your machine. If it is correct, notify the regional agency.", "请核对本机日期；如无误，请告知统筹区。")
	case isA[*tls.CertificateVerificationError](err):
		return finding.Fail("the server's certificate is not trusted", "服务器证书不受信任").
			Fix("Get the CA certificate from the regional agency, and specify it with --ca.", "请向统筹区索取 CA 证书，并用 --ca 指定。")
	case wanted && c.TLSCertFile == "":
		return finding.Fail("the server requires a client certificate", "服务器要求客户端证书").
			Fix("Specify your certificate with --tls-cert and --tls-key.", "请用 --tls-cert 和 --tls-key 指定。")
	case wanted && c.Clock().After(c.leaf.NotAfter):
		return finding.Fail("the client certificate has expired", "客户端证书已过期").
			Fix("Ask the regional agency for a new certificate.", "请向经办机构申请新证书。")
	case wanted:
		return finding.Fail("the client certificate was rejected", "客户端证书被拒绝").
			Fix("The certificate must be currently valid, and issued by a CA that the region trusts.",
				"证书须在有效期内，且由统筹区认可的 CA 签发。")
	}
	return finding.Fail("the port uses a different protocol", "该端口使用其他协议").Fix(
		"Check the port, and whether the URL needs http:// or https://. TLCP requires a proxy on your side "+
			"(docs/national.md).", "请核对端口及 http:// 或 https://；TLCP 须经本地代理（docs/national.md）。")
}
