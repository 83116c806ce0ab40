package ledger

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
	"gongji/gateway/internal/fsm/state"
)

// checkRequest sorts a request: refused for its key or nonce, new, done before, or with an id that another request has
// used. Every command of a platform is checked here first; true means that the Outcome is its answer.
func (x *tx) checkRequest(r Request) (state.Outcome, bool) {
	if code := x.AdmitRequest(r.Auth); code != "" {
		return state.Refuse(code), true
	}
	rec := x.requests.Get(state.JoinKey(r.Platform, r.ID))
	switch {
	case rec == nil:
		return state.Outcome{}, false
	case !rec.Matches(&r):
		return state.Refuse(code.Conflict), true
	}
	return state.Outcome{Replay: true, ID: rec.ID}, true
}

// rememberRequest stores what a request made, under the request's id. Refused requests are not stored, so their ids can
// be used again.
func (x *tx) rememberRequest(now time.Time, r Request, result, id string) {
	x.requests.Put(state.JoinKey(r.Platform, r.ID), &RequestRecord{
		Digest: r.Digest, Result: result, ID: id, At: now, Resolved: r.Resolved,
	})
	x.keepSignedRequest(now, &r, result, id)
}

// billDays is how far back a bill's visit may lie: as long as request ids are kept.
const billDays = RequestDays

// createPayment is the first entry of a payment. Request id and bill are checked here and nowhere else, since two
// requests may compete for them.
func (x *tx) createPayment(now time.Time, c *CreatePayment) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	if out, done := x.checkRetry(now, c); done {
		return out
	}
	if len(c.Ticket) > ticketMax || x.isTicketUntrusted(c.Ticket) {
		return state.Refuse(code.RegionUnreachable) // too long for any message, or its key is refused
	}
	day := date.Of(now)
	if c.VisitDate > day || c.VisitDate < day.AddDays(-billDays) {
		return state.Outcome{Code: code.InvalidRequest, Field: "/visit_date"}
	}
	used := x.sumBill(c.Institution, c.Bill.ID) + x.sumArchivedShares(c.ArchivedShares) +
		x.sumLostShares(c.Institution, c.Bill.ID)
	if used+c.Amount > c.Bill.SelfBorne-c.Bill.OwnPaid {
		return state.Outcome{Code: code.AmountExceedsSelfBorne, Field: "/amount"}
	}
	p := &PaymentRecord{
		Payment: payment.Payment{
			ID: c.PaymentID, Amount: c.Amount, AllowPartial: c.AllowPartial, AutoConfirm: c.AutoConfirm,
			DecideBy: now.Add(c.DecideWithin.Truncate(time.Microsecond)), // the state stores microseconds
		},
		Request: c.Request.withoutAuth(), Beneficiary: x.storedBeneficiary(&c.Beneficiary), Persons: c.Persons,
		Credential:  c.Credential,
		Institution: c.Institution, InstKind: c.InstKind, Purpose: c.Purpose,
		VisitID: c.VisitID, VisitDate: c.VisitDate, Bill: c.Bill, Ticket: c.Ticket, Premium: c.Premium,
	}
	p.DecideWithin, p.InsuredYear = c.DecideWithin, x.acceptYear(c.InsuredYear)
	p.Candidates, p.Declines = x.sortOffers(now, c.Offers)
	if c.Purpose == policy.PurposeEmergency {
		p.CompleteBy = x.completeBy(c.VisitDate, day)
	}
	if x.payments.Get(c.PaymentID) != nil {
		return state.Refuse(code.Conflict) // ids are random: the same command was proposed twice
	}
	if code := x.admitPremium(now, c, p); code != "" {
		return state.Refuse(code)
	}
	if len(x.History.Unsettled) > 0 && x.History.MayBeRetry(c.VisitDate) {
		x.keepTag(c.PaymentID)
		x.noteLaterPayment(c.PaymentID)
	}
	x.rememberRequest(now, c.Request, RequestResultPayment, c.PaymentID)
	x.indexPayment(p, now)
	x.payments.Put(c.PaymentID, p)
	x.actOnPayment(p, x.askPremiumHome(c, p, p.Start(now)))
	p.keepGrantOrder(c.Offers, c.Wallets)
	return state.Outcome{ID: c.PaymentID}
}

