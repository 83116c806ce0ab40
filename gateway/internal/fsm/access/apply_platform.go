package access

// This file keeps the platforms' keys, and the nonces of their signed requests, so that none is accepted twice.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Bounds of platforms and nonces.
const (
	platformsMax = 4096
	keyIDMax     = 128 // bytes
	// NonceWindow is what the time of a request may be off by, in either direction.
	NonceWindow = 300 * time.Second
	// noncesPerKeyMax bounds what is remembered of one key, noncesMax of all; beyond either a request is rate_limited. A
	// nonce costs some 100 bytes of memory, and lives for as long as its time can be of use: NonceWindow, or twice that
	// if it was dated ahead.
	noncesPerKeyMax = 1 << 20
	noncesMax       = 1 << 21
	forgetNoncesMax = 512 // nonces that one command forgets
)

// SpendNonce stores the nonce of a request that causes no other command.
func (x *Office) SpendNonce(_ time.Time, c *SpendNonce) state.Outcome {
	return state.Refuse(x.AdmitRequest(&c.Auth))
}

// RegisterPlatform adds a key, or changes roles, rate, validity, binding and dialect of a known one. The owner of a key
// never changes, and a revoked key stays revoked.
func (x *Office) RegisterPlatform(now time.Time, c *RegisterPlatform) state.Outcome {
	old := x.Platforms[c.Platform.ID]
	k := c.Inherit(old)
	if k.ID == "" || len(k.ID) > keyIDMax || k.Platform == "" || len(k.Public) == 0 || k.Rate < 0 {
		return state.Refuse(code.InvalidRequest)
	}
	if c.Operator+c.Second != "" && !x.BothHaveRight(c.Operator, c.Second, operator.Secure) {
		return state.Refuse(code.Forbidden)
	}
	k.Registered, k.Revoked, k.Reason = now, time.Time{}, ""
	if rejected := k.CheckChange(old); rejected != "" {
		return state.Refuse(rejected)
	}
	if old != nil {
		k.Registered = old.Registered
		if bytes.Equal(record.Encode(old), record.Encode(&k)) {
			return state.Outcome{ID: k.ID, Replay: true}
		}
	} else if len(x.Platforms) >= platformsMax {
		return state.Refuse(code.RateLimited)
	}
	x.keepPlatform(&k)
	return state.Accept(k.ID)
}

// CheckChange returns why k cannot replace the stored key with its ID, or "". old is nil for a new key.
func (k *PlatformKey) CheckChange(old *PlatformKey) code.Code {
	switch {
	case old == nil:
	case !old.Revoked.IsZero():
		return code.WrongState
	case old.Platform != k.Platform || old.Region != k.Region || !bytes.Equal(old.Public, k.Public):
		return code.Conflict
	}
	return ""
}

// RevokePlatform revokes a key. Requests signed with it whose commands are not applied yet are refused then.
func (x *Office) RevokePlatform(now time.Time, c *RevokePlatform) state.Outcome {
	old := x.Platforms[c.KeyID]
	switch {
	case old == nil:
		return state.Refuse(code.NotFound)
	case !old.Revoked.IsZero():
		return state.Outcome{ID: old.ID, Replay: true}
	}
	k := *old
	k.Revoked, k.Reason = now, c.Reason
	x.keepPlatform(&k)
	return state.Accept(k.ID)
}

func (x *Office) keepPlatform(k *PlatformKey) {
	x.Store(state.KeyPlatform, k.ID, k)
	keys := make(map[string]*PlatformKey, len(x.Platforms)+1)
	maps.Copy(keys, x.Platforms)
	keys[k.ID] = k
	x.Platforms, x.PlatformsChanged = keys, true
}

// nonceIndex finds the stored nonces (state.KeyNonce) in memory.
type nonceIndex struct {
	attempts map[[NonceSize]byte]uint64 // by nonce
	perKey   map[string]int
	first    int64 // microseconds: when the first one is deleted; 0 if there is none
}

func newNonceIndex() nonceIndex {
	return nonceIndex{attempts: map[[NonceSize]byte]uint64{}, perKey: map[string]int{}}
}

