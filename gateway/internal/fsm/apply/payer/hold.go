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
func HandleHoldRequest(
	x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.HoldRequest, in *ledger.InMessage,
) {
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
		RunHoldActions(x, now, h, h.DeclineLate(now))
		return
	}
	if link := x.Links.Get(string(peer)); link != nil && link.IsRecovering() {
		x.ReportViolation(peer, ledger.ViolationBeforeReconciling, h.ID)
		declineForNow(x, now, h, code.CauseRecovery)
		return
	}
	g := x.Grants.Get(m.GetGrantId())
	if code := holdRefusal(x, g, in, m.GetTicket()); code != "" {
		if in.Ticket == "" { // a ticket that was refused is audited as such
			x.ReportViolation(peer, ledger.ViolationHoldRefused, h.ID)
		} else {
			x.CountPeerCost(peer)
		}
		h.State = hold.Requested
		RunHoldActions(x, now, h, h.Check(now, 0, "", code))
		return
	}
	if x.NoRoom {
		declineForNow(x, now, h, code.CauseDisk)
		return
	}
	if !catchUpGrant(x, g) {
		declineForNow(x, now, h, code.CauseRecovery)
		return
	}
	if !admitPremiumHold(x, h, g, int(m.GetInsuredYear())) {
		h.State = hold.Requested
		RunHoldActions(x, now, h, h.Check(now, 0, "", code.PremiumPaid))
		return
	}
	h.Account, h.Beneficiary = string(g.Payer), string(g.Beneficiary)
	if !g.HasReserve() {
		EndWalletsOf(x, h.Account)
	}
	x.TrimVisit(h, func(key string) money.Amount { return AmountUsed(x, key) })
	if p := x.Persons.Get(h.Account); p != nil {
		h.Payer, h.PayerName = p.MaskedNumber, p.MaskedName
	}
	RunHoldActions(x, now, h, h.Request(now))
}

// declineForNow declines a hold with region_unreachable. The response has the cause in limited_by, which older regions
// ignore in a decline.
func declineForNow(x *journal.Tx, now time.Time, h *ledger.HoldRecord, cause code.Cause) {
	h.State = hold.Requested
	if x.Format >= ledger.FormatCauses {
		h.LimitedBy = code.Code(cause)
	}
	RunHoldActions(x, now, h, h.Check(now, 0, "", code.RegionUnreachable))
	h.LimitedBy = "" // no limit has decided
	x.Holds.Put(h.ID, h)
}

