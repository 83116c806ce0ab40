package service

// This file makes, confirms and cancels payments at the visit region.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
)

// checkOrder checks a payment against what this region knows by itself, in the order that package api promises. The
// bill is checked before.
func (s *Service) checkOrder(ctx context.Context, o *payment.Order) error {
	rules, err := s.currentRules()
	if err != nil {
		return err
	}
	if o.DecideWithin == 0 {
		o.DecideWithin = time.Duration(rules.DecideWithinSecondsMax) * time.Second
	}
	switch {
	case !o.Beneficiary.HasNumber(o.Holder):
		s.Audit("impersonation", slog.String("beneficiary", o.Beneficiary.Number.Mask()),
			slog.String("home", o.Beneficiary.Region), slog.String("credential", o.Credential),
			slog.String("institution", o.Institution), slog.String("visit", o.VisitID))
		return s.newRefusal(code.CredentialMismatch)
	case o.Beneficiary.Region != string(s.Self) && o.EffectiveCredential() != payment.ECredential && !o.RemoteUse:
		return s.newRefusal(code.RemoteUseRequired)
	}
	if err = s.checkInstitution(ctx, rules, o); err != nil {
		return err
	}
	return s.checkMayBegin(federation.Region(o.Beneficiary.Region))
}

// checkMayBegin refuses new holds with a region while the directory or this region's key has expired, the pair is
// closed, or the disks are full.
func (s *Service) checkMayBegin(with federation.Region) error {
	in, now := s.Ledger.InForce(), s.Now()
	if in.ExpiryStops(now, with) {
		e := s.newRefusal(code.RegionUnreachable)
		e.Detail = "The federation's directory has expired. New holds are blocked until a new directory takes effect."
		e.DetailZH = "成员目录已过期，新目录生效前不办理新的资金冻结。"
		return e
	}
	if with != s.Self {
		if err := s.checkOwnKeys(); err != nil {
			return err
		}
	}
	if in.IsPaused(with) {
		e := s.newRefusal(code.RegionPairClosed)
		e.Detail = "The region's operators have paused new payments. Use another payment method, or contact the operators."
		e.DetailZH = "统筹区已暂停受理新的共济支付，请改用其他方式支付或联系统筹区。"
		return e
	}
	if !in.PairOpen(now, with) {
		return s.newRefusal(code.RegionPairClosed)
	}
	return s.checkRoom()
}

// lookUp asks the beneficiary's home. paymentID is empty for a quote, and then the ticket is of no use.
func (s *Service) lookUp(
	ctx context.Context, in *pass, o *payment.Order, paymentID string,
) (*wirepb.Ticket, []byte, error) {
	home := federation.Region(o.Beneficiary.Region)
	if err := in.enter(ctx, o.Beneficiary); err != nil {
		return nil, nil, err
	}
	q := &wirepb.LookUp{
		PaymentId: paymentID, Amount: o.Amount.Fen(), SelfBorne: o.Bill.SelfBorne.Fen(),
		OwnAccountPaid: o.Bill.OwnPaid.Fen(), Credential: o.EffectiveCredential(), RemoteUse: o.RemoteUse,
		Grants: o.Grants, Named: len(o.Grants) > 0, Expires: s.Now().Add(o.DecideWithin).UnixMicro(),
	}
	if o.Purpose.Premium() { // the home learns no other purpose
		q.Premium, q.InsuredYear = string(o.Purpose), ledger.WireYear(o.InsuredYear)
	}
	began := s.Now()
	got, err := s.Exchange.Ask(ctx, home, &wirepb.Body{Kind: &wirepb.Body_LookUp{LookUp: q}}, o.Beneficiary)
	in.endLookUp(ctx, got, err)
	s.Exchange.RecordLookUp(ctx, home, q, began, err)
	if err != nil {
		return nil, nil, s.queryError(err, home)
	}
	ticket := got.Body.GetTicket()
	if ticket == nil || ticket.GetPaymentId() != paymentID || ticket.GetVisitRegion() != string(s.Self) {
		return nil, nil, s.queryError(errAnswer, home)
	}
	if err = s.checkPremiumTicket(o, ticket); err != nil {
		return nil, nil, err
	}
	if ticket.GetCode() != "" {
		return nil, nil, s.ticketError(o, ticket)
	}
	return ticket, got.Proof, s.checkEarlierPremium(ctx, ticket.GetPremiumPayment())
}

