package payer

// This file is the payer's side of a payment. It applies the visit region's hold request, capture and release, the
// hold's deadline, and a release by operators. The calls to the accounts are in holdcall.go.
//
// Each step has the same shape. It loads the hold, lets domain/hold decide, and passes the result to RunHoldActions.
// The new state and its response are written in one log entry, so a crash cannot separate them.

import (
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

// HandleHoldRequest starts a new hold or declines it. A repeated request places nothing. It receives the hold's state,
// unless the hold is waiting for the core system.
func HandleHoldRequest(
	x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.HoldRequest, in *ledger.InMessage,
) {
	if !isValidHoldRequest(x, now, peer, m) {
		x.ReportViolation(peer, journal.HoldViolation(m, peer), m.GetHoldId())
		x.SendTo(peer, journal.NewHoldAnswer(m.GetHoldId(), 0, "", code.NotFound, nil), nil, nil)
		return
	}
	if h := x.Holds.Get(m.GetHoldId()); h != nil {
		x.AnswerAgain(peer, h)
		return
	}
	h := newHold(x, peer, m)
	if !now.Before(h.DecideBy) {
		x.CountPeerCost(peer)
		actions := h.DeclineLate(now)
		RunHoldActions(x, now, h, actions)
		return
	}
	// After a restore, the two regions must compare their records before they start anything new.
	if link := x.Links.Get(string(peer)); link != nil && link.IsRecovering() {
		x.ReportViolation(peer, ledger.ViolationBeforeReconciling, h.ID)
		declineForNow(x, now, h, code.CauseRecovery)
		return
	}
	g := x.Grants.Get(m.GetGrantId())
	if !mayUseGrant(x, g, in, m.GetTicket()) {
		if in.Ticket == "" {
			x.ReportViolation(peer, ledger.ViolationHoldRefused, h.ID)
		} else {
			// The leader has rejected the ticket, and has already audited that.
			x.CountPeerCost(peer)
		}
		declineHold(x, now, h, code.NotFound)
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
		declineHold(x, now, h, code.PremiumPaid)
		return
	}
	h.Account = string(g.Payer)
	h.Beneficiary = string(g.Beneficiary)
	if !g.HasReserve() {
		// This grant has no wallet, so it pays from the account. The payer's expired wallets are ended first, which makes
		// their money available.
		EndWalletsOf(x, h.Account)
	}
	x.TrimVisit(h, func(key string) money.Amount { return AmountUsed(x, key) })
	if p := x.Persons.Get(h.Account); p != nil {
		h.Payer = p.MaskedNumber
		h.PayerName = p.MaskedName
	}
	if isBoundLate(x, g, m) {
		declineHold(x, now, h, code.BoundAfterVisit)
		return
	}
	actions := h.Request(now)
	RunHoldActions(x, now, h, actions)
}

func isBoundLate(x *journal.Tx, g *ledger.GrantRecord, m *wirepb.HoldRequest) bool {
	window := ledger.BindingWindow{VisitDay: m.GetVisitDay(), EmergencyDays: m.GetEmergencyDays()}
	late, err := x.View().IsBoundLate(g, window, x.Today())
	x.Fail(err)
	return late
}

// isValidHoldRequest is false only for a request that no correct gateway sends. Each ID contains the region that
// created it, so a peer cannot name the hold of another region.
func isValidHoldRequest(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.HoldRequest) bool {
	if !ledger.IsIDOf("h", m.GetHoldId(), peer) || !ledger.IsIDOf("p", m.GetPaymentId(), peer) {
		return false
	}
	if !x.ReplaysBefore(ledger.FormatRoutine) && !isUsableHoldID(m.GetHoldId()) {
		return false
	}
	if m.GetAmount() <= 0 || m.GetAmount() > money.Max.Fen() {
		return false
	}
	return m.GetDecideBy() <= now.Add(hold.DecideMax).UnixMicro()
}

// isUsableHoldID reports whether the references for a hold's release and refunds can be derived from its ID. Those
// references append a slash and a suffix. They must fit in a core system, and must not equal the ID of another hold.
func isUsableHoldID(id string) bool {
	const longestSuffix = len("/256/v")
	const allowed = "0123456789abcdefghijklmnopqrstuvwxyz-"
	return len(id)+longestSuffix <= adapters.RefMax && strings.Trim(id, allowed) == ""
}

func newHold(x *journal.Tx, peer federation.Region, m *wirepb.HoldRequest) *ledger.HoldRecord {
	return &ledger.HoldRecord{
		Hold: hold.Hold{
			ID:        m.GetHoldId(),
			PaymentID: m.GetPaymentId(),
			Origin:    string(peer),
			GrantID:   m.GetGrantId(),
			Asked:     money.Amount(m.GetAmount()),
			DecideBy:  time.UnixMicro(m.GetDecideBy()).UTC(),
		},
		Purpose:         policy.Purpose(m.GetPurpose()),
		Institution:     m.GetInstitution(),
		VisitID:         m.GetVisitId(),
		InCore:          x.Config.Book == nil,
		InstitutionName: x.AcceptName(m.GetInstitutionName()),
		UsedBill:        x.AcceptBillUse(money.Amount(m.GetBillUsed())),
	}
}

// mayUseGrant reports whether the grant exists, belongs to the patient, and is requested with a valid ticket. Every
// failure is declined with the same code, so that a peer cannot discover other people's grants by trying their IDs.
func mayUseGrant(x *journal.Tx, g *ledger.GrantRecord, in *ledger.InMessage, ticket []byte) bool {
	// The leader has checked the ticket's signature. If it has rejected the ticket, in.Ticket has the reason.
	if g == nil || in.Person == nil || in.Ticket != "" || x.IsTicketUntrusted(ticket) {
		return false
	}
	// A message from this region to itself has the person number. One from a peer has tokens, which lead to that number.
	number := in.Person.Number
	if in.Person.Tokens() != nil {
		number, _ = x.FindPerson(in.Person)
	}
	// in.Person.Region is the region that signed the ticket. It must match the beneficiary's region in the grant.
	// Otherwise any region could sign a ticket for anyone.
	return number != "" && number == string(g.Beneficiary) && in.Person.Region == g.BeneficiaryRegion
}

// declineHold ends a new hold before the account is read. The hold is stored, so a repeated request is declined too.
func declineHold(x *journal.Tx, now time.Time, h *ledger.HoldRecord, reason code.Code) {
	h.State = hold.Requested
	actions := h.Check(now, 0, "", reason)
	RunHoldActions(x, now, h, actions)
}

// declineForNow declines a hold because of a temporary problem in this region. The response has the code
// region_unreachable. It carries the cause in the field limited_by, which earlier software versions ignore in a
// decline.
func declineForNow(x *journal.Tx, now time.Time, h *ledger.HoldRecord, cause code.Cause) {
	if !x.ReplaysBefore(ledger.FormatCauses) {
		h.LimitedBy = code.Code(cause)
	}
	declineHold(x, now, h, code.RegionUnreachable)
	// The cause was set only for the response. The stored hold must not claim that a limit applied.
	h.LimitedBy = ""
	x.Holds.Put(h.ID, h)
}

// RunHoldActions finishes a step of a hold. It performs the step's actions and stores the hold. It also updates
// everything that depends on the hold's state: the limits, the payer's statement, the notices, the business day and the
// next deadline.
//
// The embedded account store is called immediately, and its result adds further actions. A call to an external core
// system is only recorded here. The leader makes that call, and ApplyCoreResult continues with its result.
func RunHoldActions(x *journal.Tx, now time.Time, h *ledger.HoldRecord, actions []hold.Action) {
	before := hold.State(journal.LastState(h.StateChanges))
	wasOpen, counted := !before.Final(), h.Counted
	for len(actions) > 0 && x.Err == nil {
		action := actions[0]
		actions = actions[1:]
		switch action {
		case hold.CallPerson, hold.CallHold, hold.CallCapture, hold.CallRelease:
			if !h.InCore {
				next := callBook(x, now, h, action)
				actions = append(actions, next...)
			}
		case hold.SendAnswer:
			x.SendHoldAnswer(h)
		case hold.SendOutcome:
			x.SendOutcome(h, false)
		case hold.SendForced:
			x.SendOutcome(h, true)
		case hold.AskOrigin:
			enquiry := &wirepb.Enquiry{HoldId: h.ID, PaymentId: h.PaymentID}
			x.SendTo(federation.Region(h.Origin), &wirepb.Body{Kind: &wirepb.Body_Enquiry{Enquiry: enquiry}}, nil, nil)
		case hold.Free:
			// The limits are updated after every action, so this one needs no work of its own.
		}
		updateHoldUse(x, h)
		h.StateChanges = ledger.AddStateChange(h.StateChanges, now, uint8(h.State))
	}
	// A step without any action can change the state too.
	h.StateChanges = ledger.AddStateChange(h.StateChanges, now, uint8(h.State))
	updateHoldUse(x, h)
	if h.InCore && h.IsDrawn() && h.Counted < counted {
		withholdFromReturn(x, h.GrantID)
	}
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
		// A restore may have lost both this capture and its refunds. Those refunds can be recorded only now.
		acceptReturnClaims(x, h)
	}
}

