package corerepair

// This file reads confirmed writes back. The check of the newest marks finds a database that has lost the end of its
// log. It cannot find a shard that has lost its last seconds, because the other shards have newer writes.

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	// readBackAfter is longer than the 30 seconds that the failover of a shard may lose.
	readBackAfter = 35 * time.Second
	readBackEvery = time.Second
	// unreadMax bounds the writes that wait, and those that are due. Each needs about 200 bytes.
	unreadMax = 1 << 17
	// Concurrent writes reach the log in another order than the core system, so any of the newest can be its last one.
	// A quiet region reads that many of them regularly.
	newestMax, newestEvery = 32, 20 * time.Second
)

// ReadBack has one leader's list of the writes that it has not read back yet.
type ReadBack struct {
	*Repairer

	CheckCore  func(context.Context) error
	SpareCalls func() int // how many of CoreCalls the payments are not using

	next    uint64             // the number of the first write that is not listed yet
	waiting []unread           // in the order of their times
	open    map[string]bool    // the holds in waiting that have not been captured
	due     []ledger.CoreWrite // the most urgent one last
	losses  uint64             // the adapter's count at the last look
	// wrote is when the last write was listed, and listed is when the newest ones were.
	wrote, listed time.Time
}

type unread struct {
	ledger.CoreWrite

	dueAt time.Time
}

// Run works until ctx ends. Its errors are faults of the state.
func (b *ReadBack) Run(ctx context.Context) error {
	b.open = map[string]bool{}
	for leader.Pause(ctx, readBackEvery); ctx.Err() == nil; leader.Pause(ctx, readBackEvery) {
		if err := b.read(b.listWrites); err != nil {
			return err
		}
		b.moveDue(ctx)
		if len(b.due) > 0 {
			b.readDue(ctx)
		}
	}
	return nil
}

// listWrites adds the new writes. A new leader begins with those that the last one may not have read. A single database
// needs no more than its newest ones read, because its adapter counts the losses that later writes would hide.
func (b *ReadBack) listWrites(v ledger.View) error {
	mark, err := v.CoreMark()
	if err != nil {
		return err
	}
	counter, isSingle := b.Core.(adapters.LossCounter)
	needsAll, hasNew := !isSingle || b.outsideAccounts() != nil, mark.Writes != b.next
	switch {
	case b.listed.IsZero(), !hasNew && time.Since(ledger.Latest(b.wrote, b.listed)) >= newestEvery:
		err = b.listNewest(v, mark.Writes)
	case isSingle && counter.CountLosses() != b.losses:
		b.losses = counter.CountLosses()
		err = cmp.Or(b.listNewest(v, b.next), b.listNewest(v, mark.Writes))
	case needsAll && hasNew && time.Since(b.wrote) > readBackAfter: // New writes must not hide the end of a quiet time.
		err = b.listNewest(v, b.next)
	}
	if err != nil || !hasNew {
		return err
	}
	if needsAll {
		err = b.listRecent(v, mark.Writes)
	}
	b.next, b.wrote = mark.Writes, time.Now()
	return err
}

// visitWrites visits the kept writes from the number before end back to first, until visit returns false.
func visitWrites(v ledger.View, first, end uint64, visit func(ledger.CoreWrite) bool) error {
	for number := end; number > first && end-number < ledger.CoreWritesMax; number-- {
		w, err := state.Value[ledger.CoreWrite](v.State, state.KeyLife, ledger.CoreWriteKey(number-1))
		if err != nil || !visit(w) {
			return err
		}
	}
	return nil
}

// listNewest goes back to the last open hold, capture or refund, because an earlier state can look like the result of
// any other write. It also lists the writes whose calls may have overlapped with that one.
func (b *ReadBack) listNewest(v ledger.View, end uint64) error {
	var last time.Time
	ended := map[string]bool{}
	b.listed = time.Now()
	return visitWrites(v, end-min(end, newestMax), end, func(w ledger.CoreWrite) bool {
		if w.At.Before(last.Add(-b.CoreCall)) {
			return false
		}
		if m := w.Mark; last.IsZero() && (m.Placed != "" && !ended[m.Placed] || m.Captured > 0) {
			last = w.At
		}
		ended[w.Mark.Ended] = true
		if !slices.Contains(b.due, w) {
			b.due = append(b.due, w)
		}
		return true
	})
}

