package journal

// This file has the kinds of notice that a platform receives only if it has enabled them, and writes the notices that
// tell the payer's app what happens under a grant.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func (x *Tx) wantsNotice(platform, kind string) bool {
	return !ledger.IsOptionalNotice(kind) || slices.Contains(x.subscriptionOf(platform).Kinds, kind)
}

// SetNoticeKinds does not check the kinds, because a later release may know more of them.
func (x *Tx) SetNoticeKinds(now time.Time, c *ledger.SetNoticeKinds) state.Outcome {
	if out, done := x.CheckRequest(c.Request); done {
		return out
	}
	s := x.subscriptionOf(c.Request.Platform)
	s.Kinds = c.Kinds
	x.RememberRequest(now, c.Request, ledger.RequestResultAddresses, c.Request.Platform)
	return x.changeSubscription(c.Request.Platform, s)
}

// PublishTopUp reports a new status of a top-up. The notice has the top-up's ID, status, code, request ID and amount.
func (x *Tx) PublishTopUp(g *ledger.GrantRecord, n ledger.PlatformNotice) {
	if x.ReplaysBefore(ledger.FormatWallet) {
		return
	}
	if n.Status == ledger.StatusDone {
		x.postWalletMovement(g, ledger.MovedTopUp, n.ID, n.Amount)
	}
	n.Kind, n.GrantID = ledger.NoticeTopUp, g.ID
	x.NotifyPlatform(g.Platform, n)
}

// PublishWalletReturn reports money that goes back to the account because its wallet has ended. The source is the
// grant itself, or a hold that was still open at that time. The report waits until the backing holds are released.
func (x *Tx) PublishWalletReturn(g *ledger.GrantRecord, source string, amount money.Amount) {
	amount = x.deductOverdraft(g, amount)
	if x.ReplaysBefore(ledger.FormatWallet) || amount <= 0 || g.Reserve.ReportWaits { // a waiting report will include it
		return
	}
	if c := x.Covers.Get(g.ID); !x.ReplaysBefore(ledger.FormatRoutine) && c != nil && len(c.Holds) > 0 {
		c.Returning += amount
		x.Covers.Put(g.ID, c)
		return
	}
	x.PostWalletReturn(g, source, amount)
}

// PostWalletReturn reports money that has returned from a wallet to the feed and to the grant's platform.
func (x *Tx) PostWalletReturn(g *ledger.GrantRecord, source string, amount money.Amount) {
	x.postWalletMovement(g, ledger.MovedWalletReturn, source, amount)
	x.NotifyPlatform(g.Platform, ledger.PlatformNotice{
		Kind: ledger.NoticeWalletReturn, Status: ledger.StatusDone, GrantID: g.ID, Amount: amount,
	})
}

// PublishHold reports each movement of a hold once.
func (x *Tx) PublishHold(h *ledger.HoldRecord) {
	if x.ReplaysBefore(ledger.FormatWallet) {
		return
	}
	x.notifyOfAttributedHold(h)
	for _, m := range h.Movements() {
		bit := uint64(1) << (publishedShift + m.Kind)
		if h.Posted&bit != 0 || m.At.Before(x.feedHead().Since) {
			continue
		}
		h.Posted |= bit
		x.AppendToFeed(ledger.FeedEntry{At: m.At, Kind: m.Kind.String(), ID: h.ID, Amount: m.Amount})
		if m.Kind != hold.MoveHold {
			x.publishHoldEnd(h, m)
		}
	}
}

// OmitRemainder keeps the release of a hold's remainder out of the feed, if that already has the hold without it.
func OmitRemainder(h *ledger.HoldRecord) {
	if h.Posted&(1<<(publishedShift+hold.MoveHold)) != 0 {
		h.Posted |= 1 << (publishedShift + hold.MoveRelease)
	}
}

// publishedShift is where the bits of the published movements begin in HoldRecord.Posted.
const publishedShift = 4

// NoticesOwed is set in HoldRecord.Posted while a recovered capture has no grant whose platform could be notified.
const NoticesOwed uint64 = 1 << 16

// notifyOfAttributedHold writes the notices of a recovered capture and its refunds, once its grant is known.
func (x *Tx) notifyOfAttributedHold(h *ledger.HoldRecord) {
	if h.Posted&NoticesOwed == 0 || x.Grants.Get(h.GrantID) == nil {
		return
	}
	h.Posted &^= NoticesOwed
	x.publishHoldEnd(h, hold.Movement{Kind: hold.MoveCapture, Amount: h.Captured})
	returns, err := x.View().ReturnsOf(h.ID)
	x.Fail(err)
	for _, r := range returns {
		if r.BackInHold > 0 {
			x.notifyOfReturn(h, r)
		}
	}
}

func (x *Tx) publishHoldEnd(h *ledger.HoldRecord, m hold.Movement) {
	switch g := x.Grants.Get(h.GrantID); {
	case g == nil && m.Kind == hold.MoveCapture:
		h.Posted |= NoticesOwed
	case g == nil:
	case m.Kind == hold.MoveCapture:
		x.NotifyPlatform(g.Platform, ledger.PlatformNotice{
			Kind: ledger.NoticeCapture, Status: ledger.StatusDone, PaymentID: h.PaymentID, GrantID: g.ID, Amount: m.Amount,
		})
	case g.HasReserve() && g.Status.Final():
		x.PublishWalletReturn(g, h.ID, m.Amount)
	}
}

// PublishReturn reports a refund of a hold. It is called once, when the refund is done.
func (x *Tx) PublishReturn(h *ledger.HoldRecord, r *ledger.ReturnRecord) {
	if x.ReplaysBefore(ledger.FormatWallet) {
		return
	}
	kind := ledger.MovedRefund
	if r.Progress() == ledger.StatusSuspense {
		kind = ledger.MovedSuspense
	}
	x.AppendToFeed(ledger.FeedEntry{At: r.Ended, Kind: kind, ID: h.ID, Part: r.RefundID, Amount: r.Amount})
	x.notifyOfReturn(h, r)
}

func (x *Tx) notifyOfReturn(h *ledger.HoldRecord, r *ledger.ReturnRecord) {
	if g := x.Grants.Get(h.GrantID); g != nil {
		x.NotifyPlatform(g.Platform, ledger.PlatformNotice{
			Kind: ledger.NoticeCaptureRefund, ID: r.RefundID, Status: r.Progress(), PaymentID: h.PaymentID, GrantID: g.ID,
			Amount: r.Amount,
		})
	}
}

// findTopUp returns the top-up that a request has made, or nil if the request has made something else.
func (x *Tx) findTopUp(result, id string) *ledger.TopUp {
	if result != ledger.RequestResultTopUp {
		return nil
	}
	return state.Load[ledger.TopUp](x.State, state.KeyTopUp, ledger.TopUpKey(id))
}

// deductOverdraft returns what is left of a return after the money that its ended wallet has spent too much.
func (x *Tx) deductOverdraft(g *ledger.GrantRecord, amount money.Amount) money.Amount {
	settled := min(amount, -g.Reserve.Unreported)
	if settled <= 0 || g.Reserve.ReportWaits {
		return amount
	}
	g.Reserve.Unreported += settled
	x.Grants.Put(g.ID, g)
	return amount - settled
}
