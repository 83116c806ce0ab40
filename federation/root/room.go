package root

// This file keeps the directory small enough for one record, so that a key can always be revoked and replaced.

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/federation"
)

// The share of federation.DirectoryMax, in percent, up to which each kind of change is accepted.
const (
	growthPercent   = 80 // new members, aliases and open pairs
	rotationPercent = 90 // keys that replace valid keys
	repairPercent   = 98 // keys that replace revoked or expiring keys, certificates, revocation lists and closed pairs
)

// How long an expired key stays in the directory. Afterwards, regions find a signing key in their own key history.
const (
	signKeyKept = 60 * day // longer than a clearing month and its settlement
	sealKeyKept = 7 * day  // longer than Kafka keeps a parcel
)

const (
	day = 24 * time.Hour
	// urgentWithin is the remaining validity below which the replacement of a key is a repair.
	urgentWithin = 7 * day
	// certificateSize is the room that is reserved for a certificate that a key does not have yet.
	certificateSize = 500
)

// The limits above which every release rejects a directory.
const (
	keysMax      = 16       // keys of one member
	trustMax     = 32       // authorities, and revocation lists
	listBytesMax = 64 << 10 // bytes of a revocation list
)

// CheckTrust returns ErrDraft if a draft has too many authorities or revocation lists, or a list that is too long. Such
// a draft could not be signed, which would also block the revocations in it.
func CheckTrust(d *federation.DirectoryData) error {
	if max(len(d.Authorities), len(d.RevocationLists)) > trustMax {
		return refuse("a directory has at most %d CA certificates and as many revocation lists; remove expired ones with "+
			"prune-keys", "目录最多容纳 %d 份 CA 证书及同样数量的吊销列表；请用 prune-keys 移除已过期者", trustMax)
	}
	if slices.ContainsFunc(d.RevocationLists, func(der []byte) bool { return len(der) > listBytesMax }) {
		return refuse("a revocation list may have at most %d KiB; ask the CA for a list without expired certificates. "+
			"You can revoke a key without a list", "吊销列表不得超过 %d KiB；请 CA 签发不含已过期证书的列表。吊销密钥无需列表",
			listBytesMax>>10)
	}
	return nil
}

// DropExpiredKeys removes the keys that expired long enough before the draft was issued, with their certificates, and
// returns their number. A revoked key stays, so that it remains known as revoked. A member keeps its last key of each
// use, because regions treat a member without a signing key as revoked.
func DropExpiredKeys(d *federation.DirectoryData) int {
	count := 0
	for i := range d.Members {
		all := d.Members[i].Keys
		d.Members[i].Keys = slices.DeleteFunc(slices.Clone(all), func(k federation.Key) bool {
			kept := signKeyKept
			if k.Use == federation.UseSeal {
				kept = sealKeyKept
			}
			return !k.Revoked && k.NotAfter.Add(kept).Before(d.Issued) && hasKeyAfter(all, k.Use, k.NotAfter)
		})
		count += len(all) - len(d.Members[i].Keys)
	}
	return count
}

// hasKeyAfter reports whether a key of that use is not revoked and expires after the given time.
func hasKeyAfter(keys []federation.Key, use federation.KeyUse, at time.Time) bool {
	return slices.ContainsFunc(keys, func(k federation.Key) bool {
		return k.Use == use && !k.Revoked && k.NotAfter.After(at)
	})
}

// makeRoom makes room for more keys of a member. If necessary, it removes revoked encryption keys, the oldest first.
// They have signed nothing, so no proof depends on them.
func makeRoom(m *federation.Member, more int) error {
	spare := slices.DeleteFunc(slices.Clone(m.Keys), func(k federation.Key) bool {
		return !k.Revoked || k.Use != federation.UseSeal
	})
	excess := max(len(m.Keys)+more-keysMax, 0)
	if excess > len(spare) {
		return refuse("%s would have more than %d keys; remove expired keys with prune-keys, or wait until old keys have "+
			"expired", "%s 的密钥将超过 %d 个；请用 prune-keys 移除过期密钥，或等待旧密钥过期", m.Code, keysMax)
	}
	slices.SortStableFunc(spare, func(a, b federation.Key) int { return a.NotBefore.Compare(b.NotBefore) })
	m.Keys = slices.DeleteFunc(m.Keys, func(k federation.Key) bool { return hasKey(spare[:excess], k.ID) })
	return nil
}

func hasKey(keys []federation.Key, id string) bool {
	return slices.ContainsFunc(keys, func(k federation.Key) bool { return k.ID == id })
}

// RevokeDropped revokes one key of a member, or all its keys if id is empty. Unlike Revoke, it includes the signing
// keys that the older version lists and the draft no longer does. They are listed again, as revoked, because someone
// who has stolen an expired key can still backdate a signature.
func RevokeDropped(d *federation.DirectoryData, older *federation.Directory, code federation.Region, id string) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	var dropped []federation.Key
	if old, ok := older.Member(code); ok {
		dropped = slices.DeleteFunc(slices.Clone(old.Keys), func(k federation.Key) bool {
			return k.Use != federation.UseSign || id != "" && k.ID != id || hasKey(m.Keys, k.ID)
		})
	}
	if err = makeRoom(m, len(dropped)); err != nil {
		return err
	}
	for _, k := range dropped {
		k.Revoked = false
		m.Keys = append(m.Keys, k)
	}
	sortKeys(m)
	return Revoke(d, code, id)
}

