package client

// This file sends requests to the nodes of a region until one answers. Every repeat has the id of the first, so that
// nothing happens twice.

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// Signer signs the message of a request with a platform's SM2 key (default user id), and names the key. sig is DER.
type Signer func(message []byte) (keyID string, sig []byte, err error)

// Options say whom a Client asks. Only Nodes is needed.
type Options struct {
	// Nodes are the base addresses of the nodes of one region: http://127.0.0.1:18001.
	Nodes []string
	// HTTP is used as it is; nil for one that keeps many connections open.
	HTTP *http.Client
	// Sign signs each request; nil sends unsigned ones. Hash is then the SM3 of its argument.
	Sign Signer
	Hash func(data []byte) [32]byte
	// Clock dates signed requests; nil for the system's.
	Clock func() time.Time
	// Attempt is how long one try may take, 0 for AttemptStandard. A call waits longer, if its context lets it.
	Attempt time.Duration
	// Patience is how long a call goes on whose context has no deadline, 0 for PatienceStandard.
	Patience time.Duration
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
)

// The kinds of failure beside *ProblemError.
var (
	// ErrOptions: there is no node to ask, or an address or the signer is not complete.
	ErrOptions = errors.New("client: bad options")
	// ErrUnanswered: time ran out without an answer. Whether something happened is not known: repeat the same request
	// with the same id.
	ErrUnanswered = errors.New("client: no answer")
	// ErrAnswer: the answer is not what a gateway answers.
	ErrAnswer = errors.New("client: not an answer of a gateway")
	// ErrCutOff: only a part of a file was written. Fetch it again, from its beginning.
	ErrCutOff = errors.New("client: the file is cut off")
)

// Client asks the nodes of one region. It repeats the same request, with the same id, after a lost answer, an unknown
// outcome and every answer that is retryable, and asks the leader directly once an answer has named it. Signed
// requests carry the time of the nodes' clocks; one that a node refuses as too old is signed again, once. Safe for
// concurrent use.
type Client struct {
	nodes    []string
	http     *http.Client
	sign     Signer
	hash     func([]byte) [32]byte
	clock    func() time.Time
	attempt  time.Duration
	patience time.Duration

	mu     sync.Mutex
	leader string        // base address, "" while unknown
	turn   int           // of the node to ask while there is no leader
	skew   time.Duration // of the nodes' clocks against this one's
}

// New makes a client; ErrOptions tells what is missing.
func New(o Options) (*Client, error) {
	c := &Client{
		http: o.HTTP, sign: o.Sign, hash: o.Hash, clock: o.Clock, attempt: o.Attempt, patience: o.Patience,
	}
	for _, n := range o.Nodes {
		u, err := url.Parse(n)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, fmt.Errorf("%w: node %q", ErrOptions, n)
		}
		c.nodes = append(c.nodes, u.Scheme+"://"+u.Host)
	}
	if len(c.nodes) == 0 {
		return nil, fmt.Errorf("%w: no nodes", ErrOptions)
	}
	if c.sign != nil && c.hash == nil {
		return nil, fmt.Errorf("%w: a signer needs SM3", ErrOptions)
	}
	if c.http == nil {
		c.http = &http.Client{Transport: &http.Transport{
			MaxIdleConnsPerHost: idlePerNode, IdleConnTimeout: time.Minute, ForceAttemptHTTP2: false,
		}}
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
	return c, nil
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
	Body   []byte // JSON
	Header http.Header
}

// Do sends a request until there is an answer, a problem that a repeat cannot mend (*ProblemError), or no time left
// (ErrUnanswered, with the last failure). A write has to carry its request id.
func (c *Client) Do(ctx context.Context, r Request) (Answer, error) {
	return c.sendUntilAnswered(ctx, r, nil)
}

