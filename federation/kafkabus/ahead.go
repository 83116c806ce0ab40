package kafkabus

// This file queues fetches at a distant broker. With one fetch, a record that arrives just after a response waits a
// round trip for the next request. So the reader asks for the offsets n, n+1, n+2 and so on, one batch each. A broker
// handles the requests of a connection in order, so each offset has become valid when its request is handled.

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/segmentio/kafka-go/protocol"
)

const (
	// aheadMax limits the queued fetches. A reader that is further behind gets more from one large fetch.
	aheadMax = 32
	// drainMax is the time for the responses to the fetches that are no longer needed. The broker rejects them
	// immediately, unless their records have just arrived.
	drainMax = 200 * time.Millisecond
	// aheadPause is the time without queued fetches after a batch of several records, which each of its offsets would
	// fetch again. No gateway writes such batches.
	aheadPause = time.Minute
)

// readAhead is what a lane remembers about queued fetches. The lane's mutex protects it.
type readAhead struct {
	// streak counts the records since the last fetch that was empty, failed or large. No more fetches are added than
	// this, so an idle reader has one, and each record wastes at most one.
	streak    int
	watermark int64 // the end of the log in the last response
	pausedAt  time.Time
	stream    *fetchStream // nil while a Fetch uses it
}

// fetchStream is a connection with the fetches for the offsets from head up to, but not including, tail.
type fetchStream struct {
	pool       *pool
	conn       *connection
	head, tail int64
	requests   chan []byte   // for the writer; a write may block until responses have been read
	written    chan struct{} // closed when the writer has ended
	expiry     *time.Timer   // ends the stream if the reader does not return
}

func newFetchStream(p *pool, conn *connection, from int64) *fetchStream {
	s := &fetchStream{
		pool: p, conn: conn, head: from, tail: from, requests: make(chan []byte, aheadMax), written: make(chan struct{}),
	}
	go s.writeRequests()
	return s
}

func (s *fetchStream) writeRequests() {
	defer close(s.written)
	for {
		select {
		case requests, open := <-s.requests:
			if !open {
				return
			}
			if _, err := s.conn.Write(requests); err != nil {
				_ = s.conn.Close() // the reader reports it
			}
		case <-s.pool.transport.bus.life.Done():
			return
		}
	}
}

// end returns the connection to its pool, or closes it if it is not usable.
func (s *fetchStream) end(usable bool) {
	close(s.requests)
	_ = s.conn.SetDeadline(time.Now().Add(drainMax))
	for ; usable && s.head < s.tail; s.head++ {
		_, err := readFrame(s.conn, 0)
		usable = err == nil
	}
	if !usable {
		_ = s.conn.Close()
	}
	<-s.written
	s.pool.release(s.conn, usable)
}

// takeStream returns the lane's stream if its next response is for the offset from, and the offset up to which
// fetches should be queued. That is from if none should be added.
func (s *lane) takeStream(leader string, from int64) (*fetchStream, int64) {
	s.mu.Lock()
	stream := s.ahead.stream
	if s.ahead.stream = nil; stream != nil && !stream.expiry.Stop() {
		stream = nil
	}
	if stream != nil && from > stream.head {
		s.ahead.pausedAt = time.Now()
	}
	streak, known := s.ahead.streak, max(from, s.ahead.watermark)
	if time.Since(s.ahead.pausedAt) < aheadPause || s.suspect || time.Since(s.lastFetch) > suspectAfter {
		streak = 0
	}
	s.mu.Unlock()
	if stream != nil && (streak == 0 || stream.head != from || stream.pool.address != leader) {
		stream.end(from <= stream.head)
		stream = nil
	}
	if streak == 0 || known-from > aheadMax {
		return stream, from
	}
	return stream, min(known+1+int64(streak), from+aheadMax)
}

func (s *lane) noteWatermark(watermark int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead.watermark = watermark
}

// keepStream stores a stream for the next Fetch.
func (s *lane) keepStream(stream *fetchStream) {
	s.mu.Lock()
	keep := s.ahead.stream == nil && stream.head < stream.tail
	if keep {
		s.ahead.stream, stream.expiry = stream, time.AfterFunc(suspectAfter, func() { stream.end(false) })
	}
	s.mu.Unlock()
	if !keep {
		stream.end(true)
	}
}

// fetchAhead returns the response for the offset from, and queues fetches for the next offsets. It returns nil if one
// ordinary fetch is better.
func (b *Bus) fetchAhead(ctx context.Context, state *lane, leader, topic string, from int64) (*fetchCall, error) {
	stream, end := state.takeStream(leader, from)
	worth := end > from && b.isWorthPipelining(leader)
	if stream == nil && worth {
		p := b.transport.poolOf(leader, forFetch)
		if conn := p.takeIdle(); conn != nil {
			stream = newFetchStream(p, conn, from)
		}
	}
	if stream == nil {
		return nil, nil //nolint:nilnil // see above
	}
	call := b.newFetch(topic, from, 1)
	call.Required(stream.conn.versions)
	var err error
	if worth {
		err = b.queueFetches(stream, topic, call.version, end)
	}
	stop := context.AfterFunc(ctx, func() { _ = stream.conn.Close() })
	if err == nil {
		err = call.readResponse(stream.conn)
	}
	if !stop() {
		err = fmt.Errorf("no response from %s: %w", leader, ctx.Err())
	}
	if err != nil {
		stream.end(false)
		return nil, err
	}
	stream.head++
	state.keepStream(stream)
	return call, nil
}

// queueFetches adds the fetches for the offsets below end.
func (b *Bus) queueFetches(s *fetchStream, topic string, version int16, end int64) error {
	var requests bytes.Buffer
	for ; s.tail < end; s.tail++ {
		call := b.newFetch(topic, s.tail, 1)
		if err := protocol.WriteRequest(&requests, version, 1, b.o.ClientID, &call.request); err != nil {
			return fmt.Errorf("encode the request: %w", err)
		}
	}
	if requests.Len() == 0 {
		return nil
	}
	select {
	case s.requests <- requests.Bytes():
		return nil
	default: // the broker has responded to requests that it has not received
		return errMalformed
	}
}
