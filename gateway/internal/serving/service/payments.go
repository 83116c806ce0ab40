package service

// This file creates, confirms and cancels payments in the visit region. Each operation prepares one command, proposes
// it to the region's log, and waits for the result to appear in the payment's record. The command is applied in
// fsm/apply/visit/payment.go, which puts the messages for the payers' regions into the outbox. Once the command is in
// the log, the payment continues even if the request is interrupted or this node crashes.
//
// Start reading at CreatePayment and Confirm. The comments use these terms:
//
//   - An order is a platform's request for a payment.
//   - A look-up is a query to the beneficiary's region, where the patient is insured.
//   - A ticket is the signed response to a look-up. It offers the grants that may pay, in their order of use. A payer's
//     region places no hold without it.
//   - A leg is one payer's part of a payment.
//   - A pass records the capacity that a request has reserved under the overload limits. See admit.go.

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
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/telemetry"
)

// checkOrder makes the checks that need no other region, in the sequence that package api promises. The caller has
// already checked the bill. An order that names no time to confirm or cancel gets the longest time that the rules
// allow.
func (s *Service) checkOrder(ctx context.Context, o *payment.Order) error {
	rules, err := s.currentRules()
	if err != nil {
		return err
	}
	if o.DecideWithin == 0 {
		o.DecideWithin = time.Duration(rules.DecideWithinSecondsMax) * time.Second
	}
	// The credential that was presented must be the beneficiary's own.
	if !o.Beneficiary.HasNumber(o.Holder) {
		s.Audit("impersonation", slog.String("beneficiary", o.Beneficiary.Number.Mask()),
			slog.String("home", o.Beneficiary.Region), slog.String("credential", o.Credential),
			slog.String("institution", o.Institution), slog.Any("visit", telemetry.FreeText(o.VisitID)))
		return s.newRefusal(code.CredentialMismatch)
	}
	needsRemoteUse := o.Beneficiary.Region != string(s.Self) && o.EffectiveCredential() != payment.ECredential
	if needsRemoteUse && !o.RemoteUse {
		return s.newRefusal(code.RemoteUseRequired)
	}
	if err = s.checkInstitution(ctx, rules, o); err != nil {
		return err
	}
	return s.checkMayBegin(federation.Region(o.Beneficiary.Region))
}

// checkMayBegin returns an error if no new hold may involve the given region, which may be this one. New holds are
// blocked in these cases:
//
//   - The directory, which is the signed list of the federation's members, has expired.
//   - The hold involves another region, and this region's key has expired or was revoked.
//   - The operators have paused new payments, or the pair of regions is closed.
//   - The disks are full.
func (s *Service) checkMayBegin(with federation.Region) error {
	inForce := s.Ledger.InForce()
	now := s.Now()
	if inForce.ExpiryStops(now, with) {
		return s.newExplainedRefusal(code.RegionUnreachable,
			"The federation's directory has expired. New holds are blocked until a new directory takes effect.",
			"成员目录已过期，新目录生效前不办理新的资金冻结。")
	}
	if with != s.Self {
		if err := s.checkOwnKeys(); err != nil {
			return err
		}
	}
	if inForce.IsPaused(with) {
		return s.newExplainedRefusal(code.RegionPairClosed,
			"The region's operators have paused new payments. Use another payment method, or contact the operators.",
			"统筹区已暂停受理新的共济支付，请改用其他方式支付或联系统筹区。")
	}
	if !inForce.PairOpen(now, with) {
		return s.newRefusal(code.RegionPairClosed)
	}
	return s.checkRoom()
}

// CreatePayment writes a new payment to the log, and waits up to holdsWait for the payers' regions to place or decline
// its holds. It returns the payment in the state that it has reached by then.
//
// The boolean result reports that the request is a retry. A retry returns the payment of the first attempt, and holds
// no more money.
func (s *Service) CreatePayment(
	ctx context.Context, key ledger.Request, o payment.Order,
) (client.Payment, bool, error) {
	ctx = leader.ShareReads(ctx)
	in := s.newPass(key.Platform)
	defer in.leave()
	c, err := s.paymentCommand(ctx, in, key, &o)
	if err != nil {
		in.leave() // Other requests can use this capacity while this one searches for an earlier attempt.
		return s.replayOrRefuse(ctx, key, err)
	}
	outcome, err := in.propose(ctx, c)
	if err != nil {
		return client.Payment{}, false, err
	}
	if outcome.Replay {
		earlier, readErr := s.Payment(ctx, outcome.ID)
		return earlier, true, readErr
	}
	p, err := in.awaitHolds(ctx, c.PaymentID)
	if slices.ContainsFunc(p.Declines, func(d client.Decline) bool { return d.Code == string(code.PremiumPaid) }) {
		// Another payment of the same premium reached the beneficiary's region first.
		return client.Payment{}, false, s.newRefusal(code.PremiumPaid)
	}
	return p, false, err
}

