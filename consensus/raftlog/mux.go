package raftlog

// This file has the one listener of a node, for raft's streams and for the calls between members.

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus/raftlog/internal/fault"
)

// Kinds of streams. The first byte of a stream, inside TLS, is its kind.
const (
	streamNone = 0x00 // only the handshake is wanted (callers.go)
	streamRaft = 0x01
	streamRPC  = 0x02
	// streamState asks for the whole state (fetch.go).
	streamState = 0x03
	// streamNamed comes first where there is no TLS, with the caller's nodeKey and then the real kind.
	streamNamed = 0x04
	// streamLineage comes before the real kind, with the caller's lineage. The other node responds with its own. A node
	// of release 0.3.0 or earlier closes the stream instead.
	streamLineage = 0x05
)

const (
	handshakeLimit = 5 * time.Second // for TLS and the first byte, each way
	streamsMax     = 1024            // open at once; more are closed unread
	acceptPause    = 50 * time.Millisecond
)

// mux is a node's listener and all its connections, incoming and outgoing. raft and the calls
// between members share address and certificates. Close ends every connection at once; raft's
// own shutdown would leave heartbeats running while its main loop waits for a hung disk.
type mux struct {
	ctx       context.Context //nolint:containedctx // Run's: raft's Dial carries none
	node      *Node           // answers calls, and sends its state
	cfg       Config          // the node's
	client    *client         // for the calls that check a caller
	listener  net.Listener
	raftConns chan net.Conn

	mu        sync.Mutex
	conns     map[*muxConn]struct{}
	closed    bool
	end       chan struct{}
	work      sync.WaitGroup // accept loop and handshakes
	openConns sync.WaitGroup // connections

	keys          map[string]nodeKey // by address: what the node there has presented last
	ties          map[string]*Peer   // by id: the members that streams are tied to, until their removal
	refusalLogged time.Time
}

var _ raft.StreamLayer = (*mux)(nil)

func newMux(ctx context.Context, n *Node) (*mux, error) {
	listener, err := n.cfg.Listen("tcp", n.cfg.Bind)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", n.cfg.Bind, err)
	}
	return &mux{
		ctx: ctx, node: n, cfg: n.cfg, listener: listener, raftConns: make(chan net.Conn),
		conns: make(map[*muxConn]struct{}), end: make(chan struct{}), keys: make(map[string]nodeKey),
		ties: make(map[string]*Peer),
	}, nil
}

// muxConn is a connection that the mux can close.
type muxConn struct {
	net.Conn
	mux     *mux
	once    sync.Once
	lineage atomic.Pointer[lineage] // of the other end, at the handshake
}

// Close closes the connection and lets the mux forget it.
func (c *muxConn) Close() error {
	err := net.ErrClosed
	c.once.Do(func() {
		err = c.Conn.Close()
		c.mux.mu.Lock()
		delete(c.mux.conns, c)
		c.mux.mu.Unlock()
		c.mux.openConns.Done()
	})
	return err
}

// addConn registers a connection, or closes it if the mux is closed or has streamsMax.
func (m *mux) addConn(conn net.Conn) (*muxConn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed || len(m.conns) >= streamsMax {
		return nil, errors.Join(fault.ErrClosed, conn.Close())
	}
	c := &muxConn{Conn: conn, mux: m}
	m.conns[c] = struct{}{}
	m.openConns.Add(1)
	return c, nil
}

// run accepts connections until Close.
func (m *mux) run() {
	m.work.Add(1)
	defer m.work.Done()
	for {
		conn, err := m.listener.Accept()
		if err != nil {
			select {
			case <-m.end:
				return
			case <-time.After(acceptPause): // no free file descriptor, for instance
				m.cfg.Logger.Warn("failed to accept a connection", slog.Any("error", err))
				continue
			}
		}
		c, err := m.addConn(conn)
		if err != nil {
			continue
		}
		m.work.Go(func() { m.serveConn(c) })
	}
}

// serveConn does the handshake of an incoming stream and passes it on by its kind.
func (m *mux) serveConn(c *muxConn) {
	from := &caller{mux: m}
	conn, kind, err := m.acceptHandshake(c, &from.key)
	if err != nil {
		m.cfg.Logger.Debug("rejected an incoming stream", slog.Any("error", err))
		c.Close()
		return
	}
	switch kind {
	case streamRaft:
		select {
		case m.raftConns <- memberConn{conn, from}:
		case <-m.end:
			conn.Close()
		}
	case streamRPC:
		m.node.serveCalls(m.ctx, conn, from)
	case streamState:
		m.node.serveState(m.ctx, memberConn{conn, from})
	default:
		conn.Close()
	}
}