// decision has the fields that a capture and a release share.
type decision interface {
	GetHoldId() string
	GetPaymentId() string
	GetActId() string
}

// findHoldForDecision returns the hold that a decision names, or nil if the sender did not create its IDs. For an
// unknown hold, it returns a new record in the final state that the parameter end names. The caller stores that record,
// so a hold request that arrives after the decision places nothing.
func findHoldForDecision(
	x *journal.Tx, now time.Time, peer federation.Region, m decision, end hold.State,
) *ledger.HoldRecord {
	holdID := m.GetHoldId()
	paymentID := m.GetPaymentId()
	if !ledger.IsIDOf("h", holdID, peer) || !ledger.IsIDOf("p", paymentID, peer) {
		x.ReportViolation(peer, ledger.ViolationHold, holdID)
		return nil
	}
	h := x.Holds.Get(holdID)
	if h == nil || h.State.Final() {
		// The message moves no money. Such messages are counted, so that a peer that floods this region is noticed.
		x.CountPeerCost(peer)
	}
	if h != nil {
		return h
	}
	return &ledger.HoldRecord{Hold: hold.Hold{
		ID:        holdID,
		PaymentID: paymentID,
		Origin:    string(peer),
		State:     end,
		Act:       m.GetActId(),
		Ended:     now,
	}}
}

