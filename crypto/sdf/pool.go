package sdf

// This file runs calls in the device's sessions. A call into C cannot be interrupted, so each session has a thread of
// its own, and the caller only waits for a limited time.

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
)

// session is used only on its own thread, because a library may keep its state in thread-local storage.
type session struct {
	lib  *library
	conf *Config
	jobs chan func()

	handle uintptr
	isOpen bool
	rights map[uint32]bool // the indexes of the key pairs for which it has logged in
	loaded []loadedKey     // with the most recently used one last
}

func (s *session) serve() {
	runtime.LockOSThread()
	for job := range s.jobs {
		job()
	}
}

type pool struct {
	all      []*session
	idle     chan *session
	finished atomic.Uint64 // counts the jobs that have returned
	closed   chan struct{}

	// These change only while one goroutine holds all sessions.
	device  uintptr
	isOpen  bool
	openErr error

	mu         sync.Mutex
	connection chan struct{} // is closed when the newest attempt to connect has ended
}

func newPool(lib *library, c *Config) *pool {
	p := &pool{idle: make(chan *session, c.Sessions), closed: make(chan struct{})}
	for range c.Sessions {
		s := &session{lib: lib, conf: c, jobs: make(chan func(), 1)}
		p.all = append(p.all, s)
		p.idle <- s
		go s.serve()
	}
	return p
}

func refuseHung() error {
	return newError(errHung, "it has not responded before the timeout", "设备在超时之前没有响应")
}

// attempt runs work in an idle session. Since work may outlive the call, it must not use the caller's buffers.
func attempt[T any](ctx context.Context, p *pool, work func(*session) (T, error)) (T, error) {
	var result, none T
	done := make(chan error, 1)
	select {
	case <-ctx.Done():
		return none, refuseHung()
	case s := <-p.idle:
		s.jobs <- func() {
			err := p.openErr
			if err == nil {
				result, err = work(s)
			}
			p.finished.Add(1)
			p.idle <- s
			done <- err
		}
	}
	select {
	case <-ctx.Done():
		return none, refuseHung()
	case err := <-done:
		if err != nil {
			return none, err
		}
		return result, nil
	}
}

// attemptTwice reconnects after a fault, because a device or a firewall may end sessions at any time.
func attemptTwice[T any](p *pool, work func(*session) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), p.all[0].conf.Timeout)
	defer cancel()
	used := p.awaitConnection(ctx, nil)
	result, err := attempt(ctx, p, work)
	if errors.Is(err, errFault) {
		p.awaitConnection(ctx, used)
		return attempt(ctx, p, work)
	}
	return result, err
}

// awaitConnection returns the newest connection. It starts another one if the newest is broken.
func (p *pool) awaitConnection(ctx context.Context, broken chan struct{}) chan struct{} {
	p.mu.Lock()
	if p.connection == broken {
		next := make(chan struct{})
		p.connection = next
		go func() {
			defer close(next)
			if broken != nil {
				<-broken // Two goroutines must not collect sessions at the same time.
			}
			p.reconnect()
		}()
	}
	newest := p.connection
	p.mu.Unlock()
	select {
	case <-newest:
	case <-ctx.Done():
	}
	return newest
}

// reconnect first collects all sessions, because a library may not survive a call while it opens or closes one. If one
// hangs, no session becomes idle again, and Device.Watch ends. The sessions of a closed pool end here.
func (p *pool) reconnect() {
	if errors.Is(p.openErr, errClosed) {
		return
	}
	for range p.all {
		<-p.idle
	}
	p.disconnect()
	select {
	case <-p.closed:
		p.openErr = errClosed
		for _, s := range p.all {
			close(s.jobs)
		}
	default:
		p.openErr = p.connect()
		for _, s := range p.all {
			p.idle <- s
		}
	}
}

var errClosed = errors.New("sdf: the device is closed")

// runOn runs a job in a session that the caller holds.
func (p *pool) runOn(s *session, job func() uint32) uint32 {
	code := make(chan uint32)
	s.jobs <- func() { code <- job() }
	defer p.finished.Add(1)
	return <-code
}

func (p *pool) connect() error {
	lib := p.all[0].lib
	if code := p.runOn(p.all[0], func() uint32 { return lib.openDevice(&p.device) }); code != 0 {
		return checkCode("OpenDevice", code)
	}
	p.isOpen = true
	for i, s := range p.all {
		if code := p.runOn(s, func() uint32 { return lib.openSession(p.device, &s.handle) }); code != 0 {
			return explain(errFault, checkCode("OpenSession", code), "session %d of %d", "第 %d 个会话（共 %d 个）", i+1, len(p.all))
		}
		s.isOpen, s.rights = true, map[uint32]bool{}
	}
	return nil
}

// disconnect ignores failures, which are normal after the device was lost.
func (p *pool) disconnect() {
	lib := p.all[0].lib
	for _, s := range p.all {
		p.runOn(s, func() uint32 {
			s.unloadKeys(0)
			if s.isOpen && lib.closeSession != nil {
				lib.closeSession(s.handle)
			}
			s.isOpen = false
			return 0
		})
	}
	if p.isOpen && lib.closeDevice != nil {
		p.runOn(p.all[0], func() uint32 { return lib.closeDevice(p.device) })
	}
	p.isOpen = false
}

// close leaves the sessions open if one of them hangs.
func (p *pool) close() {
	ctx, cancel := context.WithTimeout(context.Background(), p.all[0].conf.Timeout)
	defer cancel()
	close(p.closed)
	p.awaitConnection(ctx, p.awaitConnection(ctx, nil))
}
