//go:build integration

package kafkabus_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"
	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/federationtest/realkafka"
	"gongji/federation/kafkabus"
)

// realCluster has three Apache Kafka brokers with the node ids 1 to 3. The first is also the controller.
type realCluster struct {
	brokers []*realkafka.Broker
	client  *kafka.Client
}

func startCluster(t *testing.T) *realCluster {
	t.Helper()
	first, transport := startKafka(t), &kafka.Transport{MetadataTTL: 2 * time.Second}
	t.Cleanup(transport.CloseIdleConnections)
	c := &realCluster{[]*realkafka.Broker{first}, &kafka.Client{Addr: kafka.TCP(first.Addr()), Transport: transport}}
	for range 2 {
		b, err := first.Join(t.Context(), filepath.Join(t.TempDir(), "kafka"))
		mustWork(t, err)
		t.Cleanup(func() { mustWork(t, b.Kill()) })
		c.brokers = append(c.brokers, b)
	}
	return c
}

// poll repeats a check until it holds.
func poll(ctx context.Context, t *testing.T, what string, holds func() bool) {
	t.Helper()
	for ; !holds(); sleepFor(ctx, 100*time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// createTopic creates a topic with one setting or none. It returns when the first replica leads and all are in sync.
func (c *realCluster) createTopic(
	ctx context.Context, t *testing.T, l federation.Lane, setting string, replicas ...int,
) {
	t.Helper()
	poll(ctx, t, "three brokers", func() bool {
		res, err := c.client.Metadata(ctx, &kafka.MetadataRequest{})
		return err == nil && len(res.Brokers) == 3
	})
	topic := kafka.TopicConfig{
		Topic: l.Topic(), NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignments: []kafka.ReplicaAssignment{{Partition: 0, Replicas: replicas}},
	}
	if name, value, ok := strings.Cut(setting, "="); ok {
		topic.ConfigEntries = []kafka.ConfigEntry{{ConfigName: name, ConfigValue: value}}
	}
	res, err := c.client.CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: []kafka.TopicConfig{topic}})
	mustWork(t, err)
	mustWork(t, res.Errors[l.Topic()])
	c.awaitLeader(ctx, t, l, replicas[0], len(replicas))
}

// awaitLeader waits until a broker leads the topic, with so many in-sync replicas.
func (c *realCluster) awaitLeader(ctx context.Context, t *testing.T, l federation.Lane, broker, inSync int) {
	t.Helper()
	poll(ctx, t, fmt.Sprint("broker ", broker, " to lead ", l.Topic()), func() bool {
		res, err := c.client.Metadata(ctx, &kafka.MetadataRequest{Topics: []string{l.Topic()}})
		return err == nil && len(res.Topics[0].Partitions) == 1 && res.Topics[0].Partitions[0].Leader.ID == broker &&
			len(res.Topics[0].Partitions[0].Isr) == inSync
	})
}

// TestThreeBrokers runs on Apache Kafka. Wrong settings are named, and a hung follower causes few copies of a record.
// Then a leader is cut off from the controller, and the next one is killed. Records flow again each time, also for
// buses that have only the failed broker's address.
func TestThreeBrokers(t *testing.T) {
	c := startCluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	c.checkSettings(ctx, t)
	c.checkHungFollower(ctx, t)
	c.createTopic(ctx, t, back, "min.insync.replicas=2", 1, 2, 3)
	c.createTopic(ctx, t, inbox, "", 3, 2, 1)
	var ends []*clusterEnd
	one, two, three := c.brokers[0].Addr(), c.brokers[1].Addr(), c.brokers[2].Addr()
	for _, addresses := range [][]string{{three}, {two}, {one, two, three}} {
		ends = append(ends, &clusterEnd{bus: newBus(t, kafkabus.Options{Brokers: addresses})})
	}
	for _, step := range []struct {
		name   string
		fault  func()
		leader int
	}{
		{"the start", func() {}, 3},
		{"the isolation", c.brokers[2].Isolate, 2},
		{"the kill", func() { mustWork(t, c.brokers[1].Kill()) }, 1},
	} {
		step.fault()
		began := time.Now()
		c.awaitLeader(ctx, t, inbox, step.leader, step.leader) // an isolated leader works until its followers have left it
		elected := time.Since(began)
		var g errgroup.Group
		for i, end := range ends {
			g.Go(func() error { return federationtest.Publish(ctx, end.bus, inbox, fmt.Append(nil, step.name, i)) })
			g.Go(func() error { return end.awaitRecords(ctx, step.name, len(ends)) })
		}
		mustWork(t, g.Wait())
		t.Logf("after %s, Kafka had a leader in %v, and all records were read in %v", step.name, elected, time.Since(began))
	}
	awaitSetting(ctx, t, newBus(t, kafkabus.Options{Brokers: []string{one}}), back, "min.insync.replicas=2")
}

