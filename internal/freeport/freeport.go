// Package freeport gives loopback TCP ports to tests that must know an address before anybody listens there, or that
// listen there again after a restart.
//
// A port that the system picked (":0") and that is closed again is free for everybody: the system may give it to the
// next outgoing connection, and the test finds it in use. So the ports here lie below the ones that Linux, macOS and
// Windows assign by themselves, and each process reserves a whole block of them by listening on the block's last port.
package freeport

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
)

// Span is how many consecutive ports Base reserves.
const Span = 399

const (
	lowest = 20_000
	// A block has Span ports and the one that reserves them, so the last port is 30,799. The stored federations of the
	// releases listen from 31,000, and Linux assigns 32,768 and above.
	blocks = 27
)

// ErrNone: every block is in use, by other processes or by programs of the machine.
var ErrNone = errors.New("freeport: no block of free ports")

// Base reserves Span consecutive ports until the test ends, and returns the first.
func Base(t testing.TB) int {
	t.Helper()
	b, err := takeBlock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.guard.Close() })
	return b.first
}

// Addr reserves one port until the test ends, and returns its address (127.0.0.1:port).
func Addr(t testing.TB) string {
	t.Helper()
	port, err := singlePorts.lendPort(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { singlePorts.returnPort(port) })
	return loopbackAddress(port)
}

// Port reserves one port until this process ends. Error: ErrNone.
func Port(ctx context.Context) (int, error) { return singlePorts.lendPort(ctx) }

// singlePorts has the ports that are given out one by one.
var singlePorts pool //nolint:gochecknoglobals // the blocks are the process's, whoever asks in it

// pool has the ports of some blocks. It keeps the blocks until the process ends.
type pool struct {
	mu   sync.Mutex
	held []block
	free []int // in the order in which they were returned, so that a port rests as long as possible
}

func (p *pool) lendPort(ctx context.Context) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) == 0 {
		b, err := takeBlock(ctx)
		if err != nil {
			return 0, err
		}
		p.held = append(p.held, b)
		for i := range Span {
			p.free = append(p.free, b.first+i)
		}
	}
	port := p.free[0]
	p.free = p.free[1:]
	return port, nil
}

func (p *pool) returnPort(port int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, port)
}

// block is Span consecutive ports. They are reserved while guard listens on the port after them.
type block struct {
	first int
	guard net.Listener
}

// takeBlock reserves a block that no other process has and whose ports are all free. Error: ErrNone.
func takeBlock(ctx context.Context) (block, error) {
	for i := range blocks {
		first := lowest + (os.Getpid()+i)%blocks*(Span+1)
		guard, err := listen(ctx, first+Span)
		if err != nil {
			continue
		}
		if allFree(ctx, first) {
			return block{first: first, guard: guard}, nil
		}
		_ = guard.Close()
	}
	return block{}, ErrNone
}

func allFree(ctx context.Context, first int) bool {
	for i := range Span {
		l, err := listen(ctx, first+i)
		if err != nil || l.Close() != nil {
			return false
		}
	}
	return true
}

func listen(ctx context.Context, port int) (net.Listener, error) {
	return (&net.ListenConfig{}).Listen(ctx, "tcp", loopbackAddress(port))
}

func loopbackAddress(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