// holdRefusal returns why a hold is refused before any rule is checked: no such grant, another person's, or no valid
// ticket. All get the same code, so that nobody learns of other people's grants by asking.
func holdRefusal(x *journal.Tx, g *ledger.GrantRecord, in *ledger.InMessage, ticket []byte) code.Code {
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
func RunHoldActions(x *journal.Tx, now time.Time, h *ledger.HoldRecord, actions []hold.Action) {
	wasOpen := !hold.State(journal.LastState(h.StateChanges)).Final()
	for len(actions) > 0 && x.Err == nil {
		a := actions[0]
		actions = actions[1:]
		switch a {
		case hold.CallPerson, hold.CallHold, hold.CallCapture, hold.CallRelease:
			if !h.InCore {
				actions = append(actions, callBook(x, now, h, a)...)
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
		updateHoldUse(x, h)
		h.StateChanges = ledger.AddStateChange(h.StateChanges, now, uint8(h.State))
	}
	h.StateChanges = ledger.AddStateChange(h.StateChanges, now, uint8(h.State))
	updateHoldUse(x, h)
	x.PostMovements(h)
	x.PublishHold(h)
	x.CountHold(h)
	if wasOpen && h.State.Final() {
		NoteHoldEnd(x, h)
	}
	if h.InCore {
		keepCall(x, h.ID, h.PendingCall() != 0)
	}
	x.Effects.Paying = !x.History.InRecovery()
	x.SetDeadline(state.DueHold, h.ID, &h.Due, h.WakeAt)
	x.Holds.Put(h.ID, h)
	if wasOpen && h.State == hold.Captured && h.Placed.Before(x.History.Began) {
		acceptReturnClaims(x, h)
	}
}

// keepCall records whether a call to a core outside is under way, so that this leader or the next one makes it.
func keepCall(x *journal.Tx, key string, pending bool) {
	if !pending {
		x.Delete(state.Key(state.KeyCall, key))
		return
	}
	x.Set(state.Key(state.KeyCall, key), nil)
	x.Effects.Calls = ledger.AppendOnce(x.Effects.Calls, key)
}

// callBook calls the region's own Book, which answers at once. If the region has no Book any more, the hold waits: the
// call is repeated when it wakes.
func callBook(x *journal.Tx, now time.Time, h *ledger.HoldRecord, a hold.Action) []hold.Action {
	book := x.Config.Book
	if book == nil {
		return nil
	}
	switch a {
	case hold.CallPerson:
		facts := ledger.FactsOf(x.BookAccount(h.Account))
		return checkHold(x, now, h, &facts)
	case hold.CallHold:
		return holdInBook(x, now, h)
	case hold.CallCapture:
		if x.Format >= ledger.FormatRoutine && h.IsUnattributed() { // The Book has lost it. The attribution debits the payer.
			ReportPostedDebt(x, h, h.Amount-h.Take)
			return h.OnCoreCaptured(now, h.Take)
		}
		err := book.Capture(x, now, h.ID, h.Take.Fen())
		if reason := BookRefusal(x, err); reason != "" {
			return h.OnCoreRefusedCapture(now)
		}
		refillReserve(x, now, h, h.Amount-h.Take)
		return h.OnCoreCaptured(now, h.Take)
	case hold.CallRelease:
		if h.IsUnattributed() {
			ReportPostedDebt(x, h, h.Amount)
		}
		err := book.Release(x, now, h.ID)
		if refusal, ok := errors.AsType[*adapters.RefusedError](err); ok && refusal.Reason == adapters.ReasonCaptured {
			x.RaiseCoreWon(h, money.Amount(refusal.Captured))
			return h.OnCoreCaptured(now, money.Amount(refusal.Captured))
		}
		if BookRefusal(x, err) == "" && !h.Placed.IsZero() {
			refillReserve(x, now, h, h.Amount)
		}
		return h.OnCoreReleased(now)
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
	}
	return nil
}

// BookRefusal is the Book's refusal in an error; any other error means that the state is damaged.
func BookRefusal(x *journal.Tx, err error) adapters.Reason {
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

// decision has the fields that a capture and a release share.
type decision interface {
	GetHoldId() string
	GetPaymentId() string
	GetActId() string
}

// findHoldForDecision finds the hold that an origin decides on. An unknown one is recorded as ended, so that a hold
// request that arrives later changes nothing.
func findHoldForDecision(
	x *journal.Tx, now time.Time, peer federation.Region, m decision, end hold.State,
) *ledger.HoldRecord {
	holdID, paymentID := m.GetHoldId(), m.GetPaymentId()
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
			ID: holdID, PaymentID: paymentID, Origin: string(peer), State: end, Act: m.GetActId(), Ended: now,
		}}
	}
	return h
}

// HandleCapture applies an origin's decision to capture a hold.
func HandleCapture(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Capture) {
	h := findHoldForDecision(x, now, peer, m, hold.CaptureFailed)
	if h == nil {
		return
	}
	if m.GetAmount() <= 0 {
		x.ReportViolation(peer, ledger.ViolationImpossible, h.ID)
		return
	}
	x.NoteClaim(h, m.GetActId(), money.Amount(m.GetAmount()))
	RunHoldActions(x, now, h, h.Capture(now, m.GetActId(), money.Amount(m.GetAmount())))
}

// HandleRelease applies an origin's decision to release a hold.
func HandleRelease(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Release) {
	h := findHoldForDecision(x, now, peer, m, hold.Released)
	if h == nil {
		return
	}
	h.Void = h.Void || m.GetDeclined()
	RunHoldActions(x, now, h, h.Release(now, m.GetActId()))
}

// ExpireHold acts on a hold's deadline, and reports whether the deadline was still the hold's own.
func ExpireHold(x *journal.Tx, now time.Time, item state.Deadline) bool {
	h := x.Holds.Get(item.ID)
	if h == nil || !h.Due.Equal(item.At) {
		return false
	}
	RunHoldActions(x, now, h, h.Expire(now))
	return true
}

func applyPersonResult(x *journal.Tx, now time.Time, h *ledger.HoldRecord, c *ledger.CoreResult) []hold.Action {
	if c.Refused == "" {
		return checkHold(x, now, h, &c.Facts)
	}
	if x.Format < ledger.FormatRoutine && adapters.Reason(c.Refused) == adapters.ReasonUnknownPerson {
		endForPayer(x, now, h.GrantID)
	}
	return h.Check(now, 0, "", holdRefusalCode(adapters.Reason(c.Refused)))
}

// ApplyCoreResult applies the answer of a core outside, if the hold still waits for that call.
func ApplyCoreResult(x *journal.Tx, now time.Time, c *ledger.CoreResult) state.Outcome {
	h := x.Holds.Get(c.HoldID)
	if h == nil || !h.InCore || h.PendingCall() != c.Call || mayConcernOldNumber(x, h, c) {
		return state.Outcome{}
	}
	var next []hold.Action
	switch c.Call {
	case hold.CallPerson:
		next = applyPersonResult(x, now, h, c)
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
	markCoreResult(x, h, c)
	RunHoldActions(x, now, h, next)
	return state.Outcome{}
}

// ForceRelease releases a hold in doubt, whose origin does not decide any more, when two operators agree.
func ForceRelease(x *journal.Tx, now time.Time, c *ledger.ForceRelease) state.Outcome {
	h := x.Holds.Get(c.HoldID)
	if h == nil {
		h = adoptForgottenHold(x, c.HoldID)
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
	RunHoldActions(x, now, h, actions)
	return state.Outcome{ID: h.ID}
}
