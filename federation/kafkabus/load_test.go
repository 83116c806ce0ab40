package kafkabus_test

// This file counts the connections and metadata requests that a bus costs a broker. All tests run in virtual time.

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/kafkabus"
)

// meteredBroker is an embedded broker with inboxes, and a bus of the first inbox's region.
type meteredBroker struct {
	*kfake.Cluster

	bus     *kafkabus.Bus
	inboxes []federation.Lane

	delay                    atomic.Int64 // of each request, in nanoseconds
	dials, lookups, lookedUp atomic.Int64 // lookedUp counts the topics in metadata requests
}

type delayedConn struct {
	net.Conn

	delay *atomic.Int64
}

func (c delayedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	time.Sleep(time.Duration(c.delay.Load()))
	return n, err
}

func runMetered(t *testing.T, inboxes int, test func(t *testing.T, m *meteredBroker)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m, network := &meteredBroker{}, &kfake.VirtualNetwork{}
		var topics []string
		for i := range inboxes {
			m.inboxes = append(m.inboxes, federation.Inbox(federation.Region(fmt.Sprint(400000+i))))
			topics = append(topics, m.inboxes[i].Topic())
		}
		var err error
		m.Cluster, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(9092), kfake.ListenFn(network.Listen),
			kfake.SeedTopics(1, topics...))
		if err != nil {
			t.Fatal(err)
		}
		m.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
			m.KeepControl()
			asked := r.(*kmsg.MetadataRequest).Topics
			if asked == nil {
				t.Error("the bus asked for all topics")
			}
			if r.(*kmsg.MetadataRequest).IncludeTopicAuthorizedOperations && len(asked) > 50 {
				t.Errorf("one request makes the broker compute the rights on %d topics", len(asked))
			}
			m.lookups.Add(1)
			m.lookedUp.Add(int64(len(asked)))
			return nil, nil, false //nolint:nilnil // the broker handles the request
		})
		m.bus = newBus(t, kafkabus.Options{
			Brokers: m.ListenAddrs(), Self: m.inboxes[0].To,
			Dial: func(ctx context.Context, kind, address string) (net.Conn, error) {
				m.dials.Add(1)
				c, err := network.DialContext(ctx, kind, address)
				return delayedConn{c, &m.delay}, err
			},
		})
		test(t, m)
		_ = m.bus.Close()
		m.Close()
		time.Sleep(time.Minute)
	})
}

func (m *meteredBroker) wantAtMost(t *testing.T, dials, lookups, topics int64) {
	t.Helper()
	synctest.Wait() // lookups run in the background
	d, l, n := m.dials.Swap(0), m.lookups.Swap(0), m.lookedUp.Swap(0)
	if d > dials || l > lookups || n > topics {
		t.Errorf("%d connections and %d metadata requests for %d topics, want at most %d, %d and %d",
			d, l, n, dials, lookups, topics)
	}
}

// readFor reads the lanes for a while, and returns the number of records. It ends by cancellation, because a deadline
// that passes during a request makes the bus doubt the broker and ask for metadata.
func (m *meteredBroker) readFor(ctx context.Context, d time.Duration, lanes ...federation.Lane) int64 {
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(d, cancel).Stop()
	var readers sync.WaitGroup
	var total atomic.Int64
	for _, l := range lanes {
		readers.Go(func() {
			for offset := int64(0); ctx.Err() == nil; {
				if records, next, err := m.bus.Fetch(ctx, l, offset); err == nil {
					offset = next
					total.Add(int64(len(records)))
				}
			}
		})
	}
	readers.Wait()
	return total.Load()
}

// TestSlowBroker: a broker that takes longer than the request timeout for every response still delivers all
// records, and the bus neither reconnects nor asks for metadata in a loop.
func TestSlowBroker(t *testing.T) {
	t.Parallel()
	runMetered(t, 8, func(t *testing.T, m *meteredBroker) {
		var publishers sync.WaitGroup
		time.AfterFunc(5*time.Second, func() { m.delay.Store(int64(4 * time.Second)) })
		for _, l := range m.inboxes {
			publishers.Go(func() {
				time.Sleep(10 * time.Second)
				if err := m.bus.Publish(t.Context(), l, []byte("x")); err != nil {
					t.Error(err)
				}
			})
		}
		if n := m.readFor(t.Context(), 2*time.Minute, m.inboxes...); n != 8 {
			t.Errorf("read %d of 8 records", n)
		}
		publishers.Wait()
		m.wantAtMost(t, 30, 20, 160)
	})
}

// TestDeadBroker: many readers of a dead broker share one backoff.
func TestDeadBroker(t *testing.T) {
	t.Parallel()
	runMetered(t, 30, func(t *testing.T, m *meteredBroker) {
		time.AfterFunc(5*time.Second, m.Close)
		m.readFor(t.Context(), time.Minute, m.inboxes...)
		m.wantAtMost(t, 200, 30, 60)
	})
}