// acceptHandshake returns the stream and its kind, and sets the key of its caller.
func (m *mux) acceptHandshake(c *muxConn, key *nodeKey) (net.Conn, byte, error) {
	if err := c.SetDeadline(time.Now().Add(handshakeLimit)); err != nil {
		return nil, 0, err
	}
	conn := net.Conn(c)
	if m.cfg.TLSServer != nil {
		t := tls.Server(c, m.cfg.TLSServer)
		if err := t.HandshakeContext(m.ctx); err != nil {
			return nil, 0, err
		}
		conn, *key = t, keyOfCertificate(t)
	}
	var kind [1]byte
	if _, err := io.ReadFull(conn, kind[:]); err != nil {
		return nil, 0, err
	}
	if kind[0] == streamNamed && m.cfg.TLSServer == nil {
		var rest [len(nodeKey{}) + 1]byte
		if _, err := io.ReadFull(conn, rest[:]); err != nil {
			return nil, 0, err
		}
		*key, kind[0] = nodeKey(rest[:]), rest[len(key)]
	}
	if kind[0] == streamLineage && m.cfg.History != nil {
		var rest [lineageLen + 1]byte
		if _, err := io.ReadFull(conn, rest[:]); err != nil {
			return nil, 0, err
		}
		_, err := conn.Write(m.node.lineages.getOwn().encode())
		if err = errors.Join(err, c.admitLineage(decodeLineage(rest[:lineageLen]))); err != nil {
			return nil, 0, err
		}
		kind[0] = rest[lineageLen]
	}
	return conn, kind[0], c.SetDeadline(time.Time{})
}

func (c *muxConn) admitLineage(other lineage) error {
	if c.lineage.Store(&other); c.mux.node.lineages.getOwn().conflicts(other) {
		return errOtherHistory
	}
	return nil
}

// connect opens a stream of a kind to another member.
func (m *mux) connect(ctx context.Context, addr string, kind byte) (net.Conn, error) {
	if m.cfg.History == nil || kind == streamNone {
		return m.openStream(ctx, addr, []byte{kind})
	}
	head := slices.Concat([]byte{streamLineage}, m.node.lineages.getOwn().encode(), []byte{kind})
	conn, err := m.openStream(ctx, addr, head)
	if m.node.lineages.noteDial(addr, errors.Is(err, errOtherHistory)) {
		m.cfg.Logger.Error("rejected a node of another history", slog.Any("error", err))
	}
	if errors.Is(err, errNoLineage) {
		return m.openStream(ctx, addr, []byte{kind})
	}
	return conn, err
}

// openStream opens a stream that begins with head.
func (m *mux) openStream(ctx context.Context, addr string, head []byte) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeLimit)
	defer cancel()
	stop := context.AfterFunc(m.ctx, cancel)
	defer stop()
	raw, err := m.cfg.Dial(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	c, err := m.addConn(raw)
	if err != nil {
		return nil, err
	}
	conn, err := m.dialHandshake(ctx, c, addr, head)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open a stream to %s: %w", addr, err), c.Close())
	}
	return conn, nil
}

func (m *mux) dialHandshake(ctx context.Context, c *muxConn, addr string, head []byte) (net.Conn, error) {
	deadline, _ := ctx.Deadline()
	if err := c.SetDeadline(deadline); err != nil {
		return nil, err
	}
	conn, own := net.Conn(c), keyOfName(m.cfg.NodeID)
	name := slices.Concat([]byte{streamNamed}, own[:])
	cfg := m.cfg.TLSClient
	if cfg != nil && m.cfg.RenewTLSClient != nil {
		cfg = m.cfg.RenewTLSClient()
	}
	if cfg != nil {
		if cfg.ServerName == "" && !cfg.InsecureSkipVerify {
			host, _, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, err
			}
			cfg = cfg.Clone()
			cfg.ServerName = host
		}
		t := tls.Client(c, cfg)
		if err := t.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		conn, name = t, nil
		m.mu.Lock()
		m.keys[addr] = keyOfCertificate(t)
		m.mu.Unlock()
	}
	_, err := conn.Write(slices.Concat(name, head))
	if head[0] == streamLineage {
		err = c.awaitLineage(conn) // which also fails if the write has
	}
	if err != nil {
		return nil, err
	}
	return conn, c.SetDeadline(time.Time{})
}

func (c *muxConn) awaitLineage(stream io.Reader) error {
	switch other, err := readLineage(stream); {
	case err == nil:
		return c.admitLineage(other)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return err
	}
	return errNoLineage
}

// Accept returns the next of raft's streams.
func (m *mux) Accept() (net.Conn, error) {
	select {
	case conn := <-m.raftConns:
		return conn, nil
	case <-m.end:
		return nil, net.ErrClosed
	}
}

// Dial opens a stream for raft.
func (m *mux) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(m.ctx, timeout)
	defer cancel()
	return m.connect(ctx, string(addr), streamRaft)
}

// Addr is the address that the others know.
func (m *mux) Addr() net.Addr { return muxAddr(m.cfg.Advertise) }

type muxAddr string

// Network is tcp.
func (muxAddr) Network() string { return "tcp" }

// String is host:port.
func (a muxAddr) String() string { return string(a) }

// Close ends the listener and every stream. It does not wait.
func (m *mux) Close() error {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return nil
	}
	m.closed = true
	close(m.end)
	conns := slices.Collect(maps.Keys(m.conns))
	m.mu.Unlock()
	err := m.listener.Close()
	for _, c := range conns {
		c.Close()
	}
	return err
}

// waitClosed returns when all goroutines and connections of the mux have ended.
func (m *mux) waitClosed() {
	m.work.Wait()
	m.openConns.Wait()
}
