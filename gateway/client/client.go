package client

// This file sends requests to the nodes of a region until one answers. Every repeat has the id of the first, so that
// nothing happens twice.

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/internal/bilingual"
)

// Signer signs the message of a request with a platform's SM2 key (default user id), and names the key. sig is DER.
type Signer func(message []byte) (keyID string, sig []byte, err error)

// Options say whom a Client asks. Only Nodes is needed.
type Options struct {
	// Nodes are the base addresses of the nodes of one region: http://127.0.0.1:18001. No other address is ever called.
	Nodes []string
	// AllowPlaintext allows http:// addresses of other machines. Bills name people, so something else must then
	// encrypt the connection.
	AllowPlaintext bool
	// HTTP is used as it is, except that it follows no redirect; nil for one that keeps many connections open.
	HTTP *http.Client
	// Sign signs each request. LoadKey returns one for a key file. If it is nil, the requests are unsigned.
	Sign Signer
	// Hash returns the SM3 digest of its argument. If it is nil, the client uses its built-in SM3.
	Hash func(data []byte) [32]byte
	// Clock dates signed requests; nil for the system's.
	Clock func() time.Time
	// Attempt is how long one try may take, 0 for AttemptStandard. A call waits longer, if its context lets it.
	Attempt time.Duration
	// Patience is how long a call goes on whose context has no deadline, 0 for PatienceStandard.
	Patience time.Duration
	// Certificate names the files of the client certificate, which the client then keeps renewed. It may be nil. The
	// client uses a copy of the transport of HTTP, and verifies the nodes by Clock unless that has a tls.Config.Time.
	Certificate *CertificateFiles
	// Connections limits the requests in progress, of which three quarters can be new payments and quotes. The others
	// wait. The default is 256. Your own transport should keep as many idle connections.
	Connections int
	// SkipCaptureWait has no effect, because Settle never waits for the capture. It remains for released programs.
	SkipCaptureWait bool
}

// Standard times. One try of a payment takes up to 10 s for its holds, a confirm up to 30 s if told to wait.
const (
	AttemptStandard  = 35 * time.Second
	PatienceStandard = 60 * time.Second
)

// Bounds of the repeats, and of what is read.
const (
	attemptsMax  = 64
	backoffFirst = 20 * time.Millisecond
	backoffMax   = 2 * time.Second
	answerMax    = 16 << 20
	idlePerNode  = 512
	connectMax   = 5 * time.Second // a dead node leaves time for the others
)

// The kinds of failure beside *ProblemError.
var (
	// ErrOptions: there is no node to ask, or an address, a key or a certificate is not usable.
	ErrOptions = errors.New("client: invalid options")
	// ErrUnanswered: time ran out without an answer. Whether something happened is not known: repeat the same request
	// with the same id.
	ErrUnanswered = errors.New("client: no response")
	// ErrAnswer: the answer is not what a gateway answers.
	ErrAnswer = errors.New("client: not a valid gateway response")
	// ErrCutOff: only a part of a file has arrived, or could be written. Fetch it again, from its beginning.
	ErrCutOff = errors.New("client: the file is truncated")
)

// Client asks the nodes of one region. It repeats the same request, with the same id, after a lost answer, an unknown
// outcome and every answer that is retryable, and waits as long as Retry-After says. A response that is incomplete or
// belongs to another request counts as lost. It asks the leader directly if that is one of its nodes. Signed requests
// carry the time of the nodes' clocks; one that a node refuses as too old is signed again, once. Safe for concurrent
// use.
type Client struct {
	nodes    *nodeList
	pool     pool
	http     *http.Client
	sign     Signer
	hash     func([]byte) [32]byte
	clock    func() time.Time
	attempt  time.Duration
	patience time.Duration

	certified *certifiedTransport       // nil without Options.Certificate
	expires   atomic.Pointer[time.Time] // as the last response has warned

	mu   sync.Mutex
	skew time.Duration // of the nodes' clocks against this one's
}

// New makes a client; ErrOptions tells what is missing.
func New(o Options) (*Client, error) {
	c := &Client{
		sign: o.Sign, hash: o.Hash, clock: o.Clock, attempt: o.Attempt, patience: o.Patience,
		nodes: &nodeList{unreachable: map[string]time.Time{}}, http: withoutRedirects(o.HTTP),
	}
	for _, n := range o.Nodes {
		u, err := url.Parse(n)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, fmt.Errorf("%w: node %q", ErrOptions, n)
		}
		if !o.AllowPlaintext && IsExposed(n) {
			return nil, bilingual.Parenthesized.Errorf(
				"%w: node %q would get bills in plaintext; use https://, or set AllowPlaintext",
				"账单将以明文发往该节点，请改用 https://，或设置 AllowPlaintext", ErrOptions, n)
		}
		if address := u.Scheme + "://" + u.Host; !slices.Contains(c.nodes.addresses, address) {
			c.nodes.addresses = append(c.nodes.addresses, address)
		}
	}
	if len(o.Nodes) == 0 {
		return nil, fmt.Errorf("%w: no nodes", ErrOptions)
	}
	if c.hash == nil {
		c.hash = sumSM3
	}
	if c.clock == nil {
		c.clock = time.Now
	}
	if c.attempt <= 0 {
		c.attempt = AttemptStandard
	}
	if c.patience <= 0 {
		c.patience = PatienceStandard
	}
	if o.Connections <= 0 {
		o.Connections = connectionsStandard
	}
	c.pool = newPool(o.Connections)
	if o.Certificate != nil {
		if err := c.useCertificate(*o.Certificate); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrOptions, err)
		}
	}
	return c, nil
}