// listRecent counts the age of a write from the newest one, so that a clock that is ahead causes no early read.
func (b *ReadBack) listRecent(v ledger.View, end uint64) error {
	var recent []ledger.CoreWrite
	err := visitWrites(v, b.next, end, func(w ledger.CoreWrite) bool {
		recent = append(recent, w)
		return b.next > 0 || recent[0].At.Sub(w.At) < 2*readBackAfter
	})
	for _, w := range slices.Backward(recent) {
		b.waiting = append(b.waiting, unread{w, time.Now().Add(readBackAfter - recent[0].At.Sub(w.At))})
		if w.Mark.Placed != "" {
			b.open[w.Mark.Placed] = true
		} else if w.Mark.Captured > 0 {
			delete(b.open, w.Mark.Ended)
		}
	}
	return err
}

// moveDue leaves out a hold that was captured meanwhile, so that a bill needs only one read. A release proves nothing,
// because it also succeeds for a lost hold.
func (b *ReadBack) moveDue(ctx context.Context) {
	for len(b.waiting) > unreadMax || len(b.waiting) > 0 && time.Now().After(b.waiting[0].dueAt) {
		w := b.waiting[0]
		if b.waiting = b.waiting[1:]; w.Mark.Placed == "" || b.open[w.Mark.Placed] {
			b.due = append(b.due, w.CoreWrite)
		}
		delete(b.open, w.Mark.Placed)
	}
	if len(b.due) > unreadMax {
		b.Logger.WarnContext(ctx, "too many writes wait to be read back; only the daily comparison checks the oldest")
		b.due = slices.Delete(b.due, 0, unreadMax/8)
	}
}

// readDue works for about readBackEvery. It begins with the newest writes, so that a backlog delays no finding. It
// starts with one call and ends at a failure, so that an unavailable shard does not open the adapter's circuit breaker.
func (b *ReadBack) readDue(ctx context.Context) {
	job := leader.BeginJob(b.Log, "check of the core system's writes", "核对核心系统的写入")
	defer job.End()
	for calls, began := 1, time.Now(); len(b.due) > 0 && time.Since(began) < readBackEvery; calls *= 2 {
		in := b.Ledger.InForce()
		if in.History.IsPending(in.Self) || b.CheckCore(ctx) != nil {
			return
		}
		calls = max(1, min(calls, len(b.due), b.SpareCalls(), b.CoreCalls/2))
		rest := len(b.due) - calls
		left := b.readAll(ctx, in.CoreLoss, b.due[rest:])
		b.due = slices.Insert(b.due[:rest], 0, left...)
		if len(left) > 0 || job.Yield(ctx, 0) != nil {
			return
		}
	}
}

// readAll stops the region if a write is missing. It returns the writes that it has not found. A repair has compared
// the writes before it, and new_core has accepted their loss.
func (b *ReadBack) readAll(ctx context.Context, loss ledger.CoreLoss, writes []ledger.CoreWrite) []ledger.CoreWrite {
	var left []ledger.CoreWrite
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, w := range writes {
		calls.Go(func() {
			if w.At.After(loss.LastDecision()) && !b.isPresent(ctx, loss, w.Mark) {
				mu.Lock()
				defer mu.Unlock()
				left = append(left, w)
			}
		})
	}
	calls.Wait()
	return left
}

func (b *ReadBack) isPresent(ctx context.Context, loss ledger.CoreLoss, m ledger.CoreMark) bool {
	ctx, cancel := context.WithTimeout(ctx, b.CoreCall)
	defer cancel()
	lacks, err := b.FindMissing(ctx, m)
	isMissing := lacks != ledger.CoreMark{}
	if isMissing && !loss.IsRepairing() {
		_, err = leader.Propose(ctx, b.Log, &ledger.MarkCore{Lacks: &lacks, Revision: loss.Revision})
	}
	if err != nil {
		b.Logger.DebugContext(ctx, "failed to read a write back; retrying", slog.String("error", err.Error()))
	}
	return err == nil && !isMissing
}
