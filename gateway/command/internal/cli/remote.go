package cli

// This file calls the operators' API of a running region.

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/internal/support/webproxy"
	"gongji/internal/bilingual"
)

const (
	// AdminTimeout limits one call to the admin API.
	AdminTimeout = time.Minute
	// AnswerMax limits a response, in bytes. The longest are lists of a large region.
	AnswerMax = 64 << 20
)

// ClearingPath is the admin API's path of the monthly clearing.
const ClearingPath = "/admin/v1/clearing"

// CoreRepairPath is the call that compares the core system with the log, which can take long.
const CoreRepairPath = "/admin/v1/core/repair"

// clearingTimeout bounds gateway clearing run. A round of 400 regions takes minutes, because its organizer limits the
// rate at which it sends.
const clearingTimeout = 15 * time.Minute

// Remote names a node by the address of its admin API, and says how to connect to it. Program.fillConnection fills in
// what the command line leaves out.
type Remote struct { //nolint:recvcheck // calls take a copy, and only fillConnection changes it
	Admin   string `group:"connection" placeholder:"URL" help:"Admin API of a node (GONGJI_ADMIN)."`
	CA      string `group:"connection" placeholder:"FILE" help:"CA certificates for the admin API, PEM (GONGJI_CA)."`
	TLSCert string `group:"connection" placeholder:"FILE" help:"Client certificate, PEM (GONGJI_TLS_CERT)."`
	TLSKey  string `group:"connection" placeholder:"FILE" help:"Key of the client certificate, PEM (GONGJI_TLS_KEY)."`
	Session string `group:"connection" placeholder:"FILE" help:"Session file, if not the default one (GONGJI_SESSION)."`
	Profile string `group:"connection" placeholder:"NAME" help:"Profile that has these settings (GONGJI_PROFILE)."`

	AllowPlaintext bool `group:"connection" help:"Allow an http:// address of another machine."`

	route        *route           // nil unless the command line has filled in the fields
	isMatched    bool             // --admin alone has selected the profile
	hasOthers    bool             // another node could respond instead
	reason       string           // goes with every call
	skipped      []string         // see Program.Skipped
	local        *http.Client     // set for the node of this machine
	profileLogin *automaticLogin  // set if the profile has the factors
	now          func() time.Time // judges the node's certificate; nil: the system's clock
}

// WithReason returns the node for calls that say why they are made.
func (r Remote) WithReason(reason string) Remote {
	r.reason = reason
	return r
}

// WithClock returns the node with the clock that judges its certificate.
func (r Remote) WithClock(now func() time.Time) Remote {
	r.now = now
	return r
}

// WithLocalClient returns the node of this machine, which is called through the given client.
func (r Remote) WithLocalClient(local *http.Client) Remote {
	r.local = local
	return r
}

// FetchAnswer makes a call and reads its JSON answer. body is sent as JSON; nil: none. A refusal is printed and is
// ErrRefused.
func FetchAnswer[T any](ctx context.Context, p *Program, r Remote, method, path string, body any) (T, error) {
	return decodeAnswer[T](r.DoJSON(ctx, p, method, path, body))
}

// GetAnswer is FetchAnswer with the method GET.
func GetAnswer[T any](ctx context.Context, p *Program, r Remote, path string) (T, error) {
	return FetchAnswer[T](ctx, p, r, http.MethodGet, path, nil)
}

func decodeAnswer[T any](data []byte, err error) (T, error) {
	var out T
	if err != nil {
		return out, err
	}
	if err = json.Unmarshal(data, &out); err != nil {
		err = Errorf("failed to read the node's response: %w", err)
	}
	return out, err
}

// DoJSON is SendCall with a body that is sent as JSON, unless it is nil.
func (r Remote) DoJSON(ctx context.Context, p *Program, method, path string, body any) ([]byte, error) {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	return r.SendCall(ctx, p, Call{method, path, "application/json", data})
}

// RetryFor is how long a long command waits for a region without a leader.
const RetryFor = 2 * time.Minute