// HandleCapture applies the visit region's decision to capture a hold. The decision may arrive several times, but the
// money is taken only once. A hold that has already ended only reports its outcome again.
func HandleCapture(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Capture) {
	h := findHoldForDecision(x, now, peer, m, hold.CaptureFailed)
	if h == nil {
		return
	}
	amount := money.Amount(m.GetAmount())
	if amount <= 0 {
		x.ReportViolation(peer, ledger.ViolationImpossible, h.ID)
		return
	}
	// If operators have forced a release in the meantime, this region owes the amount although it takes nothing.
	x.NoteClaim(h, m.GetActId(), amount)
	actions := h.Capture(now, m.GetActId(), amount)
	RunHoldActions(x, now, h, actions)
}

// HandleRelease applies the visit region's decision to release a hold. Like a capture, it may arrive several times.
func HandleRelease(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Release) {
	h := findHoldForDecision(x, now, peer, m, hold.Released)
	if h == nil {
		return
	}
	if m.GetDeclined() {
		// The platform is not shown this leg, so the payer's statement omits it too.
		h.Void = true
	}
	actions := h.Release(now, m.GetActId())
	RunHoldActions(x, now, h, actions)
}

// ExpireHold does the work that is due at a hold's deadline. It retries a call to the core system, abandons a hold that
// was not placed in time, or sends an enquiry about an overdue decision. It never releases a placed hold. The result is
// false if the hold has a different deadline by now.
func ExpireHold(x *journal.Tx, now time.Time, item state.Deadline) bool {
	h := x.Holds.Get(item.ID)
	if h == nil || !h.Due.Equal(item.At) {
		return false
	}
	actions := h.Expire(now)
	RunHoldActions(x, now, h, actions)
	return true
}

// ForceRelease lets two different operators release a hold in doubt, when its decision can no longer be expected. One
// command may name both of them. If the visit region had confirmed the payment, this region still owes the money.
func ForceRelease(x *journal.Tx, now time.Time, c *ledger.ForceRelease) state.Outcome {
	h := x.Holds.Get(c.HoldID)
	if h == nil {
		// The core system may still have a hold that a restore has removed from the log.
		h = adoptForgottenHold(x, c.HoldID)
	}
	if h == nil {
		return state.Refuse(code.NotFound)
	}
	isSamePerson := c.Second != "" && c.Second == c.Operator
	if isSamePerson || !x.BothHaveRight(c.Operator, c.Second, operator.Operate) {
		return state.Refuse(code.Forbidden)
	}
	actions, rejection := h.ForceRelease(now, c.Operator)
	if rejection == "" && c.Second != "" && len(actions) == 0 {
		actions, rejection = h.ForceRelease(now, c.Second)
	}
	if rejection != "" {
		return state.Refuse(rejection)
	}
	RunHoldActions(x, now, h, actions)
	return state.Accept(h.ID)
}
