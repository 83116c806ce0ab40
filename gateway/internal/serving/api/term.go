package api

// This file keeps a signed read from working twice when the leader changes. Nonces of reads are in the leader's memory
// only. So a new leader refuses reads that were signed before it began, unless the leader of the term just before hands
// it the nonces of that time.

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"gongji/consensus"
)

// What is handed on: a time from which the list is complete, and each read's time and nonce. Times are microseconds.
const (
	stampSize = 8
	readSize  = stampSize + len(nonceID{})
	readsMax  = 1 << 15 // they fit into consensus.AskMax; then the older half is dropped
)

// term is what this node knows of the reads in the last term that it led. The zero value has never led.
type term struct {
	fetch func(term uint64) []byte // Deps.FetchReads

	mu        sync.Mutex
	number    uint64
	since     time.Time     // nonces of reads that are dated earlier are unknown here
	fetched   chan struct{} // nil until the leader before is asked; closed when that is over
	inherited map[nonceID]bool
	reads     []byte // the newest, readSize bytes each
	dropped   int64  // all that were dropped from reads are dated before it
	handedOn  bool
}

// updateLeadership takes over what the log says about the leadership.
func (t *term) updateLeadership(l consensus.Leadership, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.Leader && (t.since.IsZero() || l.Term > t.number) {
		// As requests are dated, to the millisecond.
		t.number, t.since = l.Term, now.Truncate(time.Millisecond)
		t.fetched, t.inherited, t.reads, t.dropped, t.handedOn = nil, nil, nil, 0, false
	}
}

func (t *term) startTime() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.since
}

// knowsReadsOf reports whether this node knows the nonces of all reads with that date.
func (t *term) knowsReadsOf(at time.Time) bool {
	if !at.Before(t.startTime()) {
		return true
	}
	t.inheritReads()
	return !at.Before(t.startTime())
}

// inheritReads asks the leader before, once in a term. All callers wait for that.
func (t *term) inheritReads() {
	if t.fetch == nil {
		return
	}
	t.mu.Lock()
	if fetched := t.fetched; fetched != nil {
		t.mu.Unlock()
		<-fetched
		return
	}
	number := t.number
	t.fetched = make(chan struct{})
	defer close(t.fetched)
	t.mu.Unlock()
	data := t.fetch(number - 1)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.number != number || len(data)%readSize != stampSize {
		return
	}
	t.inherited = map[nonceID]bool{}
	for read := range slices.Chunk(data[stampSize:], readSize) {
		t.inherited[nonceID(read[stampSize:])] = true
	}
	t.reads = slices.Concat(data[stampSize:], t.reads)
	t.dropOldReads()
	if since := time.UnixMicro(int64(binary.BigEndian.Uint64(data))); since.Before(t.since) {
		t.since = since
	}
}

// recordRead returns false if an earlier leader has taken the read, or the next one would not learn of it.
func (t *term) recordRead(id nonceID, at time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.handedOn || t.inherited[id] || at.Before(t.since) {
		return false
	}
	t.reads = append(binary.BigEndian.AppendUint64(t.reads, uint64(at.UnixMicro())), id[:]...)
	t.dropOldReads()
	return true
}

func (t *term) dropOldReads() {
	if len(t.reads) <= readsMax*readSize {
		return
	}
	end := len(t.reads) - readsMax/2*readSize
	for read := range slices.Chunk(t.reads[:end], readSize) {
		t.dropped = max(t.dropped, int64(binary.BigEndian.Uint64(read))+1)
	}
	t.reads = slices.Delete(t.reads, 0, end)
}

// HandOnReads answers Deps.FetchReads of the next leader: nil unless this node led that term last. It takes no more
// signed reads in it.
func (s *Server) HandOnReads(number uint64) []byte {
	t := &s.auth.term
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since.IsZero() || t.number != number {
		return nil
	}
	t.handedOn = true
	return append(binary.BigEndian.AppendUint64(nil, uint64(max(t.since.UnixMicro(), t.dropped))), t.reads...)
}

// WatchLeadership records who leads, until ctx ends; then no more requests are held back. Without it a term would begin
// with its first request, when the leader before may be gone.
func (s *Server) WatchLeadership(ctx context.Context) error {
	defer s.gate.stopped.Store(true)
	for {
		l, changed := s.Log.Leadership()
		s.gate.noteLeader(l.LeaderID != "")
		s.auth.term.updateLeadership(l, s.Clock())
		if l.Leader {
			s.auth.term.inheritReads()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}
