package raftlog

// This file compares the digest of this node's state with those of the other members, to find a
// state that differs.

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/kv"
)

// digestsKept bounds the digests that a node remembers: the last 64 multiples of
// DigestInterval, so members up to 16,384 entries apart can still be compared.
const digestsKept = 64

// digestAt is the digest of the state after all entries up to Index.
type digestAt struct {
	index  uint64
	digest [sha256.Size]byte
}

// digestHistory has the digests at the last multiples of DigestInterval. They are kept in memory only
// and are empty after a restart.
type digestHistory struct {
	mu    sync.Mutex
	ring  []digestAt             // ascending
	times [digestsKept]time.Time // the last stamp at each digest of the ring
}

// recordDigest records the digest when the state goes from one mark to the next over a multiple of
// DigestInterval. The marks may be more than one index apart, since raft keeps some entries to
// itself; at the multiple the state still had the first mark's digest.
func (d *digestHistory) recordDigest(from, to kv.Mark) {
	at := (to.Index - 1) / consensus.DigestInterval * consensus.DigestInterval
	if at < from.Index || at == 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := len(d.ring); n > 0 && d.ring[n-1].index >= at {
		return
	}
	if len(d.ring) == digestsKept {
		d.ring = append(d.ring[:0], d.ring[1:]...)
		copy(d.times[:], d.times[1:])
	}
	d.times[len(d.ring)] = from.StampTime()
	d.ring = append(d.ring, digestAt{index: at, digest: from.Digest})
}

// forgetAfter drops the digests above index, at which the state was just restored.
func (d *digestHistory) forgetAfter(index uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ring = slices.DeleteFunc(d.ring, func(at digestAt) bool { return at.index > index })
}

func (d *digestHistory) all() []digestAt {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.ring)
}

// findMajorityConflict returns the newest index at which at least quorum other members have the same digest
// and this node has another one, and whether there is such an index.
func (d *digestHistory) findMajorityConflict(others []peerStatus, quorum int) (uint64, bool) {
	for _, m := range slices.Backward(d.all()) {
		votes := make(map[[sha256.Size]byte]int, len(others))
		for _, other := range others {
			for _, o := range other.digests {
				if o.index == m.index {
					votes[o.digest]++
				}
			}
		}
		for digest, n := range votes {
			if digest != m.digest && n >= quorum {
				return m.index, true
			}
		}
	}
	return 0, false
}

// findLastAgreement returns the time of the newest digest that so many other members share, or the zero time.
func (d *digestHistory) findLastAgreement(others []peerStatus, needed int) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, own := range slices.Backward(d.ring) {
		differs := func(o peerStatus) bool { return !slices.Contains(o.digests, own) }
		if len(slices.DeleteFunc(slices.Clone(others), differs)) >= needed {
			return d.times[i]
		}
	}
	return time.Time{}
}

// Digests returns digests of this node's state in hex, by index: at the last multiples of
// consensus.DigestInterval, and at the index that is applied now. Empty before Run.
func (n *Node) Digests() map[uint64]string {
	out := make(map[uint64]string)
	p, err := n.activeParts()
	if err != nil {
		return out
	}
	m := p.store.CurrentMark()
	for _, d := range append(p.digests.all(), digestAt{m.Index, m.Digest}) {
		out[d.index] = hex.EncodeToString(d.digest[:])
	}
	return out
}

// describeAt lists for an operator which member has which digest at an index.
func (d *digestHistory) describeAt(self string, others []peerStatus, index uint64) string {
	var words []string
	for _, s := range append([]peerStatus{{id: self, digests: d.all()}}, others...) {
		for _, at := range s.digests {
			if at.index == index {
				words = append(words, fmt.Sprintf("%s has %x", s.id, at.digest[:4]))
			}
		}
	}
	return strings.Join(words, ", ")
}
