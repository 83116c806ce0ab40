package kafkabus_test

// This file tests a bus whose brokers are far away. All tests run in virtual time, where durations are exact.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/federation/kafkabus"
)

const roundTrip = 80 * time.Millisecond

// passTime lets virtual time pass, and waits for all that is due.
func passTime(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// copyDelayed forwards bytes after a delay, without limiting their rate.
func copyDelayed(to, from net.Conn, delay time.Duration) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, 1024)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, 16<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		_, _ = io.Copy(to, bytes.NewReader(c.data))
	}
	_ = to.Close()
}

// distantBus is a bus on a line with a delay. It records the results of Send.
type distantBus struct {
	*kafkabus.Bus

	mu      sync.Mutex
	sent    []time.Time
	results []error
}

// openDistantBus returns a bus that has published record 0 to the lane, and so has a connection.
func (c *virtualCluster) openDistantBus(t *testing.T, delay time.Duration, l federation.Lane) *distantBus {
	t.Helper()
	b := &distantBus{}
	b.Bus = newBus(t, kafkabus.Options{
		Brokers: c.ListenAddrs(), CreateTopics: true,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			broker, err := c.network.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			time.Sleep(delay)
			near, far := net.Pipe()
			go copyDelayed(broker, far, delay/2)
			go copyDelayed(far, broker, delay/2)
			return near, nil
		},
	})
	mustWork(t, b.send(t.Context(), l, 1))
	return b
}

// send sends the next n numbers.
func (b *distantBus) send(ctx context.Context, l federation.Lane, n int) error {
	for range n {
		b.mu.Lock()
		value := fmt.Append(nil, len(b.sent))
		b.sent = append(b.sent, time.Now())
		b.mu.Unlock()
		if err := b.Send(ctx, l, value, func(err error) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.results = append(b.results, err)
		}); err != nil {
			return err
		}
	}
	return nil
}

// countResults returns how many records were confirmed, and how many have failed.
func (b *distantBus) countResults() (int, int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	failed := len(slices.DeleteFunc(slices.Clone(b.results), func(err error) bool {
		return !errors.Is(err, federation.ErrBus)
	}))
	return len(slices.DeleteFunc(slices.Clone(b.results), func(err error) bool { return err != nil })), failed
}

// inboxReader reads the inbox until the test ends.
type inboxReader struct {
	mu       sync.Mutex
	numbers  []int
	arrived  []time.Time
	rewounds int
}

func startReader(t *testing.T, bus federation.Bus) *inboxReader {
	t.Helper()
	r := &inboxReader{}
	go func() {
		for offset := int64(0); t.Context().Err() == nil; {
			records, next, err := bus.Fetch(t.Context(), inbox, offset)
			r.mu.Lock()
			if errors.Is(err, federation.ErrRewound) {
				r.rewounds, offset = r.rewounds+1, 0
			} else if err == nil {
				offset = next
			}
			for _, record := range records {
				n, _ := strconv.Atoi(string(record.Value))
				r.numbers, r.arrived = append(r.numbers, n), append(r.arrived, time.Now())
			}
			r.mu.Unlock()
		}
	}()
	return r
}

// wantInOrder checks that the numbers below n have arrived in order, and none more often than copies.
func (r *inboxReader) wantInOrder(t *testing.T, n, copies int) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	seen := map[int]int{}
	for _, number := range r.numbers {
		if seen[number]++; seen[number] > copies || number >= len(seen) {
			t.Fatalf("out of order, or more than %d copies: %v", copies, r.numbers)
		}
	}
	if len(seen) != n {
		t.Fatalf("%d of %d records have arrived: %v", len(seen), n, r.numbers)
	}
}

// slowestSince returns the longest time from Send to Fetch of the records from number first on.
func (r *inboxReader) slowestSince(writer *distantBus, first int) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	var slowest time.Duration
	for i, number := range r.numbers {
		if number >= first {
			slowest = max(slowest, r.arrived[i].Sub(writer.sent[number]))
		}
	}
	return slowest
}

// countRequests counts the requests of one kind.
func countRequests(c *kfake.Cluster, key kmsg.Key) *atomic.Int64 {
	var n atomic.Int64
	c.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		n.Add(1)
		return nil, nil, false //nolint:nilnil // the broker handles the request
	})
	return &n
}

// runDistant runs a test with a distant writer and a distant reader of the inbox, which has record 0.
func runDistant(t *testing.T, test func(t *testing.T, c *virtualCluster, writer *distantBus, reader *inboxReader)) {
	t.Helper()
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		writer, reader := c.openDistantBus(t, roundTrip, inbox), startReader(t, c.openDistantBus(t, roundTrip, back))
		passTime(3 * time.Second)
		test(t, c, writer, reader)
	})
}

