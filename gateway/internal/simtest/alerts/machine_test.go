//go:build integration

package alerts_test

// This file has the machines that nodes run on: disk, clock, key module and network, each of which can fail.

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/crypto"
	"gongji/gateway/config"
	"gongji/gateway/node"
)

type machine struct {
	w    *world
	cfg  config.Config
	deps node.Deps
	disk *vfs.MemFS
	keys keyModule

	ahead    atomic.Int64 // its clock, in nanoseconds
	cut      atomic.Bool  // from the other nodes
	listener atomic.Pointer[listener]

	node     *node.Node // nil while it is down
	end      func() error
	counters map[string]bool // the series of the first scrape since its start
}

func (m *machine) start() {
	m.deps.Clock = func() time.Time { return time.Now().Add(time.Duration(m.ahead.Load())) }
	m.deps.ConfirmedClock = time.Now
	m.deps.Ring, m.deps.Listen, m.deps.Dial = &m.keys, m.listen, m.dial
	n := must(node.New(m.cfg, m.deps))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	m.node, m.counters, m.end = n, nil, func() error { cancel(); return <-done }
}

func (m *machine) stop() {
	if m.node != nil {
		m.node = nil
		if err := m.end(); err != nil {
			m.w.t.Errorf("%s: %v", m.cfg.NodeID, err)
		}
	}
}

func (m *machine) fillDisk(percent uint64) {
	m.disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1e9, UsedBytes: percent * 1e7, AvailBytes: (100 - percent) * 1e7})
}

// RoundTrip brings a platform's request to this node, whichever it names.
func (m *machine) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	m.node.Handler().ServeHTTP(answer, r)
	return answer.Result(), nil
}

// keyModule is a ring that can stop answering.
type keyModule struct {
	crypto.KeyKeeper

	away atomic.Bool
}

func (k *keyModule) Current(use crypto.Use) (string, error) {
	if k.away.Load() {
		return "", net.ErrClosed
	}
	return k.KeyKeeper.Current(use)
}

type listener struct {
	conns chan net.Conn
	end   chan struct{}
	once  sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.end:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.end) })
	return nil
}

func (*listener) Addr() net.Addr { return &net.TCPAddr{} }

func (m *machine) listen(string, string) (net.Listener, error) {
	l := &listener{conns: make(chan net.Conn), end: make(chan struct{})}
	m.listener.Store(l)
	return l, nil
}

func (m *machine) dial(ctx context.Context, _, address string) (net.Conn, error) {
	for _, to := range m.w.machines {
		if l := to.listener.Load(); l != nil && to.cfg.Listen.Peer == address {
			here, there := net.Pipe()
			select {
			case l.conns <- there:
				return cable{here, m, to}, nil
			case <-l.end:
			case <-ctx.Done():
			}
		}
	}
	return nil, net.ErrClosed
}

// cable breaks when one of its ends is cut off.
type cable struct {
	net.Conn

	from, to *machine
}

func (c cable) Write(b []byte) (int, error) {
	if c.from.cut.Load() || c.to.cut.Load() {
		_ = c.Close()
	}
	return c.Conn.Write(b)
}
