package rest

// This file makes a call of the contract in one or more attempts, behind a circuit breaker.

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/sony/gobreaker/v2"

	"gongji/adapters"
	"gongji/internal/bilingual"
)

// Options make a Client. All but URL have good values when they are zero.
type Options struct {
	// URL is what the paths of the contract are put behind, as https://core.example/gongji/v1. Plain http is for
	// loopback only.
	URL string
	// TLS is asked for each connection, so that files may change. It names the client's certificate, for mutual TLS.
	TLS func() (*tls.Config, error)
	// Sign proves who calls, in addition to TLS or instead of a certificate; see the dialects of this package.
	Sign Signer

	AttemptTimeout time.Duration // the longest of one attempt, within the caller's context; 2 s
	AttemptsMax    int           // of one call, all under the same reference; 3
	ConnectionsMax int           // at the same time; calls beyond wait; 16
	// The breaker opens after FailuresMax attempts in a row that found the core system away (10), and tries again with
	// one call after OpenFor (5 s). Until then calls are ErrUnavailable at once.
	FailuresMax int
	OpenFor     time.Duration

	Logger *slog.Logger
	// Observe is told how each call ended; it must be quick.
	Observe func(Observation)
	// Dial is the network; a net.Dialer if nil.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Observation is how one call ended, with all its attempts.
type Observation struct {
	Call     string // hold, capture, …: the path of the contract
	Outcome  string // done, refused, unavailable or unknown
	Took     time.Duration
	Attempts int
}

// The outcomes of an Observation.
const (
	OutcomeDone        = "done"
	OutcomeRefused     = "refused"
	OutcomeUnavailable = "unavailable"
	OutcomeUnknown     = "unknown"
)

// Pauses between two attempts of one call: they grow from the first to the longest, with jitter.
const (
	pauseFirst = 50 * time.Millisecond
	pauseMax   = 500 * time.Millisecond
)

// Client makes calls of the contract. Safe for concurrent use.
type Client struct {
	o         Options
	base      string
	http      *http.Client
	breaker   *gobreaker.CircuitBreaker[struct{}]
	awayCause atomic.Pointer[string] // why the core system was last found away
}

// NewClient returns a Client, and makes no call. The error says what is wrong with the URL.
func NewClient(o Options) (*Client, error) {
	if err := CheckURL(o.URL); err != nil {
		return nil, fmt.Errorf("rest: the URL of the core system %w", err)
	}
	o.AttemptTimeout = cmp.Or(o.AttemptTimeout, 2*time.Second)
	o.AttemptsMax = cmp.Or(max(o.AttemptsMax, 0), 3)
	o.ConnectionsMax = cmp.Or(max(o.ConnectionsMax, 0), 16)
	o.FailuresMax = cmp.Or(max(o.FailuresMax, 0), 10)
	o.OpenFor = cmp.Or(o.OpenFor, 5*time.Second)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Observe == nil {
		o.Observe = func(Observation) {}
	}
	c := &Client{o: o, base: strings.TrimSuffix(o.URL, "/") + "/", http: newHTTP(o)}
	c.breaker = gobreaker.NewCircuitBreaker[struct{}](gobreaker.Settings{
		Name: "core", Timeout: o.OpenFor,
		ReadyToTrip:  func(n gobreaker.Counts) bool { return int64(n.ConsecutiveFailures) >= int64(o.FailuresMax) },
		IsSuccessful: func(err error) bool { return !isAway(err) },
		IsExcluded:   func(err error) bool { return errors.Is(err, context.Canceled) }, // the caller gave up
		OnStateChange: func(_ string, from, to gobreaker.State) {
			o.Logger.WarnContext(context.Background(), "the circuit breaker for the core system changed state",
				slog.String("from", from.String()), slog.String("to", to.String()))
		},
	})
	return c, nil
}

// CheckURL says what is wrong with the address of a core system: it must be https, or http on loopback, without user,
// query and fragment. The error goes on after "url ".
func CheckURL(address string) error {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		return errors.New("must be https://host:port/path")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return errors.New("must have no user, query or fragment")
	case u.Scheme == "http" && !isLoopback(u.Hostname()):
		return errors.New("must use https: plain http is allowed only for a loopback address")
	}
	return nil
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// Close ends idle connections.
func (c *Client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

// callWithRetries makes one call, in one or more attempts, and hands the core's answer to read. Errors are those of
// adapters.Core.
func (c *Client) callWithRetries(ctx context.Context, call string, question any, read func(answer []byte) error) error {
	started := time.Now()
	body, err := json.Marshal(question)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", adapters.ErrUnavailable, call, err)
	}
	attempts, sent := 0, false
	if err = ctx.Err(); err == nil {
		pauses := backoff.NewExponentialBackOff(backoff.WithInitialInterval(pauseFirst),
			backoff.WithMaxInterval(pauseMax), backoff.WithMaxElapsedTime(0))
		var last error
		_ = backoff.Retry(func() error { // what it returns may be the context's word: last is the core's
			attempts++
			last = c.attemptWithBreaker(ctx, call, body, read)
			var f *failure
			if !errors.As(last, &f) {
				return backoff.Permanent(last)
			}
			sent = sent || f.sent
			if f.final {
				return backoff.Permanent(last)
			}
			return last
		}, backoff.WithContext(backoff.WithMaxRetries(pauses, uint64(c.o.AttemptsMax-1)), ctx))
		err = last
	}
	outcome := OutcomeDone
	switch {
	case err == nil:
	case adapters.ReasonOf(err) != "":
		outcome = OutcomeRefused
	case sent:
		outcome, err = OutcomeUnknown, fmt.Errorf("%w: %s: %w", adapters.ErrUnknown, call, err)
	default:
		outcome, err = OutcomeUnavailable, fmt.Errorf("%w: %s: %w", adapters.ErrUnavailable, call, err)
	}
	c.o.Observe(Observation{Call: call, Outcome: outcome, Took: time.Since(started), Attempts: attempts})
	return err
}

// attemptWithBreaker is an attempt behind the circuit breaker.
func (c *Client) attemptWithBreaker(ctx context.Context, call string, body []byte, read func([]byte) error) error {
	if call == callFindGeneration || call == callRaiseGeneration { // their polling must not open or close the breaker
		return c.attempt(ctx, call, body, read)
	}
	_, err := c.breaker.Execute(func() (struct{}, error) {
		err := c.attempt(ctx, call, body, read)
		if isAway(err) {
			c.awayCause.Store(new(err.Error()))
		}
		return struct{}{}, err
	})
	if errors.Is(err, gobreaker.ErrOpenState) || errors.Is(err, gobreaker.ErrTooManyRequests) {
		return &failure{final: true, cause: bilingual.Errorf("the core system is unavailable; retrying automatically soon",
			"核心系统暂时无法访问，稍后自动重试: %s", bilingual.JoinedError(*c.awayCause.Load()))}
	}
	return err
}
