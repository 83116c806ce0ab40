package payer

// This file is the payer's side of a payment: holds on accounts, captures and releases.

import (
	"errors"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// isUsableHoldID reports whether the references of a hold's release and refunds can be made from its ID. They append a
// slash and a suffix, and must neither be too long for a core system nor equal the ID of another hold.
func isUsableHoldID(id string) bool {
	const longestSuffix = len("/256/v")
	return len(id)+longestSuffix <= adapters.RefMax && strings.Trim(id, "0123456789abcdefghijklmnopqrstuvwxyz-") == ""
}

// HandleHoldRequest begins a hold or refuses it; the peer gets an answer in any case.
func (x *Tx) HandleHoldRequest(now time.Time, peer federation.Region, m *wirepb.HoldRequest, in *ledger.InMessage) {
	latest := now.Add(hold.DecideMax).UnixMicro()
	if !ledger.IsIDOf("h", m.GetHoldId(), peer) || !ledger.IsIDOf("p", m.GetPaymentId(), peer) ||
		x.Format >= ledger.FormatRoutine && !isUsableHoldID(m.GetHoldId()) ||
		m.GetAmount() <= 0 || m.GetAmount() > money.Max.Fen() || m.GetDecideBy() > latest {
		x.ReportViolation(peer, journal.HoldViolation(m, peer), m.GetHoldId())
		x.SendTo(peer, journal.NewHoldAnswer(m.GetHoldId(), 0, "", code.NotFound, nil), nil, nil)
		return
	}
	if h := x.Holds.Get(m.GetHoldId()); h != nil {
		x.AnswerAgain(peer, h)
		return
	}
	h := &ledger.HoldRecord{
		Hold: hold.Hold{
			ID: m.GetHoldId(), PaymentID: m.GetPaymentId(), Origin: string(peer), GrantID: m.GetGrantId(),
			Asked: money.Amount(m.GetAmount()), DecideBy: time.UnixMicro(m.GetDecideBy()).UTC(),
		},
		Purpose: policy.Purpose(m.GetPurpose()), Institution: m.GetInstitution(), VisitID: m.GetVisitId(),
		InCore: x.Config.Book == nil, InstitutionName: x.AcceptName(m.GetInstitutionName()),
	}
	if !now.Before(h.DecideBy) {
		x.CountPeerCost(peer)
		x.RunHoldActions(now, h, h.DeclineLate(now))
		return
	}
	if link := x.Links.Get(string(peer)); link != nil && link.IsRecovering() {
		x.ReportViolation(peer, ledger.ViolationBeforeReconciling, h.ID)
		x.declineForNow(now, h, code.CauseRecovery)
		return
	}
	g := x.Grants.Get(m.GetGrantId())
	if code := x.holdRefusal(g, in, m.GetTicket()); code != "" {
		if in.Ticket == "" { // a ticket that was refused is audited as such
			x.ReportViolation(peer, ledger.ViolationHoldRefused, h.ID)
		} else {
			x.CountPeerCost(peer)
		}
		h.State = hold.Requested
		x.RunHoldActions(now, h, h.Check(now, 0, "", code))
		return
	}
	if x.NoRoom {
		x.declineForNow(now, h, code.CauseDisk)
		return
	}
	if !x.catchUpGrant(g) {
		x.declineForNow(now, h, code.CauseRecovery)
		return
	}
	if !x.admitPremiumHold(h, g, int(m.GetInsuredYear())) {
		h.State = hold.Requested
		x.RunHoldActions(now, h, h.Check(now, 0, "", code.PremiumPaid))
		return
	}
	h.Account, h.Beneficiary = string(g.Payer), string(g.Beneficiary)
	if !g.HasReserve() {
		x.EndWalletsOf(h.Account)
	}
	x.TrimVisit(h, x.AmountUsed)
	if p := x.Persons.Get(h.Account); p != nil {
		h.Payer, h.PayerName = p.MaskedNumber, p.MaskedName
	}
	x.RunHoldActions(now, h, h.Request(now))
}

// declineForNow declines a hold with region_unreachable. The response has the cause in limited_by, which older regions
// ignore in a decline.
func (x *Tx) declineForNow(now time.Time, h *ledger.HoldRecord, cause code.Cause) {
	if h.State = hold.Requested; x.Format >= ledger.FormatCauses {
		h.LimitedBy = code.Code(cause)
	}
	x.RunHoldActions(now, h, h.Check(now, 0, "", code.RegionUnreachable))
	h.LimitedBy = "" // no limit has decided
	x.Holds.Put(h.ID, h)
}

// holdRefusal returns why a hold is refused before any rule is checked: no such grant, another person's, or no valid
// ticket. All get the same code, so that nobody learns of other people's grants by asking.
func (x *Tx) holdRefusal(g *ledger.GrantRecord, in *ledger.InMessage, ticket []byte) code.Code {
	if g == nil || in.Person == nil || in.Ticket != "" || x.IsTicketUntrusted(ticket) {
		return code.NotFound
	}
	// The ticket was signed by the home that the message names for the person. It must be the home that the grant
	// knows: the number alone would let any region sign for anybody.
	no := in.Person.Number // a message of this region to itself names the person by number
	if in.Person.Tokens() != nil {
		no, _ = x.FindPerson(in.Person)
	}
	if no == "" || no != string(g.Beneficiary) || in.Person.Region != g.BeneficiaryRegion {
		return code.NotFound
	}
	return ""
}

// RunHoldActions carries out a hold's actions: in this entry with a Book, by a call that the leader makes with a core
// outside. It stores the hold and what follows from its state: limits used, deadline, call under way.
func (x *Tx) RunHoldActions(now time.Time, h *ledger.HoldRecord, actions []hold.Action) {
	wasOpen := !hold.State(journal.LastState(h.StateChanges)).Final()
	for len(actions) > 0 && x.Err == nil {
		a := actions[0]
		actions = actions[1:]
		switch a {
		case hold.CallPerson, hold.CallHold, hold.CallCapture, hold.CallRelease:
			if !h.InCore {
				actions = append(actions, x.callBook(now, h, a)...)
			}
		case hold.SendAnswer:
			x.SendHoldAnswer(h)
		case hold.SendOutcome:
			x.SendOutcome(h, false)
		case hold.SendForced:
			x.SendOutcome(h, true)
		case hold.AskOrigin:
			x.SendTo(federation.Region(h.Origin), &wirepb.Body{Kind: &wirepb.Body_Enquiry{Enquiry: &wirepb.Enquiry{
				HoldId: h.ID, PaymentId: h.PaymentID,
			}}}, nil, nil)
		case hold.Free:
		}
		x.updateHoldUse(h)
		h.StateChanges = ledger.AddStateChange(h.StateChanges, now, uint8(h.State))
	}
	h.StateChanges = ledger.AddStateChange(h.StateChanges, now, uint8(h.State))
	x.updateHoldUse(h)
	x.PostMovements(h)
	x.PublishHold(h)
	x.CountHold(h)
	if wasOpen && h.State.Final() {
		x.NoteHoldEnd(h)
	}
	if h.InCore {
		x.keepCall(h.ID, h.PendingCall() != 0)
	}
	x.Effects.Paying = !x.History.InRecovery()
	x.SetDeadline(state.DueHold, h.ID, &h.Due, h.WakeAt)
	x.Holds.Put(h.ID, h)
	if wasOpen && h.State == hold.Captured && h.Placed.Before(x.History.Began) {
		x.acceptReturnClaims(h)
	}
}

// keepCall records whether a call to a core outside is under way, so that this leader or the next one makes it.
func (x *Tx) keepCall(key string, pending bool) {
	if !pending {
		x.Delete(state.Key(state.KeyCall, key))
		return
	}
	x.Set(state.Key(state.KeyCall, key), nil)
	x.Effects.Calls = ledger.AppendOnce(x.Effects.Calls, key)
}

// callBook calls the region's own Book, which answers at once. If the region has no Book any more, the hold waits: the
// call is repeated when it wakes.
func (x *Tx) callBook(now time.Time, h *ledger.HoldRecord, a hold.Action) []hold.Action {
	book := x.Config.Book
	if book == nil {
		return nil
	}
	switch a {
	case hold.CallPerson:
		facts := ledger.FactsOf(x.BookAccount(h.Account))
		return x.checkHold(now, h, &facts)
	case hold.CallHold:
		return x.holdInBook(now, h)
	case hold.CallCapture:
		if x.Format >= ledger.FormatRoutine && h.IsUnattributed() { // The Book has lost it. The attribution debits the payer.
			x.ReportPostedDebt(h, h.Amount-h.Take)
			return h.OnCoreCaptured(now, h.Take)
		}
		err := book.Capture(x, now, h.ID, h.Take.Fen())
		if reason := x.BookRefusal(err); reason != "" {
			return h.OnCoreRefusedCapture(now)
		}
		x.refillReserve(now, h, h.Amount-h.Take)
		return h.OnCoreCaptured(now, h.Take)
	case hold.CallRelease:
		if h.IsUnattributed() {
			x.ReportPostedDebt(h, h.Amount)
		}
		err := book.Release(x, now, h.ID)
		if refusal, ok := errors.AsType[*adapters.RefusedError](err); ok && refusal.Reason == adapters.ReasonCaptured {
			x.RaiseCoreWon(h, money.Amount(refusal.Captured))
			return h.OnCoreCaptured(now, money.Amount(refusal.Captured))
		}
		if x.BookRefusal(err) == "" && !h.Placed.IsZero() {
			x.refillReserve(now, h, h.Amount)
		}
		return h.OnCoreReleased(now)
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
	}
	return nil
}

// BookRefusal is the Book's refusal in an error; any other error means that the state is damaged.
func (x *Tx) BookRefusal(err error) adapters.Reason {
	if err == nil {
		return ""
	}
	if reason := adapters.ReasonOf(err); reason != "" {
		return reason
	}
	x.Fail(err)
	return ""
}

// holdRefusalCode is the code with which a hold is declined when the core refuses.
func holdRefusalCode(r adapters.Reason) code.Code {
	switch r {
	case adapters.ReasonBalance:
		return code.BalanceInsufficient
	case adapters.ReasonStatus:
		return code.PayerNotInsured
	case adapters.ReasonScheme:
		return code.PayerScheme
	case adapters.ReasonUnknownPerson, adapters.ReasonIdentity:
		return code.NotFound
	case adapters.ReasonClosed, adapters.ReasonReleased, adapters.ReasonCaptured, adapters.ReasonNotHeld,
		adapters.ReasonAbove, adapters.ReasonLate, adapters.ReasonConflict, adapters.ReasonInvalid,
		adapters.ReasonPaid, adapters.ReasonOpenHolds, adapters.ReasonNoEntry:
	}
	return code.CoreUnavailable
}

// findHoldForDecision finds the hold that an origin decides on. An unknown one is recorded as ended, so that a hold
// request that arrives later changes nothing.
func (x *Tx) findHoldForDecision(
	now time.Time, peer federation.Region, holdID, paymentID, act string, end hold.State,
) *ledger.HoldRecord {
	if !ledger.IsIDOf("h", holdID, peer) || !ledger.IsIDOf("p", paymentID, peer) {
		x.ReportViolation(peer, ledger.ViolationHold, holdID)
		return nil
	}
	h := x.Holds.Get(holdID)
	if h == nil || h.State.Final() {
		x.CountPeerCost(peer)
	}
	if h == nil {
		h = &ledger.HoldRecord{Hold: hold.Hold{
			ID: holdID, PaymentID: paymentID, Origin: string(peer), State: end, Act: act, Ended: now,
		}}
	}
	return h
}

// HandleCapture applies an origin's decision to capture a hold.
func (x *Tx) HandleCapture(now time.Time, peer federation.Region, m *wirepb.Capture) {
	h := x.findHoldForDecision(now, peer, m.GetHoldId(), m.GetPaymentId(), m.GetActId(), hold.CaptureFailed)
	if h == nil {
		return
	}
	if m.GetAmount() <= 0 {
		x.ReportViolation(peer, ledger.ViolationImpossible, h.ID)
		return
	}
	x.NoteClaim(h, m.GetActId(), money.Amount(m.GetAmount()))
	x.RunHoldActions(now, h, h.Capture(now, m.GetActId(), money.Amount(m.GetAmount())))
}

// HandleRelease applies an origin's decision to release a hold.
func (x *Tx) HandleRelease(now time.Time, peer federation.Region, m *wirepb.Release) {
	h := x.findHoldForDecision(now, peer, m.GetHoldId(), m.GetPaymentId(), m.GetActId(), hold.Released)
	if h == nil {
		return
	}
	h.Void = h.Void || m.GetDeclined()
	x.RunHoldActions(now, h, h.Release(now, m.GetActId()))
}

// ExpireHold acts on a hold's deadline, and reports whether the deadline was still the hold's own.
func (x *Tx) ExpireHold(now time.Time, item state.Deadline) bool {
	h := x.Holds.Get(item.ID)
	if h == nil || !h.Due.Equal(item.At) {
		return false
	}
	x.RunHoldActions(now, h, h.Expire(now))
	return true
}

func (x *Tx) applyPersonResult(now time.Time, h *ledger.HoldRecord, c *ledger.CoreResult) []hold.Action {
	if c.Refused == "" {
		return x.checkHold(now, h, &c.Facts)
	}
	if x.Format < ledger.FormatRoutine && adapters.Reason(c.Refused) == adapters.ReasonUnknownPerson {
		x.endForPayer(now, h.GrantID)
	}
	return h.Check(now, 0, "", holdRefusalCode(adapters.Reason(c.Refused)))
}

// ApplyCoreResult applies the answer of a core outside, if the hold still waits for that call.
func (x *Tx) ApplyCoreResult(now time.Time, c *ledger.CoreResult) state.Outcome {
	h := x.Holds.Get(c.HoldID)
	if h == nil || !h.InCore || h.PendingCall() != c.Call || x.mayConcernOldNumber(h, c) {
		return state.Outcome{}
	}
	var next []hold.Action
	switch c.Call {
	case hold.CallPerson:
		next = x.applyPersonResult(now, h, c)
	case hold.CallHold:
		if c.Refused != "" {
			next = h.OnCoreRefusedHold(now, holdRefusalCode(adapters.Reason(c.Refused)))
		} else {
			h.Unsecured = x.MaskNewFlag(c.Unsecured)
			next = h.OnCoreHeld(now, c.Amount)
		}
	case hold.CallCapture:
		if c.Refused != "" {
			next = h.OnCoreRefusedCapture(now)
		} else {
			next = h.OnCoreCaptured(now, h.Take)
		}
	case hold.CallRelease:
		switch c.Refused {
		case string(adapters.ReasonCaptured):
			x.RaiseCoreWon(h, c.Amount)
			next = h.OnCoreCaptured(now, c.Amount)
		case "":
			if h.State == hold.Undoing { // its capture was refused
				x.RaiseMoneyAlarm(ledger.AlarmCaptureFailed, h.ID, federation.Region(h.Origin), h.Take)
			}
			next = h.OnCoreReleased(now)
		default:
			return state.Outcome{} // not confirmed: the call is repeated when the hold wakes
		}
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
		return state.Outcome{}
	}
	x.markCoreResult(h, c)
	x.RunHoldActions(now, h, next)
	return state.Outcome{}
}

// ForceRelease releases a hold in doubt, whose origin does not decide any more, when two operators agree.
func (x *Tx) ForceRelease(now time.Time, c *ledger.ForceRelease) state.Outcome {
	h := x.Holds.Get(c.HoldID)
	if h == nil {
		h = x.adoptForgottenHold(c.HoldID)
	}
	if h == nil {
		return state.Refuse(code.NotFound)
	}
	if c.Second != "" && c.Second == c.Operator || !x.BothHaveRight(c.Operator, c.Second, operator.Operate) {
		return state.Refuse(code.Forbidden)
	}
	actions, code := h.ForceRelease(now, c.Operator)
	if code == "" && c.Second != "" && len(actions) == 0 {
		actions, code = h.ForceRelease(now, c.Second)
	}
	if code != "" {
		return state.Refuse(code)
	}
	x.RunHoldActions(now, h, actions)
	return state.Outcome{ID: h.ID}
}
