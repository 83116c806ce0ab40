package rotate

// This file checks whether this node has the keys that it needs.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// keyCheck is what this node knows of the keys that are in force and that it lacks.
type keyCheck struct {
	mu           sync.Mutex
	missing      []string // ids
	checkedKeys  ledger.KeysRecord
	checkedAt    time.Time
	loadedAt     time.Time
	handedOverAt time.Time
}

// MissingKeys are the keys in force, or going out of force, that this node does not have. Without them it can do a
// leader's work only in part.
func (r *Rotator) MissingKeys() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.missing)
}

// checkKeys uses every key in force once, when they have changed and every checkEvery. A leader that lacks one gives
// leadership to another node.
func (r *Rotator) checkKeys(ctx context.Context, k *ledger.KeysRecord) {
	now := r.Now()
	lacked := len(r.MissingKeys()) > 0
	same := r.checkedKeys.Token == k.Token && r.checkedKeys.Data == k.Data && r.checkedKeys.Evidence == k.Evidence
	if same && !lacked && now.Sub(r.checkedAt) < checkEvery {
		return
	}
	lacking := r.findMissingKeys(k)
	if len(lacking) > 0 && r.reloadKeys() {
		lacking = r.findMissingKeys(k)
	}
	r.checkedKeys, r.checkedAt = *k, now
	r.mu.Lock()
	told := slices.Equal(r.missing, lacking)
	r.missing = lacking
	r.mu.Unlock()
	r.Metrics.missingKeys.Set(float64(len(lacking)))
	if len(lacking) == 0 {
		return
	}
	if !told {
		r.Audit("key_missing", slog.String("keys", strings.Join(lacking, " ")))
	}
	if leader.Leads(r.Log) && now.Sub(r.handedOverAt) >= handOverEvery {
		r.handedOverAt = now
		r.HandOver(ctx)
	}
}

// TryKeys is MissingKeys as of now, and not of the last look.
func (r *Rotator) TryKeys() []string {
	k := r.Ledger.InForce().Keys
	return r.findMissingKeys(&k)
}

func (r *Rotator) findMissingKeys(k *ledger.KeysRecord) []string {
	var lacking []string
	try := func(use ledger.KeyUse, id string) {
		if id == "" {
			return
		}
		// An outage shows neither that a key is missing nor that it is back.
		_, err := r.Vault.MakeProbe(crypto.Use(use), id)
		if errors.Is(err, crypto.ErrNoKey) || err != nil && slices.Contains(r.MissingKeys(), id) {
			lacking = append(lacking, id)
		}
	}
	for _, use := range []ledger.KeyUse{ledger.KeyToken, ledger.KeyData, ledger.KeyEvidence} {
		try(use, k.InForce(use))
	}
	if leaving, needed := k.OtherToken(); needed {
		try(ledger.KeyToken, leaving)
	}
	return lacking
}

// reloadKeys reads the key ring again, at most once in reloadEvery, and reports whether it did.
func (r *Rotator) reloadKeys() bool {
	if now := r.Now(); now.Sub(r.loadedAt) >= reloadEvery {
		r.loadedAt = now
		return r.Ring.Reload() == nil
	}
	return false
}
