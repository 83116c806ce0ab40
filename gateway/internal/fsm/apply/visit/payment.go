package visit

// This file is the origin's side of a payment: it asks the payers' homes for holds, and sends them the decision.

import (
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Bounds of messages.
const (
	OutboxMax = 100_000  // messages waiting for one peer; beyond it no new hold is asked of it
	ticketMax = 48 << 10 // bytes of a ticket: with the rest of its hold request less than federation.BodyMax
)

// CreatePayment is the first entry of a payment. Request id and bill are checked here and nowhere else, since two
// requests may compete for them.
func CreatePayment(x *journal.Tx, now time.Time, c *ledger.CreatePayment) state.Outcome {
	if out, done := x.CheckRequest(c.Request); done {
		return out
	}
	if out, done := checkRetry(x, now, c); done {
		return out
	}
	if len(c.Ticket) > ticketMax || x.IsTicketUntrusted(c.Ticket) {
		return state.Refuse(code.RegionUnreachable) // too long for any message, or its key is refused
	}
	day := date.Of(now)
	if c.VisitDate > day || c.VisitDate < day.AddDays(-ledger.BillDays) {
		return state.Outcome{Code: code.InvalidRequest, Field: "/visit_date"}
	}
	used := sumBill(x, c.Institution, c.Bill.ID) + sumArchivedShares(x, c.ArchivedShares) +
		sumLostShares(x, c.Institution, c.Bill.ID)
	if used+c.Amount > c.Bill.SelfBorne-c.Bill.OwnPaid {
		return state.Outcome{Code: code.AmountExceedsSelfBorne, Field: "/amount"}
	}
	p := &ledger.PaymentRecord{
		Payment: payment.Payment{
			ID: c.PaymentID, Amount: c.Amount, AllowPartial: c.AllowPartial, AutoConfirm: c.AutoConfirm,
			DecideBy: now.Add(c.DecideWithin.Truncate(time.Microsecond)), // the state stores microseconds
		},
		Request: c.Request.WithoutAuth(), Beneficiary: storedBeneficiary(x, &c.Beneficiary), Persons: c.Persons,
		Credential:  c.Credential,
		Institution: c.Institution, InstKind: c.InstKind, Purpose: c.Purpose,
		VisitID: c.VisitID, VisitDate: c.VisitDate, Bill: c.Bill, Ticket: c.Ticket, Premium: c.Premium,
	}
	p.DecideWithin, p.InsuredYear = c.DecideWithin, payer.AcceptYear(x, c.InsuredYear)
	p.Candidates, p.Declines = sortOffers(x, now, c.Offers)
	noteUnasked(x, now, p)
	if c.Purpose == policy.PurposeEmergency {
		p.CompleteBy = completeBy(x, c.VisitDate, day)
	}
	if x.Payments.Get(c.PaymentID) != nil {
		return state.Refuse(code.Conflict) // ids are random: the same command was proposed twice
	}
	if code := admitPremium(x, now, c, p); code != "" {
		return state.Refuse(code)
	}
	if len(x.History.Unsettled) > 0 && x.History.MayBeRetry(c.VisitDate) {
		keepTag(x, c.PaymentID)
		noteLaterPayment(x, c.PaymentID)
	}
	x.RememberRequest(now, c.Request, ledger.RequestResultPayment, c.PaymentID)
	indexPayment(x, p, now)
	x.Payments.Put(c.PaymentID, p)
	ActOnPayment(x, p, askPremiumHome(x, c, p, p.Start(now)))
	p.KeepGrantOrder(c.Offers, c.Wallets)
	return state.Outcome{ID: c.PaymentID}
}

// storedBeneficiary is the beneficiary as a payment stores them: without tokens, by number if this region knows them.
func storedBeneficiary(x *journal.Tx, p *ledger.Person) ledger.Person {
	no, _ := x.FindPerson(p)
	return p.WithoutTokens(no)
}

// sortOffers sorts the offers of a look-up into grants to ask and declined ones. They come from another region: invalid
// ids, and more offers than a payment ever asks, are ignored.
func sortOffers(x *journal.Tx, now time.Time, offers []ledger.Offer) ([]payment.Candidate, []payment.Decline) {
	var candidates []payment.Candidate
	var declines []payment.Decline
	for _, o := range offers {
		region := federation.Region(o.Region)
		if o.GrantID == "" || len(o.GrantID) > ledger.IDMax || (o.Region != "" && !region.Valid()) {
			continue
		}
		code := o.Code
		if code == "" {
			code = regionRefusal(x, now, region)
		}
		if code != "" {
			declines = append(declines, payment.Decline{GrantID: o.GrantID, Region: o.Region, Code: code})
			continue
		}
		if len(candidates) < payment.CandidateMax {
			candidates = append(candidates, payment.Candidate{GrantID: o.GrantID, Region: o.Region})
		}
	}
	return candidates, declines
}

// regionRefusal returns why no new hold may be asked of a region now.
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
	if link != nil && (link.Out.Waiting() >= OutboxMax || link.NewEpoch != 0 || link.In.Forked ||
		link.Differs() || link.IsRecovering()) {
		return code.RegionUnreachable
	}
	return ""
}

