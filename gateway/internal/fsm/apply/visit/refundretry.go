package visit

// This file recognizes the retry of a refund that a restore has lost.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func tagRefund(x *journal.Tx, r *ledger.Request) string {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return ""
	}
	return x.View().RefundTag(&x.History, r)
}

// RefundTagKey is the key of the tag of a recovered refund.
func RefundTagKey(refundID string) []byte {
	return state.Key(state.KeyRecovery, ledger.PartRefundTag+refundID)
}

// checkRefundRetry handles a refund request that may repeat a lost one. true means that the Outcome is its response.
func checkRefundRetry(x *journal.Tx, c *ledger.CreateRefund, p *ledger.PaymentRecord) (state.Outcome, bool) {
	if mayLackRefunds(x, p) {
		return state.Refuse(code.RegionRecovering), true
	}
	if p.Recovery == nil {
		return state.Outcome{}, false
	}
	if out, done := compareRecoveredRefunds(x, c, p); done {
		return out, true
	}
	return checkRefundOfLostLeg(x, c, p)
}

// mayLackRefunds reports whether the recovery may still find a refund of the payment.
func mayLackRefunds(x *journal.Tx, p *ledger.PaymentRecord) bool {
	return hasUnsettledLeg(x, p) && p.Created.Before(x.History.Began)
}

// listRecoveredRefunds lists the refunds of a payment whose requests are not known.
func listRecoveredRefunds(x *journal.Tx, p *ledger.PaymentRecord) []*ledger.RefundRecord {
	var list []*ledger.RefundRecord
	for n := 1; n <= p.Refunds; n++ {
		if r := x.Refunds.Get(refund.ID(p.ID, n)); r != nil && r.Request.ID == "" {
			list = append(list, r)
		}
	}
	return list
}

// compareRecoveredRefunds is checkRefundRetry for a payment that a recovery has changed.
func compareRecoveredRefunds(x *journal.Tx, c *ledger.CreateRefund, p *ledger.PaymentRecord) (state.Outcome, bool) {
	own := tagRefund(x, &c.Request)
	var similar, equal []*ledger.RefundRecord
	for _, r := range listRecoveredRefunds(x, p) {
		switch tag, tagged := x.Get(RefundTagKey(r.ID)); {
		case tagged && !strings.HasPrefix(own, string(tag[:len(tag)/2])): // another request made it
			if r.Amount == c.Amount && r.FailedSum() < r.Amount && c.Amount <= p.CapturedSum()-p.RefundedSum() {
				equal = append(equal, r)
			}
		case tagged && own != string(tag):
			return state.Refuse(code.Conflict), true
		case tagged && r.Amount == c.Amount:
			return adoptRefund(x, c, r), true
		case r.FailedSum() < r.Amount && (r.Amount == c.Amount || r.Amount < c.Amount && (tagged || mayLackLeg(x, p, r))):
			if tagged && c.Amount <= p.CapturedSum()-p.RefundedSum() { // It is the original, even if the alarm is resolved.
				x.Set(refusedKey(&c.Request), nil)
			}
			similar = append(similar, r)
		}
	}
	if out, done := checkSimilarRefunds(x, c, p, similar); done {
		return out, true
	}
	// The original request may still come, so no other one may take over its refund.
	return state.Refuse(code.PossibleDuplicate), slices.ContainsFunc(equal, func(r *ledger.RefundRecord) bool {
		return blockDuplicate(x, c.Request, r.ID, r.Amount)
	})
}

// mayLackLeg reports whether a recovered refund may have had a further leg.
func mayLackLeg(x *journal.Tx, p *ledger.PaymentRecord, r *ledger.RefundRecord) bool {
	return len(r.Legs) < len(p.Legs) || mayHaveLostLeg(x, p)
}

// checkSimilarRefunds handles recovered refunds that no tag links to a request. The request gets one of them if it
// cannot be a further refund, or if it was rejected and operators have confirmed that it is the same.
func checkSimilarRefunds(
	x *journal.Tx, c *ledger.CreateRefund, p *ledger.PaymentRecord, similar []*ledger.RefundRecord,
) (state.Outcome, bool) {
	_, rejected := x.Get(refusedKey(&c.Request))
	exceeds, adopts := c.Amount > p.CapturedSum()-p.RefundedSum(), !x.ReplaysBefore(ledger.FormatRoutine)
	for _, r := range similar {
		a := x.FindAlarm(ledger.AlarmPossibleDuplicate, r.ID)
		same := exceeds
		if rejected && a != nil && !a.IsOpen() {
			same = saysSame(a.Reason)
		}
		if adopts && r.Amount == c.Amount && same {
			return adoptRefund(x, c, r), true
		}
		if !exceeds && blockDuplicate(x, c.Request, r.ID, r.Amount) {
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
func adoptRefund(x *journal.Tx, c *ledger.CreateRefund, r *ledger.RefundRecord) state.Outcome {
	r.Request, r.Reason = c.Request.WithoutAuth(), c.Reason
	x.Delete(RefundTagKey(r.ID))
	x.RememberRequest(x.Now, c.Request, ledger.RequestResultRefund, r.ID)
	x.Refunds.Put(r.ID, r)
	resolveDuplicate(x, r.ID)
	return state.Outcome{ID: r.ID, Replay: true}
}

// resolveDuplicate ends the alarm of a recovered payment or refund whose request has become known.
func resolveDuplicate(x *journal.Tx, id string) {
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		payer.ResolveAlarm(x, x.Now, &ledger.ResolveAlarm{
			What: ledger.AlarmPossibleDuplicate, ID: id, Reason: "retried", By: ledger.ByGateway,
		})
	}
}
