package scale

// This file connects all light peers to the broker through one Kafka client, and forges records in their names.

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/testnet/hostile"
	"gongji/testnet/topology"
)

const (
	tickEvery  = 20 * time.Millisecond // how often resends and forged records are written
	recordsMax = 4 * forgedRate        // that wait for the broker; then the writers wait too
)

// crowd is all light peers of one federation. Safe for concurrent use.
type crowd struct {
	kafka   *kgo.Client
	records atomic.Int64 // to the region and from it

	mu      sync.Mutex
	peers   []*peer
	byTopic map[string]*peer
}

// listTopics returns the topics that the peers read, in their order, and those that the region reads.
func listTopics(w topology.Wide) ([]string, []string) {
	var theirs []string
	for i := range w.Peers {
		theirs = append(theirs, federation.Inbox(federation.Region(w.PeerCode(i))).Topic())
	}
	return theirs, []string{federation.Inbox(region).Topic(), federation.DirectoryTopic}
}

// openCrowd opens the peers' keys, and puts a grant for each family into their outboxes. The caller closes it.
func openCrowd(dir string, w topology.Wide, brokers []string) (*crowd, error) {
	first, err := hostile.Open(dir, w.PeerCode(0))
	if err != nil {
		return nil, err
	}
	topics, _ := listTopics(w)
	c := &crowd{peers: []*peer{newPeer(first, w)}, byTopic: map[string]*peer{}}
	for i := 1; i < w.Peers; i++ {
		m, failed := hostile.OpenWith(dir, w.PeerCode(i), first.Directory)
		if failed != nil {
			return nil, errors.Join(failed, c.closeKeys())
		}
		c.peers = append(c.peers, newPeer(m, w))
	}
	for i, p := range c.peers {
		c.byTopic[topics[i]] = p
	}
	for i, pair := range w.Pairs() {
		c.peers[i%w.Peers].announceGrant(pair.Beneficiary)
	}
	c.kafka, err = kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(topics...), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(recordsMax))
	if err != nil {
		return nil, errors.Join(err, c.closeKeys())
	}
	return c, nil
}

func (c *crowd) close() error {
	c.kafka.Close()
	return c.closeKeys()
}

func (c *crowd) closeKeys() error {
	var err error
	for _, p := range c.peers {
		err = errors.Join(err, p.Close())
	}
	return err
}

// run plays the peers until ctx ends or a peer rejects a record. The client retries when the broker fails.
func (c *crowd) run(ctx context.Context) error {
	for ctx.Err() == nil {
		within, cancel := context.WithTimeout(ctx, tickEvery)
		records := c.kafka.PollFetches(within).Records()
		cancel()
		if err := c.step(ctx, records); err != nil {
			return err
		}
	}
	return nil
}

// step responds to the region's records, and then sends what is due.
func (c *crowd) step(ctx context.Context, records []*kgo.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records.Add(int64(len(records)))
	for _, r := range records {
		p := c.byTopic[r.Topic]
		response, err := p.receive(r.Value)
		if err != nil {
			return err
		}
		c.publish(ctx, response)
	}
	now := time.Now()
	for _, p := range c.peers {
		due, err := p.nextDue(now)
		if err != nil {
			return err
		}
		c.publish(ctx, due)
	}
	return nil
}

// publish writes a record, unless it is nil. The link resends what is lost.
func (c *crowd) publish(ctx context.Context, record []byte) {
	if record != nil {
		c.records.Add(1)
		c.kafka.Produce(ctx, &kgo.Record{Topic: federation.Inbox(region).Topic(), Value: record}, nil)
	}
}

// count returns how many messages wait for the region's acknowledgment, and how many holds the peers have captured.
func (c *crowd) count() (int, int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting, captures := 0, 0
	for _, p := range c.peers {
		waiting, captures = waiting+len(p.outbox), captures+p.captures
	}
	return waiting, captures
}

// countTopics asks the broker how many topics it has.
func (c *crowd) countTopics(ctx context.Context) (int, error) {
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.kafka)
	if err != nil {
		return 0, fmt.Errorf("scale: list the topics: %w", err)
	}
	return len(all.Topics), nil
}

// forge writes forgedRate records a second into the region's inbox until ctx ends, in the names of the first peers.
// Each is a current parcel with a new ID. Only its tag and its signature show that it is forged.
func (c *crowd) forge(ctx context.Context, named int) error {
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()
	var model []byte
	began := time.Now()
	for sent := 0; ctx.Err() == nil; <-tick.C {
		for due := int(time.Since(began).Seconds() * forgedRate); sent < due; sent++ {
			if each := int(forgedRate * tickEvery / time.Second); sent%each == 0 {
				var err error
				if model, err = c.packEmpty(sent / each % named); err != nil {
					return err
				}
			}
			record := bytes.Clone(model)
			id := federation.TagSize + hostile.FindParts(record[federation.TagSize:]).Header + hostile.HeaderParcel
			_, _ = rand.Read(record[:federation.TagSize]) // never fails
			_, _ = rand.Read(record[id : id+federation.IDSize])
			// A canceled record would also fail the honest records that wait behind it.
			c.kafka.Produce(context.WithoutCancel(ctx), &kgo.Record{Topic: federation.Inbox(region).Topic(), Value: record}, nil)
		}
	}
	return nil
}

func (c *crowd) packEmpty(i int) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peers[i].pack(nil)
}
