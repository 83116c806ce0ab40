package kafkabus

// This file asks the brokers whether topics and rights are there.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"gongji/federation"
)

// Ready asks a broker for the lanes' topics. With CreateTopics it makes those that are missing. Its error holds
// Troubles.
func (b *Bus) Ready(ctx context.Context, lanes []federation.Lane) error {
	troubles, err := b.checkTopics(ctx, lanes)
	if err == nil && len(troubles) > 0 {
		err = fmt.Errorf("%w: %w", federation.ErrBus, troubles)
	}
	return err
}

// Look returns what is wrong with the bus and the lanes' topics: as Ready, and whether a quota holds this program
// back. Errors: ErrClosed, the context's.
func (b *Bus) Look(ctx context.Context, lanes []federation.Lane) (Troubles, error) {
	troubles, err := b.checkTopics(ctx, lanes)
	if b.quota.isRecent() {
		troubles = append(troubles, &Trouble{Kind: TroubleQuota, Names: b.o.Brokers})
	}
	return troubles, err
}

func (b *Bus) checkTopics(ctx context.Context, lanes []federation.Lane) (Troubles, error) {
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return nil, err
	}
	defer cancel()
	inner, cancelTimeout := context.WithTimeout(inner, b.o.RequestTimeout)
	defer cancelTimeout()
	g := b.currentGeneration()
	topics := make([]string, len(lanes)) // none is no topic, not every topic
	for i, l := range lanes {
		topics[i] = l.Topic()
	}
	layout, err := g.fetchMetadata(inner, topics...)
	if err == nil {
		troubles := b.findTroubles(inner, g, layout, lanes)
		if len(troubles) == 0 {
			b.awaitTopics(inner, topics)
		}
		return troubles, nil
	}
	b.replaceGeneration(g)
	if b.life.Err() != nil {
		return nil, federation.ErrClosed
	}
	if trouble, ok := errors.AsType[*Trouble](b.troubleOf("", err)); ok {
		return Troubles{trouble}, nil
	}
	return Troubles{{Kind: TroubleBroker, Names: b.o.Brokers, Cause: err}}, nil
}

// findTroubles finds what is missing in a layout: topics, and rights on them.
func (b *Bus) findTroubles(
	ctx context.Context, g *generation, layout *metadata.Response, lanes []federation.Lane,
) Troubles {
	var missing, forbidden []string
	byTopic := make(map[string]federation.Lane, len(lanes))
	for _, l := range lanes {
		byTopic[l.Topic()] = l
	}
	for _, t := range layout.Topics {
		switch code := kafka.Error(t.ErrorCode); {
		case code == kafka.TopicAuthorizationFailed:
			forbidden = append(forbidden, t.Name)
		case code == kafka.UnknownTopicOrPartition, code == 0 && len(t.Partitions) == 0:
			missing = append(missing, t.Name)
		case !b.mayUse(byTopic[t.Name], t.TopicAuthorizedOperations):
			forbidden = append(forbidden, t.Name)
		}
	}
	var out Troubles
	if len(forbidden) > 0 {
		out = append(out, &Trouble{Kind: TroubleRight, Names: forbidden})
	}
	if len(missing) == 0 {
		return out
	}
	if !b.o.CreateTopics {
		return append(out, &Trouble{Kind: TroubleTopic, Names: missing})
	}
	if err := b.createTopics(ctx, g, missing, b.o.Replication); err != nil {
		out = append(out, &Trouble{Kind: TroubleTopic, Names: missing, Cause: err})
	}
	return out
}

// operationsUnknown is what a broker says that does not tell which operations are allowed.
const operationsUnknown = math.MinInt32

// mayUse: this region may write to its own lane, and read from a lane to it. operations is a set of bits, one for each
// kafka.ACLOperationType.
func (b *Bus) mayUse(l federation.Lane, operations int32) bool {
	if operations == operationsUnknown || b.o.Self == "" {
		return true
	}
	needs := kafka.ACLOperationTypeRead
	if l.From == b.o.Self {
		needs = kafka.ACLOperationTypeWrite
	}
	return operations&(1<<needs) != 0
}

// fetchMetadata asks a broker for topics, and what may be done with them. kafka.Client answers the same question from
// its memory, where a topic that is missing and one that may not be seen are the same.
func (g *generation) fetchMetadata(ctx context.Context, topics ...string) (*metadata.Response, error) {
	answer, err := g.transport.RoundTrip(ctx, g.client.Addr, &freshLayout{
		clientID: g.transport.ClientID,
		request:  metadata.Request{TopicNames: topics, IncludeTopicAuthorizedOperations: true},
	})
	if err != nil {
		return nil, fmt.Errorf("query a broker: %w", err)
	}
	res, ok := answer.(*freshLayout)
	if !ok {
		return nil, errNoAnswer
	}
	return &res.response, nil
}

// awaitTopics waits until the cached layout has the topics, so that Publish and Fetch work as soon as Ready has
// returned.
func (b *Bus) awaitTopics(ctx context.Context, topics []string) {
	for ctx.Err() == nil {
		g := b.currentGeneration()
		if g.hasTopics(ctx, topics) {
			return
		}
		b.replaceGeneration(g)
		sleepContext(ctx, backoffMin)
	}
}

// hasTopics: the topics are in the layout that kafka-go remembers.
func (g *generation) hasTopics(ctx context.Context, topics []string) bool {
	if len(topics) == 0 {
		return true
	}
	layout, err := g.client.Metadata(ctx, &kafka.MetadataRequest{Topics: topics})
	return err == nil && !slices.ContainsFunc(layout.Topics, func(t kafka.Topic) bool { return t.Error != nil })
}

// freshLayout is a Metadata request that kafka-go passes on, and its answer.
type freshLayout struct {
	clientID string
	version  int16
	request  metadata.Request
	response metadata.Response
}

var _ protocol.RawExchanger = (*freshLayout)(nil)

// ApiKey is that of Metadata.
func (f *freshLayout) ApiKey() protocol.ApiKey { return protocol.Metadata } //nolint:revive // as kafka-go has it

// Required takes the version that the connection has agreed on.
func (f *freshLayout) Required(versions map[protocol.ApiKey]int16) bool {
	f.version = versions[protocol.Metadata]
	return true
}

// RawExchange sends the request and reads its answer.
func (f *freshLayout) RawExchange(rw io.ReadWriter) (protocol.Message, error) {
	answer, err := protocol.RoundTrip(rw, f.version, 1, f.clientID, &f.request)
	if err != nil {
		return nil, err //nolint:wrapcheck // kafka-go looks at it
	}
	res, ok := answer.(*metadata.Response)
	if !ok {
		return nil, errNoAnswer
	}
	f.response = *res
	return f, nil
}
