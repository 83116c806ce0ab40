package kafkabus

// This file queues fetches at a distant broker. With one fetch, a record that arrives just after a response waits a
// round trip for the next request. So the reader asks for the offsets n, n+1, n+2 and so on, one batch each. A broker
// handles the requests of a connection in order, so each offset has become valid when its request is handled.
// An idle reader has one fetch, and renews it just before it expires.

import (
	"bytes"
	"context"
	"fmt"
	"slices"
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
	current bool // the last Fetch succeeded, and returned few records of an inbox or none
	// streak counts the records since the last empty response. No more fetches are added than this, so an idle reader
	// has one, and each record wastes at most one.
	streak    int
	watermark int64 // the end of the log in the last response
	pausedAt  time.Time
	askedAt   time.Time    // of the stream that has served the present Fetch, or zero
	stream    *fetchStream // nil while a Fetch uses it
}

// fetchStream is a connection with queued fetches.
type fetchStream struct {
	pool     *pool
	conn     *connection
	version  int16
	asked    []int64       // the offsets of the unread responses: at most aheadMax, and a renewal for each
	askedAt  time.Time     // of the last request; responses that are read later say nothing about the time since
	last     int64         // the offset of the last response that was used
	empty    bool          // that response had no record, so the broker may have rejected the next offsets
	requests chan []byte   // for the writer; a write may block until responses have been read
	written  chan struct{} // closed when the writer has ended
	expiry   *time.Timer   // ends the stream if the reader does not return
}

func newFetchStream(p *pool, conn *connection) *fetchStream {
	s := &fetchStream{pool: p, conn: conn, requests: make(chan []byte, 2*aheadMax), written: make(chan struct{})}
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

// queue adds the fetches for the offsets from first up to, but not including, end. After an error it closes the
// connection, which the reader reports.
func (s *fetchStream) queue(topic string, first, end int64) {
	var requests bytes.Buffer
	bus := s.pool.transport.bus
	for offset := first; offset < end; offset++ {
		s.asked = append(s.asked, offset)
		if protocol.WriteRequest(&requests, s.version, 1, bus.o.ClientID, &bus.newFetch(topic, offset, 1).request) != nil {
			_ = s.conn.Close()
		}
	}
	if requests.Len() == 0 {
		return
	}
	s.askedAt = time.Now()
	select {
	case s.requests <- requests.Bytes():
	default: // the broker has responded to requests that it has not received
		_ = s.conn.Close()
	}
}

// skipTo discards the responses before the one for an offset, or all of them. It reports false if that fails.
func (s *fetchStream) skipTo(offset int64) bool {
	for ; len(s.asked) > 0 && s.asked[0] != offset; s.asked = s.asked[1:] {
		_ = s.conn.SetReadDeadline(time.Now().Add(drainMax))
		if _, err := readFrame(s.conn, 0); err != nil {
			return false
		}
		_ = s.conn.SetReadDeadline(time.Time{})
	}
	return true
}

// end returns the connection to its pool, or closes it if it is not usable.
func (s *fetchStream) end(usable bool) {
	close(s.requests)
	if usable = usable && len(s.asked) == 0; !usable {
		_ = s.conn.Close()
	}
	_ = s.conn.SetWriteDeadline(time.Now().Add(drainMax))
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
	if stream != nil && from > stream.last+1 {
		s.ahead.pausedAt = time.Now()
	}
	streak, known := int64(s.ahead.streak), max(from, s.ahead.watermark)
	current := s.ahead.current && time.Since(s.ahead.pausedAt) >= aheadPause && time.Since(s.lastFetch) <= suspectAfter
	s.mu.Unlock()
	if stream != nil {
		fits := stream.pool.address == leader && (!stream.empty || from == stream.last)
		if usable := current && fits && stream.skipTo(from); !usable || len(stream.asked) == 0 {
			stream.end(usable)
			stream = nil
		}
	}
	if !current || known-from > aheadMax {
		return stream, from
	}
	return stream, min(known+1+streak, from+aheadMax)
}

func (s *lane) noteWatermark(watermark int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead.watermark = watermark
}

// keepStream stores a stream for the next Fetch.
func (s *lane) keepStream(stream *fetchStream) {
	s.mu.Lock()
	s.ahead.askedAt = stream.askedAt
	keep := s.ahead.stream == nil && len(stream.asked) > 0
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
			stream = newFetchStream(p, conn)
		}
	}
	if stream == nil {
		return nil, nil //nolint:nilnil // see above
	}
	call := b.newFetch(topic, from, 1)
	call.Required(stream.conn.versions)
	if stream.version = call.version; len(stream.asked) == 0 {
		stream.queue(topic, from, end)
	} else if worth {
		stream.queue(topic, slices.Max(stream.asked)+1, end)
	}
	if err := b.awaitFetch(ctx, stream, call, worth); err != nil {
		stream.end(false)
		return nil, err
	}
	stream.asked, stream.last, stream.empty = stream.asked[1:], from, len(call.batches) == 0
	state.keepStream(stream)
	return call, nil
}

// awaitFetch reads the stream's next response. With renew, it repeats the request in time for the broker to have it
// when the first one expires.
func (b *Bus) awaitFetch(ctx context.Context, s *fetchStream, call *fetchCall, renew bool) error {
	if renew {
		topic, from, renewed := call.request.Topics[0].Topic, s.asked[0], make(chan struct{})
		lead := min(b.transport.distanceTo(s.pool.address).read()*5/4, b.o.FetchWait/2)
		timer := time.AfterFunc(b.o.FetchWait-lead, func() {
			defer close(renewed)
			s.queue(topic, from, from+1)
		})
		defer func() {
			if !timer.Stop() {
				<-renewed
			}
		}()
	}
	began := time.Now()
	stop := context.AfterFunc(ctx, func() { _ = s.conn.Close() })
	err := call.readResponse(s.conn)
	if !stop() {
		return fmt.Errorf("no response from %s: %w", s.pool.address, ctx.Err())
	}
	if err == nil {
		b.transport.noteDelay(time.Since(began) - b.o.FetchWait)
	}
	return err
}
