package kafkabus

// This file sends requests to the brokers. It replaces kafka.Transport, which cannot refresh one topic's metadata, and
// closes a connection whenever a response is late (docs/adr/0005-kafka-fetch-loop.md).

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
)

// purpose is what a connection is used for. A broker stops reading a connection that has exceeded a quota, so each
// purpose has its own connections.
type purpose int

const (
	forControl purpose = iota
	forPublish
	forFetch
)

// connectionsMax limits the connections to one broker. Each lane that is being read occupies one.
var connectionsMax = [...]int{forControl: 4, forPublish: 32, forFetch: lanesMax}

type poolKey struct {
	address string
	purpose purpose
}

// transport has the connections to all brokers.
type transport struct {
	bus    *Bus
	roster *roster

	mu        sync.Mutex
	pools     map[poolKey]*pool
	slack     time.Duration
	slackEnds time.Time
}

func newTransport(b *Bus) *transport {
	return &transport{bus: b, roster: newRoster(b), pools: map[poolKey]*pool{}}
}

func (t *transport) poolOf(address string, use purpose) *pool {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := poolKey{address, use}
	if t.pools[key] == nil {
		t.pools[key] = &pool{transport: t, poolKey: key, backoff: newBackoff(reconnectMax)}
	}
	return t.pools[key]
}

// dropIdle closes the idle connections to one broker.
func (t *transport) dropIdle(address string) {
	for use := range purpose(len(connectionsMax)) {
		t.poolOf(address, use).dropIdle()
	}
}

// A slow response extends all timeouts by twice its delay, up to slackMax, for the next slackLife. A dead broker sends
// no response, so it is still detected after RequestTimeout.
const (
	slackMax  = 10 * time.Second
	slackLife = 30 * time.Second
)

// noteDelay records how long a broker took to respond.
func (t *transport) noteDelay(d time.Duration) {
	if d < t.bus.o.RequestTimeout/2 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().After(t.slackEnds) {
		t.slack = 0
	}
	t.slack, t.slackEnds = max(t.slack, min(2*d, slackMax)), time.Now().Add(slackLife)
}

// timeout is the time for one request, without any wait that the request itself asks for.
func (t *transport) timeout() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().After(t.slackEnds) {
		return t.bus.o.RequestTimeout
	}
	return t.bus.o.RequestTimeout + t.slack
}

func (t *transport) ask(ctx context.Context, address string, request protocol.Message) (protocol.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout())
	defer cancel()
	p := t.poolOf(address, forControl)
	response, err := p.roundTrip(ctx, request)
	if errors.Is(err, errBroken) { // the broker may have restarted while the connection was idle
		return p.roundTrip(ctx, request)
	}
	return response, err
}

// admin returns a client for the requests that change topics, ACLs and quotas.
func (t *transport) admin() *kafka.Client {
	return &kafka.Client{Addr: kafka.TCP(t.bus.o.Brokers...), Transport: t}
}

// RoundTrip sends a request of admin to the broker that the latest metadata names as the controller.
func (t *transport) RoundTrip(ctx context.Context, _ net.Addr, request kafka.Request) (kafka.Response, error) {
	address := t.bus.layout.controllerAddress()
	if address == "" {
		return nil, fmt.Errorf("the cluster has no controller: %w", kafka.NotController)
	}
	return t.poolOf(address, forControl).roundTrip(ctx, request)
}
