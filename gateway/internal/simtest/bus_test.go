package simtest_test

// This file has the broker of the simulation, and a bus that loses, repeats, delays and damages messages.

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/federation/membus"
)

// The broker's host and address on the simulated network. The embedded broker tells its clients this address.
const (
	brokerHost = "broker"
	brokerAddr = "127.0.0.1:9092"
)

// broker is the embedded Kafka broker, or a bus in memory. A restart loses all topics.
type broker struct {
	w      *world
	memory *membus.Bus

	mu      sync.Mutex
	cluster *kfake.Cluster
	end     *endpoint
}

func (b *broker) start() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cluster != nil || !b.w.plan.kafka {
		return nil
	}
	end := newEndpoint(brokerHost)
	cluster, err := kfake.NewCluster(
		kfake.NumBrokers(1), kfake.Ports(9092),
		kfake.ListenFn(func(_, address string) (net.Listener, error) { return b.w.net.listen(end, address) }),
	)
	if err != nil {
		return err
	}
	b.cluster, b.end = cluster, end
	return nil
}

// stop ends the broker; its topics are lost.
func (b *broker) stop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.memory.Forget(); b.cluster != nil {
		b.cluster.Close()
		b.w.net.killEndpoint(b.end)
		b.cluster = nil
	}
}

// busFaults says how many of a thousand published messages are lost, repeated, delayed and damaged, after the broker
// has acknowledged them.
type busFaults struct {
	mu                        sync.Mutex
	lose, repeat, late, spoil int
	lateMax                   time.Duration
}

// setRates sets the four rates, each in a thousandth.
func (f *busFaults) setRates(lose, repeat, late, spoil int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lose, f.repeat, f.late, f.spoil, f.lateMax = lose, repeat, late, spoil, 30*time.Second
}

// drawFaults draws the faults of one message, and the delay of its late copy.
//
//nolint:nonamedreturns // the names tell four flags apart
func (f *busFaults) drawFaults(rng *rand.Rand) (lose, repeat, late, spoil bool, by time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	roll := func(perMille int) bool { return rng.IntN(1000) < perMille }
	lose, repeat, late, spoil = roll(f.lose), roll(f.repeat), roll(f.late), roll(f.spoil)
	if f.lateMax > 0 {
		by = time.Duration(rng.Int64N(int64(f.lateMax)))
	}
	return lose, repeat, late, spoil, by
}

// faultyBus is the bus of one node, from its start to its crash, with the faults of busFaults.
type faultyBus struct {
	w     *world
	from  federation.Region
	inner federation.Bus

	mu  sync.Mutex
	rng *rand.Rand
}

var _ federation.Bus = (*faultyBus)(nil)

func (w *world) newBus(end *endpoint, from string, logger *slog.Logger, seed uint64) (*faultyBus, error) {
	bus := &faultyBus{w: w, from: federation.Region(from), rng: rand.New(rand.NewPCG(seed, 0x627573))}
	if !w.plan.kafka {
		bus.inner = memoryLink{w, end}
		return bus, nil
	}
	var err error
	bus.inner, err = kafkabus.New(kafkabus.Options{
		Brokers: []string{brokerAddr}, CreateTopics: true, ClientID: end.host, Logger: logger, FetchWait: time.Second,
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return w.net.dial(ctx, end, address) },
	})
	return bus, err
}

// memoryLink connects a machine to the bus in memory, while it has power and a route to the broker.
type memoryLink struct {
	w   *world
	end *endpoint
}

func (m memoryLink) checkRoute() error {
	if isOpen, _ := m.w.net.routeState(m.end.host, brokerHost); !isOpen || m.end.isDown() {
		return federation.ErrBus
	}
	return nil
}

func (m memoryLink) Publish(ctx context.Context, l federation.Lane, value []byte) error {
	time.Sleep(m.w.net.latency(m.end.host, brokerHost))
	if err := m.checkRoute(); err != nil {
		return err
	}
	return m.w.broker.memory.Publish(ctx, l, value)
}

func (m memoryLink) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	records, next, err := m.w.broker.memory.Fetch(ctx, l, offset)
	if cut := m.checkRoute(); cut != nil {
		return nil, 0, cut
	}
	return records, next, err
}

func (m memoryLink) Ready(context.Context, []federation.Lane) error { return m.checkRoute() }
func (memoryLink) Close() error                                     { return nil }

// Publish publishes a message, or applies the faults that are drawn for it.
func (b *faultyBus) Publish(ctx context.Context, l federation.Lane, value []byte) error {
	for _, r := range b.w.regions {
		if lie := r.liar.Load(); lie != nil {
			value = lie.interceptRecord(b.from, l, value)
		}
	}
	b.mu.Lock()
	lose, repeat, late, spoil, by := b.w.busFaults.drawFaults(b.rng)
	b.mu.Unlock()
	if spoil {
		bad := bytes.Clone(value)
		bad[len(bad)/2] ^= 0x10
		if err := b.inner.Publish(ctx, l, bad); err != nil {
			return err
		}
	}
	switch {
	case lose:
		return ctx.Err() // lost, though the caller takes it for acknowledged
	case late:
		b.publishLater(l, value, by)
		return ctx.Err()
	case repeat:
		b.publishLater(l, value, by)
	}
	err := b.inner.Publish(ctx, l, value)
	if err == nil {
		b.w.tap.keep(l.To, value)
	}
	return err
}

// publishLater publishes a message after a delay; if the bus has been closed by then the message is lost.
func (b *faultyBus) publishLater(l federation.Lane, value []byte, by time.Duration) {
	value = bytes.Clone(value)
	b.w.work.Go(func() {
		time.Sleep(by)
		_ = b.inner.Publish(context.Background(), l, value)
	})
}

func (b *faultyBus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	return b.inner.Fetch(ctx, l, offset)
}

func (b *faultyBus) Ready(ctx context.Context, lanes []federation.Lane) error {
	return b.inner.Ready(ctx, lanes)
}

func (b *faultyBus) Close() error { return b.inner.Close() }