// withoutRedirects returns a copy of an HTTP client, or a new one, that follows no redirect.
func withoutRedirects(given *http.Client) *http.Client {
	web := http.Client{Transport: &http.Transport{
		DialContext: (&net.Dialer{Timeout: connectMax}).DialContext, TLSHandshakeTimeout: connectMax,
		MaxIdleConnsPerHost: idlePerNode, IdleConnTimeout: time.Minute,
	}}
	if given != nil {
		web = *given
	}
	web.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &web
}

// NewRequestID makes an id that nobody else has made: 26 characters.
func NewRequestID() string { return rand.Text() }

// Request is one call, for those that need more than the methods give.
type Request struct {
	Method string
	Path   string // with its query
	Body   any    // nil for none
}

// Answer is what came back with a 2xx.
type Answer struct {
	Status int
	Replay bool   // the request had been done before: Idempotent-Replay
	Leader string // as the answer named it
	Body   []byte // JSON, or the CSV of a daily bill
	Header http.Header
}

// Do sends a request until there is an answer, a problem that a retry cannot fix (*ProblemError), or no time left
// (ErrUnanswered, with the last failure). It returns early if Retry-After is beyond its deadline. A write has to carry
// its request id.
func (c *Client) Do(ctx context.Context, r Request) (Answer, error) {
	if !strings.HasPrefix(r.Path, "/") { // anything else would become a part of the host
		return Answer{}, fmt.Errorf("%w: the path must begin with a slash", ErrOptions)
	}
	var body []byte
	if r.Body != nil {
		var err error
		if body, err = json.Marshal(r.Body); err != nil {
			return Answer{}, fmt.Errorf("client: %w", err)
		}
	}
	c.renewIfDue(ctx, r.Path)
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.patience)
		defer cancel()
	}
	return c.sendUntilAnswered(ctx, r, body)
}

func (c *Client) sendUntilAnswered(ctx context.Context, r Request, body []byte) (Answer, error) {
	var last error
	renewed, inDoubt, redirects := false, false, 0
	for n := range attemptsMax {
		answer, err := c.sendInTurn(ctx, r, body)
		if err == nil {
			return answer, nil
		}
		if errors.Is(err, errPoolFull) {
			return Answer{}, errors.Join(ErrUnanswered, err)
		}
		if !renewed && c.sign != nil && isStale(err) {
			renewed = true // signed before the new leader's term, or by a clock that is wrong
			continue
		}
		if isFinal(err) {
			return Answer{}, keepDoubt(err, inDoubt)
		}
		inDoubt = inDoubt || mayHaveEffect(err)
		if last != nil && ctx.Err() != nil {
			err = errors.Join(last, err) // time ran out during a try: the answer before it says more
		}
		if last = err; errors.Is(err, errRedirect) {
			redirects++
		}
		if redirects == len(c.nodes.addresses) || !waitBeforeRepeat(ctx, n, retryAfter(answer.Header, c.clock())) {
			break
		}
	}
	return Answer{}, errors.Join(ErrUnanswered, last)
}

// isFinal tells whether a repeat would be answered in the same way.
func isFinal(err error) bool {
	if p, ok := errors.AsType[*ProblemError](err); ok {
		return !p.Problem.Retryable && p.Problem.Outcome != OutcomeUnknown
	}
	return errors.Is(err, errSign) || errors.Is(err, errBillSize)
}

// isStale tells whether a request has only to be signed anew: it was not carried out.
func isStale(err error) bool {
	p, ok := errors.AsType[*ProblemError](err)
	return ok && p.Problem.Code == codeStale
}

const codeStale = "stale_request"

var (
	// errSign: the signer failed; nothing was sent.
	errSign = errors.New("client: cannot sign the request")
	// errRedirect: a gateway never redirects, so a node's address is wrong.
	errRedirect = bilingual.Parenthesized.Errorf("%w: redirects are not followed; check the addresses of the nodes",
		"不跟随重定向，请检查节点地址", ErrAnswer)
	errBillSize = bilingual.Parenthesized.Errorf("%w: the bill is larger than 1 GiB; fetch it by institution",
		"对账单超过 1 GiB，请按机构分别获取", ErrAnswer)
)

