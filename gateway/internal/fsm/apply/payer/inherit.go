package payer

// This file takes the refunds to the payers of a region that has left, as its successor.
//
// The successor has neither the hold nor the payer's account, so it cannot check the refund. That is safe because the
// sender owes the money: the refund counts in their day, and stays in suspense until operators have paid it out.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// inheritedMax is how many irregular items of one visit region may be open before its refunds have to wait.
const inheritedMax = 1000

func readRefundHome(x *journal.Tx, m *wirepb.Refund) (string, bool) {
	if home, inDoubt := wire.ReadRefundHome(m); home != "" && !x.ReplaysBefore(ledger.FormatCenter) {
		return home, inDoubt
	}
	return "", false
}

// isInheritable reports whether a refund is well formed, and belongs to a payment of its sender.
func isInheritable(r *ledger.ReturnRecord) bool {
	origin, paymentID := federation.Region(r.Origin), ledger.PaymentOfRefund(r.RefundID)
	return federation.Region(r.Home).Valid() && ledger.IsIDOf("r", r.RefundID, origin) &&
		ledger.IsIDOf("h", r.HoldID, origin) && paymentID != "" && paymentID == ledger.PaymentOfHold(r.HoldID) &&
		(&ledger.PairMovement{ID: r.Ref()}).HoldID() == r.HoldID && r.Amount > 0 && r.Amount <= money.Max
}

// inheritRefund takes a new refund, or responds that it waits. The sender's directory may be newer than this region's.
func inheritRefund(x *journal.Tx, now time.Time, r *ledger.ReturnRecord) {
	home := federation.Region(r.Home)
	open := x.ListKeys(state.Key(state.KeyClearing, ledger.PartUnsettled+"h-"+r.Origin+"-"), inheritedMax)
	if x.HasLeft(home) && x.Successor(home) == x.Self && len(open) < inheritedMax {
		keepInherited(x, now, r)
	}
	SendRefundAnswer(x, &r.Return)
}

// keepInherited puts a refund into suspense, and counts it in the day with its visit region.
func keepInherited(x *journal.Tx, at time.Time, r *ledger.ReturnRecord) {
	r.Asked = at
	r.RecoverEnd(at, refund.Failed, code.AccountClosed)
	r.Suspend()
	r.StateChanges = ledger.AddStateChange(nil, at, uint8(r.State))
	x.Returns.Put(r.Key(), r)
	x.OpenIrregular(r.Ref(), ledger.IrregularSuspense, r.Origin, r.Amount)
	x.CountReturn(&ledger.HoldRecord{Hold: hold.Hold{Origin: r.Origin}}, r)
	x.AppendToFeed(ledger.FeedEntry{At: at, Kind: ledger.MovedSuspense, ID: r.HoldID, Part: r.RefundID, Amount: r.Amount})
	if r.InDoubt {
		x.RaiseMoneyAlarm(ledger.AlarmRefundInDoubt, r.Ref(), federation.Region(r.Origin), r.Amount)
	}
}

// rebuildInherited restores a refund that this region has taken in the lost interval, and reports whether it has.
func rebuildInherited(x *journal.Tx, origin federation.Region, f *ledger.RefundFacts) bool {
	r := &ledger.ReturnRecord{
		Return: refund.Return{RefundID: f.RefundID, HoldID: f.HoldID, Origin: string(origin), Amount: f.Amount},
		Home:   f.Home, InDoubt: f.InDoubt,
	}
	if f.State != refund.Done.String() || code.Code(f.Code) != code.AccountClosed || !isInheritable(r) {
		return false
	}
	keepInherited(x, LostTime(x, f.At), r)
	return true
}
