package kafkabus

// This file reads a lane, and notices when a broker has lost records that it had confirmed.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol/fetch"
	"github.com/segmentio/kafka-go/protocol/listoffsets"

	"gongji/federation"
)

// suspectAfter is the time without a fetch after which the last record is compared again: the log may have been lost
// and begun anew meanwhile.
const suspectAfter = 5 * time.Second

// lanesMax bounds what is remembered of lanes: both directions to every member, several regions in one process.
const lanesMax = 64 * federation.MembersMax

// stuckMax is how many fetches in a row may bring no record although the log goes on, before that is an error.
const stuckMax = 3

// errStuck: the broker says that there is more, and gives nothing that can be read.
var errStuck = errors.New("kafkabus: the broker returned no readable records")

// lane is what the bus keeps in memory of a lane, to notice when a broker has lost records.
type lane struct {
	publish health
	fetch   health

	publishing chan struct{} // has one element for each request in progress
	compressed sync.Once     // logs the first compressed batch that is skipped
	line       sendLine

	mu      sync.Mutex
	backoff *backoff.ExponentialBackOff
	// lastSeen is the last record that was read. After an error the next fetch reads it again and compares: if the log was
	// lost and has grown past the offset since, the bus would otherwise go on in its middle and skip records unnoticed.
	lastSeen     lastRecord
	suspect      bool
	lastFetch    time.Time
	emptyFetches int
	ahead        readAhead
}

type lastRecord struct {
	set    bool
	offset int64
	sum    uint64
}

func (b *Bus) laneState(l federation.Lane) *lane {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s, ok := b.lanes[l]; ok {
		return s
	}
	s := &lane{backoff: newBackoff(backoffMax), publishing: make(chan struct{}, publishingMax)}
	s.line = sendLine{turn: make(chan struct{}, 1), slots: make(chan struct{}, sendsMax)}
	if len(b.lanes) < lanesMax {
		b.lanes[l] = s
	}
	return s
}

// health logs when something begins to fail and when it works again.
type health struct{ failing atomic.Bool }

func (h *health) logChange(log *slog.Logger, l federation.Lane, act string, err error) {
	changed := h.failing.Swap(err != nil) != (err != nil)
	switch {
	case !changed:
	case err != nil:
		log.Warn("Kafka operation failed", slog.String("act", act), slog.String("topic", l.Topic()), slog.Any("error", err))
	default:
		log.Info("Kafka operation succeeded again", slog.String("act", act), slog.String("topic", l.Topic()))
	}
}

// Fetch returns what stands at offset and after. After an error it waits the lane's back-off (at most 750 ms) before
// it returns, so a caller may loop on it at once. It also waits while a quota throttles the reader.
func (b *Bus) Fetch(
	ctx context.Context, l federation.Lane, offset int64,
) ([]federation.Record, int64, error) {
	if offset < 0 {
		return nil, 0, fmt.Errorf("%w: offset %d", federation.ErrRewound, offset)
	}
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return nil, 0, err
	}
	defer cancel()
	state := b.laneState(l)
	records, next, err := b.fetchOnce(inner, l, state, offset)
	for errors.Is(err, errThrottled) && inner.Err() == nil { // An empty result would look like the end of the log.
		sleepContext(inner, b.quota.remaining())
		records, next, err = b.fetchOnce(inner, l, state, offset)
	}
	if errors.Is(err, federation.ErrRewound) {
		b.log.WarnContext(ctx, "the Kafka topic was rewound and no longer matches the saved offset",
			slog.String("topic", l.Topic()), slog.Int64("offset", offset))
		state.clearLastSeen()
		return nil, 0, err
	}
	if err == nil {
		state.fetch.logChange(b.log, l, "fetch", nil)
		state.recordSuccess(l, len(records))
		return records, next, nil
	}
	if inner.Err() == nil {
		state.fetch.logChange(b.log, l, "fetch", err)
		sleepContext(inner, state.recordFailure())
	}
	return nil, 0, b.callError(ctx, err)
}

func sleepContext(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// recordSuccess notes the number of records that a Fetch has returned. The directory topic is not read ahead.
func (s *lane) recordSuccess(l federation.Lane, records int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backoff.Reset()
	s.lastFetch, s.ahead.askedAt = cmp.Or(s.ahead.askedAt, time.Now()), time.Time{}
	s.ahead.streak = min(s.ahead.streak+records, aheadMax)
	if s.ahead.current = l != (federation.Lane{}) && records <= aheadMax/2; records == 0 {
		s.ahead.streak = 0
	}
}

func (s *lane) recordFailure() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspect, s.ahead.current = true, false
	return s.backoff.NextBackOff()
}

