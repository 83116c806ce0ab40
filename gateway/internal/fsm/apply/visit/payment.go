package visit

// This file is the visit region's side of a payment. It applies the platform's requests and the payment's deadline, and
// puts hold requests and decisions into the outbox. The payers' responses are applied in response.go.
//
// Each step has the same shape. It loads the payment, lets domain/payment decide, and passes the result to
// ActOnPayment. The new state and its messages are written in one log entry, so a crash cannot separate them.

import (
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// OutboxMax is how many messages may wait for one peer before no new hold is requested from it. Decisions are still
// added beyond this limit, because the peer's holds cannot end without them.
const OutboxMax = 100_000

// ticketMax is the size limit of a ticket in bytes. It keeps a whole hold request below federation.BodyMax.
const ticketMax = 48 << 10

// CreatePayment stores a new payment and requests its first hold. A retry returns the payment that the first request
// created. The request ID and the unpaid part of the bill are checked here, because two requests may compete for them,
// and only the log puts those requests in order.
func CreatePayment(x *journal.Tx, now time.Time, c *ledger.CreatePayment) state.Outcome {
	if out, done := x.CheckRequest(c.Request); done {
		return out
	}
	// A restore from a backup may have lost the first request, so that CheckRequest no longer knows it.
	if out, done := checkRetry(x, now, c); done {
		return out
	}
	if len(c.Ticket) > ticketMax || x.IsTicketUntrusted(c.Ticket) {
		return state.Refuse(code.RegionUnreachable)
	}
	today := date.Of(now)
	if c.VisitDate > today || c.VisitDate < today.AddDays(-ledger.BillDays) {
		return state.RefuseField(code.InvalidRequest, "/visit_date")
	}
	// Other payments of the same bill may be in the state, in an archive, or only partly recovered after a restore.
	used := sumBill(x, c.Institution, c.Bill.ID)
	used += sumArchivedShares(x, c.ArchivedShares)
	used += sumLostShares(x, c.Institution, c.Bill.ID)
	if used+c.Amount > c.Bill.SelfBorne-c.Bill.OwnPaid {
		return state.RefuseField(code.AmountExceedsSelfBorne, "/amount")
	}
	p := newPayment(x, now, c)
	if x.Payments.Get(c.PaymentID) != nil {
		// Payment IDs are random and retries have been handled above, so this only guards against overwriting a payment.
		return state.Refuse(code.Conflict)
	}
	if rejection := admitPremium(x, now, c, p); rejection != "" {
		return state.Refuse(rejection)
	}
	if len(x.History.Unsettled) > 0 && x.History.MayBeRetry(c.VisitDate) {
		// A restore may have lost an earlier payment for this request or bill, which a peer has yet to report. This payment
		// is indexed by its request and its bill, so that the recovery notices such a duplicate.
		keepTag(x, c.PaymentID)
		noteLaterPayment(x, c.PaymentID)
	}
	x.RememberRequest(now, c.Request, ledger.RequestResultPayment, c.PaymentID)
	indexPayment(x, p, now)
	x.Payments.Put(c.PaymentID, p)
	effects := p.Start(now)
	effects = askPremiumHome(x, c, p, effects)
	ActOnPayment(x, p, effects)
	p.KeepGrantOrder(c.Offers, c.Wallets)
	return state.Accept(c.PaymentID)
}

// newPayment builds the record without storing it, so the request can still be rejected.
func newPayment(x *journal.Tx, now time.Time, c *ledger.CreatePayment) *ledger.PaymentRecord {
	// The state stores microseconds, and the deadline must be the same after the record is read again.
	decideBy := now.Add(c.DecideWithin.Truncate(time.Microsecond))
	p := &ledger.PaymentRecord{
		Payment: payment.Payment{
			ID:           c.PaymentID,
			Amount:       c.Amount,
			AllowPartial: c.AllowPartial,
			AutoConfirm:  c.AutoConfirm,
			DecideBy:     decideBy,
		},
		Request:     c.Request.WithoutAuth(),
		Beneficiary: storedBeneficiary(x, &c.Beneficiary),
		Persons:     c.Persons,
		Credential:  c.Credential,
		Institution: c.Institution,
		InstKind:    c.InstKind,
		Purpose:     c.Purpose,
		VisitID:     c.VisitID,
		VisitDate:   c.VisitDate,
		Bill:        c.Bill,
		Ticket:      c.Ticket,
		Premium:     c.Premium,
	}
	p.DecideWithin = c.DecideWithin
	p.InsuredYear = payer.AcceptYear(x, c.InsuredYear)
	p.Candidates, p.Declines = sortOffers(x, now, c.Offers)
	noteUnasked(x, now, p)
	if c.Purpose == policy.PurposeEmergency {
		p.CompleteBy = completeBy(x, c.VisitDate, date.Of(now))
	}
	return p
}

// storedBeneficiary removes the beneficiary's tokens, which are digests of the identity number. If this region knows
// the person, the payment stores the random person number instead.
func storedBeneficiary(x *journal.Tx, p *ledger.Person) ledger.Person {
	number, _ := x.FindPerson(p)
	return p.WithoutTokens(number)
}

// sortOffers divides the grants that a look-up has offered into those that may be asked for a hold and those that are
// declined. Offers come from another region, so one with an invalid ID or region is ignored, and so are the candidates
// beyond payment.CandidateMax.
func sortOffers(x *journal.Tx, now time.Time, offers []ledger.Offer) ([]payment.Candidate, []payment.Decline) {
	var candidates []payment.Candidate
	var declines []payment.Decline
	for _, o := range offers {
		region := federation.Region(o.Region)
		if o.GrantID == "" || len(o.GrantID) > ledger.IDMax || (o.Region != "" && !region.Valid()) {
			continue
		}
		reason := o.Code
		if reason == "" {
			reason = regionRefusal(x, now, region)
		}
		if reason != "" {
			declines = append(declines, payment.Decline{GrantID: o.GrantID, Region: o.Region, Code: reason})
			continue
		}
		if len(candidates) < payment.CandidateMax {
			candidates = append(candidates, payment.Candidate{GrantID: o.GrantID, Region: o.Region})
		}
	}
	return candidates, declines
}

// regionRefusal returns the reason why no new hold may be requested from a region now, or an empty code if one may.
// It never stops the capture or release of an existing hold.
func regionRefusal(x *journal.Tx, now time.Time, peer federation.Region) code.Code {
	if x.ExpiryStops(now, peer) || x.KeyStops(now, peer) {
		return code.RegionUnreachable
	}
	if peer == x.Self {
		return ""
	}
	if x.Directory == nil {
		return code.RegionUnreachable
	}
	if !x.PairOpen(now, peer) {
		return code.RegionPairClosed
	}
	link := x.Links.Get(string(peer))
	if link == nil {
		return ""
	}
	isFull := link.Out.Waiting() >= OutboxMax
	isRestarting := link.NewEpoch != 0 || link.IsRecovering()
	hasDiverged := link.In.Forked || link.Differs()
	if isFull || isRestarting || hasDiverged {
		return code.RegionUnreachable
	}
	return ""
}

// ActOnPayment finishes a step of a payment. It puts the step's messages into the outbox and stores the payment. It
// also updates everything that depends on the payment's state: the use of the bill, the next deadline, the platform's
// notices and a premium.
func ActOnPayment(x *journal.Tx, p *ledger.PaymentRecord, effects []payment.Effect) {
	for _, e := range effects {
		SendLegMessage(x, p, e)
	}
	if p.Recovery != nil && p.Recovery.Unsettled {
		// A recovery is still collecting this payment's legs, so nothing may be derived from its state yet.
		MarkUnsettled(x, p, p.Created)
		return
	}
	updateBillUse(x, p)
	if p.State != payment.Requested {
		dropRequestData(x, p)
	}
	x.Effects.Paying = !x.History.InRecovery()
	x.SetDeadline(state.DuePayment, p.ID, &p.Due, p.NextDeadline())
	before := payment.State(journal.LastState(p.StateChanges))
	p.StateChanges = ledger.AddStateChange(p.StateChanges, x.Now, uint8(p.State))
	x.PublishPayment(p, before)
	x.Payments.Put(p.ID, p)
	// This wakes the API requests that wait for the payment to change.
	x.Effects.Payments = ledger.AppendOnce(x.Effects.Payments, p.ID)
	followPremiumUse(x, p)
	if p.Premium != "" {
		followPremiumPayment(x, p)
	}
}

// dropRequestData removes the ticket and the encrypted identities, which only hold requests need.
func dropRequestData(x *journal.Tx, p *ledger.PaymentRecord) {
	// The ticket is kept only if another region signed it and every leg is in the visit region. The payment then has the
	// only copy. A hold request to another region contains the ticket, and is stored as evidence.
	if len(p.Legs) == 0 || p.HasForeignLeg() || p.Beneficiary.Region == string(x.Self) {
		p.Ticket = nil
	}
	// A new attempt of an emergency payment brings its own ticket, but it reuses the identities.
	if !p.CompletableUntil().IsZero() {
		return
	}
	p.Persons = ledger.PersonBundle{}
	// An external core system must receive the same identity with every attempt to register a premium.
	mayRegisterPremium := !x.ReplaysBefore(ledger.FormatWallet) && p.Premium != "" && x.Config.Book == nil
	if !mayRegisterPremium {
		p.Beneficiary.Sealed = nil
	}
}

// usedBy returns the payment's UsedAmount as the format in force counts it.
func usedBy(x *journal.Tx, p *ledger.PaymentRecord) money.Amount {
	return p.ReplayUsedAmount(x.ReplaysBefore(ledger.FormatResults))
}

// updateBillUse keeps the bill's total in step with this payment, so that no other payment can cover the same part. A
// recovered payment is not counted here until the platform retries its request, because its bill is not known.
func updateBillUse(x *journal.Tx, p *ledger.PaymentRecord) {
	used := usedBy(x, p)
	if used == p.Counted || (p.Recovery != nil && p.Recovery.Lost) {
		return
	}
	bill := FindBill(x, p.Institution, p.Bill.ID)
	bill.Used += used - p.Counted
	p.Counted = used
	KeepBill(x, p.Institution, p.Bill.ID, bill)
}

// actID names the decision on one leg in the evidence and in the hold's outcome. It is the same each time the decision
// is sent. The hold's state, and not this ID, prevents a second execution.
func actID(l *payment.Leg) string {
	return l.HoldID + "/" + strconv.Itoa(int(l.Share))
}

// SendLegMessage puts a hold request, a capture or a release into the outbox for the payer's region of one leg.
func SendLegMessage(x *journal.Tx, p *ledger.PaymentRecord, e payment.Effect) {
	l := &p.Legs[e.Leg]
	to := federation.Region(l.Region)
	switch e.Do {
	case payment.AskHold:
		window := x.WindowOf(p.Purpose, p.VisitDate, emergencyDays(p))
		request := &wirepb.HoldRequest{
			HoldId:          l.HoldID,
			PaymentId:       p.ID,
			GrantId:         l.GrantID,
			Amount:          l.Asked.Fen(),
			DecideBy:        p.DecideBy.UnixMicro(),
			Purpose:         string(p.Purpose),
			Institution:     p.Institution,
			VisitId:         p.VisitID,
			Ticket:          p.Ticket,
			InsuredYear:     ledger.WireYear(p.InsuredYear),
			InstitutionName: x.InstitutionName(p.Institution),
			VisitDay:        window.VisitDay,
			EmergencyDays:   window.EmergencyDays,
			BillUsed:        sumGrantUse(x, p, l).Fen(),
		}
		x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: request}}, &p.Persons, &p.Beneficiary)
	case payment.SendCapture:
		if l.State == payment.LegCaptured && !x.ReplaysBefore(ledger.FormatAlarms) {
			// After a restore, the payer's region may have lost this capture. It records the repeated capture under today's
			// date. The daily reconciliation needs that date, so it is stored in Resend.
			l.Resend = x.Now
		}
		capture := &wirepb.Capture{HoldId: l.HoldID, PaymentId: p.ID, ActId: actID(l), Amount: l.Share.Fen()}
		x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: capture}}, nil, nil)
	case payment.SendRelease:
		release := &wirepb.Release{HoldId: l.HoldID, PaymentId: p.ID, ActId: actID(l), Declined: isHiddenLeg(p, l)}
		x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_Release{Release: release}}, nil, nil)
	}
}

