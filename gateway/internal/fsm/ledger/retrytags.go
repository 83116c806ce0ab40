package ledger

// This file has the tags by which grants and refunds are recognized after a restore. They are keyed like the
// tags of payments in retry.go.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

// The lengths of the tags.
const (
	grantRandom   = 8 // the letters of a grant's id before its tag
	grantLetters  = 12
	refundLetters = 12 // each for the request's ID and for its content
)

// grantTagMark is the last letter before a grant's tag. It is not one of IDLetters, so no random id has it.
const grantTagMark = "u"

// hasGrantTag reports whether the request of a lost grant would create one with the same tag.
func (h History) hasGrantTag(id string) bool {
	return !h.Untagged && strings.HasPrefix(id[min(len(id), idPrefix+grantRandom-1):], grantTagMark)
}

// TagGrantID replaces the end of a new grant's random id by the tag of its request.
func (l *Ledger) TagGrantID(id string, r Request) string {
	key := l.InForce().History.ID
	if key == "" {
		return id
	}
	return id[:idPrefix+grantRandom-1] + grantTagMark +
		tagPart(l.x.cfg.Hash, grantLetters, key, r.Platform, r.ID, string(r.Digest[:]))
}

// grantTagOf returns random letters for a grant that has no tag, which then equal those of no other grant.
func grantTagOf(id string) string {
	const from = idPrefix + grantRandom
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
	return tagPart(v.hash, refundLetters, h.ID, "refund", r.Platform, r.ID) +
		tagPart(v.hash, refundLetters, h.ID, "refund", r.Platform, r.ID, string(r.Digest[:]))
}

func (x *tx) tagRefund(r *Request) string {
	if x.Format < FormatRoutine {
		return ""
	}
	return x.view().RefundTag(&x.History, r)
}

func refundTagKey(refundID string) []byte {
	return state.Key(state.KeyRecovery, partRefundTag+refundID)
}

// checkRefundRetry handles a refund request that may repeat a lost one. true means that the Outcome is its response.
func (x *tx) checkRefundRetry(c *CreateRefund, p *PaymentRecord) (state.Outcome, bool) {
	if x.hasUnsettledLeg(p) && p.Created.Before(x.History.Began) {
		return state.Refuse(code.RegionRecovering), true
	}
	if p.Recovery == nil {
		return state.Outcome{}, false
	}
	if out, done := x.compareRecoveredRefunds(c, p); done {
		return out, true
	}
	return x.checkRefundOfLostLeg(c, p)
}

// listRecoveredRefunds lists the refunds of a payment whose requests are not known.
func (x *tx) listRecoveredRefunds(p *PaymentRecord) []*RefundRecord {
	var list []*RefundRecord
	for n := 1; n <= p.Refunds; n++ {
		if r := x.refunds.Get(refund.ID(p.ID, n)); r != nil && r.Request.ID == "" {
			list = append(list, r)
		}
	}
	return list
}

// compareRecoveredRefunds is checkRefundRetry for a payment that a recovery has changed.
func (x *tx) compareRecoveredRefunds(c *CreateRefund, p *PaymentRecord) (state.Outcome, bool) {
	own := x.tagRefund(&c.Request)
	var similar, equal []*RefundRecord
	for _, r := range x.listRecoveredRefunds(p) {
		switch tag, tagged := x.Get(refundTagKey(r.ID)); {
		case tagged && !strings.HasPrefix(own, string(tag[:len(tag)/2])): // another request made it
			if r.Amount == c.Amount && r.failedSum() < r.Amount && c.Amount <= p.CapturedSum()-p.RefundedSum() {
				equal = append(equal, r)
			}
		case tagged && own != string(tag):
			return state.Refuse(code.Conflict), true
		case tagged && r.Amount == c.Amount:
			return x.adoptRefund(c, r), true
		case r.failedSum() < r.Amount && (r.Amount == c.Amount || r.Amount < c.Amount && (tagged || x.mayLackLeg(p, r))):
			if tagged && c.Amount <= p.CapturedSum()-p.RefundedSum() { // It is the original, even if the alarm is resolved.
				x.Set(refusedKey(&c.Request), nil)
			}
			similar = append(similar, r)
		}
	}
	if out, done := x.checkSimilarRefunds(c, p, similar); done {
		return out, true
	}
	// The original request may still come, so no other one may take over its refund.
	return state.Refuse(code.PossibleDuplicate), slices.ContainsFunc(equal, func(r *RefundRecord) bool {
		return x.blockDuplicate(c.Request, r.ID, r.Amount)
	})
}

// mayLackLeg reports whether a recovered refund may have had a further leg.
func (x *tx) mayLackLeg(p *PaymentRecord, r *RefundRecord) bool {
	return len(r.Legs) < len(p.Legs) || x.mayHaveLostLeg(p)
}

// checkSimilarRefunds handles recovered refunds that no tag links to a request. The request gets one of them if it
// cannot be a further refund, or if it was rejected and operators have confirmed that it is the same.
func (x *tx) checkSimilarRefunds(c *CreateRefund, p *PaymentRecord, similar []*RefundRecord) (state.Outcome, bool) {
	_, rejected := x.Get(refusedKey(&c.Request))
	exceeds, adopts := c.Amount > p.CapturedSum()-p.RefundedSum(), x.Format >= FormatRoutine
	for _, r := range similar {
		a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmPossibleDuplicate, r.ID))
		same := exceeds
		if rejected && a != nil && !a.IsOpen() {
			same = saysSame(a.Reason)
		}
		if adopts && r.Amount == c.Amount && same {
			return x.adoptRefund(c, r), true
		}
		if !exceeds && x.blockDuplicate(c.Request, r.ID, r.Amount) {
			return state.Refuse(code.PossibleDuplicate), true
		}
	}
	return state.Refuse(code.PossibleDuplicate), adopts && rejected // another request has got the recovered refund
}

// saysSame reports whether the reason of a resolution is the word "same", which a colon and a comment may follow.
func saysSame(reason string) bool {
	word, _, _ := strings.Cut(strings.ReplaceAll(reason, "：", ":"), ":")
	return strings.EqualFold(strings.TrimSpace(word), "same")
}

// adoptRefund gives a recovered refund the request that has been retried.
func (x *tx) adoptRefund(c *CreateRefund, r *RefundRecord) state.Outcome {
	r.Request, r.Reason = c.Request.withoutAuth(), c.Reason
	x.Delete(refundTagKey(r.ID))
	x.rememberRequest(x.Now, c.Request, RequestResultRefund, r.ID)
	x.refunds.Put(r.ID, r)
	x.resolveDuplicate(r.ID)
	return state.Outcome{ID: r.ID, Replay: true}
}

// resolveDuplicate ends the alarm of a recovered payment or refund whose request has become known.
func (x *tx) resolveDuplicate(id string) {
	if x.Format >= FormatRoutine {
		x.resolveAlarm(x.Now, &ResolveAlarm{What: AlarmPossibleDuplicate, ID: id, Reason: "retried", By: byGateway})
	}
}