func (s *lane) clearLastSeen() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastSeen, s.suspect, s.ahead.current = lastRecord{}, false, false
}

// fetchStart returns the offset at which a fetch really starts, and the record that must be there if one is to be
// compared.
func (s *lane) fetchStart(offset int64) (int64, lastRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lastSeen.set && s.lastSeen.offset == offset-1 && (s.suspect || time.Since(s.lastFetch) > suspectAfter) {
		return offset - 1, s.lastSeen
	}
	return offset, lastRecord{}
}

// isStuck counts fetches in a row that brought no record although the log goes on, and reports whether they are too
// many. A single one may be due to a record that came meanwhile.
func (s *lane) isStuck(nothing bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !nothing {
		s.emptyFetches = 0
		return false
	}
	s.emptyFetches++
	return s.emptyFetches >= stuckMax
}

func (s *lane) setLastSeen(at lastRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspect = false
	if at.set {
		s.lastSeen = at
	}
}

func (b *Bus) fetchOnce(
	ctx context.Context, l federation.Lane, state *lane, offset int64,
) ([]federation.Record, int64, error) {
	outer := ctx
	ctx, cancel := context.WithTimeout(ctx, b.o.FetchWait+b.transport.timeout()+b.quota.remaining())
	defer cancel()
	from, want := state.fetchStart(offset)
	res, err := b.fetchRecords(ctx, state, l.Topic(), from)
	if errors.Is(err, errThrottled) {
		return nil, 0, err
	}
	if errors.Is(err, kafka.OffsetOutOfRange) {
		state.setLastSeen(lastRecord{}) // the anchor's place is gone, or the log is: nothing is left to compare
		return b.handleOutOfRange(ctx, l.Topic(), from, offset)
	}
	if err != nil {
		if err = b.handleFault(ctx, l.Topic(), err); errors.Is(err, errCreated) {
			// The new log may grow past the offset, so the next fetch compares the last record.
			sleepContext(outer, state.recordFailure())
			return nil, offset, nil
		}
		return nil, 0, err
	}
	all, skipped := readBatches(res.batches, from, l == federation.Lane{})
	if skipped {
		state.compressed.Do(func() {
			b.log.WarnContext(ctx, "skipping compressed batches in the inbox; check that the topic has "+
				"compression.type=producer", slog.String("topic", l.Topic()))
		})
	}
	if state.isStuck(len(all) == 0 && res.watermark > from) {
		if l == (federation.Lane{}) {
			return nil, max(offset, res.watermark), nil // compaction has taken everything from here to the end away
		}
		return nil, 0, errStuck
	}
	if want.set && len(all) == 0 {
		if l == (federation.Lane{}) && res.watermark <= from { // The directory's topic may not grow for months.
			return nil, 0, fmt.Errorf("%w: the log ends before %d", federation.ErrRewound, offset)
		}
		state.recordFailure() // Nothing was compared, so the next fetch tries again.
		return nil, offset, nil
	}
	return b.checkLastSeen(state, all, offset, want)
}

// errThrottled: the broker sends no records for a while, because a quota is used up.
var errThrottled = errors.New("kafkabus: throttled by a quota")

// errNoAnswer: a broker answered, and not about what it was asked.
var errNoAnswer = errors.New("kafkabus: the response does not contain the requested topic")

// newFetch returns a request for about size bytes. The response has at least one batch, if there is any.
func (b *Bus) newFetch(topic string, from int64, size int32) *fetchCall {
	return &fetchCall{clientID: b.o.ClientID, request: fetch.Request{
		ReplicaID: -1, SessionEpoch: -1, // a consumer without a session, which does not wait for open transactions
		MaxWaitTime: int32(b.o.FetchWait.Milliseconds()), //nolint:gosec // withDefaults bounds it
		MinBytes:    1, MaxBytes: size,
		Topics: []fetch.RequestTopic{{Topic: topic, Partitions: []fetch.RequestPartition{{
			CurrentLeaderEpoch: -1, FetchOffset: from, LogStartOffset: -1, PartitionMaxBytes: size,
		}}}},
	}}
}