func nonceKey(until int64, nonce []byte) []byte {
	b := append(make([]byte, 0, 9+NonceSize), state.KeyNonce)
	b = binary.BigEndian.AppendUint64(b, uint64(until)) //nolint:gosec // stamps are after 1970
	return append(b, nonce...)
}

// readNonce reads a nonce of the state, and until when it is stored.
func readNonce(key, value []byte) (int64, [NonceSize]byte, *NonceRecord) {
	rec := new(NonceRecord)
	if len(key) != 9+NonceSize || record.Decode(value, rec) != nil {
		return 0, [NonceSize]byte{}, nil
	}
	return int64(binary.BigEndian.Uint64(key[1:])), [NonceSize]byte(key[9:]), rec //nolint:gosec // written by nonceKey
}

func readNonces(r consensus.Reader) (nonceIndex, error) {
	n := newNonceIndex()
	var failed error
	lo := []byte{state.KeyNonce}
	r.Scan(lo, state.PrefixEnd(lo), func(key, value []byte) bool {
		until, nonce, rec := readNonce(key, value)
		if rec == nil {
			failed = record.ErrDamaged
			return false
		}
		n.first = cmp.Or(n.first, until)
		n.attempts[nonce] = rec.Attempt
		n.perKey[rec.Key]++
		return true
	})
	return n, failed
}

// nonceLimit is how many nonces of one key may be stored. A key that keeps to its rate never reaches it.
func nonceLimit(rate int) int {
	if rate <= 0 {
		return noncesPerKeyMax
	}
	return min((rate+1)*int(2*NonceWindow/time.Second), noncesPerKeyMax)
}

// AdmitRequest checks a request's key, time and nonce, and stores the nonce. It returns the code of the refusal, if
// any. The clock is the entry's time stamp. A nonce is stored until its request is refused as too old, so that no
// request is accepted twice.
func (x *Office) AdmitRequest(s *RequestAuth) code.Code {
	if s == nil {
		return ""
	}
	k := x.Platforms[s.Key]
	if k == nil || !k.IsUsable(x.Now) {
		return code.Unauthenticated
	}
	until := s.At.Add(NonceWindow)
	if x.Now.After(until) || s.At.After(x.Now.Add(NonceWindow)) {
		return code.StaleRequest
	}
	n := &x.nonces
	if attempt, known := n.attempts[s.Nonce]; known {
		if attempt != s.Attempt {
			return code.StaleRequest
		}
		return ""
	}
	if len(n.attempts) >= noncesMax || n.perKey[s.Key] >= nonceLimit(k.Rate) {
		return code.RateLimited
	}
	at := until.UnixMicro()
	x.Set(nonceKey(at, s.Nonce[:]), record.Encode(&NonceRecord{s.Key, s.Attempt}))
	n.attempts[s.Nonce] = s.Attempt
	n.perKey[s.Key]++
	if n.first == 0 || at < n.first {
		n.first = at
	}
	return ""
}

// ForgetNonces deletes some of the nonces whose requests are too old by now.
func (x *Office) ForgetNonces(now time.Time) {
	n := &x.nonces
	if n.first == 0 || n.first >= now.UnixMicro() {
		return
	}
	var gone [][]byte
	lo := nonceKey(n.first, nil) // not earlier: deleted keys leave tombstones, which slow the scan
	n.first = 0
	x.Scan(lo, state.PrefixEnd([]byte{state.KeyNonce}), func(key, value []byte) bool {
		until, nonce, rec := readNonce(key, value)
		if rec == nil {
			x.Fail(record.ErrDamaged)
			return false
		}
		if until >= now.UnixMicro() || len(gone) == forgetNoncesMax {
			n.first = until
			return false
		}
		gone = append(gone, slices.Clone(key))
		delete(n.attempts, nonce)
		if n.perKey[rec.Key]--; n.perKey[rec.Key] == 0 {
			delete(n.perKey, rec.Key)
		}
		return true
	})
	for _, key := range gone {
		x.Delete(key)
	}
}
