package api

import (
	"sync"
	"time"
)

// This file remembers the nonces of signed requests, so that none works twice.

// nonceWindow is what the time of a request may be off by, in either direction: as much as office.NonceWindow.
const nonceWindow = 300 * time.Second

// nonceLife is how long a request could be repeated by somebody who has copied it: until its time is too old.
const nonceLife = 2 * nonceWindow

// nonceSlack is what a nonce may be kept longer, since whole minutes are forgotten at a time.
const nonceSlack = 2 * time.Minute

// noncesMax bounds what is remembered of one key: some 40 MB.
const noncesMax = 1 << 20

// noncesOf is the bound for one key. A key that keeps its rate can never reach it.
func noncesOf(rate int) int {
	if rate <= 0 {
		return noncesMax
	}
	return min((rate+1)*int((nonceLife+nonceSlack)/time.Second), noncesMax)
}

// nonceID is a hashed nonce: half an SM3, so that long nonces cost no more than short ones.
type nonceID = [16]byte

// nonces has the nonces of one key while they count, in the memory of the leader. After a change of leaders the log
// still has those of writes, and term.go sees to those of reads.
type nonces struct {
	mu    sync.Mutex
	limit int
	seen  map[nonceID]struct{}
	slots map[int64][]nonceID // by the minute in which they may be forgotten
}

// withLimit sets another bound and keeps the nonces.
func (n *nonces) withLimit(most int) *nonces {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.limit = most
	return n
}

func newNonces(most int) *nonces {
	return &nonces{limit: most, seen: map[nonceID]struct{}{}, slots: map[int64][]nonceID{}}
}

// nonceResult says whether a nonce is new.
type nonceResult int

const (
	nonceNew nonceResult = iota
	nonceSeen
	nonceFull
)

// add remembers a nonce that a request of the time at carried, until that time is too old.
func (n *nonces) add(id nonceID, at, now time.Time) nonceResult {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.forgetOld(now)
	if _, ok := n.seen[id]; ok {
		return nonceSeen
	}
	if len(n.seen) >= n.limit {
		return nonceFull
	}
	n.seen[id] = struct{}{}
	slot := minuteOf(at.Add(nonceWindow)) + 1
	n.slots[slot] = append(n.slots[slot], id)
	return nonceNew
}

// forgetOld drops the slots that are over. There are at most nonceLife's minutes of them.
func (n *nonces) forgetOld(now time.Time) {
	present := minuteOf(now)
	for slot, ids := range n.slots {
		if slot > present {
			continue
		}
		for _, id := range ids {
			delete(n.seen, id)
		}
		delete(n.slots, slot)
	}
}

func minuteOf(t time.Time) int64 { return t.Unix() / 60 }
