package ledger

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
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// isIDOf reports whether a region made an id: ids name their region, so that none can act on another's payments.
func isIDOf(letter, id string, region federation.Region) bool {
	return strings.HasPrefix(id, letter+"-"+string(region)+"-")
}

// isUsableHoldID reports whether the references of a hold's release and refunds can be made from its ID. They append a
// slash and a suffix, and must neither be too long for a core system nor equal the ID of another hold.
func isUsableHoldID(id string) bool {
	const longestSuffix = len("/256/v")
	return len(id)+longestSuffix <= adapters.RefMax && strings.Trim(id, "0123456789abcdefghijklmnopqrstuvwxyz-") == ""
}

// handleHoldRequest begins a hold or refuses it; the peer gets an answer in any case.
func (x *tx) handleHoldRequest(now time.Time, peer federation.Region, m *wirepb.HoldRequest, in *InMessage) {
	latest := now.Add(hold.DecideMax).UnixMicro()
	if !isIDOf("h", m.GetHoldId(), peer) || !isIDOf("p", m.GetPaymentId(), peer) ||
		x.Format >= FormatRoutine && !isUsableHoldID(m.GetHoldId()) ||
		m.GetAmount() <= 0 || m.GetAmount() > money.Max.Fen() || m.GetDecideBy() > latest {
		x.reportViolation(peer, holdViolation(m, peer), m.GetHoldId())
		x.sendTo(peer, newHoldAnswer(m.GetHoldId(), 0, "", code.NotFound, nil), nil, nil)
		return
	}
	if h := x.holds.Get(m.GetHoldId()); h != nil {
		x.answerAgain(peer, h)
		return
	}
	h := &HoldRecord{
		Hold: hold.Hold{
			ID: m.GetHoldId(), PaymentID: m.GetPaymentId(), Origin: string(peer), GrantID: m.GetGrantId(),
			Asked: money.Amount(m.GetAmount()), DecideBy: time.UnixMicro(m.GetDecideBy()).UTC(),
		},
		Purpose: policy.Purpose(m.GetPurpose()), Institution: m.GetInstitution(), VisitID: m.GetVisitId(),
		InCore: x.cfg.Book == nil, InstitutionName: x.acceptName(m.GetInstitutionName()),
	}
	if !now.Before(h.DecideBy) {
		x.countPeerCost(peer)
		x.runHoldActions(now, h, h.DeclineLate(now))
		return
	}
	if link := x.links.Get(string(peer)); link != nil && link.IsRecovering() {
		x.reportViolation(peer, ViolationBeforeReconciling, h.ID)
		h.State = hold.Requested
		x.runHoldActions(now, h, h.Check(now, 0, "", code.RegionUnreachable))
		return
	}
	g := x.grants.Get(m.GetGrantId())
	if code := x.holdRefusal(g, in, m.GetTicket()); code != "" {
		if in.Ticket == "" { // a ticket that was refused is audited as such
			x.reportViolation(peer, ViolationHoldRefused, h.ID)
		} else {
			x.countPeerCost(peer)
		}
		h.State = hold.Requested
		x.runHoldActions(now, h, h.Check(now, 0, "", code))
		return
	}
	if x.noRoom || !x.catchUpGrant(g) {
		h.State = hold.Requested
		x.runHoldActions(now, h, h.Check(now, 0, "", code.RegionUnreachable))
		return
	}
	if !x.admitPremiumHold(h, g, int(m.GetInsuredYear())) {
		h.State = hold.Requested
		x.runHoldActions(now, h, h.Check(now, 0, "", code.PremiumPaid))
		return
	}
	h.Account, h.Beneficiary = string(g.Payer), string(g.Beneficiary)
	x.trimVisit(h, x.amountUsed)
	if p := x.persons.Get(h.Account); p != nil {
		h.Payer, h.PayerName = p.MaskedNumber, p.MaskedName
	}
	x.runHoldActions(now, h, h.Request(now))
}

