package ledger

// This file rebuilds the payer's side after a restore: holds, their returns, and the region's own Book.

import (
	"cmp"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

// IsUnattributed reports whether a recovered hold has or had money of an account that is not known.
func (h *HoldRecord) IsUnattributed() bool {
	return h.Account == "" && (h.Captured > 0 || !h.State.Final() && !h.Placed.IsZero())
}

// longestDecision is the latest deadline that a payment made at a time can have had.
func (x *tx) longestDecision(made time.Time) time.Time {
	if rules, err := x.Rules.At(date.Of(made)); err == nil {
		return made.Add(time.Duration(rules.DecideWithinSecondsMax) * time.Second)
	}
	return made
}

// rebuildHold adds facts to a hold, and reports whether they changed it.
func (x *tx) rebuildHold(source federation.Region, f *HoldFacts) bool {
	h := x.findOrAddHold(source, f)
	if h == nil {
		return false
	}
	before, account, end := h.Hold, h.Account, hold.ParseEnd(f.End)
	h.Void = h.Void || f.Void
	x.addProvenRequest(h, &f.Visit)
	h.RecoverPlaced(x.lostTime(f.PlacedAt), max(f.Placed, f.Captured))
	h.StateChanges = addStateChange(h.StateChanges, cmp.Or(h.Placed, x.Now), uint8(h.State))
	actions := x.endRecoveredHold(source, h, f, end)
	if h.Year == 0 {
		x.setPeriod(h, cmp.Or(h.Placed, x.Now))
	}
	if h.Checked && h.CheckedAt.IsZero() {
		h.CheckedAt = h.Placed
	}
	switch {
	case h.Account == "":
		x.attribute(h, h.GrantID)
	case h.InCore:
		x.markDrawn(h)
	case !x.bookHold(h):
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), h.Amount)
	}
	x.atTime(cmp.Or(h.Ended, x.Now), func() { x.runHoldActions(x.Now, h, actions) })
	if h.IsUnattributed() {
		x.SetDeadline(state.DueUnattributed, h.ID, new(time.Time), x.Now)
	}
	return h.State != before.State || h.Account != account
}

// addProvenRequest adds a peer's hold request. It also corrects operators who have named another grant meanwhile.
func (x *tx) addProvenRequest(h *HoldRecord, v *Visit) {
	if v.GrantID == "" || h.GrantID != "" && (x.Format < FormatRoutine || h.Purpose != "") {
		return
	}
	if g := x.findNamedGrant(v.GrantID); g != nil && g.ID != h.GrantID && x.mayCorrect(h) {
		x.detach(h)
	}
	h.GrantID, h.Asked, h.DecideBy = cmp.Or(h.GrantID, v.GrantID), max(v.Asked, h.Asked), v.DecideBy
	x.describeHold(h, policy.Purpose(v.Purpose), v.Institution, v.VisitID)
	if h.State == hold.Placed {
		h.WakeAt = h.DecideBy.Add(hold.Grace)
	}
}

// findOrAddHold returns nil if the source cannot speak about the hold, or if an unknown one was only declined.
func (x *tx) findOrAddHold(source federation.Region, f *HoldFacts) *HoldRecord {
	origin := regionOfID(f.ID)
	paymentID, ok := payment.OfHold(f.ID)
	if !ok || !origin.Valid() || source != x.Self && source != origin {
		return nil
	}
	if h := x.holds.Get(f.ID); h != nil || x.MayBeArchived(f.ID) { // an archived hold must not be booked again
		return h
	}
	if f.Placed <= 0 && f.Captured <= 0 {
		if end := hold.ParseEnd(f.End); end != hold.Released && (end != hold.Declined || !f.Void) {
			return nil
		}
		f.End = hold.Released.String() // the origin has given it up, and has a released leg for it
	}
	return &HoldRecord{
		Hold: hold.Hold{
			ID: f.ID, PaymentID: paymentID, Origin: string(origin), State: hold.Requested,
			DecideBy: x.longestDecision(x.lostTime(f.PlacedAt)),
		},
		InCore: x.cfg.Book == nil,
	}
}

// endRecoveredHold records the end of a hold. The core system is read first, so an end that only a signature shows is
// missing there, and is carried out again.
func (x *tx) endRecoveredHold(source federation.Region, h *HoldRecord, f *HoldFacts, end hold.State) []hold.Action {
	h.ByForce, h.Act = h.ByForce || f.Forced, cmp.Or(h.Act, f.Act)
	switch {
	case end == 0:
	case h.State == hold.Released && end == hold.CaptureFailed: // the core system shows only the release
		h.State, h.Take = end, min(f.Take, h.Amount)
		x.atTime(h.Ended, func() { x.noteHoldEnd(h) })
	case h.State.Final() && h.Captured != f.Captured:
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), max(h.Captured, f.Captured))
	case h.State.Final():
	case !h.InCore || source == x.Self:
		h.RecoverEnd(x.lostTime(f.EndedAt), end, f.Take, f.Captured)
		x.reportPostedDebt(h, h.Amount-h.Captured)
	case end == hold.Captured:
		return h.Capture(x.Now, h.Act, f.Captured)
	default:
		return h.Release(x.Now, h.Act)
	}
	return nil
}

