package directorywatch

// This file remembers refused directories, so that each is audited once.

import (
	"sync"

	"gongji/federation"
)

// refusalsMax is how many refused contents are remembered; beyond it the oldest is forgotten, and audited again should
// it come again.
const refusalsMax = 1024

// refusalCache has the digests of refused contents, and why they were refused. A repeat of one that can never become
// good is not checked again.
type refusalCache struct {
	mu      sync.Mutex
	reasons map[[federation.HashSize]byte]federation.Refusal
	order   [][federation.HashSize]byte
}

// isPermanent reports whether a content can never become good. Refused for another reason, it may be good at another
// time or after another directory.
func isPermanent(why federation.Refusal) bool {
	return why == federation.RefusedMalformed || why == federation.RefusedDirUnsigned
}

// reasonFor is why a content was refused, if it can never become good.
func (k *refusalCache) reasonFor(sum [federation.HashSize]byte) (federation.Refusal, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	why, ok := k.reasons[sum]
	return why, ok && isPermanent(why)
}

// remember remembers a refusal and reports whether it is new.
func (k *refusalCache) remember(sum [federation.HashSize]byte, why federation.Refusal) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	before, ok := k.reasons[sum]
	if ok {
		k.reasons[sum] = why
		return before != why
	}
	if k.reasons == nil {
		k.reasons = map[[federation.HashSize]byte]federation.Refusal{}
	}
	if len(k.order) == refusalsMax {
		delete(k.reasons, k.order[0])
		k.order = append(k.order[:0:0], k.order[1:]...)
	}
	k.reasons[sum] = why
	k.order = append(k.order, sum)
	return true
}