// ActOnPayment sends the messages that a payment's step requires, and stores the payment and what follows from its
// state: the use of its bill, its deadline, its premium.
func ActOnPayment(x *journal.Tx, p *ledger.PaymentRecord, effects []payment.Effect) {
	for _, e := range effects {
		SendLegMessage(x, p, e)
	}
	if p.Recovery != nil && p.Recovery.Unsettled {
		MarkUnsettled(x, p, p.Created)
		return
	}
	updateBillUse(x, p)
	if p.State != payment.Requested {
		// No hold is requested with this ticket any more. What only hold requests need is not stored any longer: the payers'
		// homes have it as evidence, and a completion brings its own ticket, for the same person.
		if len(p.Legs) == 0 || p.HasForeignLeg() || p.Beneficiary.Region == string(x.Self) {
			p.Ticket = nil // the hold requests sent have it as evidence, or this region signed it itself
		}
		if p.CompletableUntil().IsZero() {
			p.Persons = ledger.PersonBundle{}
			// A core system must get the same identity with every attempt to register a premium.
			if x.Format < ledger.FormatWallet || p.Premium == "" || x.Config.Book != nil {
				p.Beneficiary.Sealed = nil
			}
		}
	}
	wake := p.NextDeadline()
	x.Effects.Paying = !x.History.InRecovery()
	x.SetDeadline(state.DuePayment, p.ID, &p.Due, wake)
	before := payment.State(journal.LastState(p.StateChanges))
	p.StateChanges = ledger.AddStateChange(p.StateChanges, x.Now, uint8(p.State))
	x.PublishPayment(p, before)
	x.Payments.Put(p.ID, p)
	x.Effects.Payments = ledger.AppendOnce(x.Effects.Payments, p.ID)
	followPremiumUse(x, p)
	if p.Premium != "" {
		followPremiumPayment(x, p)
	}
}

// updateBillUse updates what a payment takes of its bill. A recovered payment has no bill until its request is retried.
func updateBillUse(x *journal.Tx, p *ledger.PaymentRecord) {
	counts := p.UsedAmount()
	if counts == p.Counted || p.Recovery != nil && p.Recovery.Lost {
		return
	}
	b := FindBill(x, p.Institution, p.Bill.ID)
	b.Used += counts - p.Counted
	p.Counted = counts
	KeepBill(x, p.Institution, p.Bill.ID, b)
}

// actID names the origin's decision on one leg, the same on every repeat. A decision that a home could not understand
// would leave the hold open for ever, so it is sent again under a new message number; the home knows it by this id and
// answers with the hold's present state.
func actID(l *payment.Leg) string { return l.HoldID + "/" + strconv.Itoa(int(l.Share)) }

// SendLegMessage sends the message that an effect of a payment requests to the home of its leg.
func SendLegMessage(x *journal.Tx, p *ledger.PaymentRecord, e payment.Effect) {
	l := &p.Legs[e.Leg]
	to := federation.Region(l.Region)
	switch e.Do {
	case payment.AskHold:
		x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
			HoldId: l.HoldID, PaymentId: p.ID, GrantId: l.GrantID, Amount: l.Asked.Fen(),
			DecideBy: p.DecideBy.UnixMicro(), Purpose: string(p.Purpose), Institution: p.Institution,
			VisitId: p.VisitID, Ticket: p.Ticket, InsuredYear: ledger.WireYear(p.InsuredYear),
			InstitutionName: x.InstitutionName(p.Institution),
		}}}, &p.Persons, &p.Beneficiary)
	case payment.SendCapture:
		if l.State == payment.LegCaptured && x.Format >= ledger.FormatAlarms {
			l.Resend = x.Now // a home that has lost the capture makes it today, which FindTimes has to know
		}
		x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
			HoldId: l.HoldID, PaymentId: p.ID, ActId: actID(l), Amount: l.Share.Fen(),
		}}}, nil, nil)
	case payment.SendRelease:
		x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
			HoldId: l.HoldID, PaymentId: p.ID, ActId: actID(l), Declined: isHiddenLeg(p, l),
		}}}, nil, nil)
	}
}

