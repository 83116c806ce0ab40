package kafkabus

// This file opens a connection to a broker, and keeps track of it so that Close can end it.

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/apiversions"
	"github.com/segmentio/kafka-go/protocol/saslauthenticate"
	"github.com/segmentio/kafka-go/protocol/saslhandshake"
	"github.com/segmentio/kafka-go/sasl"

	"gongji/internal/servercert"
)

// connection is logged in and ready for requests.
type connection struct {
	*protocol.Conn

	versions map[protocol.ApiKey]int16
	expiry   *time.Timer // runs while the connection is idle

	certified time.Time // when the broker's certificate expires
}

// setUp starts TLS on a new connection, negotiates the versions of the requests, and logs in.
func (b *Bus) setUp(ctx context.Context, raw net.Conn, address string, gates *loginGates) (*connection, error) {
	var err error
	if raw, err = b.conns.addConn(raw); err != nil {
		return nil, err
	}
	securing, cancelTLS := context.WithTimeout(ctx, b.o.RequestTimeout+slackMax)
	defer cancelTLS()
	if raw, err = b.startTLS(securing, raw, address); err != nil {
		return nil, err
	}
	conn := &connection{Conn: protocol.NewConn(b.watchHandshake(raw, address), b.o.ClientID)}
	if secured, ok := raw.(*tls.Conn); ok {
		conn.certified = servercert.FindExpiry(secured.ConnectionState())
	}
	if err = b.negotiate(conn); err == nil && b.o.SASL != nil {
		err = b.logIn(ctx, conn.Conn, address, gates)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// handshakeStep sends one request on a new connection.
func handshakeStep[T protocol.Message](b *Bus, conn *protocol.Conn, request protocol.Message) (T, error) {
	began := time.Now()
	_ = conn.SetDeadline(began.Add(b.o.RequestTimeout + slackMax))
	response, err := conn.RoundTrip(request)
	if err == nil {
		b.transport.noteDelay(time.Since(began))
	}
	return responseAs[T](response, err)
}

// responseAs converts the result of a round trip to the type that its request defines.
func responseAs[T protocol.Message](response protocol.Message, err error) (T, error) {
	typed, ok := response.(T)
	if err == nil && !ok {
		err = errNoAnswer
	}
	return typed, err
}

// codeError converts an error code of Kafka and its optional message. Code 0 is no error.
func codeError(code int16, message string) error {
	switch {
	case code == 0:
		return nil
	case message != "":
		return fmt.Errorf("%w: %s", kafka.Error(code), message)
	default:
		return kafka.Error(code)
	}
}

func (b *Bus) negotiate(conn *connection) error {
	supported, err := handshakeStep[*apiversions.Response](b, conn.Conn, &apiversions.Request{})
	if err != nil {
		return err
	}
	conn.versions = make(map[protocol.ApiKey]int16, len(supported.ApiKeys))
	for _, k := range supported.ApiKeys {
		key := protocol.ApiKey(k.ApiKey)
		conn.versions[key] = key.SelectVersion(k.MinVersion, k.MaxVersion)
	}
	conn.SetVersions(conn.versions)
	_, recent := conn.versions[describeTopicPartitions]
	b.settings.capsMinInSync.Store(recent)
	return codeError(supported.ErrorCode, "")
}

func (b *Bus) logIn(ctx context.Context, conn *protocol.Conn, address string, gates *loginGates) error {
	offer, err := handshakeStep[*saslhandshake.Response](b, conn, &saslhandshake.Request{Mechanism: b.o.SASL.Name()})
	if err != nil {
		return err
	}
	if offer.ErrorCode != 0 {
		return kafka.Error(offer.ErrorCode)
	}
	host, port, _ := net.SplitHostPort(address)
	number, _ := strconv.Atoi(port)
	ctx = sasl.WithMetadata(ctx, &sasl.Metadata{Host: host, Port: number})
	gate := gates.find(address, b.o.Login) // first, so that an old password closes no new gate
	session, message, err := b.o.SASL.Start(ctx)
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, b.o.RequestTimeout+slackMax)
	defer cancel()
	leave, err := gate.Enter(waiting)
	if err != nil {
		return err
	}
	defer leave()
	if err = b.authenticate(ctx, conn, session, message); isRejection(err) {
		gate.Reject(err)
	} else if err == nil {
		gate.Accept()
	}
	return err
}

func (b *Bus) authenticate(ctx context.Context, conn *protocol.Conn, session sasl.StateMachine, message []byte) error {
	var err error
	for done := false; err == nil && !done; {
		var reply *saslauthenticate.Response
		reply, err = handshakeStep[*saslauthenticate.Response](b, conn, &saslauthenticate.Request{AuthBytes: message})
		if err != nil {
			return err
		}
		if err = codeError(reply.ErrorCode, reply.ErrorMessage); err == nil {
			done, message, err = session.Next(ctx, reply.AuthBytes)
		}
	}
	return err
}

// connSet is the open connections.
type connSet struct {
	mu     sync.Mutex
	closed bool
	open   map[*connEntry]struct{}
}

// connEntry leaves its set when it is closed.
type connEntry struct {
	net.Conn
	set *connSet
}

func (s *connSet) addConn(c net.Conn) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = c.Close()
		return nil, net.ErrClosed
	}
	t := &connEntry{Conn: c, set: s}
	s.open[t] = struct{}{}
	return t, nil
}

// Close closes the connection and forgets it.
func (c *connEntry) Close() error {
	c.set.mu.Lock()
	delete(c.set.open, c)
	c.set.mu.Unlock()
	return c.Conn.Close()
}

// closeAll closes every connection and refuses new ones.
func (s *connSet) closeAll() {
	s.mu.Lock()
	s.closed = true
	all := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	for _, c := range all {
		_ = c.Close()
	}
}