// storedBeneficiary is the beneficiary as a payment stores them: without tokens, by number if this region knows them.
func (x *tx) storedBeneficiary(p *Person) Person {
	no, _ := x.findPerson(p)
	return p.withoutTokens(no)
}

// sortOffers sorts the offers of a look-up into grants to ask and declined ones. They come from another region: invalid
// ids, and more offers than a payment ever asks, are ignored.
func (x *tx) sortOffers(now time.Time, offers []Offer) ([]payment.Candidate, []payment.Decline) {
	var candidates []payment.Candidate
	var declines []payment.Decline
	for _, o := range offers {
		region := federation.Region(o.Region)
		if o.GrantID == "" || len(o.GrantID) > idMax || (o.Region != "" && !region.Valid()) {
			continue
		}
		code := o.Code
		if code == "" {
			code = x.regionRefusal(now, region)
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
func (x *tx) regionRefusal(now time.Time, peer federation.Region) code.Code {
	if x.Directory != nil && x.Directory.Expired(now) {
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
	link := x.links.Get(string(peer))
	if link != nil && (link.Out.Waiting() >= outboxMax || link.NewEpoch != 0 || link.In.Forked ||
		link.Differs() || link.IsRecovering()) {
		return code.RegionUnreachable
	}
	return ""
}

// actOnPayment sends the messages that a payment's step requires, and stores the payment and what follows from its
// state: the use of its bill, its deadline, its premium.
func (x *tx) actOnPayment(p *PaymentRecord, effects []payment.Effect) {
	for _, e := range effects {
		x.sendLegMessage(p, e)
	}
	if p.Recovery != nil && p.Recovery.Unsettled {
		x.markUnsettled(p, p.Created)
		return
	}
	x.updateBillUse(p)
	if p.State != payment.Requested {
		// No hold is requested with this ticket any more. What only hold requests need is not stored any longer: the payers'
		// homes have it as evidence, and a completion brings its own ticket, for the same person.
		if len(p.Legs) == 0 || p.hasForeignLeg() || p.Beneficiary.Region == string(x.Self) {
			p.Ticket = nil // the hold requests sent have it as evidence, or this region signed it itself
		}
		if p.CompletableUntil().IsZero() {
			p.Persons = PersonBundle{}
			// A core system must get the same identity with every attempt to register a premium.
			if x.Format < FormatWallet || p.Premium == "" || x.cfg.Book != nil {
				p.Beneficiary.Sealed = nil
			}
		}
	}
	wake := p.NextDeadline()
	x.SetDeadline(state.DuePayment, p.ID, &p.Due, wake)
	before := payment.State(lastState(p.StateChanges))
	p.StateChanges = addStateChange(p.StateChanges, x.Now, uint8(p.State))
	x.publishPayment(p, before)
	x.payments.Put(p.ID, p)
	x.effects.Payments = appendOnce(x.effects.Payments, p.ID)
	x.followPremiumUse(p)
	if p.Premium != "" {
		x.followPremiumPayment(p)
	}
}

// updateBillUse updates what a payment takes of its bill. A recovered payment has no bill until its request is retried.
func (x *tx) updateBillUse(p *PaymentRecord) {
	counts := p.UsedAmount()
	if counts == p.Counted || p.Recovery != nil && p.Recovery.Lost {
		return
	}
	b := x.findBill(p.Institution, p.Bill.ID)
	b.Used += counts - p.Counted
	p.Counted = counts
	x.keepBill(p.Institution, p.Bill.ID, b)
}

// actID names the origin's decision on one leg, the same on every repeat. A decision that a home could not understand
// would leave the hold open for ever, so it is sent again under a new message number; the home knows it by this id and
// answers with the hold's present state.
func actID(l *payment.Leg) string { return l.HoldID + "/" + strconv.Itoa(int(l.Share)) }

func (x *tx) sendLegMessage(p *PaymentRecord, e payment.Effect) {
	l := &p.Legs[e.Leg]
	to := federation.Region(l.Region)
	switch e.Do {
	case payment.AskHold:
		x.sendTo(to, &wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: &wirepb.HoldRequest{
			HoldId: l.HoldID, PaymentId: p.ID, GrantId: l.GrantID, Amount: l.Asked.Fen(),
			DecideBy: p.DecideBy.UnixMicro(), Purpose: string(p.Purpose), Institution: p.Institution,
			VisitId: p.VisitID, Ticket: p.Ticket, InsuredYear: WireYear(p.InsuredYear),
			InstitutionName: x.institutionName(p.Institution),
		}}}, &p.Persons, &p.Beneficiary)
	case payment.SendCapture:
		if l.State == payment.LegCaptured && x.Format >= FormatAlarms {
			l.Resend = x.Now // a home that has lost the capture makes it today, which FindTimes has to know
		}
		x.sendTo(to, &wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
			HoldId: l.HoldID, PaymentId: p.ID, ActId: actID(l), Amount: l.Share.Fen(),
		}}}, nil, nil)
	case payment.SendRelease:
		x.sendTo(to, &wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
			HoldId: l.HoldID, PaymentId: p.ID, ActId: actID(l), Declined: isHiddenLeg(p, l),
		}}}, nil, nil)
	}
}

