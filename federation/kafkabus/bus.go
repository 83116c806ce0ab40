// Package kafkabus implements federation.Bus on Apache Kafka, using segmentio/kafka-go.
//
// It sends Produce (acks=all) and Fetch requests with kafka-go's protocol package, and handles connections, metadata,
// backoff and offsets itself (docs/adr/0005-kafka-fetch-loop.md).
//
// A lane or an inbox is the first partition of a topic. Compressed batches in an inbox are skipped, because any member
// can write to it and no gateway compresses.
package kafkabus

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/segmentio/kafka-go"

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
	life  context.Context //nolint:containedctx // ends with Close; background connects and lookups use it
	end   context.CancelFunc
	conns connSet
	quota quota
	tls   *reloader[*tls.Config] // nil: none

	logins   loginGates
	trials   loginGates // of TryLogins, whose rejections must not delay real connections
	failedAt atomic.Pointer[time.Time]

	transport *transport
	layout    *layout
	settings  settingsCache

	mu    sync.Mutex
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
	b.transport, b.layout = newTransport(b), newLayout(b)
	return b, nil
}

// Close ends every call under way with ErrClosed, and every connection.
func (b *Bus) Close() error {
	b.end()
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

// handleFault prepares the next attempt after err: it creates a missing topic, or has the topic's leader looked up
// again. It returns err as a Trouble, marked permanent if no further attempt can succeed.
func (b *Bus) handleFault(ctx context.Context, topic string, err error) error {
	if !errors.Is(err, context.Canceled) {
		b.failedAt.Store(new(time.Now()))
	}
	switch code, ok := errors.AsType[kafka.Error](err); {
	case errors.Is(err, context.Canceled):
	case !ok, code == kafka.RequestTimedOut: // an error without a Kafka code comes from the connection
		b.layout.doubt(topic)
	case isMissingTopic(err):
		b.layout.forget(topic)
		if !b.o.CreateTopics && topic == federation.OfficeInbox().Topic() { // a federation may run without it
			return backoff.Permanent(&Trouble{Kind: TroubleTopic, Names: []string{topic}, Cause: err})
		}
		if !b.o.CreateTopics {
			break
		}
		if failed := b.createTopics(ctx, []string{topic}, b.o.Replication); failed != nil {
			return b.troubleOf(topic, errors.Join(err, failed))
		}
		return errCreated
	case slices.Contains(staleCodes, code):
		b.layout.forget(topic)
	case slices.Contains(refusalCodes, code):
		return backoff.Permanent(b.troubleOf(topic, err))
	}
	return b.troubleOf(topic, err)
}

// errCreated means that the topic was missing and exists now. The next attempt will find it.
var errCreated = errors.New("kafkabus: the topic has just been created")

// createTopics creates topics. It does not change those that exist.
func (b *Bus) createTopics(ctx context.Context, names []string, replication int) error {
	var topics []kafka.TopicConfig
	for _, name := range names {
		topics = append(topics, topicConfig(name, replication))
	}
	res, err := b.transport.admin().CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: topics})
	if err != nil {
		return fmt.Errorf("create topics: %w", err)
	}
	var failed []error
	for _, name := range names {
		if e := res.Errors[name]; e == nil {
			b.layout.noteCreated(name)
		} else if !errors.Is(e, kafka.TopicAlreadyExists) && len(failed) < namesShown {
			failed = append(failed, fmt.Errorf("create topic %s: %w", name, e))
		}
	}
	return errors.Join(failed...)
}

// topicConfig is how a topic is to be made, here and by operators: one partition, larger than the largest record; a
// lane or an inbox keeps a day's records, and the directory topic keeps the newest record of each key.
func topicConfig(topic string, replication int) kafka.TopicConfig {
	keep := []kafka.ConfigEntry{
		{ConfigName: "cleanup.policy", ConfigValue: "delete"}, {ConfigName: "retention.ms", ConfigValue: "86400000"},
	}
	if topic == federation.OfficeInbox().Topic() {
		keep[1].ConfigValue = "3888000000" // 45 days, because the authority reads it once a month
	}
	compression := "uncompressed"
	switch {
	case topic == federation.DirectoryTopic:
		keep = []kafka.ConfigEntry{{ConfigName: "cleanup.policy", ConfigValue: "compact"}}
	case strings.HasPrefix(topic, federation.InboxPrefix):
		// A quota counts compressed bytes. A broker that stored them uncompressed would multiply a flood.
		compression = "producer"
		keep = append(keep, []kafka.ConfigEntry{
			{ConfigName: "message.timestamp.type", ConfigValue: "LogAppendTime"}, // a writer cannot affect retention
			{ConfigName: "retention.bytes", ConfigValue: "268435456"},
			{ConfigName: "segment.bytes", ConfigValue: "67108864"}, // only closed segments are deleted
			{ConfigName: "segment.ms", ConfigValue: "21600000"},
		}...)
	}
	if replication > 2 { // one may be away, and a record still stands twice
		keep = append(keep, kafka.ConfigEntry{ConfigName: "min.insync.replicas", ConfigValue: "2"})
	}
	return kafka.TopicConfig{
		Topic: topic, NumPartitions: 1, ReplicationFactor: replication,
		ConfigEntries: append(keep, []kafka.ConfigEntry{
			{ConfigName: "compression.type", ConfigValue: compression},
			{ConfigName: "max.message.bytes", ConfigValue: "1048576"},
		}...),
	}
}

// refusalCodes are the errors of Kafka after which no attempt will help.
var refusalCodes = []kafka.Error{
	kafka.MessageSizeTooLarge, kafka.InvalidMessageSize, kafka.InvalidTopic, kafka.TopicAuthorizationFailed,
	kafka.SASLAuthenticationFailed, kafka.UnsupportedSASLMechanism,
}

// staleCodes mean that another broker may lead the topic now.
var staleCodes = []kafka.Error{
	kafka.NotLeaderForPartition, kafka.LeaderNotAvailable, kafka.BrokerNotAvailable, kafka.NetworkException,
	kafka.KafkaStorageError, kafka.ReplicaNotAvailable, kafka.FencedLeaderEpoch, kafka.UnknownLeaderEpoch,
}
