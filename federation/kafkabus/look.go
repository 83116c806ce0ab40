package kafkabus

// This file asks the brokers whether topics and rights are there.

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"gongji/federation"
)

// Ready asks a broker for the lanes' topics. With CreateTopics it makes those that are missing. Its error holds
// Troubles.
func (b *Bus) Ready(ctx context.Context, lanes []federation.Lane) error {
	troubles, err := b.checkTopics(ctx, lanes, false)
	if err == nil && len(troubles) > 0 {
		err = fmt.Errorf("%w: %w", federation.ErrBus, troubles)
	}
	return err
}

// Look returns the problems that Ready finds, the topic settings that stop payments, and whether a quota throttles this
// program. Errors: ErrClosed, the context's.
func (b *Bus) Look(ctx context.Context, lanes []federation.Lane) (Troubles, error) {
	troubles, err := b.checkTopics(ctx, lanes, true)
	if b.quota.isRecent() {
		troubles = append(troubles, &Trouble{Kind: TroubleQuota, Names: b.o.Brokers})
	}
	return troubles, err
}

func (b *Bus) checkTopics(ctx context.Context, lanes []federation.Lane, settings bool) (Troubles, error) {
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return nil, err
	}
	defer cancel()
	layout, err := b.fetchRights(inner, lanes)
	if err == nil {
		troubles := b.findTroubles(inner, layout, lanes)
		if settings {
			troubles = append(troubles, b.checkSettings(inner, layout)...)
		}
		return troubles, nil
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	if b.life.Err() != nil {
		return nil, federation.ErrClosed
	}
	if trouble, ok := errors.AsType[*Trouble](b.troubleOf("", err)); ok {
		return Troubles{trouble}, nil
	}
	return Troubles{{Kind: TroubleBroker, Names: b.o.Brokers, Cause: err}}, nil
}

// rightsBatch limits the topics whose allowed operations one request asks for. For each operation on each inbox, a
// broker reads every member's ACL, and it continues with a request that has timed out.
const rightsBatch = 50

// fetchRights returns the metadata of the lanes' topics, with the operations that are allowed on them.
func (b *Bus) fetchRights(ctx context.Context, lanes []federation.Lane) (*metadata.Response, error) {
	var earlier []metadata.ResponseTopic
	for {
		batch := lanes[:min(len(lanes), rightsBatch)]
		request := &metadata.Request{IncludeTopicAuthorizedOperations: true}
		for _, l := range batch {
			request.TopicNames = append(request.TopicNames, l.Topic())
		}
		layout, err := b.layout.fetch(ctx, request)
		if err != nil {
			return nil, err
		}
		layout.Topics = append(earlier, layout.Topics...)
		if lanes, earlier = lanes[len(batch):], layout.Topics; len(lanes) == 0 {
			return layout, nil
		}
	}
}

// findTroubles finds what is missing in a layout: topics, and rights on them.
func (b *Bus) findTroubles(ctx context.Context, layout *metadata.Response, lanes []federation.Lane) Troubles {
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
	ctx, cancel := context.WithTimeout(ctx, b.transport.timeout())
	defer cancel()
	if err := b.createTopics(ctx, missing, b.o.Replication); err != nil {
		out = append(out, &Trouble{Kind: TroubleTopic, Names: missing, Cause: err})
	}
	return out
}

// isAllowed reports whether a topic's allowed operations include the needed ones, or are unknown. Each has one bit for
// each kafka.ACLOperationType. A broker reports math.MinInt32 if it does not tell. Before Kafka 2.3 the field is
// missing and reads as 0, which is otherwise impossible, because a topic is listed only if Describe is allowed.
func isAllowed(operations, needed int32) bool {
	return operations == math.MinInt32 || operations == 0 || operations&needed == needed
}

// mayUse reports whether this region may write to a topic that another region reads, or read any other topic.
// Write access to its own inbox shows that it has the ACL for all inboxes.
func (b *Bus) mayUse(l federation.Lane, operations int32) bool {
	if b.o.Self == "" {
		return true
	}
	const read, write = 1 << kafka.ACLOperationTypeRead, 1 << kafka.ACLOperationTypeWrite
	var needs int32 = read
	switch {
	case l == federation.Inbox(b.o.Self):
		needs = read | write
	case l.To != "" && l.To != b.o.Self:
		needs = write
	}
	return isAllowed(operations, needs)
}
