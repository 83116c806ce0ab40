// Package kafkabus implements federation.Bus on Apache Kafka, using segmentio/kafka-go.
//
// It sends Produce (acks=all) and Fetch requests through kafka.Client, and handles backoff, reconnection and offsets
// itself. It does not use kafka.Reader, which delivers nothing for 15 seconds after a broker restart and continues in
// the middle of a log that was lost and recreated (docs/adr/0005-kafka-fetch-loop.md).
//
// A lane is a topic with one partition. Topics must have compression.type=uncompressed, because a compressed batch is
// decompressed before its size can be checked.
package kafkabus

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"

	"gongji/federation"
)

// The back-off after an error, of publishing and of fetching: from backoffMin doubling to backoffMax, each with up to
// a half more or less. The maximum is small, so that a broker that is back is noticed within a second; a
// region's few hundred lanes at that pace are no load for it.
const (
	backoffMin = 50 * time.Millisecond
	backoffMax = 500 * time.Millisecond
)

// Bus is a federation.Bus. Make it with New.
type Bus struct {
	o     Options
	log   *slog.Logger
	seed  maphash.Seed
	life  context.Context //nolint:containedctx // ends with Close; kafka-go's own goroutines hang on it
	end   context.CancelFunc
	conns connSet
	quota quota
	tls   *reloader[*tls.Config] // nil: none

	mu    sync.Mutex
	gen   *generation
	lanes map[federation.Lane]*lane
}

var _ federation.Bus = (*Bus)(nil)

// New makes a Bus. It connects to nobody until it is used. Error: ErrOptions.
func New(o Options) (*Bus, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	life, end := context.WithCancel(context.Background())
	b := &Bus{
		o: o, log: o.Logger, seed: maphash.MakeSeed(), life: life, end: end,
		conns: connSet{open: map[*connEntry]struct{}{}},
		lanes: map[federation.Lane]*lane{},
	}
	switch {
	case o.TLS != nil:
		b.tls = &reloader[*tls.Config]{load: func() (*tls.Config, error) { return o.TLS, nil }}
	case o.TLSFiles != (TLSFiles{}):
		f := o.TLSFiles
		b.tls = &reloader[*tls.Config]{
			what: fmt.Sprint([]string{f.CAFile, f.CertFile, f.KeyFile}), log: o.Logger, load: f.Config,
		}
	}
	if o.Login != (Login{}) {
		b.o.SASL = newFileLogin(o.Login, o.Logger)
	}
	b.gen = b.newGeneration()
	return b, nil
}

// Close ends every call under way with ErrClosed, and every connection.
func (b *Bus) Close() error {
	b.end()
	b.currentGeneration().transport.CloseIdleConnections()
	b.conns.closeAll()
	return nil
}

// callContext ties ctx to the bus's life.
func (b *Bus) callContext(ctx context.Context) (context.Context, context.CancelFunc, error) {
	if b.life.Err() != nil {
		return nil, nil, federation.ErrClosed
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(b.life, cancel)
	return ctx, func() { stop(); cancel() }, nil
}

// callError is the error that a call ends with: ErrClosed, the caller's context's, or ErrBus with the cause, which
// is a Trouble where an operator can do something.
func (b *Bus) callError(ctx context.Context, err error) error {
	switch {
	case b.life.Err() != nil:
		return federation.ErrClosed
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, federation.ErrBus):
		return err
	default:
		return fmt.Errorf("%w: %w", federation.ErrBus, err)
	}
}

// handleFault prepares the next attempt after err: it makes a missing topic, or replaces the transport. It returns err
// as a Trouble, marked permanent if no further attempt can succeed.
func (b *Bus) handleFault(ctx context.Context, g *generation, topic string, err error) error {
	if isMissingTopic(err) {
		return b.handleMissingTopic(ctx, g, topic, err)
	}
	switch code, ok := errors.AsType[kafka.Error](err); { // an error without a Kafka code comes from the connection
	case !ok, errors.Is(err, protocol.ErrNoLeader), slices.Contains(staleCodes, code):
		b.replaceGeneration(g)
	case slices.Contains(refusalCodes, code):
		return backoff.Permanent(b.troubleOf(topic, err))
	}
	return b.troubleOf(topic, err)
}

