package rest

// This file sends one call over HTTP once, and says whether a failed one can have had an effect.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"

	"gongji/internal/bilingual"
	"gongji/internal/servercert"
)

// Bounds of what a core system may answer, in bytes. A page of 1000 entries has about 250 KB.
const (
	answerMax  = 4 << 20
	headersMax = 64 << 10
)

// connectLimit is the time for a new connection with its handshake, unless an attempt may take longer.
const connectLimit = 5 * time.Second

// failure is an attempt without a valid answer. It never quotes what was sent or answered.
type failure struct {
	sent  bool // the core system may have carried the call out, or may do so later
	away  bool // no answer in time, or only one from a proxy
	final bool // another attempt now is of no use
	cause error
}

func (f *failure) Error() string { return f.cause.Error() }

func (f *failure) Unwrap() error { return f.cause }

// isAway is what the circuit breaker counts. A core system that answers, whatever it says, is not away: one payment
// that it cannot process must not stop all others.
func isAway(err error) bool {
	var f *failure
	return errors.As(err, &f) && f.away
}

// newHTTP follows no redirect, unpacks nothing, and takes no proxy from the environment.
func newHTTP(o Options) *http.Client {
	dial, limit := o.Dial, max(o.AttemptTimeout, connectLimit)
	if dial == nil {
		dial = (&net.Dialer{Timeout: limit}).DialContext
	}
	transport := &http.Transport{
		DialContext: limitDial(dial, limit), TLSHandshakeTimeout: limit,
		MaxConnsPerHost: o.ConnectionsMax, MaxIdleConnsPerHost: o.ConnectionsMax,
		IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: headersMax, DisableCompression: true,
	}
	if o.TLS != nil {
		transport.DialTLSContext = limitDial(dialTLS(dial, o.TLS), limit) // TLSHandshakeTimeout does not apply to it
	}
	return &http.Client{
		Transport:     &servercert.Transport{Transport: transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// attempt sends a call once. The table that follows from it, and that its test proves:
//
//	no connection: refused, no route, no TLS, all connections busy     surely never left
//	503 or 429 with the contract's {"result":"busy"}                   surely not done
//	200 with the contract's document                                   done or refused
//	everything else, once there was a connection                       maybe done, maybe later
func (c *Client) attempt(ctx context.Context, call string, body []byte, read func([]byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.o.AttemptTimeout)
	defer cancel()
	var connected, reused atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		connected.Store(true)
		reused.Store(got.Reused)
	}}
	request, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), http.MethodPost, c.base+call,
		bytes.NewReader(body))
	if err != nil {
		return &failure{final: true, cause: err}
	}
	request.Header.Set("Content-Type", "application/json; charset=utf-8")
	request.Header.Set("Accept", "application/json")
	if c.o.Sign != nil {
		if err = c.o.Sign(request, body); err != nil {
			return &failure{final: true, cause: fmt.Errorf("cannot sign the request: %w", err)}
		}
	}
	err = c.exchangeHTTP(request, read)
	if reused.Load() && errors.Is(err, context.DeadlineExceeded) {
		// The idle connections may lead to the same frozen instance, and each of them would cost another attempt.
		c.http.CloseIdleConnections()
	}
	if f, ok := errors.AsType[*failure](err); ok {
		f.sent = f.sent && connected.Load()
		c.o.Logger.WarnContext(ctx, "a call to the core system got no valid response",
			slog.String("call", call), slog.Bool("maybe_done", f.sent), slog.String("error", f.Error()))
	}
	return err
}

func (c *Client) exchangeHTTP(request *http.Request, read func([]byte) error) error {
	response, err := c.http.Do(request)
	if err != nil {
		if shell, ok := errors.AsType[*url.Error](err); ok { // says again where the call went
			err = shell.Err
		}
		return &failure{sent: true, away: true, cause: err}
	}
	defer response.Body.Close() //nolint:errcheck // read to its end, or given up
	if date, ok := request.Context().Value(dateKey{}).(*string); ok {
		*date = response.Header.Get("Date")
	}
	answer, err := io.ReadAll(io.LimitReader(response.Body, answerMax+1))
	switch {
	case err != nil:
		return &failure{sent: true, away: true, cause: fmt.Errorf("the response is truncated: %w", err)}
	case len(answer) > answerMax:
		return &failure{sent: true, cause: fmt.Errorf("the response is larger than %d bytes", answerMax)}
	case response.StatusCode == http.StatusOK:
		return read(answer)
	}
	f := &failure{sent: true, cause: fmt.Errorf("the response has HTTP status %d instead of 200%w", response.StatusCode,
		bilingual.JoinedError(adviceFor(response.StatusCode)))}
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		f.away = true
		var said struct {
			Result string `json:"result"`
		}
		if json.Unmarshal(answer, &said) == nil && said.Result == resultBusy {
			f.sent, f.cause = false, errors.New("the core system is busy")
		}
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		f.away = true
	}
	return f
}

// adviceFor names the settings that are most likely wrong when the answer has that HTTP status.
func adviceFor(status int) string {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return ": check adapter.rest.sign and cert_file / 请检查 adapter.rest.sign 与 cert_file"
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return ": check adapter.rest.url / 请检查 adapter.rest.url"
	}
	return ""
}