// TestBusyLane: a record takes one round trip from Send to Fetch, although others are in flight. The rate is limited to
// eight records in a round trip.
func TestBusyLane(t *testing.T) {
	runDistant(t, func(t *testing.T, _ *virtualCluster, writer *distantBus, reader *inboxReader) {
		began := time.Now()
		mustWork(t, writer.send(t.Context(), inbox, 200))
		if took := time.Since(began); took != 200*roundTrip/8 {
			t.Errorf("200 records were sent in %v", took)
		}
		passTime(time.Second)
		reader.wantInOrder(t, 201, 1)
		if slowest := reader.slowestSince(writer, 50); slowest != roundTrip {
			t.Errorf("the slowest record took %v", slowest)
		}
		if confirmed, _ := writer.countResults(); confirmed != 201 {
			t.Errorf("%d records were confirmed", confirmed)
		}
	})
}

// TestNearBroker: without a distance, Send returns after the confirmation, and no fetch is queued.
func TestNearBroker(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		bus := c.openDistantBus(t, 4*time.Millisecond, inbox)
		reader, fetches := startReader(t, bus), countRequests(c.Cluster, kmsg.Fetch)
		for i := range 20 {
			mustWork(t, bus.send(t.Context(), inbox, 1))
			if confirmed, _ := bus.countResults(); confirmed != i+2 {
				t.Fatalf("Send returned with %d of %d records confirmed", confirmed, i+2)
			}
		}
		passTime(1500 * time.Millisecond)
		reader.wantInOrder(t, 21, 1)
		if n := fetches.Load(); n > 23 {
			t.Errorf("%d fetches for 21 records", n)
		}
	})
}

// TestAfterSilence: an idle reader has one fetch a second. A record after an hour needs no new connection, and never
// waits for the next fetch.
func TestAfterSilence(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, reader *inboxReader) {
		mustWork(t, writer.send(t.Context(), inbox, 50))
		passTime(3 * time.Second)
		fetches, pings := countRequests(c.Cluster, kmsg.Fetch), countRequests(c.Cluster, kmsg.ApiVersions)
		passTime(time.Hour)
		// A broker closes a connection after ten idle minutes. Each of the two buses has one for publishing.
		if f, p := fetches.Load(), pings.Load(); f > 3602 || p < 2*6 || p > 250 {
			t.Errorf("an idle hour cost %d fetches and %d other requests", f, p)
		}
		for i := range 60 { // each meets another moment in the life of the reader's fetch
			mustWork(t, writer.send(t.Context(), inbox, 1))
			passTime(2*time.Second + time.Duration(i)*20*time.Millisecond)
		}
		reader.wantInOrder(t, 111, 1)
		if took := reader.slowestSince(writer, 51); took != roundTrip {
			t.Errorf("the slowest record took %v", took)
		}
	})
}

// TestLeaderMovesUnderPipeline: the records in flight are published again, in order.
func TestLeaderMovesUnderPipeline(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, reader *inboxReader) {
		for broker := range int32(3) {
			c.moveInbox(t, broker)
			mustWork(t, writer.send(t.Context(), inbox, 40))
		}
		passTime(3 * time.Second)
		reader.wantInOrder(t, 121, 1)
		if confirmed, _ := writer.countResults(); confirmed != 121 || reader.rewounds > 0 {
			t.Errorf("%d records were confirmed, and the reader saw %d rewinds", confirmed, reader.rewounds)
		}
	})
}

// TestIsolatedUnderPipeline: writer and reader leave a leader that loses its controller while requests are in flight.
func TestIsolatedUnderPipeline(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, reader *inboxReader) {
		mustWork(t, writer.send(t.Context(), inbox, 40))
		c.isolateLeader(t)
		began := time.Now()
		mustWork(t, writer.send(t.Context(), inbox, 40))
		passTime(time.Until(began.Add(25 * time.Second)))
		reader.wantInOrder(t, 81, 2)
	})
}

// TestFailedRecordsAreReported: each record in flight gets its error, and then Send itself fails until the broker takes
// records again.
func TestFailedRecordsAreReported(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, _ *inboxReader) {
		fault := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: -1})
		if err := writer.send(t.Context(), inbox, 20); !errors.Is(err, federation.ErrBus) {
			t.Errorf("got %v", err)
		}
		if confirmed, failed := writer.countResults(); confirmed != 1 || failed != len(writer.sent)-2 || failed < 8 {
			t.Errorf("%d of %d records were confirmed, and %d have failed", confirmed, len(writer.sent), failed)
		}
		fault.Remove()
		mustWork(t, writer.send(t.Context(), inbox, 5))
		passTime(time.Second)
		if confirmed, _ := writer.countResults(); confirmed != 6 {
			t.Errorf("%d records were confirmed", confirmed)
		}
	})
}

