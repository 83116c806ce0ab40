package upkeep

// This file chooses the key for responses in the national convention. They do not name their key, so each platform
// must install the next one by hand.

import (
	"bytes"
	"encoding/base64"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/ledger"
)

// KeyOverlap is how long the old keys stay valid beside the renewed ones. With the veto period, it gives the platforms
// more than 60 days.
const KeyOverlap = 50 * day

// findPlatformStart returns when a key begins to sign the responses. That is when the older keys end, but after
// KeyOverlap at the latest. The platforms already have a key that was made by hand. Such a key starts less than a
// veto period after the upkeep began, and is not that of a renewal.
func findPlatformStart(in *ledger.InForce, key federation.Key, now time.Time) time.Time {
	isRenewed := key.ID == in.Upkeep.Renewal.Sign || slices.Contains(in.Upkeep.Renewed, key.ID)
	if key.NotBefore.Sub(in.Upkeep.Since) < papers.VetoPeriod && !isRenewed {
		return key.NotBefore
	}
	var delay time.Duration
	for _, old := range listLive(in, now) {
		if old.Use == key.Use && old.NotBefore.Before(key.NotBefore) && !in.Upkeep.IsVetoed(old.ID) {
			delay = max(delay, old.NotAfter.Sub(key.NotBefore))
		}
	}
	return key.NotBefore.Add(min(delay, KeyOverlap))
}

// ListPlatformKeys returns the keys that sign the responses of a region with upkeep, in order of preference.
func ListPlatformKeys(in *ledger.InForce, now time.Time) []federation.Key {
	return slices.DeleteFunc(ListSignKeys(in, now, 0), func(key federation.Key) bool {
		return now.Before(findPlatformStart(in, key, now))
	})
}

// describeNextKey returns the next signing key and its start if a platform must install it, or else "". A key that
// the ring lacks may be a thief's, and is never shown.
func describeNextKey(in *ledger.InForce, ring crypto.KeyRing, now time.Time) string {
	isPinned := false
	for _, p := range in.Platforms {
		isPinned = isPinned || p.National != nil && p.Revoked.IsZero() && (p.Until.IsZero() || now.Before(p.Until))
	}
	if !isPinned {
		return ""
	}
	for _, key := range listLive(in, now) {
		start := findPlatformStart(in, key, now)
		if key.Use != federation.UseSign || !now.Before(start) || in.Upkeep.IsVetoed(key.ID) {
			continue
		}
		if public, err := ring.Public(key.ID); err == nil && bytes.Equal(public, key.Public) {
			return base64.StdEncoding.EncodeToString(public) + ", " + start.In(date.Beijing()).Format(time.RFC3339)
		}
	}
	if StageOf(in) == admin.RenewalRequested {
		if public, err := ring.Public(in.Upkeep.Renewal.Sign); err == nil {
			return base64.StdEncoding.EncodeToString(public)
		}
	}
	return ""
}
