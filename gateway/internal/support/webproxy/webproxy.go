// Package webproxy connects commands to nodes, through the proxy that https_proxy, http_proxy and no_proxy select.
package webproxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"gongji/internal/bilingual"
)

// Error is the failure of a request that was sent to a proxy.
type Error struct {
	Proxy string // host and port, without the proxy's password
	Host  string // of the node
	Cause error
}

// Error names the cause, the proxy and the fix.
func (e *Error) Error() string { return e.explain().Error() }

// Describe returns the error in each language.
func (e *Error) Describe() bilingual.Text { return bilingual.Describe(e.explain()) }

func (e *Error) explain() error {
	advice := bilingual.Errorf("the request used the proxy %s: to connect directly, add %s to no_proxy",
		"该请求使用了代理 %s：如需直接连接，请将 %s 加入 no_proxy", e.Proxy, e.Host)
	return fmt.Errorf("%w (%w)", e.Cause, advice)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// connectLimit is the default time for a connection, and again for its handshake.
const connectLimit = 15 * time.Second

// NewDirect returns a transport without a proxy. Its connections and handshakes have their own time limit, because
// net/http lets them outlive their request. secure may be nil.
func NewDirect(secure *tls.Config) *http.Transport { return newTransport(secure, connectLimit) }

func newTransport(secure *tls.Config, limit time.Duration) *http.Transport {
	return &http.Transport{
		TLSClientConfig: secure, DialContext: (&net.Dialer{Timeout: limit}).DialContext, TLSHandshakeTimeout: limit,
	}
}

// Transport opens a new connection for each request, so net/http never sends a request twice.
type Transport struct {
	TLS *tls.Config
	// ConnectTimeout limits the connection and the handshake separately. The default is 15 seconds.
	ConnectTimeout time.Duration
}

// RoundTrip implements http.RoundTripper. If the request used a proxy, its error is an *Error.
func (t Transport) RoundTrip(q *http.Request) (*http.Response, error) {
	web := newTransport(t.TLS, cmp.Or(t.ConnectTimeout, connectLimit))
	web.Proxy, web.DisableKeepAlives = http.ProxyFromEnvironment, true
	response, err := web.RoundTrip(q)
	return response, Explain(q, err)
}

// Explain wraps err in an *Error if the request used a proxy. It returns nil for nil.
func Explain(q *http.Request, err error) error {
	if proxy, _ := http.ProxyFromEnvironment(q); err != nil && proxy != nil {
		return &Error{Proxy: proxy.Host, Host: q.URL.Hostname(), Cause: err}
	}
	return err
}

// IsRejection reports whether a response is a proxy's error page. Without TLS, that arrives like a node's response.
func IsRejection(r *http.Response) bool {
	proxy, _ := http.ProxyFromEnvironment(r.Request)
	return proxy != nil && r.TLS == nil && r.StatusCode >= http.StatusBadRequest && r.StatusCode != http.StatusNotFound &&
		!strings.Contains(r.Header.Get("Content-Type"), "json")
}