// hasAnswer reports whether a new payment has progressed far enough for the response to the platform:
//
//   - The payment is no longer waiting for holds.
//   - If it is confirmed automatically, its captures have finished.
//   - If it is declined, the money that was held for it has been released. The response does not wait for a leg that
//     was given up after a timeout, or for a leg of an earlier attempt at an emergency payment.
func hasAnswer(p *ledger.PaymentRecord) bool {
	switch {
	case p.State == payment.Requested:
		return false
	case p.State == payment.Capturing:
		return !p.AutoConfirm
	case p.Status() != payment.Declined:
		return true
	}
	for _, leg := range p.Legs {
		if !leg.GivenUp && !leg.Earlier && !leg.State.Final() {
			return false
		}
	}
	return true
}

// replayOrRefuse chooses the response to a request that was rejected before it reached the log. An earlier attempt with
// the same request ID may have succeeded in the meantime. That can even be the cause of the rejection, because the
// earlier attempt's amount counts against the bill. The response is then the payment of that attempt.
func (s *Service) replayOrRefuse(ctx context.Context, key ledger.Request, refusal error) (client.Payment, bool, error) {
	// FindRequest needs a round trip to the followers. An overloaded node skips that round trip, unless its own state may
	// have the request. This is safe because the platform retries after an overload.
	if errors.Is(refusal, consensus.ErrBusy) && !s.HasRequest(key) {
		return client.Payment{}, false, refusal
	}
	earlier, err := s.FindRequest(ctx, key)
	if err != nil {
		// If earlier is set, err means that the request ID was reused for other content. Otherwise the search has failed. A
		// final rejection could then hide an earlier success, so the platform receives err instead.
		if earlier != nil || isFinalRefusal(refusal) {
			return client.Payment{}, false, err
		}
		return client.Payment{}, false, refusal
	}
	if earlier == nil || earlier.Result != ledger.RequestResultPayment {
		return client.Payment{}, false, refusal
	}
	p, err := s.Payment(ctx, earlier.ID)
	return p, true, err
}

// isFinalRefusal reports whether an error has a code after which a platform does not retry.
func isFinalRefusal(err error) bool {
	e := asAPIError(err)
	return e != nil && !e.Code.Retryable()
}

// paymentCommand checks an order, queries the beneficiary's region for the grants that may pay, and returns the command
// that creates the payment. No payment exists and no money is held until that command is in the log.
func (s *Service) paymentCommand(
	ctx context.Context, in *pass, key ledger.Request, o *payment.Order,
) (*ledger.CreatePayment, error) {
	id := s.newPaymentID(key, o)
	// A restore from a backup can lose the record of a request that was already paid. Tags in the payment's ID identify
	// a retry of such a request, so that it is not paid again. See retry.go.
	lost, err := s.isLostRequest(ctx, key, id, o)
	if err != nil {
		return nil, err
	}
	if lost {
		return s.retryCommand(key, id, o)
	}
	o.KinCodeAccepted = s.acceptsKinCode()
	if err = s.checkBillBeforeLog(ctx, o); err != nil {
		return nil, err
	}
	if err = s.checkOrder(ctx, o); err != nil {
		return nil, err
	}
	c := newPaymentCommand(key, id, o)
	ticket, proof, err := s.lookUp(ctx, in, o, c.PaymentID)
	if err != nil {
		return nil, s.doubtRefusal(o, err)
	}
	c.Offers = s.ledgerOffers(ticket)
	c.Wallets = offeredWallets(ticket)
	if err = s.checkOwnPayers(ctx, key, o.VisitDate, c.Offers); err != nil {
		return nil, err
	}
	if err = in.admitPayers(ctx, c.Offers); err != nil {
		return nil, s.doubtRefusal(o, err)
	}
	number := s.Vault.NewPersonNumber()
	// The log must not contain an identity in plaintext. ErrAway means that the keys to encrypt it are unavailable.
	c.Beneficiary, err = s.Vault.Person(o.Beneficiary, number)
	if errors.Is(err, crypto.ErrAway) {
		return nil, s.doubtRefusal(o, api.NewKeyOutage())
	}
	if err != nil {
		return nil, err
	}
	c.InsuredYear = o.InsuredYear
	c.ArchivedShares = s.findArchivedShares(o.Institution, o.Bill.ID)
	c.AsksHome = ticket.GetKeepsPremiums()
	c.Ticket, c.Persons = s.commitTicket(proof, o.Beneficiary, c.Beneficiary.Sealed)
	return c, nil
}

