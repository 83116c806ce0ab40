package kafkabus_test

// This file tests clusters of several brokers, of which one is dead, isolated or old. All tests run in virtual time.

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/kafkabus"
)

var inbox = federation.Inbox(lane.To)

// third is a topic that the cluster does not have at first.
var third = federation.Inbox(federationtest.Fuzhou)

func mustWork(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// virtualCluster has three embedded brokers. Broker 0 leads the inbox.
type virtualCluster struct {
	*kfake.Cluster

	network kfake.VirtualNetwork
}

func runCluster(t *testing.T, test func(t *testing.T, c *virtualCluster), more ...kfake.Opt) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &virtualCluster{}
		var err error
		c.Cluster, err = kfake.NewCluster(append(more, kfake.NumBrokers(3), kfake.Ports(9092, 9093, 9094),
			kfake.ListenFn(c.network.Listen), kfake.SeedTopics(1, inbox.Topic()))...)
		mustWork(t, err)
		t.Cleanup(func() {
			time.Sleep(time.Minute) // kfake can deadlock if it is closed while control functions sleep
			c.Close()
			time.Sleep(time.Minute)
		})
		c.moveInbox(t, 0)
		test(t, c)
	})
}

func (c *virtualCluster) moveInbox(t *testing.T, broker int32) {
	t.Helper()
	mustWork(t, c.MoveTopicPartition(inbox.Topic(), 0, broker))
}

// openBus returns a bus that is configured with the addresses of the first brokers.
func (c *virtualCluster) openBus(t *testing.T, addresses int) *kafkabus.Bus {
	t.Helper()
	return newBus(t, kafkabus.Options{Brokers: c.ListenAddrs()[:addresses], Dial: c.network.DialContext, Self: inbox.To})
}

// isolateLeader makes broker 0 behave as one that has lost its controller, and moves the inbox to broker 1. Broker 0
// still names itself as the leader. Its produce requests time out, and its log does not grow.
func (c *virtualCluster) isolateLeader(t *testing.T) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(c.network.DialContext))
	mustWork(t, err)
	old, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
	client.Close()
	mustWork(t, err)
	c.moveInbox(t, 1)
	c.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if c.CurrentNode() != 0 {
			return nil, nil, false //nolint:nilnil // the broker handles the request
		}
		switch request := r.(type) {
		case *kmsg.MetadataRequest:
			stale := *old
			stale.Version = r.GetVersion()
			return &stale, nil, true
		case *kmsg.ProduceRequest:
			c.SleepControl(func() { time.Sleep(time.Duration(request.TimeoutMillis) * time.Millisecond) })
			return produceError(r, kerr.RequestTimedOut.Code), nil, true
		case *kmsg.FetchRequest:
			c.SleepControl(func() { time.Sleep(time.Duration(request.MaxWaitMillis) * time.Millisecond) })
			return &kmsg.FetchResponse{Version: r.GetVersion(), Topics: []kmsg.FetchResponseTopic{{
				Topic: inbox.Topic(), Partitions: []kmsg.FetchResponseTopicPartition{{}},
			}}}, nil, true
		}
		return nil, nil, false //nolint:nilnil // the broker handles the request
	})
}

// TestIsolatedBrokerIsLeft: writers and readers leave a leader that has lost its controller, and do not return
// to it when it is asked again.
func TestIsolatedBrokerIsLeft(t *testing.T) {
	t.Parallel()
	for _, addresses := range []int{1, 3} {
		t.Run(fmt.Sprint(addresses, " addresses"), func(t *testing.T) {
			t.Parallel()
			runCluster(t, func(t *testing.T, c *virtualCluster) {
				ctx, writer, reader := t.Context(), c.openBus(t, addresses), c.openBus(t, addresses)
				mustWork(t, writer.Publish(ctx, inbox, []byte("before")))
				_, err := federationtest.Collect(ctx, reader, inbox, 0, 1)
				mustWork(t, err)
				c.isolateLeader(t)
				for offset := range int64(7) {
					began, limit := time.Now(), time.Duration(0)
					if offset == 0 {
						limit = 25 * time.Second
					}
					mustWork(t, writer.Publish(ctx, inbox, []byte("after")))
					_, err = federationtest.Collect(ctx, reader, inbox, 1+offset, 1)
					if took := time.Since(began); err != nil || took > limit {
						t.Fatalf("record %d arrived after %v of virtual time: %v", offset, took, err)
					}
					mustWork(t, writer.Ready(ctx, []federation.Lane{inbox}))
					mustWork(t, reader.Ready(ctx, []federation.Lane{inbox}))
				}
			})
		})
	}
}