// fetchRecords returns the response to one Fetch request. A broker that throttles a reader responds without any topic.
func (b *Bus) fetchRecords(ctx context.Context, state *lane, topic string, from int64) (*fetchCall, error) {
	leader, err := b.layout.leaderOf(ctx, topic)
	if err != nil {
		return nil, err
	}
	call, err := b.fetchAhead(ctx, state, leader, topic, from)
	if call == nil && err == nil {
		call = b.newFetch(topic, from, int32(b.o.FetchBytes)) //nolint:gosec // withDefaults bounds it
		_, err = b.transport.poolOf(leader, forFetch).roundTrip(ctx, call)
	}
	if err != nil {
		return nil, fmt.Errorf("fetch: %w", err)
	}
	b.quota.addThrottle(call.throttle)
	state.noteWatermark(call.watermark)
	switch {
	case call.code != 0:
		return nil, kafka.Error(call.code)
	case call.answered:
		return call, nil
	case call.throttle > 0:
		return nil, errThrottled
	default:
		return nil, errNoAnswer
	}
}

// checkLastSeen checks that the last record is still there, drops what lies before offset, and remembers the new last
// record.
func (b *Bus) checkLastSeen(
	state *lane, all []federation.Record, offset int64, want lastRecord,
) ([]federation.Record, int64, error) {
	var at lastRecord
	if n := len(all); n > 0 {
		at = lastRecord{set: true, offset: all[n-1].Offset, sum: maphash.Bytes(b.seed, all[n-1].Value)}
	}
	if want.set && len(all) > 0 && all[0].Offset == want.offset &&
		maphash.Bytes(b.seed, all[0].Value) != want.sum {
		return nil, 0, fmt.Errorf("%w: the record at offset %d has changed", federation.ErrRewound, want.offset)
	}
	for len(all) > 0 && all[0].Offset < offset {
		all = all[1:]
	}
	state.setLastSeen(at)
	if len(all) == 0 {
		return nil, offset, nil
	}
	return all, all[len(all)-1].Offset + 1, nil
}

// handleOutOfRange finds out whether the start of the log has moved on past from, or the log ends before it. If from
// is now within the log again, it was not a moment ago: the log was lost, and grows.
func (b *Bus) handleOutOfRange(
	ctx context.Context, topic string, from, offset int64,
) ([]federation.Record, int64, error) {
	first, err := b.listOffset(ctx, topic, kafka.FirstOffset)
	switch {
	case err != nil:
		return nil, 0, b.handleFault(ctx, topic, err)
	case first > from:
		return nil, max(first, offset), nil
	default:
		return nil, 0, fmt.Errorf("%w: the log ends before %d", federation.ErrRewound, offset)
	}
}

// End returns the offset that the lane's next record will have. A reader that stops there cannot be kept busy by a
// flood. Errors: ErrBus, ErrClosed, the context's.
func (b *Bus) End(ctx context.Context, l federation.Lane) (int64, error) {
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return 0, err
	}
	defer cancel()
	policy := newBackoff(backoffMax)
	policy.MaxElapsedTime = b.o.PublishTimeout
	end, err := backoff.RetryWithData(func() (int64, error) {
		offset, failed := b.listOffset(inner, l.Topic(), kafka.LastOffset)
		if failed != nil {
			return 0, b.handleFault(inner, l.Topic(), failed)
		}
		return offset, nil
	}, backoff.WithContext(policy, inner))
	if err != nil {
		return 0, b.callError(ctx, err)
	}
	return end, nil
}

// listOffset returns the kafka.FirstOffset or the kafka.LastOffset of a topic.
func (b *Bus) listOffset(ctx context.Context, topic string, which int64) (int64, error) {
	leader, err := b.layout.leaderOf(ctx, topic)
	if err != nil {
		return 0, err
	}
	res, err := responseAs[*listoffsets.Response](b.transport.ask(ctx, leader, &listoffsets.Request{
		ReplicaID: -1, Topics: []listoffsets.RequestTopic{{Topic: topic, Partitions: []listoffsets.RequestPartition{{
			CurrentLeaderEpoch: -1, Timestamp: which,
		}}}},
	}))
	if err != nil {
		return 0, fmt.Errorf("list offsets: %w", err)
	}
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return 0, errNoAnswer
	}
	p := res.Topics[0].Partitions[0]
	return p.Offset, codeError(p.ErrorCode, "")
}

func isMissingTopic(err error) bool { return errors.Is(err, kafka.UnknownTopicOrPartition) }