// TestQuotaEndsPipeline: a writer that is throttled has one record in flight.
func TestQuotaEndsPipeline(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, _ *inboxReader) {
		c.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
			response := produceError(r, 0).(*kmsg.ProduceResponse)
			response.ThrottleMillis = 500
			return response, nil, true
		})
		mustWork(t, writer.send(t.Context(), inbox, 10))
		began := time.Now()
		mustWork(t, writer.send(t.Context(), inbox, 10))
		if took := time.Since(began); took != 10*roundTrip {
			t.Errorf("10 records were sent in %v", took)
		}
	})
}

// TestLogLostUnderPipeline: the inbox is created again, and grows past the offsets of the queued fetches.
func TestLogLostUnderPipeline(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, reader *inboxReader) {
		mustWork(t, writer.send(t.Context(), inbox, 20))
		passTime(3 * roundTrip)
		mustWork(t, c.DeleteTopic(inbox.Topic()))
		mustWork(t, c.CreateTopic(inbox.Topic(), 1, nil))
		c.moveInbox(t, 0)
		passTime(time.Millisecond)
		near := c.openBus(t, 3)
		for i := range 70 {
			mustWork(t, near.Publish(t.Context(), inbox, fmt.Append(nil, 21+i)))
		}
		passTime(5 * time.Second)
		reader.wantInOrder(t, 91, 1)
	})
}

// TestBacklogIsFetchedAtOnce: a reader that has fallen behind does not fetch each record separately.
func TestBacklogIsFetchedAtOnce(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, reader *inboxReader) {
		mustWork(t, writer.send(t.Context(), inbox, 40))
		passTime(3 * roundTrip)
		near, fetches := c.openBus(t, 3), countRequests(c.Cluster, kmsg.Fetch)
		for i := range 500 {
			mustWork(t, near.Publish(t.Context(), inbox, fmt.Append(nil, 41+i)))
		}
		passTime(4 * roundTrip)
		reader.wantInOrder(t, 541, 1)
		if n := fetches.Load(); n > 70 {
			t.Errorf("%d fetches", n)
		}
	})
}

// TestBatchOfSeveralRecords: any member can write such a batch. The queued fetches would each return it again.
func TestBatchOfSeveralRecords(t *testing.T) {
	runDistant(t, func(t *testing.T, c *virtualCluster, writer *distantBus, reader *inboxReader) {
		client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(c.network.DialContext),
			kgo.DefaultProduceTopic(inbox.Topic()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		mustWork(t, err)
		defer client.Close()
		mustWork(t, writer.send(t.Context(), inbox, 40))
		passTime(3 * roundTrip)
		fetches := countRequests(c.Cluster, kmsg.Fetch)
		for first := 41; first < 141; first += 5 {
			var batch []*kgo.Record
			for i := range 5 {
				batch = append(batch, kgo.StringRecord(strconv.Itoa(first+i)))
			}
			mustWork(t, client.ProduceSync(t.Context(), batch...).FirstErr())
			passTime(2 * roundTrip)
		}
		reader.wantInOrder(t, 141, 1)
		if n := fetches.Load(); n > 60 {
			t.Errorf("%d fetches for 20 batches", n)
		}
	})
}

// TestManyBusyLanes: lanes that never pause share the connections, and only a few of those stay open afterward.
func TestManyBusyLanes(t *testing.T) {
	t.Parallel()
	runMetered(t, 40, func(t *testing.T, m *meteredBroker) {
		m.delay.Store(int64(roundTrip))
		began := time.Now()
		var senders sync.WaitGroup
		for _, l := range m.inboxes {
			senders.Go(func() {
				var confirmed atomic.Int64
				for time.Since(began) < 3*time.Second {
					_ = m.bus.Send(t.Context(), l, []byte("x"), func(error) { confirmed.Add(1) })
				}
				if confirmed.Load() < 10 {
					t.Errorf("%s got %d records", l.Topic(), confirmed.Load())
				}
			})
		}
		senders.Wait()
		passTime(time.Minute)
		pings := countRequests(m.Cluster, kmsg.ApiVersions)
		passTime(5 * time.Minute)
		if n := pings.Load(); n == 0 || n > 4*10 {
			t.Errorf("%d requests in five idle minutes", n)
		}
	})
}
