package runner

// This file puts a Kafka broker at a distance, with the relay that delays the traffic between sites.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"gongji/testnet/poll"
)

// responseMax limits one response of a broker, and is far above what a node fetches.
const responseMax = 256 << 20

var errNotKafka = errors.New("runner: the relay received something that is not a Kafka response")

// KafkaRelay delays the traffic to one broker on the loopback address. The broker must use neither TLS nor a login.
type KafkaRelay struct {
	Broker netip.AddrPort

	roundTrip atomic.Int64
}

// SetDelay sets the time that the relay adds to a round trip, also on the connections that are open.
func (r *KafkaRelay) SetDelay(roundTrip time.Duration) { r.roundTrip.Store(int64(roundTrip)) }

func (r *KafkaRelay) oneWay() time.Duration { return time.Duration(r.roundTrip.Load()) / 2 }

// Serve relays the connections of a listener until ctx ends, and then closes it. The listener must have the broker's IP
// address, because only the port is replaced in the broker's responses.
func (r *KafkaRelay) Serve(ctx context.Context, l net.Listener) error {
	var connections sync.WaitGroup
	defer connections.Wait()
	serving, stop := context.WithCancel(ctx)
	defer stop()
	context.AfterFunc(serving, func() { _ = l.Close() }) // ends Accept
	own, err := netip.ParseAddrPort(l.Addr().String())
	for err == nil {
		var near net.Conn
		if near, err = l.Accept(); err == nil {
			connections.Go(func() { r.relay(serving, near, own.Port()) })
		}
	}
	if ctx.Err() == nil {
		return fmt.Errorf("runner: the relay to Kafka failed: %w", err)
	}
	return nil
}

func (r *KafkaRelay) relay(ctx context.Context, near net.Conn, ownPort uint16) {
	poll.Pause(ctx, 2*r.oneWay()) // TCP's handshake takes a round trip.
	far, err := new(net.Dialer).DialContext(ctx, "tcp", r.Broker.String())
	if err != nil {
		_ = near.Close() // The client retries, as with an unavailable broker.
		return
	}
	detach := context.AfterFunc(ctx, func() { _, _ = near.Close(), far.Close() })
	defer detach()
	var requests sync.WaitGroup
	requests.Go(func() { copyDelayed(far, near, r.oneWay) })
	copyDelayed(near, &brokerConn{Conn: far, broker: r.Broker, relayPort: ownPort}, r.oneWay)
	requests.Wait()
}

// brokerConn replaces the address that a broker advertises, which would lead its clients around the relay.
type brokerConn struct {
	net.Conn

	broker    netip.AddrPort
	relayPort uint16
	unread    []byte // of the last response
}

// Read fetches whole responses, so that an address is never split between two reads.
func (c *brokerConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		var prefix [4]byte
		if _, err := io.ReadFull(c.Conn, prefix[:]); err != nil {
			return 0, err
		}
		size := binary.BigEndian.Uint32(prefix[:])
		if size > responseMax {
			return 0, errNotKafka
		}
		response := append(prefix[:], make([]byte, size)...)
		if _, err := io.ReadFull(c.Conn, response[len(prefix):]); err != nil {
			return 0, err
		}
		// Every version of the protocol writes the port as four bytes after the host.
		for _, host := range []string{c.broker.Addr().String(), "localhost"} {
			address := func(port uint16) []byte { return binary.BigEndian.AppendUint32([]byte(host), uint32(port)) }
			response = bytes.ReplaceAll(response, address(c.broker.Port()), address(c.relayPort))
		}
		c.unread = response
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