// attribute gives a recovered hold the account of a grant, and reports whether that was possible.
func (x *tx) attribute(h *HoldRecord, grantID string) bool {
	g := x.findNamedGrant(grantID)
	if g == nil || !h.Checked {
		return false
	}
	named := *h
	named.GrantID, named.Account, named.Beneficiary = g.ID, string(g.Payer), string(g.Beneficiary)
	if !h.InCore && !x.bookHold(&named) {
		return false
	}
	if p := x.persons.Get(named.Account); p != nil {
		named.Payer, named.PayerName = p.MaskedNumber, p.MaskedName
	}
	*h = named
	x.reportPostedDebt(h, h.UsedAmount())
	x.markDrawn(h)
	returns, err := x.view().ReturnsOf(h.ID)
	x.Fail(err)
	for _, r := range returns {
		x.bookReturn(h, r)
		x.postReturn(h, r)
	}
	if x.Format >= FormatRoutine {
		if !h.InCore {
			x.refillReserve(x.Now, h, h.Refunded)
		}
		x.countAttributed(g, h)
	}
	x.resolveAlarm(x.Now, &ResolveAlarm{What: AlarmUnattributed, ID: h.ID, Reason: "attributed to " + g.ID, By: byGateway})
	return true
}

// markDrawn makes a recovered hold count against the virtual limit of its grant in a core system.
func (x *tx) markDrawn(h *HoldRecord) {
	if g := x.grants.Get(h.GrantID); h.InCore && h.Checked && h.Verdict == nil && g != nil && g.hasReserve() {
		h.Verdict = &Verdict{Given: h.Amount, LimitFacts: policy.LimitFacts{Reserved: true}}
	}
}

// byGateway stands for the operator in an alarm that was resolved automatically.
const byGateway = "gateway"

// bookHold makes the Book agree with a recovered hold. It returns false, and takes nothing, if the account lacks the
// money.
func (x *tx) bookHold(h *HoldRecord) bool {
	book := x.cfg.Book
	if book == nil {
		return false
	}
	found, err := book.Find(x, h.ID)
	x.Fail(err)
	if found.State == adapters.HoldNone && (h.Captured > 0 || !h.State.Final() && !h.Placed.IsZero()) {
		if found.Held = x.placeInBook(h).Fen(); found.Held == 0 {
			return false
		}
		found.State = adapters.HoldOpen
	}
	switch {
	case found.State != adapters.HoldOpen:
		return found.Captured == h.Captured.Fen()
	case !h.State.Final():
		return true
	case h.Captured > 0:
		err = book.Capture(x, x.Now, h.ID, h.Captured.Fen())
	default:
		err = book.Release(x, x.Now, h.ID)
	}
	if x.bookRefusal(err) != "" {
		return false
	}
	x.refillReserve(x.Now, h, money.Amount(found.Held)-h.Captured)
	return true
}

// placeInBook places the whole hold, or at least what was captured of it. It returns what it has placed.
func (x *tx) placeInBook(h *HoldRecord) money.Amount {
	closeAgain := x.reopenDeparted(h.Account)
	defer closeAgain()
	restore := x.allowBackingHold(h.Account) // The payer was insured when the hold was placed.
	defer restore()
	account, known := x.bookAccount(h.Account)
	free := money.Amount(account.Balance - account.Held)
	g := x.grants.Get(h.GrantID)
	drawn := g != nil && g.hasReserve()
	if drawn && x.Format >= FormatWallet { // the money of a lost top-up is in the account again
		free += g.Reserve.Left
	} else if drawn {
		free = g.Reserve.Left
	}
	amount := h.Amount
	if free < amount {
		amount = h.Captured
	}
	if !known || amount == 0 || free < amount || account.Scheme != adapters.SchemeEmployee ||
		account.Status != adapters.StatusNormal {
		return 0
	}
	if drawn && amount > g.Reserve.Left {
		// A wallet that has ended is empty because it has returned its money, and correctWalletReturn lowers that amount.
		if x.Format < FormatRoutine || !g.Status.Final() {
			g.Reserve.Overdrawn += amount - g.Reserve.Left
		}
		x.resizeReserve(x.Now, g, amount)
	}
	fresh := &HoldRecord{
		Hold:    hold.Hold{ID: h.ID, GrantID: h.GrantID, State: hold.Requested, Checked: true, Amount: amount},
		Account: h.Account, Verdict: new(Verdict),
	}
	x.holdInBook(x.Now, fresh)
	h.DrawnYears = fresh.DrawnYears
	x.addQuotaYears(h, fresh.QuotaYears)
	return fresh.Amount
}