// TestMissingTopicsShareBackoff: many readers of missing topics do not ask for metadata in a loop.
func TestMissingTopicsShareBackoff(t *testing.T) {
	t.Parallel()
	runMetered(t, 1, func(t *testing.T, m *meteredBroker) {
		var missing []federation.Lane
		for i := range 30 {
			missing = append(missing, federation.Inbox(federation.Region(fmt.Sprint(500000+i))))
		}
		m.readFor(t.Context(), time.Minute, missing...)
		m.wantAtMost(t, 5, 200, 2500)
	})
}

// TestOneTimeout: one request that times out costs no other connection, and delays no other topic.
func TestOneTimeout(t *testing.T) {
	t.Parallel()
	runMetered(t, 8, func(t *testing.T, m *meteredBroker) {
		m.readFor(t.Context(), 1500*time.Millisecond, m.inboxes...)
		time.Sleep(2 * time.Second)
		m.dials.Store(0)
		m.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			return nil, nil, true //nolint:nilnil // no response
		})
		if _, _, err := m.bus.Fetch(t.Context(), m.inboxes[0], 0); err == nil {
			t.Fatal("the fetch did not time out")
		}
		m.readFor(t.Context(), 500*time.Millisecond, m.inboxes[1:]...)
		m.wantAtMost(t, 0, 12, 64)
	})
}

// TestManyInboxes: an idle region asks only for its own inbox. Publishing to 511 inboxes takes few connections,
// and a missing or hanging inbox does not block the others.
func TestManyInboxes(t *testing.T) {
	t.Parallel()
	runMetered(t, federation.MembersMax, func(t *testing.T, m *meteredBroker) {
		m.readFor(t.Context(), 100*time.Second, m.inboxes[0])
		m.wantAtMost(t, 5, 11, 11)
		hanging := m.inboxes[0]
		m.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
			m.KeepControl()
			return nil, nil, r.(*kmsg.ProduceRequest).Topics[0].Topic == hanging.Topic() //nolint:nilnil // no response
		})
		ctx, cancel := context.WithCancel(t.Context())
		var failing, healthy sync.WaitGroup
		for range 50 {
			for _, l := range []federation.Lane{hanging, federation.Inbox("999999")} {
				failing.Go(func() { _ = federationtest.Publish(ctx, m.bus, l, []byte("x")) })
			}
		}
		time.Sleep(5 * time.Second)
		began := time.Now()
		for _, l := range m.inboxes[1:] {
			healthy.Go(func() {
				if err := m.bus.Publish(ctx, l, []byte("x")); err != nil {
					t.Error(err)
				}
			})
		}
		healthy.Wait()
		if took := time.Since(began); took > 0 {
			t.Errorf("the other inboxes waited for %v of virtual time", took)
		}
		cancel()
		failing.Wait()
		m.wantAtMost(t, 34, 540, 1100)
	})
}

// TestWatch: the repeated check of 400 inboxes asks for a few of them, and still reports a problem with the
// region's own inbox or with the broker in the next check.
func TestWatch(t *testing.T) {
	t.Parallel()
	runMetered(t, 400, func(t *testing.T, m *meteredBroker) {
		own, missing := m.inboxes[0], federation.Inbox("999999")
		watch := kafkabus.NewWatch(m.bus.Look, append(m.inboxes, missing))
		want := func(kind kafkabus.TroubleKind, names int) {
			t.Helper()
			troubles, err := watch.Look(t.Context())
			if err != nil || len(troubles) != min(1, names) ||
				names > 0 && (troubles[0].Kind != kind || len(troubles[0].Names) != names) {
				t.Fatalf("got %v, %v, want %d of %q", troubles, err, names, kind)
			}
			time.Sleep(2 * time.Second)
		}
		const fullCheck = 9 // requests
		for range 25 {
			want(kafkabus.TroubleTopic, 1)
		}
		m.wantAtMost(t, 1, fullCheck+24, 600)
		time.Sleep(5 * time.Minute)
		want(kafkabus.TroubleTopic, 1)
		m.wantAtMost(t, 1, 1, 7)
		time.Sleep(5 * time.Minute)
		want(kafkabus.TroubleTopic, 1)
		if asked := m.lookups.Load(); asked != fullCheck {
			t.Errorf("the periodic check of all topics has made %d requests", asked)
		}
		if err := m.CreateTopic(missing.Topic(), 1, nil); err != nil {
			t.Fatal(err)
		}
		want("", 0)
		if err := m.DeleteTopic(own.Topic()); err != nil {
			t.Fatal(err)
		}
		want(kafkabus.TroubleTopic, 1)
		m.Close()
		want(kafkabus.TroubleBroker, 1)
	})
}