// hasForeignLeg reports whether a payer of another region was asked.
func (p *PaymentRecord) hasForeignLeg() bool {
	for i := range p.Legs {
		if p.Legs[i].Region != string(regionOfID(p.ID)) {
			return true
		}
	}
	return false
}

// isHiddenLeg reports whether a leg that is released appears in no answer, and so in no statement: its payment was
// declined, it belongs to an earlier attempt, or its hold was not answered in time.
func isHiddenLeg(p *PaymentRecord, l *payment.Leg) bool {
	return p.Cause == payment.CauseShort || l.Earlier || l.Amount == 0
}

func (x *tx) confirmPayment(now time.Time, c *Confirm) state.Outcome {
	return x.decidePayment(now, c.Request, c.PaymentID, func(p *PaymentRecord) ([]payment.Effect, code.Code) {
		if c.All {
			return p.Confirm(now, p.PlacedSum())
		}
		return p.Confirm(now, c.Amount)
	})
}

func (x *tx) cancelPayment(now time.Time, c *Cancel) state.Outcome {
	return x.decidePayment(now, c.Request, c.PaymentID, func(p *PaymentRecord) ([]payment.Effect, code.Code) {
		return p.Cancel(now)
	})
}

// decidePayment carries out a platform's decision on a payment.
func (x *tx) decidePayment(
	now time.Time, r Request, id string, decide func(p *PaymentRecord) ([]payment.Effect, code.Code),
) state.Outcome {
	p, out, done := x.checkPaymentRequest(r, id)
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
	x.rememberRequest(now, r, RequestResultPayment, p.ID)
	x.actOnPayment(p, effects)
	return state.Outcome{ID: p.ID}
}

// checkPaymentRequest checks a platform's request about a payment and finds the payment; true means that the Outcome is
// the answer.
func (x *tx) checkPaymentRequest(r Request, paymentID string) (*PaymentRecord, state.Outcome, bool) {
	if out, done := x.checkRequest(r); done {
		return nil, out, true
	}
	p := x.payments.Get(paymentID)
	switch {
	case p != nil && x.awaitsRecovery(p), x.view().IsIncomplete(&x.History, paymentID, p):
		return nil, state.Refuse(code.RegionRecovering), true
	case p == nil && x.MayBeArchived(paymentID): // it has left since the proposer looked, and a retry recalls it
		return nil, state.Refuse(code.ArchiveUnavailable), true
	case p == nil:
		return nil, state.Refuse(code.NotFound), true
	}
	return p, state.Outcome{}, false
}

// expirePayment acts on a payment's deadline, and reports whether the deadline was still the payment's own.
func (x *tx) expirePayment(now time.Time, item state.Deadline) bool {
	p := x.payments.Get(item.ID)
	if p == nil || !p.Due.Equal(item.At) {
		return false
	}
	switch {
	case x.History.needsSettling(p):
		x.settlePayment(now, p)
	case x.premiumStage(p) == stageAsked:
		x.declinePremium(now, p, code.RegionUnreachable)
	default:
		x.actOnPayment(p, p.Expire(now))
	}
	return true
}

