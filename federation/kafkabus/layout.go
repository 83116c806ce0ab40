package kafkabus

// This file finds the broker that leads each topic. It asks only for topics that are in use.

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol/metadata"
)

const (
	// refreshEvery is how often the leaders of the topics in use are requested while nothing fails. The reader of a
	// broker that has lost its controller sees no error, and learns of the new leader only in this way.
	refreshEvery = 10 * time.Second
	// calmAfter is the time without a lookup after which the next one does not wait for the backoff.
	calmAfter = 5 * time.Second
)

// layout caches the leaders of topics. Concurrent lookups share one request.
type layout struct {
	bus    *Bus
	urgent chan struct{} // ends the backoff

	mu         sync.Mutex
	topics     map[string]*placement // at most lanesMax
	controller string
	refreshed  time.Time
	next       *lookup // not sent yet
	running    bool
	lastLookup time.Time
	backoff    *backoff.ExponentialBackOff
}

// placement is what is known about one topic.
type placement struct {
	leader string // address, or empty if it must be looked up
	epoch  int32  // of that leader, or 0 after it has failed
	err    error  // why the broker named no leader
	used   bool   // since the last periodic refresh
	wanted time.Time
}

// lookup is one metadata request.
type lookup struct {
	topics map[string]struct{}
	done   chan struct{}
	err    error
}

func newLayout(b *Bus) *layout {
	return &layout{
		bus: b, urgent: make(chan struct{}, 1), topics: map[string]*placement{}, refreshed: time.Now(),
		backoff: newBackoff(reconnectMax),
	}
}

// placementOf returns a topic's entry. The caller holds the mutex.
func (l *layout) placementOf(topic string) *placement {
	if l.topics[topic] == nil {
		if len(l.topics) >= lanesMax {
			clear(l.topics)
		}
		l.topics[topic] = &placement{err: kafka.LeaderNotAvailable}
	}
	return l.topics[topic]
}

// leaderOf returns the address of the topic's leader. It waits for a broker only if no leader is known.
func (l *layout) leaderOf(ctx context.Context, topic string) (string, error) {
	if leader := l.knownLeaderOf(topic); leader != "" {
		return leader, nil
	}
	return l.lookUp(ctx, topic)
}

// knownLeaderOf returns the cached address of the topic's leader, or "". It starts the periodic refresh when it is due.
func (l *layout) knownLeaderOf(topic string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.placementOf(topic)
	p.used = true
	if time.Since(l.refreshed) >= refreshEvery {
		l.refreshed = time.Now()
		for name, other := range l.topics {
			if other.used {
				other.used = false
				l.enqueue(name)
			}
		}
	}
	return p.leader
}

