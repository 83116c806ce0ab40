package exchange

// This file derives the secrets of the region's inbox, and stores the inbox's offset and the peers' secrets.

import (
	"context"
	"crypto/hmac"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// The offset is stored at most once in storeEvery, when it has moved by offsetStep records or a secret has changed.
const (
	storeEvery = time.Second
	offsetStep = 32
)

// inboxContext separates the inbox's root secret from the other uses of the evidence key.
const inboxContext = "gongji-inbox-secret-v1\x00"

// ownSecrets derives each peer's secret from the evidence key, so that it survives a leader change and a restore. After
// a key rotation, this leader also accepts the previous secrets. Safe for concurrent use.
type ownSecrets struct {
	mu                sync.Mutex
	key               string
	current, previous []byte
}

// refresh follows the evidence key in force, and reports whether the secrets have changed. Only one goroutine calls it
// at a time.
func (o *ownSecrets) refresh(s *Exchange) bool {
	key, err := s.Vault.KeyInForce(crypto.UseEvidence)
	if err != nil || key == o.key {
		return false
	}
	root, err := s.Ring.MAC(key, []byte(inboxContext), []byte(s.Self))
	if err != nil {
		return false // the next call retries
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.key, o.previous, o.current = key, o.current, root[:]
	return o.previous != nil
}

// derive returns a peer's current and previous secret. Either may be nil.
func (o *ownSecrets) derive(mac federation.MAC, peer federation.Region) ([]byte, []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	from := func(root []byte) []byte {
		if root == nil {
			return nil
		}
		secret := mac(root, []byte(peer))
		return secret[:]
	}
	return from(o.current), from(o.previous)
}

// position tracks the records that were read but are neither in the log nor dropped. Safe for concurrent use.
type position struct {
	mu   sync.Mutex
	next int64
	held map[int64]struct{}
}

func (p *position) advance(next int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next = next
}

func (p *position) hold(offset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held == nil {
		p.held = map[int64]struct{}{}
	}
	p.held[offset] = struct{}{}
}

func (p *position) release(offset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.held, offset)
}

// firstOpen returns the offset of the oldest record that is not finished. A recovery relies on it, because it reads
// what a backup lacks from the stored offset.
func (p *position) firstOpen() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := p.next
	for offset := range p.held {
		first = min(first, offset)
	}
	return first
}

// storeInbox writes the offset and the secrets to the log when they have changed.
func (t *term) storeInbox(ctx context.Context) error {
	stored := t.inbox.position.firstOpen()
	for ; ctx.Err() == nil; leader.Pause(ctx, storeEvery) {
		c := &ledger.UpdateInbox{NextOffset: t.inbox.position.firstOpen(), Secrets: t.sealChangedSecrets()}
		if len(c.Secrets) == 0 && max(c.NextOffset-stored, stored-c.NextOffset) < offsetStep {
			continue
		}
		if t.propose(ctx, c) != nil {
			return nil //nolint:nilerr // leadership is ending, and the next leader greets the peers again
		}
		stored = c.NextOffset
	}
	return nil
}

// sealChangedSecrets encrypts the secrets that are new, or that the state has under a data key that was rotated.
func (t *term) sealChangedSecrets() []ledger.PeerSecret {
	key, err := t.s.Vault.KeyInForce(crypto.UseData)
	if err != nil {
		return nil
	}
	var changed []ledger.PeerSecret
	for _, p := range t.allPeers() {
		p.mu.Lock()
		secret, storedKey := p.contact.secret, p.contact.storedKey
		p.mu.Unlock()
		if secret == nil || storedKey == key {
			continue
		}
		sealed, err := t.s.Vault.SealSecret(p.region, secret)
		if err != nil {
			break // the next round retries
		}
		changed = append(changed, sealed)
		p.mu.Lock()
		if hmac.Equal(p.contact.secret, secret) {
			p.contact.storedKey = sealed.Secret.Key
		}
		p.mu.Unlock()
	}
	return changed
}
