package ledger

// This file has the kinds of notice that a platform receives only if it has enabled them, and writes the notices that
// tell the payer's app what happens under a grant.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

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

func (x *tx) wantsNotice(platform, kind string) bool {
	return !IsOptionalNotice(kind) || slices.Contains(x.subscriptionOf(platform).Kinds, kind)
}

// setNoticeKinds does not check the kinds, because a later release may know more of them.
func (x *tx) setNoticeKinds(now time.Time, c *SetNoticeKinds) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	s := x.subscriptionOf(c.Request.Platform)
	s.Kinds = c.Kinds
	x.rememberRequest(now, c.Request, RequestResultAddresses, c.Request.Platform)
	return x.changeSubscription(c.Request.Platform, s)
}

// The statuses of money that has moved.
const (
	StatusDone     = "done"
	StatusSuspense = "suspense" // a refund to a closed account, which the agency pays out
)

// publishTopUp reports a new status of a top-up. The notice has the top-up's ID, status, code, request ID and amount.
func (x *tx) publishTopUp(g *GrantRecord, n PlatformNotice) {
	if x.Format < FormatWallet {
		return
	}
	if n.Status == StatusDone {
		x.postWalletMovement(g, MovedTopUp, n.ID, n.Amount)
	}
	n.Kind, n.GrantID = NoticeTopUp, g.ID
	x.notifyPlatform(g.Platform, n)
}

// publishWalletReturn reports money that goes back to the account because its wallet has ended. The source is the
// grant itself, or a hold that was still open at that time. The report waits until the backing holds are released.
func (x *tx) publishWalletReturn(g *GrantRecord, source string, amount money.Amount) {
	amount = x.deductOverdraft(g, amount)
	if x.Format < FormatWallet || amount <= 0 || g.Reserve.ReportWaits { // a waiting report will include it
		return
	}
	if c := x.covers.Get(g.ID); x.Format >= FormatRoutine && c != nil && len(c.Holds) > 0 {
		c.Returning += amount
		x.covers.Put(g.ID, c)
		return
	}
	x.postWalletReturn(g, source, amount)
}

func (x *tx) postWalletReturn(g *GrantRecord, source string, amount money.Amount) {
	x.postWalletMovement(g, MovedWalletReturn, source, amount)
	x.notifyPlatform(g.Platform, PlatformNotice{
		Kind: NoticeWalletReturn, Status: StatusDone, GrantID: g.ID, Amount: amount,
	})
}

// publishHold reports each movement of a hold once.
func (x *tx) publishHold(h *HoldRecord) {
	if x.Format < FormatWallet {
		return
	}
	x.notifyOfAttributedHold(h)
	for _, m := range h.Movements() {
		bit := uint64(1) << (publishedShift + m.Kind)
		if h.Posted&bit != 0 || m.At.Before(x.feedHead().Since) {
			continue
		}
		h.Posted |= bit
		x.appendToFeed(FeedEntry{At: m.At, Kind: m.Kind.String(), ID: h.ID, Amount: m.Amount})
		if m.Kind != hold.MoveHold {
			x.publishHoldEnd(h, m)
		}
	}
}

// publishedShift is where the bits of the published movements begin in HoldRecord.Posted.
const publishedShift = 4

// noticesOwed is set in HoldRecord.Posted while a recovered capture has no grant whose platform could be notified.
const noticesOwed uint64 = 1 << 16

// notifyOfAttributedHold writes the notices of a recovered capture and its refunds, once its grant is known.
func (x *tx) notifyOfAttributedHold(h *HoldRecord) {
	if h.Posted&noticesOwed == 0 || x.grants.Get(h.GrantID) == nil {
		return
	}
	h.Posted &^= noticesOwed
	x.publishHoldEnd(h, hold.Movement{Kind: hold.MoveCapture, Amount: h.Captured})
	returns, err := x.view().ReturnsOf(h.ID)
	x.Fail(err)
	for _, r := range returns {
		if r.BackInHold > 0 {
			x.notifyOfReturn(h, r)
		}
	}
}

func (x *tx) publishHoldEnd(h *HoldRecord, m hold.Movement) {
	switch g := x.grants.Get(h.GrantID); {
	case g == nil && m.Kind == hold.MoveCapture:
		h.Posted |= noticesOwed
	case g == nil:
	case m.Kind == hold.MoveCapture:
		x.notifyPlatform(g.Platform, PlatformNotice{
			Kind: NoticeCapture, Status: StatusDone, PaymentID: h.PaymentID, GrantID: g.ID, Amount: m.Amount,
		})
	case g.hasReserve() && g.Status.Final():
		x.publishWalletReturn(g, h.ID, m.Amount)
	}
}

// publishReturn reports a refund of a hold. It is called once, when the refund is done.
func (x *tx) publishReturn(h *HoldRecord, r *ReturnRecord) {
	if x.Format < FormatWallet {
		return
	}
	kind := MovedRefund
	if r.Progress() == StatusSuspense {
		kind = MovedSuspense
	}
	x.appendToFeed(FeedEntry{At: r.Ended, Kind: kind, ID: h.ID, Part: r.RefundID, Amount: r.Amount})
	x.notifyOfReturn(h, r)
}

func (x *tx) notifyOfReturn(h *HoldRecord, r *ReturnRecord) {
	if g := x.grants.Get(h.GrantID); g != nil {
		x.notifyPlatform(g.Platform, PlatformNotice{
			Kind: NoticeCaptureRefund, ID: r.RefundID, Status: r.Progress(), PaymentID: h.PaymentID, GrantID: g.ID,
			Amount: r.Amount,
		})
	}
}