// ticketError is the error for a look-up that the beneficiary's home has rejected.
func (s *Service) ticketError(o *payment.Order, ticket *wirepb.Ticket) error {
	e := s.newRefusal(code.Code(ticket.GetCode()))
	e.Origin = o.Beneficiary.Region
	if e.Code == code.IdentityMismatch || e.Code == code.BeneficiaryNotInsured {
		e.Field = "/beneficiary"
	}
	if e.Code == code.BeneficiaryNotInsured && o.Purpose == policy.PurposeResidentPremium {
		e.Detail = "A resident premium requires active insurance in the resident scheme. Check the person's scheme and " +
			"insurance status."
		e.DetailZH = "缴纳居民医保保费须为正常参保的城乡居民医保参保人，请核对参保险种和参保状态。"
	}
	if why, known := homeCauses[exchange.CauseOfTicket(ticket)]; known {
		e.Region, e.Detail, e.DetailZH = e.Origin, why.text, why.textZH
	}
	return e
}

// CreatePayment makes a payment and waits for its holds.
func (s *Service) CreatePayment(
	ctx context.Context, key ledger.Request, o payment.Order,
) (client.Payment, bool, error) {
	ctx = leader.ShareReads(ctx)
	in := s.newPass(key.Platform)
	defer in.leave()
	c, err := s.paymentCommand(ctx, in, key, &o)
	if err != nil {
		in.leave()
		return s.replayOrRefuse(ctx, key, err)
	}
	made, err := in.propose(ctx, c)
	if err != nil {
		return client.Payment{}, false, err
	}
	if made.Replay {
		earlier, failed := s.Payment(ctx, made.ID)
		return earlier, true, failed
	}
	p, err := in.awaitHolds(ctx, c.PaymentID)
	if slices.ContainsFunc(p.Declines, func(d client.Decline) bool { return d.Code == string(code.PremiumPaid) }) {
		return client.Payment{}, false, s.newRefusal(code.PremiumPaid) // another payment reached the home first
	}
	return p, false, err
}

// hasAnswer reports whether a new payment can be answered: the holds are decided, an automatic confirm has captured,
// and if the payment is declined, what was held for it is released. Legs that were given up are not waited for.
func hasAnswer(p *ledger.PaymentRecord) bool {
	switch {
	case p.State == payment.Requested:
		return false
	case p.State == payment.Capturing:
		return !p.AutoConfirm
	case p.Status() != payment.Declined:
		return true
	}
	for i := range p.Legs {
		if l := &p.Legs[i]; !l.GivenUp && !l.Earlier && !l.State.Final() {
			return false
		}
	}
	return true
}

// replayOrRefuse answers a request that was refused before the log. If the same request has been carried out meanwhile,
// that may be the reason (its own amount counts on the bill), and the payment that it made is the answer.
func (s *Service) replayOrRefuse(ctx context.Context, key ledger.Request, refusal error) (client.Payment, bool, error) {
	if errors.Is(refusal, consensus.ErrBusy) && !s.HasRequest(key) { // an overload saves the round to the followers
		return client.Payment{}, false, refusal
	}
	made, err := s.FindRequest(ctx, key)
	switch {
	case err != nil && (made != nil || isFinalRefusal(refusal)): // A final refusal would hide an earlier success.
		return client.Payment{}, false, err
	case made == nil || made.Result != ledger.RequestResultPayment:
		return client.Payment{}, false, refusal
	}
	p, err := s.Payment(ctx, made.ID)
	return p, true, err
}

