package kafkabus

// This file finds out why a broker closed a connection before it took requests: a wrong login looks like a broken
// network otherwise.

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
)

// handshakeConn is a connection that counts the broker's answers until requests are taken. A broker that refuses this
// program mostly closes the connection without a message; the number of answers before that tells why.
type handshakeConn struct {
	net.Conn

	address string
	tls     bool
	steps   int // answers until requests are taken

	mu        sync.Mutex // pipelined requests are written while responses are read
	answers   int
	hasAnswer bool // something came since the last request
}

// watchHandshake wraps a new connection. Requests are taken after two answers without a login (ApiVersions, the first
// request), and after three with one (ApiVersions, the mechanism's name, a message); SCRAM has one message more.
func (b *Bus) watchHandshake(c net.Conn, address string) net.Conn {
	steps := 2
	if b.o.SASL != nil {
		if steps = 3; strings.HasPrefix(b.o.SASL.Name(), "SCRAM") {
			steps = 4
		}
	}
	return &handshakeConn{Conn: c, address: address, tls: b.tls != nil, steps: steps}
}

// Write sends what belongs to a request; the one before has been answered if anything came since.
func (g *handshakeConn) Write(p []byte) (int, error) {
	g.mu.Lock()
	if g.hasAnswer {
		g.answers, g.hasAnswer = g.answers+1, false
	}
	g.mu.Unlock()
	return g.Conn.Write(p) //nolint:wrapcheck // a connection's errors are looked at as they are
}

// Read reads, and says why the broker has closed the connection if it was not through yet.
func (g *handshakeConn) Read(p []byte) (int, error) {
	n, err := g.Conn.Read(p)
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case n > 0:
		g.hasAnswer = true
	case err == nil, errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, net.ErrClosed), g.answers >= g.steps:
	case g.answers > 0:
		return n, &Trouble{Kind: TroublePassword, Names: []string{g.address}, Cause: closeCause(err)}
	case g.tls, g.hasAnswer: // a certificate that is refused, or an alert where nobody here speaks TLS
		return n, &Trouble{Kind: TroubleCertificate, Names: []string{g.address}, Cause: closeCause(err)}
	}
	return n, err //nolint:wrapcheck // a connection's errors are looked at as they are
}

var errBrokerClosed = errors.New("the broker closed the connection")

// closeCause is the cause that a Trouble gets when the broker closes the connection. It hides io.EOF, which kafka-go's
// decoder would replace with an error of its own.
func closeCause(err error) error {
	if errors.Is(err, io.EOF) {
		return errBrokerClosed
	}
	return err
}