// sendUntilAnswered is Do. If to is not nil, the body of a 2xx is copied there instead of being returned.
func (c *Client) sendUntilAnswered(ctx context.Context, r Request, to io.Writer) (Answer, error) {
	var body []byte
	if r.Body != nil {
		var err error
		if body, err = json.Marshal(r.Body); err != nil {
			return Answer{}, fmt.Errorf("client: %w", err)
		}
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.patience)
		defer cancel()
	}
	var last error
	renewed, inDoubt := false, false
	for n := range attemptsMax {
		answer, err := c.sendOnce(ctx, r.Method, r.Path, body, to)
		if err == nil {
			return answer, nil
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
		last = err
		if waitBeforeRepeat(ctx, n) != nil {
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
	return errors.Is(err, errSign) || errors.Is(err, ErrCutOff)
}

// isStale tells whether a request has only to be signed anew: it was not carried out.
func isStale(err error) bool {
	p, ok := errors.AsType[*ProblemError](err)
	return ok && p.Problem.Code == codeStale
}

const codeStale = "stale_request"

// errSign: the signer failed; nothing was sent.
var errSign = errors.New("client: cannot sign")

// sendOnce sends the request once.
func (c *Client) sendOnce(ctx context.Context, method, path string, body []byte, to io.Writer) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.attempt)
	defer cancel()
	node := c.pickNode()
	req, err := http.NewRequestWithContext(ctx, method, node+path, bytes.NewReader(body))
	if err != nil {
		return Answer{}, fmt.Errorf("client: %w", err)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if err = c.signRequest(req, body); err != nil {
		return Answer{}, err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		c.forgetLeader(node)
		return Answer{}, fmt.Errorf("client: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	if to != nil && resp.StatusCode == http.StatusOK {
		if _, err = io.Copy(to, resp.Body); err != nil {
			err = errors.Join(ErrCutOff, err)
		}
		return Answer{}, err
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, answerMax+1))
	if err != nil || len(data) > answerMax {
		c.forgetLeader(node)
		return Answer{}, errors.Join(ErrAnswer, err)
	}
	c.rememberLeader(node, resp.Header.Get("Gongji-Leader"))
	if resp.StatusCode >= http.StatusOK && resp.StatusCode < http.StatusMultipleChoices {
		return Answer{
			Status: resp.StatusCode, Replay: resp.Header.Get("Idempotent-Replay") == "true",
			Leader: resp.Header.Get("Gongji-Leader"), Body: data, Header: resp.Header,
		}, nil
	}
	err = c.readProblem(node, resp.StatusCode, data)
	if isStale(err) {
		c.adjustClock(node, resp.Header.Get("Date"))
	}
	return Answer{}, err
}

// readProblem reads a problem document.
func (c *Client) readProblem(node string, status int, data []byte) error {
	var p Problem
	if err := json.Unmarshal(data, &p); err != nil || p.Code == "" {
		c.forgetLeader(node)
		return fmt.Errorf("%w: status %d", ErrAnswer, status)
	}
	if p.Status == 0 {
		p.Status = status
	}
	if status >= http.StatusInternalServerError {
		c.forgetLeader(node) // another node may be able to answer
	}
	return &ProblemError{Problem: p}
}

// pickNode returns the leader, or the nodes in turn while the leader is unknown.
func (c *Client) pickNode() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leader != "" {
		return c.leader
	}
	node := c.nodes[c.turn%len(c.nodes)]
	c.turn++
	return node
}

// forgetLeader forgets a leader that did not answer.
func (c *Client) forgetLeader(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leader == node {
		c.leader = ""
	}
}

// rememberLeader remembers the leader that an answer of node named. It never goes from https to http.
func (c *Client) rememberLeader(node, leader string) {
	if leader == "" {
		return
	}
	scheme, _, _ := strings.Cut(node, "://")
	if !strings.Contains(leader, "://") {
		leader = scheme + "://" + leader
	}
	u, err := url.Parse(leader)
	if err != nil || u.Host == "" || u.Scheme != scheme {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leader = u.Scheme + "://" + u.Host
}

// askFor is Do with the answer read into a value.
func askFor[T any](ctx context.Context, c *Client, r Request) (T, error) {
	var v T
	a, err := c.Do(ctx, r)
	if err != nil {
		return v, err
	}
	if err := json.Unmarshal(a.Body, &v); err != nil {
		return v, errors.Join(ErrAnswer, err)
	}
	return v, nil
}
