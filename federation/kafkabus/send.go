package kafkabus

// This file keeps several records of a lane in flight to a distant broker. They share one connection, because a broker
// handles the requests of a connection in order.

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/produce"

	"gongji/federation"
)

var _ federation.Pipeline = (*Bus)(nil)

const (
	// sendsMax limits the unconfirmed records of a lane. They are spread over the round trip, so that a burst does not
	// use them all and then leave the line idle.
	sendsMax = 8
	// Limits of the time between two records. The lower one limits the CPU time for parcels. The upper one matters only
	// if slow responses are mistaken for distance.
	spacingMin = 4 * time.Millisecond
	spacingMax = 25 * time.Millisecond
)

// sendLine is a lane's unconfirmed records. Only the holder of turn uses last and stream.
type sendLine struct {
	turn   chan struct{} // has an element while a Send is in progress
	slots  chan struct{} // has one element for each unconfirmed record
	last   *sentRecord
	stream *sendStream
}

// sentRecord is the result of one record.
type sentRecord struct {
	ended chan struct{}
	err   error
}

// sendStream is a connection that is taken from its pool while it has unconfirmed records.
type sendStream struct {
	pool   *pool
	conn   *connection
	users  atomic.Int32 // the connection has been returned once this is 0
	broken atomic.Bool
}

// join adds a user, unless the stream has ended.
func (s *sendStream) join() bool {
	for n := s.users.Load(); n > 0 && !s.broken.Load(); n = s.users.Load() {
		if s.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

func (s *sendStream) leave() {
	if s.users.Add(-1) == 0 {
		s.pool.release(s.conn, !s.broken.Load())
	}
}

func (s *sendStream) abort() {
	s.broken.Store(true)
	_ = s.conn.Close()
}

// Send implements federation.Pipeline. It behaves like Publish while the broker is near, throttles this program, or has
// failed to take the lane's last record.
func (b *Bus) Send(ctx context.Context, l federation.Lane, value []byte, done func(error)) error {
	if len(value) > federation.RecordMax {
		return federation.ErrRecordTooLarge
	}
	state := b.laneState(l)
	line := &state.line
	select {
	case line.turn <- struct{}{}:
		defer func() { <-line.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	stream, err := b.joinStream(ctx, l.Topic(), state)
	if err != nil {
		return b.callError(ctx, err)
	}
	if stream == nil {
		if err = b.Publish(ctx, l, value); err == nil {
			done(nil)
		}
		return err
	}
	previous, own := line.last, &sentRecord{ended: make(chan struct{})}
	line.last, value = own, bytes.Clone(value)
	sent, written := time.Now(), make(chan struct{})
	go func() {
		if previous != nil {
			<-previous.ended
		}
		own.err = b.confirm(ctx, l, value, stream, sent, previous)
		<-written // the broker has all of the request, or the connection is closed
		stream.leave()
		done(own.err)
		<-line.slots
		close(own.ended)
	}()
	request := b.newProduce(l.Topic(), nil, value)
	version := stream.conn.versions[protocol.Produce]
	request.Prepare(version)
	if protocol.WriteRequest(stream.conn, version, 1, b.o.ClientID, request) != nil {
		stream.abort()
	}
	close(written)
	spacing := min(max(b.transport.distanceTo(stream.pool.address).read()/sendsMax, spacingMin), spacingMax)
	sleepContext(ctx, spacing-time.Since(sent))
	return nil
}

// joinStream returns the stream for the lane's next record, and takes a slot for it. It returns nil, after all earlier
// records have ended, if the record has to be published alone.
func (b *Bus) joinStream(ctx context.Context, topic string, state *lane) (*sendStream, error) {
	line := &state.line
	select {
	case line.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	leader := b.layout.knownLeaderOf(topic)
	worth := leader != "" && b.isWorthPipelining(leader)
	// A lane that never pauses must not keep a connection from the lanes that wait for one.
	if s := line.stream; s != nil && worth && s.pool.address == leader && !s.pool.isExhausted() && s.join() {
		return s, nil
	}
	if line.last != nil {
		select {
		case <-line.last.ended:
		case <-ctx.Done():
			<-line.slots
			return nil, ctx.Err()
		}
	}
	line.last, line.stream = nil, nil
	if worth && !state.publish.failing.Load() {
		p := b.transport.poolOf(leader, forPublish)
		if conn := p.takeIdle(); conn != nil {
			line.stream = &sendStream{pool: p, conn: conn}
			line.stream.users.Store(1)
			return line.stream, nil
		}
	}
	<-line.slots
	return nil, nil //nolint:nilnil // see above
}

// confirm reads the response for a record whose predecessors have ended. After an error, this record and the later ones
// are published again, one at a time and in order. They share the result of one that fails permanently.
func (b *Bus) confirm(
	ctx context.Context, l federation.Lane, value []byte, s *sendStream, sent time.Time, previous *sentRecord,
) error {
	if !s.broken.Load() {
		waiting, cancel := context.WithTimeout(ctx, b.ackTimeout())
		defer cancel()
		err := b.awaitLeader(waiting, l.Topic(), s.pool.address, func(ctx context.Context) error {
			stop := context.AfterFunc(ctx, s.abort)
			_, response, err := protocol.ReadResponse(s.conn, protocol.Produce, s.conn.versions[protocol.Produce])
			if !stop() {
				return fmt.Errorf("produce: no response from %s: %w", s.pool.address, ctx.Err())
			}
			return b.checkProduce(responseAs[*produce.Response](response, err))
		})
		if err == nil {
			b.transport.distanceTo(s.pool.address).note(time.Since(sent))
			return nil
		}
		s.abort()
	}
	if previous != nil && previous.err != nil {
		return previous.err
	}
	return b.Publish(ctx, l, value)
}
