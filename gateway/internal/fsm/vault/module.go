package vault

// This file has what keys in another process need: one error for all outages, and fewer and overlapping calls.

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/crypto"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	overlapMax = 8                // calls of one ForEach at the same time, as many as a node has sessions
	cacheMax   = 8192             // entries of a shortCache
	cacheLife  = 10 * time.Second // longer than one payment
)

// MarkOutage wraps crypto.ErrAway around each error of a key ring that is not a verdict on the input or the key ID.
func MarkOutage(err error) error {
	for _, known := range []error{
		nil, crypto.ErrAway, crypto.ErrNoKey, crypto.ErrDestroyed, crypto.ErrOpen, crypto.ErrSignature,
	} {
		if errors.Is(err, known) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", crypto.ErrAway, err)
}

// MACs returns the MAC of each message, with one call if the ring supports that.
func MACs(ring crypto.KeyRing, id string, messages [][]byte) ([][crypto.HashSize]byte, error) {
	if batch, ok := ring.(interface {
		MACs(id string, messages [][]byte) ([][crypto.HashSize]byte, error)
	}); ok {
		return batch.MACs(id, messages)
	}
	sums := make([][crypto.HashSize]byte, len(messages))
	for i, m := range messages {
		var err error
		if sums[i], err = ring.MAC(id, m); err != nil {
			return nil, err
		}
	}
	return sums, nil
}

// UseModule declares that each call to the ring waits for another process. Call it before the first use.
func (v *Vault) UseModule() {
	v.inModule = true
	v.random(v.salt[:])
}

// ForEach calls use with 0 to n-1, and returns the first error. The calls overlap if the keys are in a module.
func (v *Vault) ForEach(n int, use func(i int) error) error {
	if !v.inModule || n == 1 {
		for i := range n {
			if err := use(i); err != nil {
				return err
			}
		}
		return nil
	}
	var g errgroup.Group
	for first := range min(n, overlapMax) {
		g.Go(func() error {
			var err error
			for i := first; i < n && err == nil; i += overlapMax {
				err = use(i)
			}
			return err
		})
	}
	return g.Wait()
}

// OpenBundle is Open for the first message that carries a bundle. That message follows within milliseconds, so a vault
// with a module keeps the identity until then.
func (v *Vault) OpenBundle(b *ledger.PersonBundle) (person.Person, error) {
	if v.inModule {
		key := v.hash(b.Sealed)
		if who, ok := v.unsent.find(key); ok {
			v.unsent.drop(key)
			return who, nil
		}
	}
	return v.Open(b.Sealed)
}

// shortCache has values of the last few seconds, by digests. Safe for concurrent use.
type shortCache[T any] struct {
	mu     sync.Mutex
	values map[[crypto.HashSize]byte]T
}

func (c *shortCache[T]) find(key [crypto.HashSize]byte) (T, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	value, ok := c.values[key]
	return value, ok
}

func (c *shortCache[T]) drop(key [crypto.HashSize]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.values, key)
}

func (c *shortCache[T]) keep(key [crypto.HashSize]byte, value T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil {
		c.values = map[[crypto.HashSize]byte]T{}
		time.AfterFunc(cacheLife, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.values = nil
		})
	}
	if len(c.values) >= cacheMax {
		clear(c.values)
	}
	c.values[key] = value
}