// holdRefusal returns why a hold is refused before any rule is checked: no such grant, another person's, or no valid
// ticket. All get the same code, so that nobody learns of other people's grants by asking.
func (x *tx) holdRefusal(g *GrantRecord, in *InMessage, ticket []byte) code.Code {
	if g == nil || in.Person == nil || in.Ticket != "" || x.isTicketUntrusted(ticket) {
		return code.NotFound
	}
	// The ticket was signed by the home that the message names for the person. It must be the home that the grant
	// knows: the number alone would let any region sign for anybody.
	no := in.Person.Number // a message of this region to itself names the person by number
	if in.Person.Tokens() != nil {
		no, _ = x.findPerson(in.Person)
	}
	if no == "" || no != string(g.Beneficiary) || in.Person.Region != g.BeneficiaryRegion {
		return code.NotFound
	}
	return ""
}

// runHoldActions carries out a hold's actions: in this entry with a Book, by a call that the leader makes with a core
// outside. It stores the hold and what follows from its state: limits used, deadline, call under way.
func (x *tx) runHoldActions(now time.Time, h *HoldRecord, actions []hold.Action) {
	wasOpen := !hold.State(lastState(h.StateChanges)).Final()
	for len(actions) > 0 && x.Err == nil {
		a := actions[0]
		actions = actions[1:]
		switch a {
		case hold.CallPerson, hold.CallHold, hold.CallCapture, hold.CallRelease:
			if !h.InCore {
				actions = append(actions, x.callBook(now, h, a)...)
			}
		case hold.SendAnswer:
			x.sendHoldAnswer(h)
		case hold.SendOutcome:
			x.sendOutcome(h, false)
		case hold.SendForced:
			x.sendOutcome(h, true)
		case hold.AskOrigin:
			x.sendTo(federation.Region(h.Origin), &wirepb.Body{Kind: &wirepb.Body_Enquiry{Enquiry: &wirepb.Enquiry{
				HoldId: h.ID, PaymentId: h.PaymentID,
			}}}, nil, nil)
		case hold.Free:
		}
		x.updateHoldUse(h)
		h.StateChanges = addStateChange(h.StateChanges, now, uint8(h.State))
	}
	h.StateChanges = addStateChange(h.StateChanges, now, uint8(h.State))
	x.updateHoldUse(h)
	x.postMovements(h)
	x.publishHold(h)
	x.countHold(h)
	if wasOpen && h.State.Final() {
		x.noteHoldEnd(h)
	}
	if h.InCore {
		x.keepCall(h.ID, h.PendingCall() != 0)
	}
	x.SetDeadline(state.DueHold, h.ID, &h.Due, h.WakeAt)
	x.holds.Put(h.ID, h)
	if wasOpen && h.State == hold.Captured && h.Placed.Before(x.History.Began) {
		x.acceptReturnClaims(h)
	}
}

// keepCall records whether a call to a core outside is under way, so that this leader or the next one makes it.
func (x *tx) keepCall(key string, pending bool) {
	if !pending {
		x.Delete(state.Key(state.KeyCall, key))
		return
	}
	x.Set(state.Key(state.KeyCall, key), nil)
	x.effects.Calls = appendOnce(x.effects.Calls, key)
}

