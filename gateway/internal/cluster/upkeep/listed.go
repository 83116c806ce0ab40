package upkeep

// This file judges the keys that the directory lists for the region.

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// watching is what findUnrequested remembers.
type watching struct {
	lacking string // the listed keys that this node lacked at the last survey
	at      time.Time
	audited []string
}

// listLive returns the region's listed keys that are valid or will be.
func listLive(in *ledger.InForce, now time.Time) []federation.Key {
	if in.Directory == nil {
		return nil
	}
	self, listed := in.Directory.Member(in.Self)
	if !listed {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(self.Keys), func(key federation.Key) bool {
		return key.Revoked || !now.Before(key.NotAfter)
	})
}

func findListed(in *ledger.InForce, id string) (federation.Key, bool) {
	if in.Directory == nil {
		return federation.Key{}, false
	}
	return in.Directory.Key(in.Self, id)
}

// ListSignKeys returns the keys that the region may sign with, in order of preference.
func ListSignKeys(in *ledger.InForce, now time.Time, settled time.Duration) []federation.Key {
	if in.Directory == nil {
		return nil
	}
	return slices.DeleteFunc(in.Directory.SignKeys(in.Self, now, settled), func(key federation.Key) bool {
		return in.Upkeep.IsVetoed(key.ID)
	})
}

// ChooseLastKey returns the key that signs backups and checkpoints while the ring has no valid one. With upkeep, the
// newest key may be waiting for the directory, so a key that has been valid is preferred.
func ChooseLastKey(in *ledger.InForce, ring crypto.KeyKeeper, now time.Time) (string, error) {
	if in.Upkeep == nil {
		return ring.Current(crypto.UseSign)
	}
	ids, err := ring.IDs(crypto.UseSign)
	if err != nil {
		return "", err
	}
	if ids = slices.DeleteFunc(slices.Clone(ids), in.Upkeep.IsVetoed); len(ids) == 0 {
		return "", crypto.ErrNoKey
	}
	return ids[max(0, slices.IndexFunc(ids, func(id string) bool {
		key, listed := findListed(in, id)
		return listed && !now.Before(key.NotBefore)
	}))], nil
}

// findUnrequested looks for listed keys whose private halves no member has. A region offers only keys that all voters
// have, so the responses of a majority are enough.
func (k *Keeper) findUnrequested(ctx context.Context, thorough bool) error {
	own, err := k.listKeys()
	if err != nil {
		return err
	}
	in, w := k.Ledger.InForce(), &k.watching
	lacking := slices.DeleteFunc(listLive(&in, k.Now()), func(key federation.Key) bool {
		return own.has(key.ID, key.Public)
	})
	situation := fmt.Sprint(lacking)
	if situation == w.lacking && !thorough && !k.hasPassed(surveyEvery, w.at) {
		return nil
	}
	var ids []string
	if len(lacking) > 0 {
		if ids, err = listAbsent(k.survey(ctx), lacking); err != nil {
			return err
		}
	}
	w.lacking, w.at = situation, k.Now()
	k.mu.Lock()
	k.unrequested = ids
	k.mu.Unlock()
	if !leader.Leads(k.Log) {
		return nil
	}
	for _, id := range ids {
		if !slices.Contains(w.audited, id) {
			k.Audit("key_unrequested", slog.String("key", id))
		}
	}
	w.audited = ids
	return nil
}

func listAbsent(all []holder, keys []federation.Key) ([]string, error) {
	responded := slices.DeleteFunc(slices.Clone(all), func(h holder) bool { return h.Keys == nil })
	if len(responded) <= len(all)/2 {
		return nil, waitFor("most members do not respond", "多数成员无响应")
	}
	var ids []string
	for _, key := range keys {
		if !slices.ContainsFunc(responded, func(h holder) bool { return h.Keys.has(key.ID, key.Public) }) {
			ids = append(ids, key.ID)
		}
	}
	return ids, nil
}

func (k *Keeper) listUnrequested() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.unrequested)
}

// listVetoedLive returns the vetoed keys that the authority has not revoked yet.
func listVetoedLive(in *ledger.InForce, now time.Time) []string {
	var ids []string
	for _, key := range listLive(in, now) {
		if in.Upkeep.IsVetoed(key.ID) {
			ids = append(ids, key.ID)
		}
	}
	return ids
}

// listWithdrawn returns the upcoming signing keys that are revoked without the region's veto. A thief may have sent
// one with the current key. A revocation of all keys, or a later renewal that officers have ordered, explains it too.
func listWithdrawn(in *ledger.InForce, now time.Time) []string {
	if len(ListSignKeys(in, now, 0)) == 0 {
		return nil
	}
	self, _ := in.Directory.Member(in.Self)
	var ids []string
	for _, key := range self.Keys {
		if r := &in.Upkeep.Renewal; key.Use == federation.UseSign && key.Revoked && now.Before(key.NotBefore) &&
			!in.Upkeep.IsVetoed(key.ID) && (r.By == "" || r.Sign == key.ID) {
			ids = append(ids, key.ID)
		}
	}
	return ids
}