// isFinalRefusal reports whether an error tells the platform not to retry.
func isFinalRefusal(err error) bool {
	c := code.Of(err)
	if e, ok := errors.AsType[*api.Error](err); ok {
		c = e.Code
	}
	return c != "" && !c.Retryable()
}

// paymentCommand checks an order, asks the beneficiary's home who may pay, and makes the command that creates the
// payment.
func (s *Service) paymentCommand(
	ctx context.Context, in *pass, key ledger.Request, o *payment.Order,
) (*ledger.CreatePayment, error) {
	id := s.Ledger.TagID(s.Vault.IDAt("p-"+string(s.Self), s.Now()), key, o.Institution, o.Bill.ID)
	switch lost, err := s.isLostRequest(ctx, key, id, o); {
	case err != nil:
		return nil, err
	case lost:
		return s.retryCommand(key, id, o)
	}
	o.KinCodeAccepted = s.acceptsKinCode()
	if err := s.checkBillBeforeLog(ctx, o); err != nil {
		return nil, err
	}
	if err := s.checkOrder(ctx, o); err != nil {
		return nil, err
	}
	c := newPaymentCommand(key, id, o)
	ticket, proof, err := s.lookUp(ctx, in, o, c.PaymentID)
	if err != nil {
		return nil, s.doubtRefusal(o, err)
	}
	c.Offers, c.Wallets = s.ledgerOffers(ticket), s.walletsForLog(ticket)
	if err = s.checkOwnPayers(ctx, key, o.VisitDate, c.Offers); err != nil {
		return nil, err
	}
	if err = in.admitPayers(ctx, c.Offers); err != nil {
		return nil, s.doubtRefusal(o, err)
	}
	if c.Beneficiary, err = s.Vault.Person(o.Beneficiary, s.Vault.NewPersonNumber()); errors.Is(err, crypto.ErrAway) {
		return nil, s.doubtRefusal(o, api.NewKeyOutage())
	} else if err != nil {
		return nil, err
	}
	c.InsuredYear, c.ArchivedShares = o.InsuredYear, s.findArchivedShares(o.Institution, o.Bill.ID)
	c.AsksHome = ticket.GetKeepsPremiums() && s.Ledger.InForce().Format >= ledger.FormatAlarms
	c.Ticket, c.Persons = s.commitTicket(proof, o.Beneficiary, c.Beneficiary.Sealed)
	return c, nil
}

func newPaymentCommand(key ledger.Request, id string, o *payment.Order) *ledger.CreatePayment {
	return &ledger.CreatePayment{
		Request: key, PaymentID: id, Credential: o.Credential,
		Institution: o.Institution, InstKind: string(o.InstitutionKind), Purpose: o.Purpose, VisitID: o.VisitID,
		VisitDate: o.VisitDate, Bill: o.Bill, Amount: o.Amount, AllowPartial: o.AllowPartial, AutoConfirm: o.AutoConfirm,
		DecideWithin: o.DecideWithin,
	}
}

// commitTicket makes the ticket without its salt and the sealed person, with the salted digest that the ticket has of
// the person. The payer's home can check one by the other, and nobody can guess an identity from the ticket in
// evidence.
func (s *Service) commitTicket(ticket []byte, who person.Person, sealed []byte) ([]byte, ledger.PersonBundle) {
	b := s.Vault.Bundle(who, sealed)
	blind, salt, digest := evidence.BlindTicket(ticket)
	if digest != ([federation.HashSize]byte{}) &&
		digest == federation.PersonsDigest(s.Exchange.Sealer.Hash, salt, vault.EncodeClear(who)) {
		b.Salt, b.Digest = salt, digest
		return blind, b
	}
	return ticket, b
}