// callBook calls the region's own Book, which answers at once. If the region has no Book any more, the hold waits: the
// call is repeated when it wakes.
func (x *tx) callBook(now time.Time, h *HoldRecord, a hold.Action) []hold.Action {
	book := x.cfg.Book
	if book == nil {
		return nil
	}
	switch a {
	case hold.CallPerson:
		facts := FactsOf(x.bookAccount(h.Account))
		return x.checkHold(now, h, &facts)
	case hold.CallHold:
		return x.holdInBook(now, h)
	case hold.CallCapture:
		if x.Format >= FormatRoutine && h.IsUnattributed() { // The Book has lost it. The attribution debits the payer.
			x.reportPostedDebt(h, h.Amount-h.Take)
			return h.OnCoreCaptured(now, h.Take)
		}
		err := book.Capture(x, now, h.ID, h.Take.Fen())
		if reason := x.bookRefusal(err); reason != "" {
			return h.OnCoreRefusedCapture(now)
		}
		x.refillReserve(now, h, h.Amount-h.Take)
		return h.OnCoreCaptured(now, h.Take)
	case hold.CallRelease:
		if h.IsUnattributed() {
			x.reportPostedDebt(h, h.Amount)
		}
		err := book.Release(x, now, h.ID)
		if refusal, ok := errors.AsType[*adapters.RefusedError](err); ok && refusal.Reason == adapters.ReasonCaptured {
			x.raiseCoreWon(h, money.Amount(refusal.Captured))
			return h.OnCoreCaptured(now, money.Amount(refusal.Captured))
		}
		if x.bookRefusal(err) == "" && !h.Placed.IsZero() {
			x.refillReserve(now, h, h.Amount)
		}
		return h.OnCoreReleased(now)
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
	}
	return nil
}