func (s *Service) newPaymentID(key ledger.Request, o *payment.Order) string {
	randomID := s.Vault.IDAt("p-"+string(s.Self), s.Now())
	return s.Ledger.TagID(randomID, key, o.Institution, o.Bill.ID)
}

func newPaymentCommand(key ledger.Request, id string, o *payment.Order) *ledger.CreatePayment {
	return &ledger.CreatePayment{
		Request:      key,
		PaymentID:    id,
		Credential:   o.Credential,
		Institution:  o.Institution,
		InstKind:     string(o.InstitutionKind),
		Purpose:      o.Purpose,
		VisitID:      o.VisitID,
		VisitDate:    o.VisitDate,
		Bill:         o.Bill,
		Amount:       o.Amount,
		AllowPartial: o.AllowPartial,
		AutoConfirm:  o.AutoConfirm,
		DecideWithin: o.DecideWithin,
	}
}

// commitTicket returns the ticket and the encrypted beneficiary in the form in which hold requests carry them.
//
// The ticket contains a salted digest of the beneficiary's identity. commitTicket moves the salt from the ticket to the
// bundle with the encrypted identity. The payer's region receives both, so it can verify that the ticket was issued for
// this person. Evidence shows the ticket without the salt, so nobody can find the identity by testing guesses against
// the digest.
//
// A ticket without a digest of this person is returned unchanged.
func (s *Service) commitTicket(ticket []byte, who person.Person, sealed []byte) ([]byte, ledger.PersonBundle) {
	bundle := s.Vault.Bundle(who, sealed)
	withoutSalt, salt, digest := evidence.BlindTicket(ticket)
	hasDigest := digest != [federation.HashSize]byte{}
	if hasDigest && digest == federation.PersonsDigest(s.Exchange.Sealer.Hash, salt, vault.EncodeClear(who)) {
		bundle.Salt = salt
		bundle.Digest = digest
		return withoutSalt, bundle
	}
	return ticket, bundle
}

// ledgerOffers lists all grants of a ticket in their order of use. A grant has a decline code if no hold can be
// requested under it, because the beneficiary's region has declined it or the payer's region is unreachable.
func (s *Service) ledgerOffers(ticket *wirepb.Ticket) []ledger.Offer {
	var offers []ledger.Offer
	for _, offered := range ticket.GetOffers() {
		offer := ledger.Offer{GrantID: offered.GetGrantId(), Region: offered.GetRegion()}
		if !s.Exchange.IsReachable(federation.Region(offer.Region)) {
			offer.Code = code.RegionUnreachable
		}
		offers = append(offers, offer)
	}
	for i, declined := range ticket.GetDeclines() {
		// The code comes from another region, so it is replaced unless it is a known reason for a decline.
		reason := code.Code(declined.GetCode())
		if !reason.MayDecline() && reason != code.OwnAccountFirst {
			reason = code.GrantNotActive
		}
		// This restores the grant's position, which is after offersBefore offers and the i declines that are already
		// inserted.
		offersBefore := max(int(declined.GetOffersBefore()), 0)
		at := min(i+offersBefore, len(offers))
		offer := ledger.Offer{GrantID: declined.GetGrantId(), Region: declined.GetRegion(), Code: reason}
		offers = slices.Insert(offers, at, offer)
	}
	return offers
}

// awaitPayment waits until enough reports true for the payment, or until the timeout has passed. The timeout is not an
// error. In both cases, the result is the payment's current state.
func (s *Service) awaitPayment(
	ctx context.Context, id string, timeout time.Duration, enough func(*ledger.PaymentRecord) bool,
) (client.Payment, error) {
	p, err := s.awaitRecord(ctx, id, timeout, enough)
	if err != nil {
		return client.Payment{}, err
	}
	return s.clientPayment(p), nil
}

