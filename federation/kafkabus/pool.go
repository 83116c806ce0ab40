package kafkabus

// This file shares the connections to one broker between requests.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/apiversions"
)

const (
	// openingMax limits the connections that are being opened, because TLS and a login are expensive for a busy broker.
	openingMax = 4
	// reconnectMax is the longest backoff between failed attempts to connect, and between repeated metadata requests.
	reconnectMax = time.Second
	// dialMax is the time for a name lookup and a connect. A resolver waits 5 s for each silent name server, and has
	// at most three.
	dialMax = 12 * time.Second
	// idleMax is how long an unused connection stays open. The last keptMax connections for publishing get a request
	// instead, so that neither the broker nor a firewall closes them. A payment would wait several round trips for a new
	// one, and it rarely needs more peers than this. idleMax is longer than turnsMax refreshes of the metadata take.
	idleMax = 45 * time.Second
	keptMax = 4
	// A connection whose caller has stopped waiting gets lateWait to receive the response, and is then used again. At
	// most lateMax connections wait in this way.
	lateWait = 30 * time.Second
	lateMax  = 64
)

// errBroken marks a request whose connection was closed or reset.
var errBroken = errors.New("the connection was lost")

// errSlowDial marks a connection that was not open after DialTimeout.
var errSlowDial = errors.New("the name lookup or the connect timed out")

// pool has the connections to one broker for one purpose. A connection serves one lane or request at a time, so a
// request that waits at the broker delays no other.
type pool struct {
	poolKey

	transport *transport
	patient   atomic.Bool // an attempt to connect may take until dialMax
	distance  distance    // only that of forControl is used

	mu       sync.Mutex
	idle     []*connection // the most recently used is last
	waiting  []chan grant
	busy     int // connections whose caller is waiting for a response
	late     int // connections whose caller has stopped waiting
	opening  int
	checking int       // busy connections that are being kept alive
	silent   time.Time // of the first timeout since the last response
	failure  error     // of the last attempt to connect
	retryAt  time.Time
	backoff  *backoff.ExponentialBackOff
}

// grant is a connection for a waiting request, or the reason why there is none.
type grant struct {
	conn *connection
	err  error
}

// call is one request in progress. The pool's mutex protects its flags.
type call struct {
	conn        *connection
	began       time.Time
	done        chan struct{}
	response    protocol.Message
	err         error
	ended, late bool
}

// roundTrip sends a request and waits for its response until ctx ends.
func (p *pool) roundTrip(ctx context.Context, request protocol.Message) (protocol.Message, error) {
	conn, err := p.take(ctx)
	if err != nil {
		return nil, err
	}
	c := &call{conn: conn, began: time.Now(), done: make(chan struct{})}
	go p.complete(c, request)
	select {
	case <-c.done:
		return c.response, c.err
	case <-ctx.Done():
		if p.abandon(c) {
			p.transport.dropIdle(p.address)
		}
		return nil, fmt.Errorf("no response from %s: %w", p.address, ctx.Err())
	}
}

// complete performs a call, and returns its connection to the pool even if the caller has stopped waiting.
func (p *pool) complete(c *call, request protocol.Message) {
	defer close(c.done)
	c.response, c.err = c.conn.RoundTrip(request)
	if c.err == nil && p.purpose != forFetch {
		p.transport.distanceTo(p.address).note(time.Since(c.began))
	}
	switch {
	case c.err != nil:
		_ = c.conn.Close()
	case p.purpose == forFetch:
		p.transport.noteDelay(time.Since(c.began) - p.transport.bus.o.FetchWait)
	case p.purpose == forControl: // a publish also waits for replicas, so its delay says little about the broker
		p.transport.noteDelay(time.Since(c.began))
	}
	if c.err != nil && !errors.Is(c.err, os.ErrDeadlineExceeded) {
		c.err = fmt.Errorf("%w: %w", errBroken, c.err)
		p.dropIdle() // the broker has probably restarted
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.ended = true; c.late {
		p.late--
	} else {
		p.busy--
	}
	if c.err == nil {
		p.silent = time.Time{}
		p.give(c.conn)
	}
	p.openForWaiting()
}

// abandon leaves a call to finish without its caller. It reports whether idle connections are probably dead: this
// call was sent after another had timed out, and the broker has responded to nothing since.
func (p *pool) abandon(c *call) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.ended {
		return false
	}
	wait := lateWait
	if p.late >= lateMax {
		wait = 0
	}
	_ = c.conn.SetDeadline(time.Now().Add(wait))
	c.late, p.late, p.busy = true, p.late+1, p.busy-1
	p.openForWaiting()
	if time.Since(c.began) < p.transport.bus.o.RequestTimeout/2 { // the caller did not wait long enough to tell
		return false
	}
	if p.silent.IsZero() {
		p.silent = time.Now()
	}
	return !c.began.Before(p.silent)
}