// isHiddenLeg reports whether a leg that is released appears in no answer, and so in no statement: its payment was
// declined, it belongs to an earlier attempt, or its hold was not answered in time.
func isHiddenLeg(p *ledger.PaymentRecord, l *payment.Leg) bool {
	return p.Cause == payment.CauseShort || l.Earlier || l.Amount == 0
}

// ConfirmPayment decides to capture all or a part of what a payment holds.
func ConfirmPayment(x *journal.Tx, now time.Time, c *ledger.Confirm) state.Outcome {
	return decidePayment(x, now, c.Request, c.PaymentID, func(p *ledger.PaymentRecord) ([]payment.Effect, code.Code) {
		if c.All {
			return p.Confirm(now, p.PlacedSum())
		}
		return p.Confirm(now, c.Amount)
	})
}

// CancelPayment decides to release what a payment holds.
func CancelPayment(x *journal.Tx, now time.Time, c *ledger.Cancel) state.Outcome {
	return decidePayment(x, now, c.Request, c.PaymentID, func(p *ledger.PaymentRecord) ([]payment.Effect, code.Code) {
		return p.Cancel(now)
	})
}

// decidePayment carries out a platform's decision on a payment.
func decidePayment(
	x *journal.Tx, now time.Time, r ledger.Request, id string,
	decide func(p *ledger.PaymentRecord) ([]payment.Effect, code.Code),
) state.Outcome {
	p, out, done := checkPaymentRequest(x, r, id)
	if done {
		return out
	}
	if p.Premium != "" {
		return state.Refuse(code.WrongState) // the collection decides, by what is registered
	}
	effects, code := decide(p)
	if code != "" {
		return state.Refuse(code)
	}
	x.RememberRequest(now, r, ledger.RequestResultPayment, p.ID)
	ActOnPayment(x, p, effects)
	return state.Outcome{ID: p.ID}
}

// checkPaymentRequest checks a platform's request about a payment and finds the payment; true means that the Outcome is
// the answer.
func checkPaymentRequest(
	x *journal.Tx, r ledger.Request, paymentID string,
) (*ledger.PaymentRecord, state.Outcome, bool) {
	if out, done := x.CheckRequest(r); done {
		return nil, out, true
	}
	p := x.Payments.Get(paymentID)
	switch {
	case p != nil && awaitsRecovery(x, p), x.View().IsIncomplete(&x.History, paymentID, p):
		return nil, state.Refuse(code.RegionRecovering), true
	case p == nil && x.MayBeArchived(paymentID): // it has left since the proposer looked, and a retry recalls it
		return nil, state.Refuse(code.ArchiveUnavailable), true
	case p == nil:
		return nil, state.Refuse(code.NotFound), true
	}
	return p, state.Outcome{}, false
}

// ExpirePayment acts on a payment's deadline, and reports whether the deadline was still the payment's own.
func ExpirePayment(x *journal.Tx, now time.Time, item state.Deadline) bool {
	p := x.Payments.Get(item.ID)
	if p == nil || !p.Due.Equal(item.At) {
		return false
	}
	switch {
	case x.History.NeedsSettling(p):
		settlePayment(x, now, p)
	case stageOfPremium(x, p) == stageAsked:
		declinePremium(x, now, p, code.RegionUnreachable)
	default:
		ActOnPayment(x, p, expireLegs(x, now, p))
	}
	return true
}

// findPaymentOfHold finds the payment of a hold that a peer names, if the peer is the home of that leg.
func findPaymentOfHold(x *journal.Tx, peer federation.Region, holdID string) *ledger.PaymentRecord {
	id, ok := payment.OfHold(holdID)
	if ok {
		if p := x.Payments.Get(id); p != nil {
			if l := p.Leg(holdID); l != nil && l.Region == string(peer) {
				return p
			}
		}
	}
	x.ReportViolation(peer, ledger.ViolationPayment, holdID)
	return nil
}

