package hsm

// This file is the gateway's side of a key module: it keeps sessions open and sends requests.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm"
)

// Options is what a Client needs. Socket, PIN and Suite must be there.
type Options struct {
	Socket  string
	PIN     []byte // of RoleUser
	Officer []byte // PIN of RoleOfficer; empty: this client cannot destroy keys
	Suite   crypto.Digester
	// Sessions is how many requests are under way at once; 0: sessionsDefault. Others wait their turn.
	Sessions int
	// Dial opens connections; nil: a net.Dialer. Tests record the traffic with it.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// ReadPIN optionally returns the current PIN of a role. It is called when the module has a new PIN or has rejected
	// the last one, so a PIN that works stays in use. The client does not change the result.
	ReadPIN map[Role]func() []byte
}

const (
	sessionsDefault = 8
	officerSessions = 1
)

// Client is the crypto.KeyKeeper of a program whose keys are in a module. Safe for concurrent use. While the module
// cannot be reached, calls fail at once with crypto.ErrAway; after each back-off one of them tries to connect again.
type Client struct {
	users    *pool
	officers *pool // nil without an officer's PIN

	hasDevice atomic.Bool
	hasMACs   atomic.Bool
	about     atomic.Value // the text after the features in the last response to a ping
}

var _ crypto.KeyKeeper = (*Client)(nil)

// Open connects to the module and logs in. Errors: ErrPIN, ErrLocked, ErrBusy, crypto.ErrAway.
func Open(o Options) (*Client, error) {
	if o.Socket == "" || o.Suite == nil || len(o.PIN) < PINMin || len(o.PIN) > PINMax {
		return nil, fmt.Errorf("%w: the PIN must have %d to %d bytes, and the module's socket must be set",
			ErrPIN, PINMin, PINMax)
	}
	if o.Dial == nil {
		o.Dial = (&net.Dialer{Timeout: dialWithin}).DialContext
	}
	if o.Sessions <= 0 {
		o.Sessions = sessionsDefault
	}
	o.Sessions = min(o.Sessions, SessionsMax/2) // two programs fit
	c := &Client{users: newPool(o, RoleUser, o.PIN, o.Sessions)}
	if len(o.Officer) > 0 {
		c.officers = newPool(o, RoleOfficer, o.Officer, officerSessions)
	}
	if err := c.Health(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Close ends all sessions. Calls under way may still be answered.
func (c *Client) Close() error {
	c.users.closeSessions()
	if c.officers != nil {
		c.officers.closeSessions()
	}
	return nil
}

// pool is the sessions of one role.
type pool struct {
	sm.Redacted
	options Options
	role    Role
	pin     []byte
	slots   chan struct{} // one for each request under way

	mu        sync.Mutex
	idle      []*link
	closed    bool
	salt      []byte
	proofs    *proofs // of salt
	backoff   time.Duration
	retryAt   time.Time // no connection is tried before
	lastError error     // the last failure to reach the module
}

func newPool(o Options, role Role, pin []byte, sessions int) *pool {
	return &pool{options: o, role: role, pin: append([]byte(nil), pin...), slots: make(chan struct{}, sessions)}
}

// link is one session.
type link struct {
	c        net.Conn
	lastUsed time.Time
}

// sendRequest makes one request. A session that the module has closed meanwhile (after a restart, or because it was
// idle for too long) is replaced by a new one before anything is asked; once a request has been sent it is not
// repeated.
func (p *pool) sendRequest(op operation, e *encoder) ([]byte, error) {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	l, err := p.takeSession()
	if err != nil {
		return nil, err
	}
	answer, err := l.exchangeFrame(append([]byte{byte(op)}, e.b...), FrameMax)
	if err != nil {
		_ = l.c.Close()
		return nil, fmt.Errorf("%w: %w", crypto.ErrAway, err)
	}
	p.returnSession(l)
	if refused := readRefusal(answer); refused != nil {
		return nil, refused
	}
	return answer[1:], nil
}

// exchangeFrame sends a frame and takes its answer, which has at least its status.
func (l *link) exchangeFrame(body []byte, limit int) ([]byte, error) {
	if err := l.c.SetDeadline(time.Now().Add(requestWithin)); err != nil {
		return nil, err
	}
	if err := writeFrame(l.c, body); err != nil {
		return nil, err
	}
	return readFrame(l.c, limit, func() error { return nil })
}

// takeSession returns an idle session that is still open, or a new one.
func (p *pool) takeSession() (*link, error) {
	for {
		l := p.popIdle()
		if l == nil {
			return p.newSession()
		}
		if time.Since(l.lastUsed) < clientIdle && l.alive() {
			return l, nil
		}
		_ = l.c.Close()
	}
}

func (p *pool) popIdle() *link {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	l := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return l
}

// returnSession puts a session back.
func (p *pool) returnSession(l *link) {
	l.lastUsed = time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = l.c.Close()
		return
	}
	p.idle = append(p.idle, l)
}

func (p *pool) closeSessions() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, l := range p.idle {
		_ = l.c.Close()
	}
	p.idle = nil
	clear(p.pin)
	p.proofs = nil
}

// newSession opens a new session. Until the back-off after a failure is over, it returns that failure at once.
func (p *pool) newSession() (*link, error) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil, fmt.Errorf("%w: closed", crypto.ErrAway)
	}
	if left := time.Until(p.retryAt); left > 0 {
		why := p.lastError
		p.mu.Unlock()
		return nil, fmt.Errorf("%w (retrying in %s)", why, left.Round(time.Millisecond))
	}
	p.mu.Unlock()
	l, err := p.connect()
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.backoff, p.retryAt, p.lastError = 0, time.Time{}, nil
		return l, nil
	}
	p.backoff = min(max(2*p.backoff, backoffMin), backoffMax)
	if errors.Is(err, ErrPIN) || errors.Is(err, ErrLocked) {
		p.backoff, p.proofs = pinBackoff, nil
	}
	p.retryAt, p.lastError = time.Now().Add(p.backoff), err
	return nil, err
}