// findPaymentOfHold finds the payment of a hold that a peer names, if the peer is the home of that leg.
func (x *tx) findPaymentOfHold(peer federation.Region, holdID string) *PaymentRecord {
	id, ok := payment.OfHold(holdID)
	if ok {
		if p := x.payments.Get(id); p != nil {
			if l := p.Leg(holdID); l != nil && l.Region == string(peer) {
				return p
			}
		}
	}
	x.reportViolation(peer, ViolationPayment, holdID)
	return nil
}

func (x *tx) handleHoldAnswer(now time.Time, peer federation.Region, m *wirepb.HoldAnswer) {
	p := x.findPaymentOfHold(peer, m.GetHoldId())
	if p == nil {
		return
	}
	if x.History.needsSettling(p) {
		x.rebuildLeg(peer, new(LegFacts{ID: m.GetHoldId()}).AddAnswer(m, now))
		return
	}
	if m.GetCode() != "" {
		errCode := code.Code(m.GetCode())
		if !x.mayDecline(errCode) && !x.isPaidElsewhere(p, errCode) {
			errCode = code.CoreUnavailable
		}
		if x.isPaidElsewhere(p, errCode) {
			x.heedPaidElsewhere(p, p.Leg(m.GetHoldId()))
		}
		x.actOnPayment(p, p.OnLegRefused(now, m.GetHoldId(), x.DeclineOfAnswer(errCode, m.GetLimitedBy())))
		return
	}
	if m.GetAmount() <= 0 {
		x.reportViolation(peer, ViolationImpossible, m.GetHoldId())
		return
	}
	x.dropDisprovedClaim(p, peer)
	l := p.Leg(m.GetHoldId())
	l.Payer, l.PayerName, l.Unsecured = m.GetPayer(), m.GetPayerName(), x.maskNewFlag(m.GetUnsecured())
	limitedBy := code.Code(m.GetLimitedBy())
	if !x.mayDecline(limitedBy) {
		limitedBy = ""
	}
	before := *l
	effects := p.OnLegPlaced(now, m.GetHoldId(), money.Amount(m.GetAmount()), limitedBy)
	x.feedLeg(&before, p.Leg(m.GetHoldId()), now)
	x.actOnPayment(p, effects)
}

func (x *tx) handleOutcome(now time.Time, peer federation.Region, m *wirepb.Outcome) {
	p := x.findPaymentOfHold(peer, m.GetHoldId())
	if p == nil {
		return
	}
	if x.History.needsSettling(p) {
		x.rebuildLeg(peer, new(LegFacts{ID: m.GetHoldId()}).AddOutcome(m, now))
		return
	}
	before, leg := p.State, *p.Leg(m.GetHoldId())
	var effects []payment.Effect
	switch m.GetState() {
	case hold.Captured.String():
		p.OnLegCaptured(m.GetHoldId(), money.Amount(m.GetCaptured()))
		x.countLeg(p.Leg(m.GetHoldId()), now)
	case hold.Released.String(), hold.Declined.String():
		effects = p.OnLegReleased(now, m.GetHoldId(), m.GetForced())
	case hold.CaptureFailed.String():
		effects = p.OnLegFailed(now, m.GetHoldId())
	default:
		x.reportViolation(peer, ViolationImpossible, m.GetHoldId())
		return
	}
	x.feedLeg(&leg, p.Leg(m.GetHoldId()), now)
	x.actOnPayment(p, effects)
	x.raiseShortfall(before, p)
	if l := p.Leg(m.GetHoldId()); !leg.State.Final() && l.State.Final() {
		x.noteLegEnd(p, l)
	}
}

// handleEnquiry answers a home whose hold is in doubt by sending the leg's decision again. The answer unknown does not
// end the hold: holds are requested after the payment is in this region's log, so if it knows nothing of one, it has
// lost its history.
func (x *tx) handleEnquiry(now time.Time, peer federation.Region, m *wirepb.Enquiry) {
	answer := &wirepb.EnquiryAnswer{HoldId: m.GetHoldId()}
	p := x.findPaymentOfHold(peer, m.GetHoldId())
	switch {
	case p == nil:
		answer.Unknown = true
	case x.awaitsRecovery(p):
		answer.Undecided = true
	default:
		effects, undecided := p.OnEnquiry(now, m.GetHoldId())
		x.actOnPayment(p, effects)
		if !undecided {
			return
		}
		answer.Undecided = true
	}
	x.sendTo(peer, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: answer}}, nil, nil)
}