// HandleHoldAnswer applies a home's response to a hold request.
func HandleHoldAnswer(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.HoldAnswer) {
	p := findPaymentOfHold(x, peer, m.GetHoldId())
	if p == nil {
		return
	}
	if x.History.NeedsSettling(p) {
		RebuildLeg(x, peer, new(ledger.LegFacts{ID: m.GetHoldId()}).AddAnswer(m, now))
		return
	}
	if m.GetCode() != "" {
		errCode := code.Code(m.GetCode())
		if !payer.MayDecline(x, errCode) && !isPaidElsewhere(x, p, errCode) {
			errCode = code.CoreUnavailable
		}
		if isPaidElsewhere(x, p, errCode) {
			heedPaidElsewhere(x, p, p.Leg(m.GetHoldId()))
		}
		before := len(p.Declines)
		effects := p.OnLegRefused(now, m.GetHoldId(), x.DeclineOfAnswer(errCode, m.GetLimitedBy()))
		noteCauses(x, p, before, func(d payment.Decline) code.Cause {
			if d.GrantID != p.Leg(m.GetHoldId()).GrantID {
				return ""
			}
			return code.Cause(m.GetLimitedBy())
		})
		ActOnPayment(x, p, effects)
		return
	}
	if m.GetAmount() <= 0 {
		x.ReportViolation(peer, ledger.ViolationImpossible, m.GetHoldId())
		return
	}
	dropDisprovedClaim(x, p, peer)
	l := p.Leg(m.GetHoldId())
	l.Payer, l.PayerName, l.Unsecured = m.GetPayer(), m.GetPayerName(), x.MaskNewFlag(m.GetUnsecured())
	limitedBy := code.Code(m.GetLimitedBy())
	if !payer.MayDecline(x, limitedBy) {
		limitedBy = ""
	}
	before := *l
	effects := p.OnLegPlaced(now, m.GetHoldId(), money.Amount(m.GetAmount()), limitedBy)
	x.FeedLeg(&before, p.Leg(m.GetHoldId()), now)
	ActOnPayment(x, p, effects)
}

// HandleOutcome applies a home's report that a hold has ended.
func HandleOutcome(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Outcome) {
	p := findPaymentOfHold(x, peer, m.GetHoldId())
	if p == nil {
		return
	}
	if x.History.NeedsSettling(p) {
		RebuildLeg(x, peer, new(ledger.LegFacts{ID: m.GetHoldId()}).AddOutcome(m, now))
		return
	}
	before, leg := p.State, *p.Leg(m.GetHoldId())
	var effects []payment.Effect
	switch m.GetState() {
	case hold.Captured.String():
		p.OnLegCaptured(m.GetHoldId(), money.Amount(m.GetCaptured()))
		x.CountLeg(p.Leg(m.GetHoldId()), now)
	case hold.Released.String(), hold.Declined.String():
		effects = p.OnLegReleased(now, m.GetHoldId(), m.GetForced())
	case hold.CaptureFailed.String():
		effects = p.OnLegFailed(now, m.GetHoldId())
	default:
		x.ReportViolation(peer, ledger.ViolationImpossible, m.GetHoldId())
		return
	}
	x.FeedLeg(&leg, p.Leg(m.GetHoldId()), now)
	ActOnPayment(x, p, effects)
	x.RaiseShortfall(before, p)
	if l := p.Leg(m.GetHoldId()); !leg.State.Final() && l.State.Final() {
		x.NoteLegEnd(p, l)
	}
}

// HandleEnquiry answers a home whose hold is in doubt by sending the leg's decision again. The answer unknown does not
// end the hold: holds are requested after the payment is in this region's log, so if it knows nothing of one, it has
// lost its history.
func HandleEnquiry(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.Enquiry) {
	answer := &wirepb.EnquiryAnswer{HoldId: m.GetHoldId()}
	p := findPaymentOfHold(x, peer, m.GetHoldId())
	switch {
	case p == nil:
		answer.Unknown = true
	case awaitsRecovery(x, p):
		answer.Undecided = true
	default:
		effects, undecided := p.OnEnquiry(now, m.GetHoldId())
		ActOnPayment(x, p, effects)
		if !undecided {
			return
		}
		answer.Undecided = true
	}
	x.SendTo(peer, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: answer}}, nil, nil)
}
