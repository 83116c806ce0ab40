package kafkabus

// This file appends a parcel to a lane, and returns when every in-sync replica has it.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/produce"

	"gongji/federation"
)

// acksAll: the leader answers when every in-sync replica has the record.
const acksAll = -1

// publishingMax limits the concurrent requests for one topic, so that a topic whose replicas are slow cannot occupy all
// connections to its broker.
const publishingMax = 4

// errLeaderChanged: another broker leads the topic than the one that was asked; its answer may never come.
var errLeaderChanged = errors.New("kafkabus: the topic's leader changed after the record was sent")

// Publish appends value to the lane's topic and returns when every in-sync replica has it. It tries again, with
// back-off; no attempt begins after PublishTimeout. An attempt whose answer was lost may have worked, so a record may
// stand twice.
func (b *Bus) Publish(ctx context.Context, l federation.Lane, value []byte) error {
	return b.publishRecord(ctx, l, nil, value)
}

// publishRecord is Publish of a record that may have a key.
func (b *Bus) publishRecord(ctx context.Context, l federation.Lane, key, value []byte) error {
	if len(value) > federation.RecordMax {
		return federation.ErrRecordTooLarge
	}
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return err
	}
	defer cancel()
	policy := newBackoff(backoffMax)
	policy.MaxElapsedTime = b.o.PublishTimeout
	state := b.laneState(l)
	value = bytes.Clone(value) // a request can outlive this call
	err = backoff.Retry(func() error {
		attempt := b.publishOnce(inner, l.Topic(), state, key, value)
		if l != federation.OfficeInbox() { // no payment depends on a report, so only the caller learns of a failure
			state.publish.logChange(b.log, l, "publish", attempt)
		}
		return attempt
	}, backoff.WithContext(policy, inner))
	if err != nil {
		return b.callError(ctx, err)
	}
	return nil
}

func newBackoff(longest time.Duration) *backoff.ExponentialBackOff {
	return backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(backoffMin), backoff.WithMaxInterval(longest),
		backoff.WithMultiplier(2), backoff.WithRandomizationFactor(0.5), backoff.WithMaxElapsedTime(0),
	)
}

// ackTimeout is the time for one attempt to publish.
func (b *Bus) ackTimeout() time.Duration {
	return b.o.AckTimeout + b.transport.timeout() + b.quota.remaining()
}

func (b *Bus) publishOnce(ctx context.Context, topic string, state *lane, key, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, b.ackTimeout())
	defer cancel()
	select {
	case state.publishing <- struct{}{}:
		defer func() { <-state.publishing }()
	case <-ctx.Done():
		return fmt.Errorf("wait for earlier records of the topic: %w", ctx.Err())
	}
	leader, err := b.layout.leaderOf(ctx, topic)
	if err != nil {
		return b.handleFault(ctx, topic, err)
	}
	return b.awaitLeader(ctx, topic, leader, func(ctx context.Context) error {
		return b.checkProduce(responseAs[*produce.Response](
			b.transport.poolOf(leader, forPublish).roundTrip(ctx, b.newProduce(topic, key, value))))
	})
}

// awaitLeader runs wait, which waits for the leader to confirm a record, and prepares the next attempt if it fails.
func (b *Bus) awaitLeader(ctx context.Context, topic, leader string, wait func(context.Context) error) error {
	ctx, release := b.leaderContext(ctx, topic, leader)
	defer release()
	switch err := wait(ctx); {
	case err == nil:
		b.transport.roster.noteResult(leader, nil) // It is not isolated, so its metadata is worth asking for.
		return nil
	case errors.Is(context.Cause(ctx), errLeaderChanged):
		return errLeaderChanged
	default:
		b.settings.noteRejection(topic, err)
		return b.handleFault(ctx, topic, err)
	}
}

// newProduce returns the request for one record. kafka.Client would tell the broker to wait only half a second for the
// replicas. A slower replica has the record nevertheless, and every retry would put another copy into the log.
func (b *Bus) newProduce(topic string, key, value []byte) *produce.Request {
	record := kafka.Record{Key: kafka.NewBytes(key), Value: kafka.NewBytes(value)}
	return &produce.Request{
		Acks: acksAll, Timeout: int32(b.o.AckTimeout.Milliseconds()), //nolint:gosec // withDefaults bounds it
		Topics: []produce.RequestTopic{{Topic: topic, Partitions: []produce.RequestPartition{{
			RecordSet: protocol.RecordSet{Records: kafka.NewRecordReader(record)},
		}}}},
	}
}

// checkProduce returns the error in a response, and notes its throttle time.
func (b *Bus) checkProduce(res *produce.Response, err error) error {
	if err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return errNoAnswer
	}
	b.quota.addThrottle(time.Duration(res.ThrottleTimeMs) * time.Millisecond)
	p := res.Topics[0].Partitions[0]
	return codeError(p.ErrorCode, p.ErrorMessage)
}

// leaderContext ends the context when another broker leads the topic than now: the broker that was asked is gone or
// hangs, and the full wait for its answer would only delay the repeat.
func (b *Bus) leaderContext(ctx context.Context, topic, leader string) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	watch := time.AfterFunc(b.o.RequestTimeout, func() { // nearly all answers come earlier, and cost no goroutine
		for ; ctx.Err() == nil; sleepContext(ctx, b.o.RequestTimeout) {
			if now, err := b.layout.lookUp(ctx, topic); err == nil && now != leader {
				cancel(errLeaderChanged)
			}
		}
	})
	return ctx, func() {
		watch.Stop()
		cancel(nil)
	}
}
