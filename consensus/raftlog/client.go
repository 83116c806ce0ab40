package raftlog

// This file makes calls to other members. server.go answers them, frame.go has their format.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

// client makes calls to other members: one stream for each, many calls on it at once.
type client struct {
	connect func(ctx context.Context, addr string, kind byte) (net.Conn, error)

	mu    sync.Mutex
	peers map[string]*peerConn
	ended bool
	work  sync.WaitGroup
}

// peerConn is the stream to one address, or the attempt to open it.
type peerConn struct {
	ready chan struct{} // closed when out or err is set
	err   error
	out   *frameWriter

	mu    sync.Mutex
	calls map[uint64]chan frame // nil when the stream has ended
	next  uint64
	dead  chan struct{} // closed when the stream has ended
}

// errUnsent marks a call that failed before any of it was sent.
var errUnsent = errors.New("raftlog: nothing was sent")

// sendCall makes one call and returns the answer. After errUnsent the other member has received
// nothing; after any other error it may have received and handled the call.
func (c *client) sendCall(ctx context.Context, addr string, kind byte, payload []byte) (frame, error) {
	p, err := c.peerStream(ctx, addr)
	if err != nil {
		return frame{}, fmt.Errorf("%w: %w", errUnsent, err)
	}
	id, answer, ok := p.registerCall()
	if !ok {
		return frame{}, fmt.Errorf("%w: the stream to %s was closed", errUnsent, addr)
	}
	defer p.removeCall(id)
	f := &outFrame{data: encodeFrame(frame{id: id, kind: kind, payload: payload})}
	if !p.out.queueFrame(f) {
		return frame{}, fmt.Errorf("%w: the stream to %s was closed", errUnsent, addr)
	}
	select {
	case got := <-answer:
		return got, nil
	case <-p.dead:
		err = fmt.Errorf("the stream to %s was closed", addr)
	case <-ctx.Done():
		err = ctx.Err()
	}
	select {
	case got := <-answer: // it came just before the end
		return got, nil
	default:
	}
	if p.out.cancelFrame(f) {
		return frame{}, fmt.Errorf("%w: %w", errUnsent, err)
	}
	return frame{}, err
}

// closeStream closes the stream to addr, after it did not answer in time. The next call opens a new one.
func (c *client) closeStream(addr string) {
	c.mu.Lock()
	p := c.peers[addr]
	c.mu.Unlock()
	if p == nil {
		return
	}
	select {
	case <-p.ready:
		if p.out != nil {
			p.out.close()
		}
	default:
	}
}

func (p *peerConn) registerCall() (uint64, chan frame, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.calls == nil {
		return 0, nil, false
	}
	p.next++
	answer := make(chan frame, 1)
	p.calls[p.next] = answer
	return p.next, answer, true
}

func (p *peerConn) removeCall(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.calls, id)
}

// peerStream returns the stream to addr, opening it if there is none. Callers of the same
// address wait for one attempt.
func (c *client) peerStream(ctx context.Context, addr string) (*peerConn, error) {
	c.mu.Lock()
	if c.ended {
		c.mu.Unlock()
		return nil, fault.ErrClosed
	}
	p := c.peers[addr]
	if p == nil {
		p = &peerConn{ready: make(chan struct{}), dead: make(chan struct{}), calls: make(map[uint64]chan frame)}
		c.peers[addr] = p
		c.work.Go(func() { c.run(p, addr) })
	}
	c.mu.Unlock()
	select {
	case <-p.ready:
		return p, p.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// run opens a stream and reads answers until it ends. It does not use the first caller's
// context, since others wait for the same stream.
func (c *client) run(p *peerConn, addr string) {
	conn, err := c.connect(context.Background(), addr, streamRPC)
	if err != nil {
		p.err = err
		c.removePeer(addr, p)
		close(p.ready)
		return
	}
	p.out = newFrameWriter(conn)
	close(p.ready)
	c.work.Go(p.out.run)
	r := bufio.NewReaderSize(conn, streamBuffer)
	for {
		f, err := readFrame(r)
		if err != nil {
			break
		}
		p.mu.Lock()
		answer := p.calls[f.id]
		delete(p.calls, f.id)
		p.mu.Unlock()
		if answer != nil {
			answer <- f
		}
	}
	c.removePeer(addr, p)
	p.out.close()
	p.mu.Lock()
	p.calls = nil
	p.mu.Unlock()
	close(p.dead)
}

func (c *client) removePeer(addr string, p *peerConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.peers[addr] == p {
		delete(c.peers, addr)
	}
}

// close ends all streams and waits. The mux has closed the connections, or will not open more.
func (c *client) close() {
	c.mu.Lock()
	c.ended = true
	peers := slices.Collect(maps.Keys(c.peers))
	c.mu.Unlock()
	for _, addr := range peers {
		c.closeStream(addr)
	}
	c.work.Wait()
}

// callResult returns the payload of an answer, or the error of package consensus that its kind means.
func callResult(f frame) ([]byte, error) {
	switch f.kind {
	case codeOK:
		return f.payload, nil
	case codeNoLeader, codeStopped: // a leader that has stopped is none
		return nil, consensus.ErrNoLeader
	case codeBusy:
		return nil, consensus.ErrBusy
	case codeTooLarge:
		return nil, consensus.ErrTooLarge
	default:
		return nil, consensus.ErrUnknown
	}
}

func errorCode(err error) byte {
	switch {
	case err == nil:
		return codeOK
	case errors.Is(err, consensus.ErrNoLeader):
		return codeNoLeader
	case errors.Is(err, consensus.ErrBusy):
		return codeBusy
	case errors.Is(err, consensus.ErrTooLarge):
		return codeTooLarge
	case errors.Is(err, consensus.ErrStopped):
		return codeStopped
	default:
		return codeUnknown
	}
}