// isHiddenLeg reports whether a released leg is omitted from the responses to the platform. The payer's statement must
// then omit it too. That is so if the payment was declined, if the leg belongs to an earlier attempt, or if its hold
// was not reported in time.
func isHiddenLeg(p *ledger.PaymentRecord, l *payment.Leg) bool {
	return p.Cause == payment.CauseShort || l.Earlier || l.Amount == 0
}

// ConfirmPayment records the platform's decision to capture all or part of the held amount. Once this log entry is
// committed, the decision is final, even if the platform never receives the response.
func ConfirmPayment(x *journal.Tx, now time.Time, c *ledger.Confirm) state.Outcome {
	return decidePayment(x, now, c.Request, c.PaymentID, func(p *ledger.PaymentRecord) ([]payment.Effect, code.Code) {
		if p.Reversal != nil {
			// The reversal came while holds were being requested, and its next step cancels the payment.
			return nil, code.WrongState
		}
		if c.All {
			return p.Confirm(now, p.PlacedSum())
		}
		return p.Confirm(now, c.Amount)
	})
}

// CancelPayment records the platform's decision to release every hold. If it competes with a confirmation, the command
// that is first in the log wins, and the other one is rejected.
func CancelPayment(x *journal.Tx, now time.Time, c *ledger.Cancel) state.Outcome {
	return decidePayment(x, now, c.Request, c.PaymentID, func(p *ledger.PaymentRecord) ([]payment.Effect, code.Code) {
		return p.Cancel(now)
	})
}