// take returns an idle connection, or waits for the next one that is opened or released.
func (p *pool) take(ctx context.Context) (*connection, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	p.mu.Lock()
	if len(p.idle) > 0 {
		defer p.mu.Unlock()
		return p.takeAt(len(p.idle) - 1), nil
	}
	turn := make(chan grant, 1)
	p.waiting = append(p.waiting, turn)
	p.startOpening()
	p.mu.Unlock()
	select {
	case g := <-turn:
		return g.conn, g.err
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if at := slices.Index(p.waiting, turn); at >= 0 {
		p.waiting = slices.Delete(p.waiting, at, at+1)
	} else if g := <-turn; g.conn != nil {
		p.busy--
		p.give(g.conn)
	}
	if p.failure != nil {
		return nil, p.failure
	}
	return nil, fmt.Errorf("no connection to %s: %w", p.address, ctx.Err())
}

// takeAt takes an idle connection. The caller holds the mutex.
func (p *pool) takeAt(at int) *connection {
	conn := p.idle[at]
	p.idle, p.busy = slices.Delete(p.idle, at, at+1), p.busy+1
	conn.expiry.Stop()
	return conn
}

// takeIdle returns an idle connection, or nil. The caller must release it.
func (p *pool) takeIdle() *connection {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	return p.takeAt(len(p.idle) - 1)
}

// release takes a connection back. It is usable if no response is outstanding.
func (p *pool) release(conn *connection, usable bool) {
	if !usable {
		_ = conn.Close()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy--; usable {
		p.give(conn)
	}
	p.openForWaiting()
}

// isExhausted reports whether a request waits although no further connection may be opened.
func (p *pool) isExhausted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting) > 0 && p.busy+p.opening >= connectionsMax[p.purpose]
}

// give passes a connection to the request that has waited longest, or keeps it. The caller holds the mutex.
func (p *pool) give(conn *connection) {
	_ = conn.SetDeadline(time.Time{})
	if len(p.waiting) > 0 {
		p.waiting[0] <- grant{conn: conn}
		p.waiting, p.busy = p.waiting[1:], p.busy+1
		return
	}
	p.idle = append(p.idle, conn)
	conn.expiry = time.AfterFunc(idleMax, func() { p.expire(conn) })
}

// expire closes a connection that has been idle for idleMax, or keeps it alive.
func (p *pool) expire(conn *connection) {
	p.mu.Lock()
	at := slices.Index(p.idle, conn)
	if at < 0 {
		p.mu.Unlock()
		return
	}
	keep := p.purpose == forPublish && len(p.idle)+p.checking <= keptMax
	if p.takeAt(at); keep {
		p.checking++
	}
	p.mu.Unlock()
	if keep {
		_ = conn.SetDeadline(time.Now().Add(p.transport.timeout() + p.transport.bus.quota.remaining()))
		_, err := conn.RoundTrip(&apiversions.Request{})
		keep = err == nil
		p.mu.Lock()
		p.checking--
		p.mu.Unlock()
	}
	p.release(conn, keep)
}

func (p *pool) dropIdle() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, conn := range idle {
		conn.expiry.Stop()
		_ = conn.Close()
	}
}

// openForWaiting opens connections for the waiting requests, within the limits. The caller holds the mutex.
func (p *pool) openForWaiting() {
	for range min(len(p.waiting)-p.opening, openingMax) {
		p.startOpening()
	}
}

// startOpening opens one connection in the background, within the limits. The caller holds the mutex.
func (p *pool) startOpening() {
	if p.opening >= openingMax || p.opening > 0 && p.failure != nil || p.busy+p.opening >= connectionsMax[p.purpose] {
		return
	}
	p.opening++
	go p.open(p.transport.bus.life, time.Until(p.retryAt))
}

// open does not depend on a caller's deadline, so the work of a slow login is not lost. After DialTimeout the
// waiting requests fail, so that they can try another broker, but one attempt at a time continues until dialMax.
func (p *pool) open(life context.Context, pause time.Duration) {
	bus := p.transport.bus
	if pause > 0 {
		sleepContext(life, pause)
	}
	limit := bus.o.DialTimeout
	if p.patient.CompareAndSwap(false, true) {
		defer p.patient.Store(false)
		limit = max(limit, dialMax)
	}
	ctx, cancel := context.WithTimeout(life, limit)
	defer cancel()
	slow := fmt.Errorf("%s: %w", p.address, errSlowDial)
	giveUp := time.AfterFunc(bus.o.DialTimeout, func() { p.endOpening(nil, slow) })
	raw, err := bus.o.Dial(ctx, "tcp", p.address)
	inTime := giveUp.Stop()
	switch {
	case err == nil && !inTime:
		p.mu.Lock()
		p.opening++
		p.mu.Unlock()
		fallthrough
	case err == nil:
		p.endOpening(bus.setUp(life, raw, p.address, &bus.logins))
	case !inTime:
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		p.endOpening(nil, slow)
	default:
		p.endOpening(nil, err)
	}
}

// endOpening passes the result of an attempt to connect to the waiting requests.
func (p *pool) endOpening(conn *connection, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.opening, p.failure = p.opening-1, err
	if err != nil {
		p.retryAt = time.Now().Add(p.backoff.NextBackOff())
		for _, turn := range p.waiting {
			turn <- grant{err: err}
		}
		p.waiting = nil
		return
	}
	p.backoff.Reset()
	p.retryAt = time.Time{}
	p.give(conn)
	p.openForWaiting()
}
