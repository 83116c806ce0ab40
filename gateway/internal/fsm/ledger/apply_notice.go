package ledger

// This file writes the notices of platforms, in the same entry as the change that they tell of, and deletes old ones.

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

// forgetNoticesLate is how long the deletion of a notice may wait, so that one deadline deletes many.
const forgetNoticesLate = time.Minute

func feedKey(platform string) string { return "f" + platform }

func noticeKey(platform string, number uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte("n"+state.JoinKey(platform)), number))
}

func (x *tx) feedOf(platform string) *NoticeFeed {
	if f := x.feeds.Get(feedKey(platform)); f != nil {
		return f
	}
	return new(NoticeFeed)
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

func (x *tx) notifyPlatform(platform string, n PlatformNotice) {
	if platform == "" || platform == PremiumPlatform || !x.wantsNotice(platform, n.Kind) {
		return
	}
	f := x.feedOf(platform)
	f.skipLost(x.History.Began)
	f.Last++
	n.Number, n.At = f.Last, x.Now
	x.Store(state.KeyNotice, noticeKey(platform, n.Number), &n)
	if f.Due.IsZero() {
		x.SetDeadline(state.DueNotices, platform, &f.Due, x.Now.Add(NoticeLife+forgetNoticesLate))
	}
	x.feeds.Put(feedKey(platform), f)
	x.effects.Notified = appendOnce(x.effects.Notified, platform)
}

func lastState(changes []StateChange) uint8 {
	if len(changes) == 0 {
		return 0
	}
	return changes[len(changes)-1].State
}

// publishPayment lists a payment after a step, and tells its platform if status or captured amount have changed.
func (x *tx) publishPayment(p *PaymentRecord, before payment.State) {
	if x.Format < FormatNotices {
		return
	}
	toldBefore := p.State == before || before == payment.Releasing && p.State == payment.Declined
	if billed := x.listPayment(p); toldBefore && !billed {
		return
	}
	n := PlatformNotice{
		Kind: NoticePayment, ID: p.ID, Status: p.Status().String(), RequestID: p.Request.ID, BillID: p.Bill.ID,
		Amount: p.CapturedSum(),
	}
	if p.State == payment.Held {
		n.Amount = p.Held
	}
	x.notifyPlatform(p.Request.Platform, n)
}

// publishRefund lists a refund after a step. Of a new status it tells the payment's platform, and the one that asked.
func (x *tx) publishRefund(r *RefundRecord, before refund.State) {
	p := x.payments.Get(r.PaymentID)
	if x.Format < FormatNotices || p == nil {
		return
	}
	if x.listRefund(p, r); r.State() == before {
		return
	}
	for _, platform := range slices.Compact([]string{p.Request.Platform, r.Request.Platform}) {
		x.notifyPlatform(platform, PlatformNotice{
			Kind: NoticeRefund, ID: r.ID, Status: r.State().String(), Code: string(r.Code()), PaymentID: p.ID,
			RequestID: r.Request.ID, BillID: p.Bill.ID, Amount: r.ReturnedAmount(),
		})
	}
}

func (x *tx) publishGrant(g *GrantRecord) {
	x.notifyPlatform(g.Platform, PlatformNotice{
		Kind: NoticeGrant, ID: g.ID, Status: string(g.Status), Code: string(g.Cause.General()), RequestID: g.Request,
	})
}

func (x *tx) publishMandate(g *GrantRecord, m *Mandate) {
	x.notifyPlatform(g.Platform, PlatformNotice{Kind: NoticeMandate, ID: m.ID, Status: m.Status, GrantID: g.ID})
}

func (x *tx) publishPremium(g *GrantRecord, mandateID string, r PremiumResult) {
	n := PlatformNotice{
		Kind: NoticePremium, ID: mandateID, Status: r.Status, Code: string(r.Code), PaymentID: r.PaymentID, GrantID: g.ID,
		Year: r.Year,
	}
	if r.Status == PremiumPaid {
		n.Amount = r.Amount
	}
	x.notifyPlatform(g.Platform, n)
}

// forgetNotices deletes a page of a platform's old notices, and reports whether the deadline was still its own.
func (x *tx) forgetNotices(now time.Time, item state.Deadline) bool {
	platform, f := item.ID, x.feedOf(item.ID)
	if !f.Due.Equal(item.At) {
		return false
	}
	page, err := readNotices(x.Txn, platform, f.Forgotten, PageMax)
	x.Fail(err)
	var due time.Time
	if len(page) == PageMax {
		due = now.Add(time.Microsecond) // the next command goes on
	}
	for _, n := range page {
		if end := n.At.Add(NoticeLife); end.After(now) {
			due = end.Add(forgetNoticesLate)
			break
		}
		x.Delete(state.Key(state.KeyNotice, noticeKey(platform, n.Number)))
		f.Forgotten = n.Number
	}
	x.SetDeadline(state.DueNotices, platform, &f.Due, due)
	x.feeds.Put(feedKey(platform), f)
	return true
}

func readNotices(r consensus.Reader, platform string, after uint64, limit int) ([]*PlatformNotice, error) {
	var page []*PlatformNotice
	lo, hi := noticeKey(platform, after+1), noticeKey(platform, math.MaxUint64)
	err := state.EachBetween(r, state.Key(state.KeyNotice, lo), state.Key(state.KeyNotice, hi),
		func(n *PlatformNotice) bool {
			page = append(page, n)
			return len(page) < limit
		})
	return page, err
}

// NoticeFeed says which notices of a platform there are.
func (v View) NoticeFeed(platform string) (NoticeFeed, error) {
	return state.Value[NoticeFeed](v.State, state.KeyNotice, feedKey(platform))
}

// Notices reads the first notices of a platform behind a number.
func (v View) Notices(platform string, after uint64, limit int) ([]*PlatformNotice, error) {
	return readNotices(v.State, platform, after, limit)
}