// CheckRevocations returns ErrDraft if after makes a key usable that before has revoked, or no longer lists a revoked
// signing key of a member. Verifiers could then accept signatures that were made with a stolen key.
func CheckRevocations(before, after federation.DirectoryData) error {
	listed := map[string]federation.Key{}
	for _, m := range after.Members {
		for _, k := range m.Keys {
			listed[string(k.Public)] = k
		}
	}
	for _, m := range before.Members {
		next, gone := findMember(&after, m.Code)
		for _, k := range m.Keys {
			is, ok := listed[string(k.Public)]
			lost := gone == nil && k.Use == federation.UseSign && (is.ID != k.ID || !hasKey(next.Keys, k.ID))
			if k.Revoked && (ok && !is.Revoked || lost) {
				return refuse("key %s of %s was revoked and must stay listed as revoked; add a new key with rotate instead",
					"%[2]s 的密钥 %[1]s 已吊销，必须保持吊销状态并留在目录中；请改用 rotate 添加新密钥", k.ID, m.Code)
			}
		}
	}
	return nil
}

// Size returns the approximate size of the signed directory in bytes, once all keys have their certificates.
func Size(d federation.DirectoryData) (int, error) {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestCompression)
	if err == nil {
		err = errors.Join(json.NewEncoder(w).Encode(d), w.Close())
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrDraft, err)
	}
	size := base64.StdEncoding.EncodedLen(packed.Len())
	for _, m := range d.Members {
		for _, k := range m.Keys {
			if len(d.Authorities) > 0 && !k.Revoked && len(k.Certificate) == 0 {
				size += certificateSize
			}
		}
	}
	return size, nil
}

// CheckRoom returns ErrDraft if a change would leave too little room for more urgent changes. It never refuses a
// revocation, a renewal, a change of a member's state, or a removal.
func CheckRoom(before, after federation.DirectoryData) error {
	percent, limited := limitFor(&before, &after)
	if !limited {
		return nil
	}
	size, err := Size(after)
	if err != nil || size*100 <= percent*federation.DirectoryMax {
		return err
	}
	return refuse("the directory would use %d of %d KiB, and this kind of change may use only %d%%, so that keys can "+
		"always be revoked and replaced; run prune-pairs and prune-keys, give members inboxes with set-protocol, or wait "+
		"until replaced keys have expired",
		"目录将占用 %d KiB（上限 %d KiB），为保证随时能吊销和更换密钥，此类改动最多只能用到 %d%%；"+
			"请执行 prune-pairs 和 prune-keys，用 set-protocol 让成员改用收件箱，或等待被替换的密钥过期",
		size>>10, federation.DirectoryMax>>10, percent)
}

// limitFor returns the limit of the least urgent part of a change. It returns false if the change adds nothing.
func limitFor(before, after *federation.DirectoryData) (int, bool) {
	unlimited := func(d *federation.DirectoryData) int {
		return len(slices.DeleteFunc(slices.Clone(d.Pairs), func(p federation.Pair) bool { return p.Until != "" }))
	}
	growth, rotation := unlimited(after) > unlimited(before), false
	repair := len(after.Pairs) > len(before.Pairs) || sumLengths(after.Authorities) > sumLengths(before.Authorities) ||
		sumLengths(after.RevocationLists) > sumLengths(before.RevocationLists) ||
		countAliases(after) > countAliases(before) // a restored center needs a new epoch, and a root key may be lost
	for _, m := range after.Members {
		old, err := findMember(before, m.Code)
		if err != nil || len(withoutRoots(withoutCenters(m.Aliases))) > len(withoutRoots(withoutCenters(old.Aliases))) {
			return growthPercent, true
		}
		for _, k := range m.Keys {
			if !k.Revoked && !hasKey(old.Keys, k.ID) {
				repair = true
				rotation = rotation || hasKeyAfter(old.Keys, k.Use, after.Issued.Add(urgentWithin))
			}
		}
		repair = repair || countCertificateBytes(m.Keys) > countCertificateBytes(old.Keys)
	}
	switch {
	case growth:
		return growthPercent, true
	case rotation:
		return rotationPercent, true
	}
	return repairPercent, repair
}

// RoomForRotations returns the bytes that planned key replacements may still add to a draft. It may be negative.
func RoomForRotations(d federation.DirectoryData) (int, error) {
	size, err := Size(d)
	return federation.DirectoryMax*rotationPercent/100 - size, err
}

func countAliases(d *federation.DirectoryData) int {
	sum := 0
	for _, m := range d.Members {
		sum += len(m.Aliases)
	}
	return sum
}

func sumLengths(list [][]byte) int {
	sum := 0
	for _, b := range list {
		sum += len(b)
	}
	return sum
}

func countCertificateBytes(keys []federation.Key) int {
	sum := 0
	for _, k := range keys {
		sum += len(k.Certificate)
	}
	return sum
}