// bookReturn credits the Book with a recovered refund. The Book ignores one that it already has.
func (x *tx) bookReturn(h *HoldRecord, r *ReturnRecord) {
	if h.InCore || x.cfg.Book == nil || h.Account == "" || r.State != refund.ReturnDone || r.InSuspense() {
		return
	}
	closeAgain := x.reopenDeparted(h.Account)
	defer closeAgain()
	if x.bookRefusal(x.cfg.Book.Refund(x, x.Now, r.Ref(), h.ID, r.Amount.Fen())) != "" {
		x.raiseMoneyAlarm(AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), r.Amount)
	}
}

// rebuildReturn records how the refund of one of this region's holds has ended, and reports whether that was new.
func (x *tx) rebuildReturn(source federation.Region, f *RefundFacts) bool {
	h, r := x.holds.Get(f.HoldID), x.returns.Get(returnKey(f.HoldID, f.RefundID))
	said, _ := refund.ParseState(f.State)
	if h == nil || source != x.Self && string(source) != h.Origin || paymentOfRefund(f.RefundID) != h.PaymentID ||
		!said.Final() || r != nil && r.State.Final() {
		return false
	}
	at := x.lostTime(f.At)
	if r == nil {
		if said == refund.Done && (f.Amount <= 0 || f.Amount > h.Captured.Less(h.Refunded)) {
			x.raiseMoneyAlarm(AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), max(f.Amount, 0))
			return false
		}
		r = &ReturnRecord{Return: refund.Return{
			RefundID: f.RefundID, HoldID: h.ID, Origin: h.Origin, Amount: f.Amount, Asked: at,
		}}
	}
	switch {
	case x.Format >= FormatWallet && said == refund.Done && code.Code(f.Code) == code.AccountClosed:
		r.RecoverEnd(at, refund.Failed, code.AccountClosed)
		r.Suspend()
	case h.InCore && source != x.Self && said == refund.Done: // the core system has not shown it
		x.runReturnActions(x.Now, h, r, r.Request(x.Now, r.Amount))
		return true
	default:
		r.RecoverEnd(at, said, code.Code(f.Code))
	}
	if r.State == refund.ReturnDone {
		x.reportPostedDebt(h, r.Amount)
	}
	x.bookReturn(h, r)
	x.runReturnActions(x.Now, h, r, nil)
	return true
}

// raiseUnattributed opens the alarm for a hold that its origin's messages have not attributed either.
func (x *tx) raiseUnattributed(_ time.Time, d state.Deadline) bool {
	x.SetDeadline(d.Kind, d.ID, &d.At, time.Time{})
	if h := x.holds.Get(d.ID); h != nil && h.IsUnattributed() {
		x.raiseMoneyAlarm(AlarmUnattributed, h.ID, federation.Region(h.Origin), cmp.Or(h.Captured, h.Amount))
	}
	return true
}

// noteUnattributedEnd resolves the alarm of a hold that has ended without taking money, and opens it again for one that
// has been captured since operators looked at it.
func (x *tx) noteUnattributedEnd(h *HoldRecord) {
	x.resolveAlarm(x.Now, &ResolveAlarm{What: AlarmHoldForgotten, ID: h.ID, Reason: h.State.String(), By: byGateway})
	a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmUnattributed, h.ID))
	switch {
	case a == nil:
	case h.Captured == 0:
		x.resolveAlarm(x.Now, &ResolveAlarm{What: a.What, ID: a.ID, Reason: "released", By: byGateway})
	case !a.IsOpen():
		x.openAlarm(&AlarmRecord{What: a.What, ID: a.ID, Peer: a.Peer, Amount: h.Captured})
		x.trackDoubt(h, nil)
	}
}

// adoptForgottenHold makes a hold in doubt of one that the daily comparison has found open in the core system. It
// returns nil for any other id.
func (x *tx) adoptForgottenHold(id string) *HoldRecord {
	a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmHoldForgotten, id))
	if x.Format < FormatRecovery || a == nil || !a.IsOpen() {
		return nil
	}
	h := x.findOrAddHold(x.Self, &HoldFacts{ID: id, Placed: a.Amount, PlacedAt: x.Now})
	if h != nil {
		h.RecoverPlaced(x.Now, a.Amount)
		h.State = hold.InDoubt
	}
	return h
}
