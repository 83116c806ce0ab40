package ledger

// This file reads the notices of platforms, and the subscriptions by which they are delivered.

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/state"
)

// FeedKey is the key of a platform's NoticeFeed under state.KeyNotice.
func FeedKey(platform string) string { return "f" + platform }

// NoticeKey is the key of a PlatformNotice under state.KeyNotice.
func NoticeKey(platform string, number uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte("n"+state.JoinKey(platform)), number))
}

// SkipTo makes the next notice's number higher than last.
func (f *NoticeFeed) SkipTo(last uint64) {
	if last > f.Last {
		f.Skipped, f.Last = append(slices.Clip(f.Skipped), SkippedNumbers{f.Last, last}), last
	}
}

// Count returns how many notices there have been with a number above after, up to last.
func (f *NoticeFeed) Count(after, last uint64) uint64 {
	n := max(after, last) - after
	for _, s := range f.Skipped {
		if lo, hi := max(after, s.After), min(last, s.Last); lo < hi {
			n -= hi - lo
		}
	}
	return n
}

// ReadNotices returns at most limit notices of a platform that follow a number.
func ReadNotices(r consensus.Reader, platform string, after uint64, limit int) ([]*PlatformNotice, error) {
	lo, hi := NoticeKey(platform, after+1), NoticeKey(platform, math.MaxUint64)
	return state.Page[PlatformNotice](r, state.Key(state.KeyNotice, lo), state.Key(state.KeyNotice, hi), limit)
}

// NoticeFeed says which notices of a platform there are.
func (v View) NoticeFeed(platform string) (NoticeFeed, error) {
	return state.Value[NoticeFeed](v.State, state.KeyNotice, FeedKey(platform))
}

// Notices reads the first notices of a platform behind a number.
func (v View) Notices(platform string, after uint64, limit int) ([]*PlatformNotice, error) {
	return ReadNotices(v.State, platform, after, limit)
}

// The optional kinds that report a payer's money to the platform that made the grant. They name no purpose, visit or
// institution.
const (
	NoticeTopUp         = "top_up"
	NoticeCapture       = "capture"
	NoticeCaptureRefund = "capture_refund"
	NoticeWalletReturn  = "wallet_return"
)

// OptionalNotices lists the kinds that are written only for platforms that have enabled them. The numbers and counts
// of other platforms' notices therefore do not depend on these kinds.
func OptionalNotices() []string {
	return []string{NoticeTopUp, NoticeCapture, NoticeCaptureRefund, NoticeWalletReturn}
}

// IsOptionalNotice reports whether a kind is one of OptionalNotices.
func IsOptionalNotice(kind string) bool { return slices.Contains(OptionalNotices(), kind) }

// The statuses of money that has moved.
const (
	StatusDone     = "done"
	StatusSuspense = "suspense" // a refund to a closed account, which the agency pays out
)

// Subscriptions reads those of all platforms, by platform.
func (v View) Subscriptions() (map[string]*Subscription, error) {
	return state.ReadAll[Subscription](v.State, state.KeySubscription)
}

// Subscription reads that of one platform; it is empty where the officers have allowed nothing.
func (v View) Subscription(platform string) (Subscription, error) {
	return state.Value[Subscription](v.State, state.KeySubscription, platform)
}

// Allows compares whole segments: https://a.example does not allow https://a.example.org.
func (s *Subscription) Allows(url string) bool {
	return slices.ContainsFunc(s.Allowed, func(a string) bool {
		return strings.HasPrefix(url+"/", strings.TrimSuffix(a, "/")+"/")
	})
}

// FindReceiver returns the receiver with an address, or nil.
func (s *Subscription) FindReceiver(url string) *Receiver {
	if i := slices.IndexFunc(s.Receivers, func(r Receiver) bool { return r.URL == url }); i >= 0 {
		return &s.Receivers[i]
	}
	return nil
}