// ledgerOffers are the grants of a ticket in the order of use; those that cannot be asked have the reason.
func (s *Service) ledgerOffers(ticket *wirepb.Ticket) []ledger.Offer {
	var offers []ledger.Offer
	for _, x := range ticket.GetOffers() {
		o := ledger.Offer{GrantID: x.GetGrantId(), Region: x.GetRegion()}
		if !s.Exchange.IsReachable(federation.Region(o.Region)) {
			o.Code = code.RegionUnreachable
		}
		offers = append(offers, o)
	}
	for i, x := range ticket.GetDeclines() {
		errCode := code.Code(x.GetCode())
		if !errCode.MayDecline() && errCode != code.OwnAccountFirst {
			errCode = code.GrantNotActive
		}
		at := min(i+max(int(x.GetOffersBefore()), 0), len(offers))
		offers = slices.Insert(offers, at, ledger.Offer{GrantID: x.GetGrantId(), Region: x.GetRegion(), Code: errCode})
	}
	return offers
}

// awaitPayment waits until enough is true of a payment, at most so long, and returns the payment as it is then.
func (s *Service) awaitPayment(
	ctx context.Context, id string, most time.Duration, enough func(*ledger.PaymentRecord) bool,
) (client.Payment, error) {
	wait, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	var last *ledger.PaymentRecord
	err := s.Exchange.WaitForChange(wait, id, func() (bool, error) {
		p, err := s.findPayment(ctx, id)
		if err != nil {
			return true, err
		}
		last = p
		return enough(p), nil
	})
	if err != nil {
		return client.Payment{}, err
	}
	return s.clientPayment(last), nil
}

// findPayment reads a payment, or returns not_found.
func (s *Service) findPayment(ctx context.Context, id string) (*ledger.PaymentRecord, error) {
	return orNotFound(read(ctx, s, func(v ledger.View) (*ledger.PaymentRecord, error) { return v.Payment(id) }))
}

// Payment reads a payment.
func (s *Service) Payment(ctx context.Context, id string) (client.Payment, error) {
	history := s.Ledger.InForce().History
	p, err := orNotFound(read(ctx, s, func(v ledger.View) (*ledger.PaymentRecord, error) {
		found, failed := v.Payment(id)
		if failed == nil && v.IsIncomplete(&history, id, found) {
			return nil, s.newRefusal(code.RegionRecovering)
		}
		return found, failed
	}))
	if err != nil {
		return client.Payment{}, err
	}
	return s.clientPayment(p), nil
}

// Confirm captures what is held, or a part of it.
func (s *Service) Confirm(
	ctx context.Context, key ledger.Request, id string, amount *money.Amount, wait time.Duration,
) (client.Payment, bool, error) {
	c := &ledger.Confirm{Request: key, PaymentID: id, All: amount == nil}
	if amount != nil {
		c.Amount = *amount
	}
	p, replay, err := s.decidePayment(ctx, c, id, wait)
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == code.InvalidAmount {
		e.Field, e.Detail, e.DetailZH = "/amount", "The confirmed amount must not exceed the held amount.",
			"确认金额不得超过已冻结金额（held）。"
	}
	return p, replay, err
}

// Cancel releases everything that is held.
func (s *Service) Cancel(ctx context.Context, key ledger.Request, id string) (client.Payment, bool, error) {
	return s.decidePayment(ctx, &ledger.Cancel{Request: key, PaymentID: id}, id, cancelWait)
}

// cancelWait is how long a cancel waits for the legs: most answer at once.
const cancelWait = 2 * time.Second

func (s *Service) decidePayment(
	ctx context.Context, c state.Command, id string, wait time.Duration,
) (client.Payment, bool, error) {
	ctx = leader.ShareReads(ctx)
	if err := s.recallPayment(ctx, id); err != nil {
		return client.Payment{}, false, err
	}
	o, err := s.propose(ctx, c)
	if err != nil {
		return client.Payment{}, false, err
	}
	p, err := s.awaitPayment(ctx, id, wait, func(p *ledger.PaymentRecord) bool { return p.State.Final() })
	return p, o.Replay, err
}