// lookUp asks a broker for the topic's leader.
func (l *layout) lookUp(ctx context.Context, topic string) (string, error) {
	l.mu.Lock()
	request := l.want(topic)
	l.mu.Unlock()
	select {
	case <-request.done:
	case <-ctx.Done():
		return "", fmt.Errorf("find the topic's leader: %w", ctx.Err())
	}
	if request.err != nil {
		return "", request.err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.placementOf(topic)
	return p.leader, p.err
}

// forget makes the next request for the topic wait for a lookup.
func (l *layout) forget(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.placementOf(topic)
	p.leader, p.epoch, p.err = "", 0, kafka.LeaderNotAvailable
}

// noteCreated exempts the next lookup of a new topic from the backoff.
func (l *layout) noteCreated(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.placementOf(topic).wanted = time.Time{}
}

// doubt looks up, in the background, all topics of the broker that has failed to respond about this one. Requests use
// that broker until another is named.
func (l *layout) doubt(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	leader := l.placementOf(topic).leader
	if leader == "" {
		return
	}
	l.want(topic)
	for name, p := range l.topics {
		if p.leader == leader {
			l.enqueue(name)
			p.wanted, p.epoch = time.Now(), 0
		}
	}
}

// want adds a topic to the next lookup. Only a topic that was wanted recently waits for the backoff, so one that keeps
// failing does not delay the others. The caller holds the mutex.
func (l *layout) want(topic string) *lookup {
	p := l.placementOf(topic)
	if time.Since(p.wanted) >= calmAfter {
		select {
		case l.urgent <- struct{}{}:
		default:
		}
	}
	p.wanted = time.Now()
	return l.enqueue(topic)
}

func (l *layout) enqueue(topic string) *lookup {
	if l.next == nil {
		l.next = &lookup{topics: map[string]struct{}{}, done: make(chan struct{})}
	}
	l.next.topics[topic] = struct{}{}
	if !l.running {
		l.running = true
		go l.run()
	}
	return l.next
}

// run sends lookups until none is waiting.
func (l *layout) run() {
	for more := true; more; {
		select {
		case <-time.After(l.pause()):
		case <-l.urgent:
		case <-l.bus.life.Done():
		}
		l.mu.Lock()
		request := l.next
		l.next = nil
		select {
		case <-l.urgent: // this lookup serves it
		default:
		}
		l.mu.Unlock()
		_, request.err = l.fetch(l.bus.life, &metadata.Request{TopicNames: slices.Sorted(maps.Keys(request.topics))})
		l.mu.Lock()
		l.lastLookup, l.running = time.Now(), l.next != nil
		more = l.running
		l.mu.Unlock()
		close(request.done)
	}
}

// pause is the remaining backoff before the next lookup.
func (l *layout) pause() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.lastLookup) >= calmAfter {
		l.backoff.Reset()
	}
	return time.Until(l.lastLookup.Add(l.backoff.NextBackOff()))
}

// fetch sends a metadata request, and caches the leaders in its response.
func (l *layout) fetch(ctx context.Context, request *metadata.Request) (*metadata.Response, error) {
	if request.TopicNames == nil {
		request.TopicNames = []string{} // nil would mean all topics
	}
	response, err := responseAs[*metadata.Response](l.bus.transport.askAny(ctx, request))
	if err != nil {
		return nil, fmt.Errorf("query a broker: %w", err)
	}
	addresses := make(map[int32]string, len(response.Brokers))
	for _, b := range response.Brokers {
		addresses[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	gone := l.bus.transport.roster.learn(slices.Collect(maps.Values(addresses)))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.controller = addresses[response.ControllerID]
	for i := range response.Topics {
		l.placementOf(response.Topics[i].Name).update(&response.Topics[i], addresses)
	}
	if len(gone) > 0 { // the controller has fenced a broker, so all its topics have new leaders
		for name, p := range l.topics {
			if slices.Contains(gone, p.leader) {
				l.enqueue(name)
			}
		}
	}
	return response, nil
}

// update takes the leader from a response, unless that is older than the known one. A topic that was created again also
// has a lower epoch. Its former leader then rejects a request, which resets the known epoch.
func (p *placement) update(t *metadata.ResponseTopic, addresses map[int32]string) {
	leader, epoch, err := "", int32(0), codeError(t.ErrorCode, "")
	if partition := firstPartition(t); partition != nil && err == nil {
		leader, epoch = addresses[partition.LeaderID], max(partition.LeaderEpoch, 0)
		if epoch < p.epoch && leader != p.leader {
			return
		}
	}
	if leader == "" && err == nil {
		epoch, err = 0, kafka.LeaderNotAvailable
	}
	p.leader, p.epoch, p.err = leader, epoch, err
}

// firstPartition returns partition 0, the only one that the bus uses, or nil.
func firstPartition(t *metadata.ResponseTopic) *metadata.ResponsePartition {
	for i := range t.Partitions {
		if t.Partitions[i].PartitionIndex == 0 {
			return &t.Partitions[i]
		}
	}
	return nil
}

func (l *layout) controllerAddress() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.controller
}