// awaitRecord is awaitPayment for a caller that needs the stored record.
func (s *Service) awaitRecord(
	ctx context.Context, id string, timeout time.Duration, enough func(*ledger.PaymentRecord) bool,
) (*ledger.PaymentRecord, error) {
	wait, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last *ledger.PaymentRecord
	err := s.Exchange.WaitForChange(wait, id, func() (bool, error) {
		// The read uses ctx instead of wait, because the last read happens after the timeout.
		p, err := s.findPayment(ctx, id)
		if err != nil {
			return true, err
		}
		last = p
		return enough(p), nil
	})
	return last, err
}

// findPayment returns the newest state of a payment. It returns not_found instead of a nil record.
func (s *Service) findPayment(ctx context.Context, id string) (*ledger.PaymentRecord, error) {
	return orNotFound(readByID(ctx, s, ledger.View.Payment, id))
}

// Payment returns the newest state of a payment, as the API shows it. After a restore, it fails with region_recovering
// while the recovery may still find the payment or add to it. A platform therefore never acts on an incomplete record.
func (s *Service) Payment(ctx context.Context, id string) (client.Payment, error) {
	p, err := s.findWholePayment(ctx, id)
	if err != nil {
		return client.Payment{}, err
	}
	return s.clientPayment(p), nil
}

// findWholePayment is Payment for a caller that needs the stored record.
func (s *Service) findWholePayment(ctx context.Context, id string) (*ledger.PaymentRecord, error) {
	history := s.Ledger.InForce().History
	return orNotFound(read(ctx, s, func(v ledger.View) (*ledger.PaymentRecord, error) {
		found, err := v.Payment(id)
		if err == nil && v.IsIncomplete(&history, id, found) {
			return nil, s.newRefusal(code.RegionRecovering)
		}
		return found, err
	}))
}

// Confirm records the platform's decision to capture the given amount, or everything that is held if amount is nil. It
// then waits at most the given time for the payers' regions to report their captures. The boolean result reports that
// the request is a retry.
//
// The log entry is the decision, and no timeout or crash reverses it. If a capture message or its response is lost,
// Confirm may return a payment that is still capturing. The outbox then resends each message until it is acknowledged
// (see serving/exchange/send.go). Independently, the visit region sends a new capture until the outcome arrives
// (see Expire in domain/payment/events.go). The money stays held in the meantime.
func (s *Service) Confirm(
	ctx context.Context, key ledger.Request, id string, amount *money.Amount, wait time.Duration,
) (client.Payment, bool, error) {
	c := &ledger.Confirm{Request: key, PaymentID: id, All: amount == nil}
	if amount != nil {
		c.Amount = *amount
	}
	p, replay, err := s.decidePayment(ctx, c, id, wait)
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == code.InvalidAmount {
		e.Field = "/amount"
		e.Detail = "The confirmed amount must not exceed the held amount."
		e.DetailZH = "确认金额不得超过已冻结金额（held）。"
	}
	return p, replay, err
}

// Cancel records the platform's decision to release everything that is held. As with Confirm, the decision is final
// once it is in the log, even if the releases have not finished when Cancel returns.
func (s *Service) Cancel(ctx context.Context, key ledger.Request, id string) (client.Payment, bool, error) {
	return s.decidePayment(ctx, &ledger.Cancel{Request: key, PaymentID: id}, id, cancelWait)
}

// cancelWait is how long Cancel waits for the releases. It is short because most payers' regions respond immediately.
const cancelWait = 2 * time.Second

// decidePayment proposes a confirmation or a cancellation, and waits at most the given time for the payment to become
// final. An error does not prove that the decision is missing from the log. A retry with the same request ID is safe in
// either case.
func (s *Service) decidePayment(
	ctx context.Context, c state.Command, id string, wait time.Duration,
) (client.Payment, bool, error) {
	ctx = leader.ShareReads(ctx)
	// A command cannot read archives, so an archived payment must first be copied back into the replicated state.
	if err := s.recallPayment(ctx, id); err != nil {
		return client.Payment{}, false, err
	}
	outcome, err := s.propose(ctx, c)
	if err != nil {
		return client.Payment{}, false, err
	}
	p, err := s.awaitPayment(ctx, id, wait, func(p *ledger.PaymentRecord) bool { return p.State.Final() })
	return p, outcome.Replay, err
}
