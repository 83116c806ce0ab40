package journal

// This file writes the notices of platforms, in the same entry as the change that they tell of, and deletes old ones.

import (
	"math"
	"slices"
	"time"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// forgetNoticesLate is how long the deletion of a notice may wait, so that one deadline deletes many.
const forgetNoticesLate = time.Minute

func (x *Tx) feedOf(platform string) *ledger.NoticeFeed {
	if f := x.Feeds.Get(ledger.FeedKey(platform)); f != nil {
		return f
	}
	return new(ledger.NoticeFeed)
}

// NotifyPlatform writes the next notice of a platform, if the platform wants that kind.
func (x *Tx) NotifyPlatform(platform string, n ledger.PlatformNotice) {
	if platform == "" || platform == ledger.PremiumPlatform || !x.wantsNotice(platform, n.Kind) {
		return
	}
	f := x.feedOf(platform)
	f.SkipLost(x.History.Began)
	f.Last++
	n.Number, n.At = f.Last, x.Now
	x.Store(state.KeyNotice, ledger.NoticeKey(platform, n.Number), &n)
	if f.Due.IsZero() {
		x.SetDeadline(state.DueNotices, platform, &f.Due, x.Now.Add(ledger.NoticeLife+forgetNoticesLate))
	}
	x.Feeds.Put(ledger.FeedKey(platform), f)
	x.Effects.Notified = ledger.AppendOnce(x.Effects.Notified, platform)
}

// LastState returns the state after the last change, or 0 if there is none.
func LastState(changes []ledger.StateChange) uint8 {
	if len(changes) == 0 {
		return 0
	}
	return changes[len(changes)-1].State
}

// PublishPayment lists a payment after a step, and tells its platform if status or captured amount have changed.
func (x *Tx) PublishPayment(p *ledger.PaymentRecord, before payment.State) {
	if x.ReplaysBefore(ledger.FormatNotices) {
		return
	}
	toldBefore := p.State == before || before == payment.Releasing && p.State == payment.Declined
	if billed := x.ListPayment(p); toldBefore && !billed {
		return
	}
	n := ledger.PlatformNotice{
		Kind: ledger.NoticePayment, ID: p.ID, Status: p.Status().String(), RequestID: p.Request.ID, BillID: p.Bill.ID,
		Amount: p.CapturedSum(),
	}
	if p.State == payment.Held {
		n.Amount = p.Held
	}
	x.NotifyPlatform(p.Request.Platform, n)
}

// PublishRefund lists a refund after a step. Of a new status it tells the payment's platform, and the one that asked.
func (x *Tx) PublishRefund(r *ledger.RefundRecord, before refund.State) {
	p := x.Payments.Get(r.PaymentID)
	if x.ReplaysBefore(ledger.FormatNotices) || p == nil {
		return
	}
	x.ListRefund(p, r)
	if r.State() == before {
		return
	}
	for _, platform := range slices.Compact([]string{p.Request.Platform, r.Request.Platform}) {
		x.NotifyPlatform(platform, ledger.PlatformNotice{
			Kind: ledger.NoticeRefund, ID: r.ID, Status: r.State().String(), Code: string(r.Code()), PaymentID: p.ID,
			RequestID: r.Request.ID, BillID: p.Bill.ID, Amount: r.ReturnedAmount(),
		})
	}
}

// PublishGrant notifies a grant's platform of its status.
func (x *Tx) PublishGrant(g *ledger.GrantRecord) {
	x.NotifyPlatform(g.Platform, ledger.PlatformNotice{
		Kind: ledger.NoticeGrant, ID: g.ID, Status: string(g.Status), Code: string(g.Cause.General()), RequestID: g.Request,
	})
}

// PublishMandate notifies a grant's platform of the status of a mandate.
func (x *Tx) PublishMandate(g *ledger.GrantRecord, m *ledger.Mandate) {
	x.NotifyPlatform(g.Platform, ledger.PlatformNotice{
		Kind: ledger.NoticeMandate, ID: m.ID, Status: m.Status, GrantID: g.ID,
	})
}

// PublishPremium notifies a grant's platform of the result of a premium.
func (x *Tx) PublishPremium(g *ledger.GrantRecord, mandateID string, r ledger.PremiumResult) {
	n := ledger.PlatformNotice{
		Kind: ledger.NoticePremium, ID: mandateID, Status: r.Status, Code: string(r.Code), PaymentID: r.PaymentID,
		GrantID: g.ID,
		Year:    r.Year,
	}
	if r.Status == ledger.PremiumPaid {
		n.Amount = r.Amount
	}
	x.NotifyPlatform(g.Platform, n)
}

// ForgetNotices deletes a page of a platform's old notices, and reports whether the deadline was still its own.
func (x *Tx) ForgetNotices(now time.Time, item state.Deadline) bool {
	platform, f := item.ID, x.feedOf(item.ID)
	if !f.Due.Equal(item.At) {
		return false
	}
	page, err := ledger.ReadNotices(x.Txn, platform, f.Forgotten, ledger.PageMax)
	x.Fail(err)
	var due time.Time
	if len(page) == ledger.PageMax {
		due = now.Add(time.Microsecond) // the next command continues
	}
	for _, n := range page {
		if end := n.At.Add(ledger.NoticeLife); end.After(now) {
			due = end.Add(forgetNoticesLate)
			break
		}
		x.Remove(state.KeyNotice, ledger.NoticeKey(platform, n.Number))
		f.Forgotten = n.Number
	}
	x.SetDeadline(state.DueNotices, platform, &f.Due, due)
	x.Feeds.Put(ledger.FeedKey(platform), f)
	return true
}

// ListPlatforms lists the platforms that have a key or have had a notice.
func (x *Tx) ListPlatforms() []string {
	names := map[string]bool{}
	for _, key := range x.Office.Platforms {
		names[key.Platform] = true
	}
	for _, key := range x.ListKeys(state.Key(state.KeyNotice, ledger.FeedKey("")), math.MaxInt) {
		names[key[len(ledger.FeedKey("")):]] = true
	}
	return lists.Keys(names)
}