// sendOnce sends the request once. With an error, the Answer has at most the headers of a refusal.
func (c *Client) sendOnce(ctx context.Context, r Request, body []byte) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.attempt)
	defer cancel()
	node := c.nodes.pick()
	req, err := http.NewRequestWithContext(ctx, r.Method, node+r.Path, bytes.NewReader(body))
	if err != nil {
		return Answer{}, fmt.Errorf("client: %w", err)
	}
	req.Header.Set(headerCall, rand.Text())
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if err = c.signRequest(req, body); err != nil {
		return Answer{}, err
	}
	a, err := c.exchange(req, body)
	if err != nil {
		if errors.Is(err, errForeign) || errors.Is(err, errNoEcho) {
			c.http.CloseIdleConnections() // the right response may still arrive on this connection
		}
		if !errors.Is(ctx.Err(), context.Canceled) {
			c.nodes.avoid(node)
		}
		return Answer{}, err
	}
	if c.nodes.follow(node, a.Leader); isSuccess(a.Status) {
		return a, nil
	}
	err = c.readProblem(node, a.Status, a.Body)
	if isStale(err) {
		c.adjustClock(node, a.Header.Get("Date"))
	}
	return Answer{Header: a.Header}, err
}

func isSuccess(status int) bool { return status/100 == 2 }

// exchange returns the complete response to a request, whatever its status.
func (c *Client) exchange(req *http.Request, body []byte) (Answer, error) {
	resp, err := c.http.Do(req)
	if err != nil {
		return Answer{}, fmt.Errorf("client: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	if isEchoed, failed := checkEcho(req, resp); !isEchoed {
		// Only the status and Retry-After of a proxy's error count. Without its body, the outcome is unknown.
		return Answer{Status: resp.StatusCode, Header: resp.Header}, failed
	}
	c.noteExpiry(resp.Header)
	a := Answer{
		Status: resp.StatusCode, Replay: resp.Header.Get("Idempotent-Replay") == "true",
		Leader: resp.Header.Get("Gongji-Leader"), Header: resp.Header,
	}
	if day, isBill := strings.CutPrefix(req.URL.Path, billsPath); isBill && isSuccess(a.Status) {
		if a.Body, err = readBody(resp, billMax); err != nil {
			return a, errors.Join(ErrCutOff, err)
		}
		if len(a.Body) > billMax {
			return a, errBillSize
		}
		return a, checkBill(day, a.Body)
	}
	if a.Body, err = readBody(resp, answerMax); err != nil || len(a.Body) > answerMax {
		return a, errors.Join(ErrAnswer, err)
	}
	if isSuccess(a.Status) && strings.HasPrefix(req.URL.Path, "/v1/") {
		err = checkDocument(req, body, a.Body)
	}
	return a, err
}

// readBody reads at most limit bytes and one more. A proxy may compress a response without being asked to.
func readBody(resp *http.Response, limit int64) ([]byte, error) {
	var from io.Reader = resp.Body
	if resp.Header.Get("Content-Encoding") == "gzip" {
		var err error
		if from, err = gzip.NewReader(from); err != nil {
			return nil, err
		}
	}
	return io.ReadAll(io.LimitReader(from, limit+1))
}

// readProblem reads a problem document.
func (c *Client) readProblem(node string, status int, data []byte) error {
	var p Problem
	if status/100 == 3 {
		c.nodes.leave(node)
		return errRedirect
	}
	// A proxy's own JSON error may have a code too, but only a gateway knows the outcome.
	if err := json.Unmarshal(data, &p); err != nil || p.Code == "" ||
		!slices.Contains([]string{OutcomeNone, OutcomeDone, OutcomeUnknown}, p.Outcome) {
		c.nodes.leave(node)
		return fmt.Errorf("%w: status %d", ErrAnswer, status)
	}
	if p.Status == 0 {
		p.Status = status
	}
	if status >= http.StatusInternalServerError {
		c.nodes.leave(node) // another node may be able to answer
	}
	return &ProblemError{Problem: p}
}

// askFor is Do with the answer read into a value.
func askFor[T any](ctx context.Context, c *Client, r Request) (T, error) {
	var v T
	a, err := c.Do(ctx, r)
	if err != nil {
		return v, err
	}
	if err := json.Unmarshal(a.Body, &v); err != nil {
		return *new(T), errors.Join(ErrAnswer, err)
	}
	if lacksList(v) && string(bytes.TrimSpace(a.Body)) != "{}" { // a document of another kind is not an empty list
		return *new(T), errForeign
	}
	return v, nil
}

func get[T any](ctx context.Context, c *Client, path string) (T, error) {
	return askFor[T](ctx, c, Request{Method: http.MethodGet, Path: path})
}

func post[T any](ctx context.Context, c *Client, path string, body any) (T, error) {
	return askFor[T](ctx, c, Request{Method: http.MethodPost, Path: path, Body: body})
}