// decidePayment stores the request ID together with the decision. A retry with that ID therefore succeeds without
// deciding again. A rejected request stores nothing.
func decidePayment(
	x *journal.Tx, now time.Time, r ledger.Request, id string,
	decide func(p *ledger.PaymentRecord) ([]payment.Effect, code.Code),
) state.Outcome {
	p, out, done := checkPaymentRequest(x, r, id)
	if done {
		return out
	}
	if p.Premium != "" {
		// The gateway collects this premium itself. It decides according to whether the premium could be registered.
		return state.Refuse(code.WrongState)
	}
	effects, rejection := decide(p)
	if rejection != "" {
		return state.Refuse(rejection)
	}
	x.RememberRequest(now, r, ledger.RequestResultPayment, p.ID)
	ActOnPayment(x, p, effects)
	return state.Accept(p.ID)
}

// checkPaymentRequest returns the payment that a new request names. If the request is a retry or is rejected, the last
// result is true, and the caller must return the Outcome.
func checkPaymentRequest(
	x *journal.Tx, r ledger.Request, paymentID string,
) (*ledger.PaymentRecord, state.Outcome, bool) {
	if out, done := x.CheckRequest(r); done {
		return nil, out, true
	}
	p, rejection := findPaymentToChange(x, paymentID)
	if rejection != "" {
		return nil, state.Refuse(rejection), true
	}
	return p, state.Outcome{}, false
}