// clusterEnd is a bus that reads the inbox.
type clusterEnd struct {
	bus    *kafkabus.Bus
	offset int64
}

// awaitRecords reads until it has n different records with the prefix.
func (e *clusterEnd) awaitRecords(ctx context.Context, prefix string, n int) error {
	for seen := map[string]bool{}; len(seen) < n; {
		records, next, err := e.bus.Fetch(ctx, inbox, e.offset)
		if errors.Is(err, federation.ErrBus) {
			continue
		} else if err != nil {
			return fmt.Errorf("after %s: %w", prefix, err)
		}
		e.offset = next
		for _, r := range records {
			if bytes.HasPrefix(r.Value, []byte(prefix)) {
				seen[string(r.Value)] = true
			}
		}
	}
	return nil
}

func awaitSetting(ctx context.Context, t *testing.T, bus *kafkabus.Bus, l federation.Lane, setting string) {
	t.Helper()
	poll(ctx, t, "the report of "+setting, func() bool {
		troubles, _ := bus.Look(ctx, []federation.Lane{l})
		return len(troubles) == 1 && troubles[0].Setting == setting && troubles[0].Names[0] == l.Topic()
	})
}

// checkSettings creates inboxes whose settings keep a record from its reader, and one whose setting does not.
func (c *realCluster) checkSettings(ctx context.Context, t *testing.T) {
	t.Helper()
	bus := newBus(t, kafkabus.Options{Brokers: []string{c.brokers[0].Addr()}})
	for i, setting := range []string{"compression.type=lz4", "cleanup.policy=compact", "max.message.bytes=2000"} {
		l := federation.Inbox(federation.Region(fmt.Sprint(400000 + i)))
		c.createTopic(ctx, t, l, setting, 1)
		awaitSetting(ctx, t, bus, l, setting)
	}
	single := federation.Inbox("500000")
	c.createTopic(ctx, t, single, "min.insync.replicas=2", 1)
	mustWork(t, federationtest.Publish(ctx, bus, single, []byte("x")))
	troubles, err := bus.Look(ctx, []federation.Lane{single})
	if err != nil || kindOfTrouble(troubles) == kafkabus.TroubleSetting {
		t.Errorf("a topic that works: %v, %v", troubles, err)
	}
}

// checkHungFollower publishes a parcel while the lane's follower hangs. It is stored once or twice, and not once for
// each attempt that a short timeout would make.
func (c *realCluster) checkHungFollower(ctx context.Context, t *testing.T) {
	t.Helper()
	c.createTopic(ctx, t, third, "", 1, 2)
	bus, follower := newBus(t, kafkabus.Options{Brokers: []string{c.brokers[0].Addr()}}), c.brokers[1].Process()
	mustWork(t, federationtest.Publish(ctx, bus, third, []byte("first")))
	mustWork(t, follower.Signal(syscall.SIGSTOP))
	mustWork(t, bus.Publish(ctx, third, bytes.Repeat([]byte("x"), 100<<10)))
	mustWork(t, follower.Signal(syscall.SIGCONT))
	c.awaitLeader(ctx, t, third, 1, 2)
	end, err := c.client.ListOffsets(ctx, &kafka.ListOffsetsRequest{
		Topics: map[string][]kafka.OffsetRequest{third.Topic(): {kafka.LastOffsetOf(0)}},
	})
	mustWork(t, err)
	if n := end.Topics[third.Topic()][0].LastOffset; n > 3 {
		t.Errorf("two records are stored in %d places", n)
	}
}
