package ledger

// This file makes and reads the tags by which a request is recognized after a restore has lost it.
//
// The last 13 characters of a payment's id are a tag: digests of the platform, the request id and the content, keyed
// with the id of the region's history. Peers and core systems keep the id, so they keep the tag. The tags of grants and
// refunds are keyed in the same way.
//
// A bill's tag is a digest of the institution and the bill's ID, with the same key. From FormatRoutine on, its first
// letters are part of the payment's ID, between the time and the tag of the request. Every core system and every
// release of a peer therefore keeps them. For a shorter ID, only a core system's note has the tag.

import (
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// IDLetters are the 32 characters of an id, in ascending order.
const IDLetters = "0123456789abcdefghjkmnpqrstvwxyz"

// The lengths of the parts of a payment's id.
const (
	IDPrefix    = len("p-110000-")
	TimeLetters = 9 // the milliseconds since 1970, until the year 3084
	TagPlatform = 2
	tagRequest  = 9
	tagContent  = 2
	tagLetters  = TagPlatform + tagRequest + tagContent
)

// TagPart returns n letters of the digest of the parts.
func TagPart(hash federation.Hash, n int, parts ...string) string {
	sum := hash([]byte(state.JoinKey(parts...)))
	for i := range n {
		sum[i] = IDLetters[sum[i]&31]
	}
	return string(sum[:n])
}

// TagID replaces the random end of a new payment's id by the tags of its bill and its request. A history without an id
// has no tags.
func (l *Ledger) TagID(id string, r Request, institution, bill string) string {
	in, hash := l.InForce(), l.cfg.Hash
	key, head := in.History.ID, id[:len(id)-tagLetters]
	if key == "" {
		return id
	}
	if !in.ReplaysBefore(FormatRoutine) {
		head += ShortenBillTag(tagBill(hash, key, institution, bill))
	}
	return head + TagPart(hash, TagPlatform, key, r.Platform) +
		TagPart(hash, tagRequest, key, r.Platform, r.ID) +
		TagPart(hash, tagContent, key, r.Platform, r.ID, string(r.Digest[:]))
}

// TagOf returns the tag at the end of a payment's ID.
func TagOf(paymentID string) string { return paymentID[max(len(paymentID)-tagLetters, 0):] }

// requestTagOf is the part of a tag that all requests with one platform and request id share.
func requestTagOf(paymentID string) string {
	tag := TagOf(paymentID)
	return tag[:min(len(tag), tagLetters-tagContent)]
}

// TagKey is the key under which a recovered payment is found by the tag of its request.
func TagKey(paymentID string) []byte {
	return state.Key(state.KeyRecovery, PartTag+requestTagOf(paymentID))
}

// Recovered payments are listed by their visit. These two names stand for a visit that is not known. A payment with a
// tag is also listed under UnknownTagged and a grant's id, once operators have named that grant.
const (
	UnknownUntagged = ""
	UnknownTagged   = "\x00"
)

// UnknownWithAmount lists the payments of which neither the visit nor the bill is known.
func UnknownWithAmount(amount money.Amount) string { return UnknownTagged + amount.String() }

// IDTime reads when a payment was made from its id, or from that of one of its holds.
func IDTime(id string) time.Time {
	var ms int64
	for i := IDPrefix; i < min(len(id), IDPrefix+TimeLetters); i++ {
		ms = ms<<5 | int64(max(strings.IndexByte(IDLetters, id[i]), 0))
	}
	return time.UnixMilli(ms).UTC()
}

// MayBeRetry reports whether a request for a visit can have been made before the last recovery began.
func (h History) MayBeRetry(visit date.Date) bool {
	return h.InRecovery() || !h.Began.IsZero() && visit <= date.Of(h.Began)
}

// FindLostPayment returns the recovered payment whose tag has the same platform and request id as a new id, or nil.
func (v View) FindLostPayment(newID string) (*PaymentRecord, error) {
	id, _ := v.State.Get(TagKey(newID))
	p, err := v.Payment(string(id))
	if p == nil || p.Recovery == nil || !p.Recovery.Lost {
		return nil, err
	}
	return p, nil
}

// The lengths of the tags.
const (
	grantRandom   = 8 // the letters of a grant's id before its tag
	grantLetters  = 12
	refundLetters = 12 // each for the request's ID and for its content
)

// grantTagMark is the last letter before a grant's tag. It is not one of IDLetters, so no random id has it.
const grantTagMark = "u"

// HasGrantTag reports whether the request of a lost grant would create one with the same tag.
func (h History) HasGrantTag(id string) bool {
	return !h.Untagged && strings.HasPrefix(id[min(len(id), IDPrefix+grantRandom-1):], grantTagMark)
}

// TagGrantID replaces the end of a new grant's random id by the tag of its request.
func (l *Ledger) TagGrantID(id string, r Request) string {
	key := l.InForce().History.ID
	if key == "" {
		return id
	}
	return id[:IDPrefix+grantRandom-1] + grantTagMark +
		TagPart(l.cfg.Hash, grantLetters, key, r.Platform, r.ID, string(r.Digest[:]))
}

// GrantTagOf returns random letters for a grant that has no tag, which then equal those of no other grant.
func GrantTagOf(id string) string {
	const from = IDPrefix + grantRandom
	if len(id) < from+grantLetters {
		return id
	}
	return id[from : from+grantLetters]
}

// RefundTag returns the digest of a refund's request that peers and core systems store. It may be empty.
func (v View) RefundTag(h *History, r *Request) string {
	if h.ID == "" || r.ID == "" {
		return ""
	}
	return TagPart(v.hash, refundLetters, h.ID, "refund", r.Platform, r.ID) +
		TagPart(v.hash, refundLetters, h.ID, "refund", r.Platform, r.ID, string(r.Digest[:]))
}

const (
	billLetters = 26
	// billLettersInID makes a new bill match one of 10,000 lost payments with a probability of 1 in 100,000.
	billLettersInID = 6
)

func tagBill(hash federation.Hash, history, institution, bill string) string {
	if history == "" || bill == "" {
		return ""
	}
	return TagPart(hash, billLetters, history, institution, strings.TrimSpace(bill))
}

// FitsPlatform reports whether the tag of a payment can be that of a platform. One in 1,024 others fits too.
func (v View) FitsPlatform(history, paymentID, platform string) bool {
	return strings.HasPrefix(TagOf(paymentID), TagPart(v.hash, TagPlatform, history, platform))
}

// BillTag returns the digest of a bill that a core system stores with a hold. It is empty in a history without an id.
func (v View) BillTag(h *History, institution, bill string) string {
	return tagBill(v.hash, h.ID, institution, bill)
}

// ShortenBillTag returns the letters of a bill's tag that a payment's ID contains.
func ShortenBillTag(tag string) string { return tag[:min(len(tag), billLettersInID)] }

// BillTagOf returns the letters of a bill's tag in a payment's ID, or "" if it has none.
func BillTagOf(paymentID string) string {
	const from = IDPrefix + TimeLetters
	if len(paymentID) != from+billLettersInID+tagLetters {
		return ""
	}
	return paymentID[from : from+billLettersInID]
}

// MayHaveLostGrant reports whether a platform may still send the request of a lost grant with this ID again.
func (f InForce) MayHaveLostGrant(now time.Time, self federation.Region, id string) bool {
	return f.TracksDoubts() && IsIDOf("g", id, self) && f.History.HasGrantTag(id) &&
		now.Sub(f.History.Began) < RequestDays*24*time.Hour
}

// HaveSameGrantTag reports whether two IDs of one region's grants were made from the same request.
func HaveSameGrantTag(a, b string) bool {
	isTagged := func(id string) bool { return IsIDOf("g", id, RegionOfID(a)) && History{}.HasGrantTag(id) }
	return isTagged(a) && isTagged(b) && GrantTagOf(a) == GrantTagOf(b)
}

// GrantByTagKey is the key under which a grant is found by the region and the tag of an ID.
func GrantByTagKey(id string) []byte {
	return state.Key(state.KeyRecovery, partGrantByTag+string(RegionOfID(id))+GrantTagOf(id))
}

// CurrentGrantID returns the ID under which this region has created a lost grant again. It returns any other ID
// unchanged.
func (v View) CurrentGrantID(id string) (string, error) {
	again, found := v.State.Get(GrantByTagKey(id))
	if !found {
		return id, nil
	}
	if g, err := v.Grant(id); g != nil || err != nil {
		return id, err
	}
	return string(again), nil
}