// findPaymentToChange returns a payment, or the reason why no request may change it now.
func findPaymentToChange(x *journal.Tx, paymentID string) (*ledger.PaymentRecord, code.Code) {
	p := x.Payments.Get(paymentID)
	switch {
	case p != nil && awaitsRecovery(x, p):
		return nil, code.RegionRecovering
	case x.View().IsIncomplete(&x.History, paymentID, p):
		return nil, code.RegionRecovering
	case p == nil && x.MayBeArchived(paymentID):
		// The payment may have moved to an archive after this command was prepared. A retry brings it back first.
		return nil, code.ArchiveUnavailable
	case p == nil:
		return nil, code.NotFound
	}
	return p, ""
}

// ExpirePayment does the work that is due at a payment's deadline. It releases a payment that the platform has not
// decided in time, gives up a hold request that has no response, or resends a decision that has no outcome. It returns
// false if the deadline is outdated, because the payment has a different one by now.
func ExpirePayment(x *journal.Tx, now time.Time, item state.Deadline) bool {
	p := x.Payments.Get(item.ID)
	if p == nil || !p.Due.Equal(item.At) {
		return false
	}
	switch {
	case x.History.NeedsSettling(p):
		settlePayment(x, now, p)
	case stageOfPremium(x, p) == stageAsked:
		// The beneficiary's region has not reported in time whether this premium is already paid.
		declinePremium(x, now, p, code.RegionUnreachable)
	default:
		effects := expireLegs(x, now, p)
		ActOnPayment(x, p, effects)
	}
	return true
}
