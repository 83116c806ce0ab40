package auditwriter

// This file collects what platforms and peers read about people, and writes it to the audit log. Reads have
// their own queue, budget and commands, so they never delay or displace another event.

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/lists"
)

const (
	// readsGatherFor is longer than gatherFor, so that a platform that polls a payment mostly causes one line.
	readsGatherFor = 5 * time.Second
	// readsMax is the budget of one batch. A record costs one, and one more for each idsPerCost IDs. One reader gets at
	// most half of it, so that it cannot hide what the others read.
	readsMax   = 32_768
	idsPerCost = 8
	// idsMax is the number of IDs in one record. With IDs of at most idMax bytes, they fit into eleven attributes.
	idsMax = 33
	idMax  = 64
	// readsSuffix follows the node's name, because the log remembers only the newest batch under each name.
	readsSuffix = "/reads"
)

// The events of reads.
const (
	platformReadEvent = "platform_read"
	peerReadEvent     = "peer_read"
)

// Reader is who made which call. It has either Platform or Peer. None of its texts is chosen by the caller.
type Reader struct{ Platform, Key, Peer, Call string }

// Read is one call that revealed something about people.
type Read struct {
	Reader

	Refused bool           // the response was a rejection, which can reveal that a person or a grant is unknown
	Person  *person.Person // whom the request named, or nil
	IDs     []string       // of the payments and grants in the response; other texts are left out
	List    string         // from NameList, if the call read the payments or refunds of a whole day
}

// readRecord is a Read with the time of its first occurrence in a batch, and the number of its occurrences.
type readRecord struct {
	Read

	at    time.Time
	count int
	lost  bool // it counts the reads of a Reader that exceeded the budget
}

// readBatch holds the records of the batch that is being filled. Safe for concurrent use.
type readBatch struct {
	mu      sync.Mutex
	records []*readRecord
	index   map[readKey]*readRecord
	spent   map[string]int // by platform or peer
	total   int
	wake    chan struct{} // has one item when there is something
}

// readKey is equal for reads that become one line.
type readKey struct {
	Reader

	refused, lost     bool
	person, ids, list string
}

// QueueRead records a read. It waits for no log entry, and it reads neither the state nor a key. The node's own log
// gets each new record too, so that it shows what a crash or the budget keeps out of the audit log. That log has a
// queue, which a crash also loses, and which drops lines if its reader hangs.
func (a *Writer) QueueRead(ctx context.Context, r Read) {
	ids := slices.DeleteFunc(lists.Distinct(r.IDs), func(id string) bool { return !isRecordID(id) })
	for first := true; first || len(ids) > 0; first = false {
		n := min(len(ids), idsMax)
		r.IDs, ids = ids[:n], ids[n:]
		a.lines.WithLabelValues(r.nameEvent()).Inc()
		switch record, isNew := a.reads.add(a.Now(), r); {
		case record.lost:
			a.lines.WithLabelValues(overflowEvent).Inc()
			a.logRead(ctx, slog.LevelWarn, &r)
		case isNew:
			a.logRead(ctx, slog.LevelInfo, &r)
		}
	}
}

// isRecordID reports whether a text has the form of a payment's or a grant's ID.
func isRecordID(id string) bool {
	return (strings.HasPrefix(id, "p-") || strings.HasPrefix(id, "g-")) && len(id) <= idMax &&
		strings.Trim(id, "-0123456789abcdefghijklmnopqrstuvwxyz") == ""
}

func (r *Reader) nameEvent() string {
	if r.Peer != "" {
		return peerReadEvent
	}
	return platformReadEvent
}

func (a *Writer) logRead(ctx context.Context, level slog.Level, r *Read) {
	attrs := []slog.Attr{slog.String("event", r.nameEvent()), slog.String(attrObject, r.Call)}
	for _, attr := range r.listAttrs(r.maskPerson(), "") {
		attrs = append(attrs, slog.String(attr.Name, attr.Value))
	}
	a.Logger.LogAttrs(ctx, level, "audit", attrs...)
}

// add counts a read in its record, and reports whether that is new. The records of lost reads cost nothing, because
// the registered keys, the members and the calls limit their number.
func (b *readBatch) add(now time.Time, r Read) (*readRecord, bool) {
	key := readKey{Reader: r.Reader, refused: r.Refused, ids: strings.Join(r.IDs, " "), list: r.List}
	if r.Person != nil {
		key.person = r.Person.IDType + " " + r.Person.Number.Clear()
	}
	reader, cost := cmp.Or(r.Platform, r.Peer), 1+len(r.IDs)/idsPerCost
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.index == nil {
		b.index, b.spent = map[readKey]*readRecord{}, map[string]int{}
		select {
		case b.wake <- struct{}{}:
		default:
		}
	}
	if b.index[key] == nil && (b.total+cost > readsMax || b.spent[reader]+cost > readsMax/2) {
		key, r, cost = readKey{Reader: r.Reader, lost: true}, Read{Reader: r.Reader}, 0
	}
	record, known := b.index[key]
	if !known {
		record = &readRecord{Read: r, at: now, lost: key.lost}
		b.index[key], b.records = record, append(b.records, record)
		b.total, b.spent[reader] = b.total+cost, b.spent[reader]+cost
	}
	record.count++
	return record, !known
}

// take empties the batch.
func (b *readBatch) take() []*readRecord {
	b.mu.Lock()
	defer b.mu.Unlock()
	records := b.records
	b.records, b.index, b.spent, b.total = nil, nil, nil, 0
	return records
}

// RunReads writes the queued reads to the log until ctx ends, and then makes one attempt to write the rest. End ctx
// only after the node has stopped serving. While the log is unavailable, one batch waits and the next one fills.
func (a *Writer) RunReads(ctx context.Context) {
	for isLast := false; !isLast; {
		select {
		case <-ctx.Done():
		case <-a.reads.wake:
			leader.Pause(ctx, readsGatherFor)
		}
		isLast = ctx.Err() != nil
		a.writeReads(ctx, a.reads.take())
	}
}

// writeReads proposes small commands one after another, so that a payment never waits behind a large entry.
func (a *Writer) writeReads(ctx context.Context, records []*readRecord) {
	left := len(records)
	for some := range slices.Chunk(records, linesMax) {
		c := &access.WriteAudit{Node: a.Node + readsSuffix, Lines: make([]auditlog.Line, len(some))}
		a.Random(c.Batch[:])
		for i, r := range some {
			c.Lines[i] = a.describeRead(r)
		}
		markBatch(c.Lines)
		if !a.proposeBatch(ctx, c) {
			a.Logger.WarnContext(ctx,
				"failed to replicate the last audited reads; they are recorded only in this node's log output",
				slog.Int("lines", left))
			return
		}
		left -= len(some)
	}
}
