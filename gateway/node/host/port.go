package host

// This file shares a port between regions. The first label of the server's name in a client's TLS hello is the
// region's code; the connection goes to that region's node as it came, the hello included.

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/internal/bilingual"
)

const (
	helloTimeout  = 5 * time.Second
	helloBytesMax = 32 << 10 // a hello has some 2 KiB
	hellosMax     = 4096     // awaited at once; a further connection ends the wait for the oldest
	backlogMax    = 1024     // connections that one node has not accepted yet
	acceptPause   = 100 * time.Millisecond

	// alertUnknownName is the fatal TLS alert unrecognized_name, as a record.
	alertUnknownName = "\x15\x03\x03\x00\x02\x02\x70"
)

var errHelloRead = errors.New("host: finished reading the TLS ClientHello")

type sharedPort struct {
	socket   net.Listener
	logger   *slog.Logger
	unrouted atomic.Uint64

	mu     sync.Mutex
	routes map[string]*route // by region
}

// acceptConnections closes the socket when ctx ends.
func (p *sharedPort) acceptConnections(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() {
		<-ctx.Done()
		_ = p.socket.Close() // only to end Accept
	})
	// The oldest gives way: if new ones were refused instead, silent clients could shut out every region.
	waits := make([]context.CancelFunc, hellosMax)
	for i := 0; ; i = (i + 1) % hellosMax {
		conn, err := p.socket.Accept()
		if err != nil {
			if !pause(ctx, acceptPause) {
				return
			}
			p.logger.WarnContext(ctx, "failed to accept a connection", slog.Any("error", err))
			continue
		}
		if waits[i] != nil {
			waits[i]()
		}
		wait, cancel := context.WithTimeout(ctx, helloTimeout)
		waits[i] = cancel
		work.Go(func() {
			defer cancel()
			p.routeConnection(wait, conn)
		})
	}
}

func (p *sharedPort) routeConnection(ctx context.Context, conn net.Conn) {
	var name string
	hello := &helloRecorder{Conn: conn}
	err := tls.Server(hello, &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			name = h.ServerName
			return nil, errHelloRead
		},
	}).HandshakeContext(ctx)
	if errors.Is(err, errHelloRead) {
		code, _, _ := strings.Cut(name, ".")
		if p.queueConnection(code, &replayConn{Conn: conn, unread: hello.read}) {
			return
		}
		_, _ = io.WriteString(conn, alertUnknownName) // the socket's buffer is empty, so this does not wait
	}
	p.unrouted.Add(1)
	_ = conn.Close() // it is given up
}

// queueConnection never waits: a node that stands still holds up no other.
func (p *sharedPort) queueConnection(code string, conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.routes[code]
	if r == nil || len(r.backlog) == backlogMax {
		return false
	}
	r.backlog <- conn
	return true
}

func (p *sharedPort) openRoute(code string) (net.Listener, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.routes[code] != nil {
		return nil, bilingual.Errorf("host: region %s already listens on %s: give each listener its own port",
			"该统筹区已在此端口监听：各监听地址须使用不同端口", code, p.socket.Addr())
	}
	p.routes[code] = &route{port: p, code: code, backlog: make(chan net.Conn, backlogMax)}
	return p.routes[code], nil
}

// route is one region's listener on a shared port.
type route struct {
	port    *sharedPort
	code    string
	backlog chan net.Conn
}

// Accept returns the next connection that names the region.
func (r *route) Accept() (net.Conn, error) {
	if conn, ok := <-r.backlog; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// Addr is that of the shared socket.
func (r *route) Addr() net.Addr { return r.port.socket.Addr() }

// Close leaves the port open for the other regions.
func (r *route) Close() error {
	r.port.mu.Lock()
	defer r.port.mu.Unlock()
	if r.port.routes[r.code] != r {
		return net.ErrClosed
	}
	delete(r.port.routes, r.code)
	close(r.backlog)
	for conn := range r.backlog {
		_ = conn.Close() // its client tries another node
	}
	return nil
}

// helloRecorder lets crypto/tls parse a hello without answering it.
type helloRecorder struct {
	net.Conn

	read []byte
}

// Read keeps a copy, and ends at helloBytesMax.
func (c *helloRecorder) Read(p []byte) (int, error) {
	n, err := io.LimitReader(c.Conn, int64(helloBytesMax-len(c.read))).Read(p)
	c.read = append(c.read, p[:n]...)
	return n, err
}

// Write drops the alert with which crypto/tls gives up.
func (*helloRecorder) Write(p []byte) (int, error) { return len(p), nil }

// replayConn is a connection whose first bytes were read already.
type replayConn struct {
	net.Conn

	unread []byte
}

// Read returns those bytes first.
func (c *replayConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