// TestConfirmingBrokerIsAskedAgain: otherwise only an isolated broker might be asked for metadata for a while.
func TestConfirmingBrokerIsAskedAgain(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		bus := c.openBus(t, 3)
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("before")))
		bus.AvoidBrokers()
		before := bus.CountAvoided()
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("after")))
		if after := bus.CountAvoided(); after != before-1 {
			t.Errorf("%d of %d brokers are still avoided", after, before)
		}
	})
}

// TestRecreatedTopicIsFound: a topic that was created again has a lower epoch than the one that the bus remembers.
func TestRecreatedTopicIsFound(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		for range 5 {
			c.moveInbox(t, 0)
		}
		bus := c.openBus(t, 3)
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("before")))
		mustWork(t, c.DeleteTopic(inbox.Topic()))
		mustWork(t, c.CreateTopic(inbox.Topic(), 1, nil))
		c.moveInbox(t, 2)
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("after")))
	})
}

// TestOtherBrokersAreLearned: the only configured broker dies.
func TestOtherBrokersAreLearned(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		bus := c.openBus(t, 1)
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("before")))
		c.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			return nil, net.ErrClosed, c.CurrentNode() == 0
		})
		c.moveInbox(t, 1)
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("after")))
	})
}

// TestSlowNameLookup: while the first name server is down, each lookup takes 5 seconds. A command's only check passes,
// and records are published.
func TestSlowNameLookup(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		bus := newBus(t, kafkabus.Options{
			Brokers: []string{"localhost:9092"},
			Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				select {
				case <-time.After(5 * time.Second):
					return c.network.DialContext(ctx, network, address)
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			},
		})
		if troubles, err := bus.Look(t.Context(), []federation.Lane{inbox}); err != nil || len(troubles) > 0 {
			t.Errorf("the first check: %v, %v", troubles, err)
		}
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("x")))
	})
}

// TestSilentBrokerIsAvoided: a broker that this node cannot reach delays one check, and not every third one.
func TestSilentBrokerIsAvoided(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		var dials atomic.Int64
		bus := newBus(t, kafkabus.Options{
			Brokers: c.ListenAddrs(),
			Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				if slices.Index(c.ListenAddrs(), address) != 2 {
					return c.network.DialContext(ctx, network, address)
				}
				dials.Add(1)
				<-ctx.Done()
				return nil, ctx.Err()
			},
		})
		began := time.Now()
		for range 12 {
			mustWork(t, bus.Ready(t.Context(), []federation.Lane{inbox}))
		}
		if took := time.Since(began); took != time.Second || dials.Load() != 1 {
			t.Errorf("the checks took %v of virtual time, with %d attempts to connect", took, dials.Load())
		}
	})
}

// TestBrokerWithoutAuthorizedOperations: before Kafka 2.3, a metadata response has no list of allowed operations.
func TestBrokerWithoutAuthorizedOperations(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		bus := c.openBus(t, 3)
		mustWork(t, bus.Publish(t.Context(), inbox, []byte("x")))
		if troubles, err := bus.Look(t.Context(), []federation.Lane{inbox}); err != nil || len(troubles) > 0 {
			t.Errorf("got %v, %v", troubles, err)
		}
	}, kfake.MaxVersions(kversion.V2_2_0()))
}