// RetryPost posts JSON that may be repeated. It repeats it while the region has no leader or the answer was lost, and
// returns the body of the answer. If an act now waits for a second person, it prints that and returns ErrWaits.
func (r Remote) RetryPost(ctx context.Context, p *Program, path string, document any) ([]byte, error) {
	data, err := json.Marshal(document)
	if err != nil {
		return nil, err
	}
	r.skipped = p.Skipped
	wait := backoff.NewExponentialBackOff(backoff.WithMaxElapsedTime(RetryFor))
	return backoff.RetryNotifyWithData(func() ([]byte, error) {
		a, err := r.ExchangeCall(ctx, Call{http.MethodPost, path, "application/json", data})
		switch {
		case errors.Is(err, ErrUsage):
			return nil, backoff.Permanent(err)
		case err != nil:
			return nil, err
		case a.Code == http.StatusOK, a.Code == http.StatusNoContent:
			return a.Body, nil
		case a.Code == http.StatusAccepted:
			return a.Body, backoff.Permanent(p.printPendingAct(a.Body))
		case a.Code == http.StatusServiceUnavailable, a.Code == http.StatusGatewayTimeout:
			return nil, RefusedErrorf("the region is unavailable (%s): check it with gateway status, and retry", a.Status)
		}
		return nil, backoff.Permanent(p.PrintRefusal(a.Status, a.Body))
	}, backoff.WithContext(wait, ctx), func(why error, _ time.Duration) { r.ReportRetry(why) })
}

// Call is one request to the operators' listener.
type Call struct {
	Method, Path string
	Kind         string // media type of the body
	Body         []byte // nil: none
}

// SendCall makes a call and returns the body of the answer. If an act now waits for a second person, it prints that
// and returns ErrWaits.
func (r Remote) SendCall(ctx context.Context, p *Program, c Call) ([]byte, error) {
	r.skipped = p.Skipped
	a, err := r.ExchangeCall(ctx, c)
	if err != nil {
		return nil, err
	}
	switch a.Code {
	case http.StatusOK, http.StatusNoContent:
		return a.Body, nil
	case http.StatusAccepted:
		return a.Body, p.printPendingAct(a.Body)
	}
	return nil, p.PrintRefusal(a.Status, a.Body)
}

// Answer is any answer of the listener, also a refusal.
type Answer struct {
	Code   int
	Status string
	Body   []byte
}

// ExchangeCall makes a call and reads the whole answer. After an error it is unknown whether the call had an effect.
func (r Remote) ExchangeCall(ctx context.Context, c Call) (Answer, error) {
	limit := AdminTimeout + leaderWait
	switch c.Path {
	case ClearingPath + "/run":
		limit = clearingTimeout
	case CoreRepairPath:
		limit += reconcile.CoreRunMax
	}
	if r.logsInAutomatically() {
		limit += AdminTimeout + signerTimeout // for typing the passphrases and the PIN
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return readResponse(r.StartCall(ctx, c)) //nolint:bodyclose // ReadBody closes it
}

func readResponse(response *http.Response, err error) (Answer, error) {
	if err != nil {
		return Answer{}, err
	}
	data, err := ReadBody(response, AnswerMax)
	if err != nil {
		return Answer{}, err
	}
	return Answer{response.StatusCode, response.Status, data}, nil
}

// ReadBody reads and closes the body of a response. It fails if that has more than limit bytes.
func ReadBody(response *http.Response, limit int64) ([]byte, error) {
	data, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, limit))
	if errors.As(err, new(*http.MaxBytesError)) {
		err = bilingual.Errorf("it has more than %d MiB, so ask for less at a time", "响应超过 %d MiB，请缩小查询范围", limit>>20)
	}
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return nil, Errorf("failed to read the node's response: %w", err)
	}
	return data, nil
}

// StartCall makes a call and returns the response, whose body the caller reads and closes. If the node asks for a
// session, it logs in with the profile's factors and repeats the call, which has had no effect.
func (r Remote) StartCall(ctx context.Context, c Call) (*http.Response, error) {
	try := func(at Remote) attempt { return at.tryCall(ctx, c) }
	response, err := r.tryNodes(ctx, try)
	if err != nil || response.StatusCode != http.StatusUnauthorized || !r.logsInAutomatically() {
		return response, err
	}
	if err = errors.Join(response.Body.Close(), r.profileLogin.run(ctx, r)); err != nil {
		return nil, err
	}
	return r.tryNodes(ctx, try)
}