// handleMissingTopic handles a topic that is not in the layout that kafka-go has cached. The layout may be old, or was
// never loaded; the topic may not exist, or this user may not see it. Only a broker can tell.
func (b *Bus) handleMissingTopic(ctx context.Context, g *generation, topic string, err error) error {
	layout, failed := g.fetchMetadata(ctx, topic)
	switch {
	case failed != nil:
		b.replaceGeneration(g)
		return b.troubleOf(topic, failed)
	case len(layout.Topics) != 1:
		return err
	}
	code := kafka.Error(layout.Topics[0].ErrorCode)
	switch {
	case code == kafka.UnknownTopicOrPartition && b.o.CreateTopics:
		if failed = b.createTopics(ctx, g, []string{topic}, b.o.Replication); failed != nil {
			return b.troubleOf(topic, errors.Join(err, failed))
		}
	case code != 0:
		return b.troubleOf(topic, code)
	}
	b.awaitTopics(ctx, []string{topic})
	return errLearnt
}

// errLearnt: the topic was not known, and is now. The next attempt will find it.
var errLearnt = errors.New("kafkabus: the topic was only just discovered")

// createTopics makes topics; those that exist are left as they are.
func (b *Bus) createTopics(ctx context.Context, g *generation, names []string, replication int) error {
	var topics []kafka.TopicConfig
	for _, name := range names {
		topics = append(topics, topicConfig(name, replication))
	}
	res, err := g.client.CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: topics})
	if err != nil {
		b.replaceGeneration(g)
		return fmt.Errorf("create topics: %w", err)
	}
	var all error
	for _, t := range topics {
		switch e := res.Errors[t.Topic]; {
		case e == nil:
		case errors.Is(e, kafka.TopicAlreadyExists):
			b.replaceGeneration(g) // the layout that did not know it is old
		default:
			all = errors.Join(all, fmt.Errorf("create topic %s: %w", t.Topic, e))
		}
	}
	return all
}

// topicConfig is how a topic is to be made, here and by operators: one partition, larger than the largest record; a
// lane's keeps a day's records, that of the directories the newest of each key for ever.
func topicConfig(topic string, replication int) kafka.TopicConfig {
	keep := []kafka.ConfigEntry{
		{ConfigName: "cleanup.policy", ConfigValue: "delete"}, {ConfigName: "retention.ms", ConfigValue: "86400000"},
	}
	if topic == federation.DirectoryTopic {
		keep = []kafka.ConfigEntry{{ConfigName: "cleanup.policy", ConfigValue: "compact"}}
	}
	if replication > 2 { // one may be away, and a record still stands twice
		keep = append(keep, kafka.ConfigEntry{ConfigName: "min.insync.replicas", ConfigValue: "2"})
	}
	return kafka.TopicConfig{
		Topic: topic, NumPartitions: 1, ReplicationFactor: replication,
		ConfigEntries: append(keep, []kafka.ConfigEntry{
			{ConfigName: "compression.type", ConfigValue: "uncompressed"},
			{ConfigName: "max.message.bytes", ConfigValue: "1048576"},
		}...),
	}
}

// refusalCodes are the errors of Kafka after which no attempt will help.
var refusalCodes = []kafka.Error{
	kafka.MessageSizeTooLarge, kafka.InvalidMessageSize, kafka.InvalidTopic, kafka.TopicAuthorizationFailed,
	kafka.SASLAuthenticationFailed, kafka.UnsupportedSASLMechanism,
}

// staleCodes are those that are tried again on a new transport; all others on the same one.
var staleCodes = []kafka.Error{
	kafka.NotLeaderForPartition, kafka.LeaderNotAvailable, kafka.BrokerNotAvailable, kafka.NetworkException,
	kafka.KafkaStorageError, kafka.ReplicaNotAvailable, kafka.FencedLeaderEpoch, kafka.UnknownLeaderEpoch,
}