// bookRefusal is the Book's refusal in an error; any other error means that the state is damaged.
func (x *tx) bookRefusal(err error) adapters.Reason {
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

// CorePerson is a person as core systems are asked about one.
func CorePerson(who person.Person) adapters.Person {
	return adapters.Person{IDType: who.IDType, Number: who.Number.Clear(), Name: who.Name.Clear()}
}

// FactsOf is what a core system or the Book says of an account; known is whether there is one.
func FactsOf(a adapters.Account, known bool) Facts {
	return Facts{
		Known: known, Scheme: a.Scheme, Status: a.Status, Balance: money.Amount(a.Balance), Held: money.Amount(a.Held),
		Year: a.Year, Opening: money.Amount(a.Opening), Provisional: a.Provisional, Credited: money.Amount(a.Credited),
	}
}

func (f *Facts) account() adapters.Account {
	return adapters.Account{
		Scheme: f.Scheme, Status: f.Status, Balance: f.Balance.Fen(), Held: f.Held.Fen(),
		Year: f.Year, Opening: f.Opening.Fen(), Provisional: f.Provisional, Credited: f.Credited.Fen(),
	}
}

func newHoldAnswer(holdID string, amount money.Amount, limitedBy, code code.Code, h *HoldRecord) *wirepb.Body {
	a := &wirepb.HoldAnswer{HoldId: holdID, Amount: amount.Fen(), LimitedBy: string(limitedBy), Code: string(code)}
	if h != nil && code == "" {
		a.Payer, a.PayerName, a.Unsecured = h.Payer, h.PayerName, h.Unsecured
	}
	return &wirepb.Body{Kind: &wirepb.Body_HoldAnswer{HoldAnswer: a}}
}

func (x *tx) sendHoldAnswer(h *HoldRecord) {
	errCode := h.Code
	if h.State == hold.Declined && errCode == "" {
		errCode = code.CoreUnavailable
	}
	origin, limitedBy := federation.Region(h.Origin), h.LimitedBy
	if x.Format >= FormatRoutine && errCode == code.NotFound && h.Account != "" { // see DeclineOfAnswer
		limitedBy = code.IdentityMismatch
	}
	x.sendTo(origin, newHoldAnswer(h.ID, h.Amount, x.codeForPeer(origin, limitedBy), x.codeForPeer(origin, errCode), h),
		nil, nil)
}

func (x *tx) sendOutcome(h *HoldRecord, forced bool) {
	state := h.State.String()
	x.sendTo(federation.Region(h.Origin), &wirepb.Body{Kind: &wirepb.Body_Outcome{Outcome: &wirepb.Outcome{
		HoldId: h.ID, ActId: h.Act, State: state, Captured: h.Captured.Fen(), Forced: forced || h.ByForce,
	}}}, nil, nil)
}

// findHoldForDecision finds the hold that an origin decides on. An unknown one is recorded as ended, so that a hold
// request that arrives later changes nothing.
func (x *tx) findHoldForDecision(
	now time.Time, peer federation.Region, holdID, paymentID, act string, end hold.State,
) *HoldRecord {
	if !isIDOf("h", holdID, peer) || !isIDOf("p", paymentID, peer) {
		x.reportViolation(peer, ViolationHold, holdID)
		return nil
	}
	h := x.holds.Get(holdID)
	if h == nil || h.State.Final() {
		x.countPeerCost(peer)
	}
	if h == nil {
		h = &HoldRecord{Hold: hold.Hold{
			ID: holdID, PaymentID: paymentID, Origin: string(peer), State: end, Act: act, Ended: now,
		}}
	}
	return h
}

func (x *tx) handleCapture(now time.Time, peer federation.Region, m *wirepb.Capture) {
	h := x.findHoldForDecision(now, peer, m.GetHoldId(), m.GetPaymentId(), m.GetActId(), hold.CaptureFailed)
	if h == nil {
		return
	}
	if m.GetAmount() <= 0 {
		x.reportViolation(peer, ViolationImpossible, h.ID)
		return
	}
	x.noteClaim(h, m.GetActId(), money.Amount(m.GetAmount()))
	x.runHoldActions(now, h, h.Capture(now, m.GetActId(), money.Amount(m.GetAmount())))
}

func (x *tx) handleRelease(now time.Time, peer federation.Region, m *wirepb.Release) {
	h := x.findHoldForDecision(now, peer, m.GetHoldId(), m.GetPaymentId(), m.GetActId(), hold.Released)
	if h == nil {
		return
	}
	h.Void = h.Void || m.GetDeclined()
	x.runHoldActions(now, h, h.Release(now, m.GetActId()))
}

// expireHold acts on a hold's deadline, and reports whether the deadline was still the hold's own.
func (x *tx) expireHold(now time.Time, item state.Deadline) bool {
	h := x.holds.Get(item.ID)
	if h == nil || !h.Due.Equal(item.At) {
		return false
	}
	x.runHoldActions(now, h, h.Expire(now))
	return true
}

func (x *tx) applyPersonResult(now time.Time, h *HoldRecord, c *CoreResult) []hold.Action {
	if c.Refused == "" {
		return x.checkHold(now, h, &c.Facts)
	}
	if x.Format < FormatRoutine && adapters.Reason(c.Refused) == adapters.ReasonUnknownPerson {
		x.endForPayer(now, h.GrantID)
	}
	return h.Check(now, 0, "", holdRefusalCode(adapters.Reason(c.Refused)))
}

// applyCoreResult applies the answer of a core outside, if the hold still waits for that call.
func (x *tx) applyCoreResult(now time.Time, c *CoreResult) state.Outcome {
	h := x.holds.Get(c.HoldID)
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
			h.Unsecured = x.maskNewFlag(c.Unsecured)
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
			x.raiseCoreWon(h, c.Amount)
			next = h.OnCoreCaptured(now, c.Amount)
		case "":
			if h.State == hold.Undoing { // its capture was refused
				x.raiseMoneyAlarm(AlarmCaptureFailed, h.ID, federation.Region(h.Origin), h.Take)
			}
			next = h.OnCoreReleased(now)
		default:
			return state.Outcome{} // not confirmed: the call is repeated when the hold wakes
		}
	case hold.SendAnswer, hold.SendOutcome, hold.SendForced, hold.AskOrigin, hold.Free:
		return state.Outcome{}
	}
	x.markCoreResult(h, c)
	x.runHoldActions(now, h, next)
	return state.Outcome{}
}

// forceRelease releases a hold in doubt, whose origin does not decide any more, when two operators agree.
func (x *tx) forceRelease(now time.Time, c *ForceRelease) state.Outcome {
	h := x.holds.Get(c.HoldID)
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
	x.runHoldActions(now, h, actions)
	return state.Outcome{ID: h.ID}
}