func (r Remote) sendRequest(ctx context.Context, c Call, token string) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, c.Method, strings.TrimSuffix(r.Admin, "/")+c.Path, bytes.NewReader(c.Body))
	if err != nil {
		return nil, UsageErrorf("%w", r.adviseScheme(err))
	}
	if c.Body != nil {
		q.Header.Set("Content-Type", c.Kind)
	}
	if r.reason != "" {
		q.Header.Set(admin.ReasonHeader, url.PathEscape(r.reason))
	}
	if len(r.skipped) > 0 {
		q.Header.Set(admin.SkippedHeader, base64.StdEncoding.EncodeToString([]byte(strings.Join(r.skipped, "\n"))))
	}
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if r.local != nil {
		return r.local.Do(q)
	}
	if err = RefusePlaintext(r.AllowPlaintext, r.Admin); err != nil {
		return nil, err
	}
	listener, err := r.HTTPClient()
	if err != nil {
		return nil, err
	}
	response, err := listener.Do(q)
	if err == nil && webproxy.IsRejection(response) {
		err = webproxy.Explain(q, errors.Join(errors.New(response.Status), response.Body.Close()))
	}
	if proxied, is := errors.AsType[*webproxy.Error](err); is {
		return nil, Errorf("cannot reach the node %s through the proxy %s: %w\nCheck the node and the proxy. To connect "+
			"directly, add %s to no_proxy.", r.Admin, proxied.Proxy, proxied.Cause, proxied.Host)
	}
	if _, isUnknown := errors.AsType[x509.UnknownAuthorityError](err); isUnknown && r.CA == "" {
		return nil, bilingual.Errorf("cannot reach the node: %w\nGet the region's ca.crt from a security officer. "+
			"Put it next to your profile's key folder, or specify it with --ca.",
			"无法连接节点：%w\n请向安全管理员索取统筹区的 ca.crt，放在连接配置的密钥目录旁边，或用 --ca 指定。", err)
	}
	if err != nil {
		return nil,
			r.adviseScheme(Errorf("cannot reach the node: %w\nCheck that the node is running, and check --admin and --ca. "+
				"/ 请确认节点正在运行，并核对 --admin 和 --ca。", err))
	}
	return response, nil
}

// HTTPClient returns the HTTP client for the listener: TLS 1.3 at least, with a client certificate if one is named.
func (r Remote) HTTPClient() (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS13, Time: r.now}
	if r.CA != "" {
		var err error
		if config.RootCAs, err = textfile.ReadCertPool(r.CA); err != nil {
			return nil, UsageErrorf("--ca: %w", err)
		}
	}
	if (r.TLSCert == "") != (r.TLSKey == "") {
		return nil, UsageErrorf("--tls-cert and --tls-key must be used together")
	}
	if r.TLSCert != "" {
		pair, err := textfile.ReadKeyPair(r.TLSCert, r.TLSKey)
		if err != nil {
			return nil, UsageErrorf("--tls-cert: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	transport := webproxy.Transport{TLS: config}
	if r.hasOthers {
		transport.ConnectTimeout = connectTimeout
	}
	return &http.Client{Transport: transport}, nil
}

// ErrRejected follows the reasons that a node gave.
var ErrRejected = RefuseWith("the node did not accept the request: see the reason above", "节点未接受请求：原因见上")

// PrintRefusal prints why the node refused, and returns ErrRefused.
func (p *Program) PrintRefusal(status string, data []byte) error {
	if c := p.PrintProblem(data); c != "" {
		if hint := chooseHint(p.Command, c); hint != "" {
			_, _ = fmt.Fprintln(p.Stderr, p.Err.Text(hint))
		}
		return ErrRejected
	}
	if bytes.HasPrefix(data, []byte("404 page not found")) {
		return RefusedErrorf("%s: the node does not have this endpoint: set --admin to the listen.admin address of a "+
			"node of this version / 没有此接口，请指定同版本节点的 listen.admin", status)
	}
	if bytes.HasPrefix(data, []byte("Client sent an HTTP request to an HTTPS server")) {
		return WithStatus(ErrRefused, p.DemandHTTPS())
	}
	var refused admin.Problems
	if json.Unmarshal(data, &refused) != nil || len(refused.Problems) == 0 {
		return RefusedErrorf("the node rejected the request: %s: %q", status, strings.TrimSpace(string(data)))
	}
	for _, x := range refused.Problems {
		if x.Line != 0 || x.Field != "" {
			p.Warn("%d: %q: ", x.Line, x.Field)
		}
		p.Warn("%s\n", p.Err.SayReported(x.Reason, x.ReasonZH))
	}
	return ErrRejected
}

// PrintProblem prints a problem document in both languages, and returns its code. The code is empty if data is not a
// problem document.
func (p *Program) PrintProblem(data []byte) code.Code {
	var x client.Problem
	if json.Unmarshal(data, &x) != nil || x.Code == "" {
		return ""
	}
	p.Warn("%s: %s\n", x.Code, p.Err.SayReported(x.Detail, x.DetailZH))
	return code.Code(x.Code)
}
