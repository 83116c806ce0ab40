package service

// This file begins the payment of a premium as a platform would ask for one, so that one set of rules holds for
// both.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// premiumTimeLimit is how long a premium's money may be held: as long as a core system that takes the premium may be
// away.
const premiumTimeLimit = 12 * time.Hour

// PremiumOrder is one attempt to have a premium paid.
type PremiumOrder struct {
	Premium ledger.PremiumRecord
	Who     person.Person
	Grants  []string // those with a mandate, in the order of use
}

// BeginPremium begins the payment of a premium at this region, the insured person's home. It returns the code why none
// was begun, which is sent to the payers' homes, or an error if that is not known yet. Once a payment has begun, its
// progress is in the log. It returns when the holds are decided, so that a season cannot flood a payer's region.
func (s *Service) BeginPremium(ctx context.Context, o PremiumOrder) (code.Code, error) {
	if len(o.Grants) == 0 {
		return code.GrantNotActive, nil
	}
	o.Who.Region = string(s.Self) // the record of a person who moved here names their earlier region
	_, f, err := s.Exchange.PersonFacts(ctx, o.Who)
	if err != nil {
		return "", err
	}
	resident := o.Premium.Purpose == policy.PurposeResidentPremium
	insured := f.Known && policy.InsuredStatus(f.Status) == policy.StatusNormal
	if !insured || (resident && policy.Scheme(f.Scheme) != policy.SchemeResident) {
		return code.BeneficiaryNotInsured, nil
	}
	order, err := s.premiumOrder(ctx, o)
	if err != nil {
		return premiumRefusal(err)
	}
	in := s.newPass(ledger.PremiumPlatform)
	defer in.leave()
	c, err := s.paymentCommand(ctx, in, ledger.PremiumRequest(&o.Premium), &order)
	if err != nil {
		return premiumRefusal(err)
	}
	c.Premium = o.Premium.Key()
	if _, err = in.propose(ctx, c); err == nil {
		_, _ = in.awaitHolds(ctx, c.PaymentID) // only paces the season, because the log follows the payment
		return "", nil
	}
	errCode, err := premiumRefusal(err)
	if errCode == code.WrongState {
		return "", nil // the premium has changed meanwhile: this attempt is out of date
	}
	return errCode, err
}

// checkEarlierPremium refuses a premium if the payment that the person's home has registered for it still counts. That
// payment is this region's own, so this region knows of its end before the home does.
func (s *Service) checkEarlierPremium(ctx context.Context, paymentID string) error {
	if paymentID == "" {
		return nil
	}
	p, err := readByID(ctx, s, ledger.View.Payment, paymentID)
	if err == nil && (p == nil || p.PremiumAmount(s.Ledger.InForce().Format) > 0) {
		return s.newRefusal(code.PremiumPaid)
	}
	return err
}

// CheckPeer puts a queued question to its region, and returns the value for ledger.EndPeerCheck.Found.
func (s *Service) CheckPeer(ctx context.Context, c ledger.PeerCheck) (bool, error) {
	switch {
	case c.Region != s.Self && !s.Ledger.InForce().IsActivePeer(c.Region), c.GrantID == "" && c.Hint == nil:
		return false, nil
	case c.GrantID != "":
		return s.lacksPremiums(ctx, c.GrantID)
	}
	who, err := s.Vault.Open(c.Sealed)
	if err != nil {
		return false, err
	}
	id, err := s.Exchange.FindPaidPremium(ctx, c.Region, c.Hint, who)
	return id != "", err
}

// premiumRefusal returns the code of a refusal, which counts until the next attempt. Other errors are returned and
// tried again.
func premiumRefusal(err error) (code.Code, error) {
	if r, ok := code.AsRefusal(err); ok {
		return r.Code, nil
	}
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code.Retryable() {
		return "", err
	}
	return e.Code, nil
}

// premiumOrder is the payment as a platform would ask for it: at the region's tax office, for a bill of its own. The
// bill's name is made from person and year, and shows neither the person nor their number.
func (s *Service) premiumOrder(ctx context.Context, o PremiumOrder) (payment.Order, error) {
	rules, err := s.currentRules()
	if err != nil {
		return payment.Order{}, consensus.ErrNoLeader
	}
	p := o.Premium
	office, err := s.findTaxOffice(ctx, rules, p.Purpose)
	if err != nil {
		return payment.Order{}, err
	}
	digest := s.Vault.Hash([]byte("premium"), []byte(p.Key()))
	bill, err := s.skipRepaidBills(ctx, office, fmt.Sprintf("%s-%d-%x", p.Purpose, p.Year, digest[:10]))
	if err != nil {
		return payment.Order{}, err
	}
	return payment.Order{
		Beneficiary: o.Who, Credential: payment.ECredential, Holder: o.Who.Number,
		Institution: office, InstitutionKind: policy.KindTax, Purpose: p.Purpose,
		VisitID: bill, VisitDate: s.today(), Bill: payment.Bill{ID: bill, Total: p.Amount, SelfBorne: p.Amount},
		Amount: p.Amount, DecideWithin: premiumTimeLimit, Grants: o.Grants,
	}, nil
}

// skipRepaidBills returns another ID if operators have paid out the bill's payment, because that frees no bill.
func (s *Service) skipRepaidBills(ctx context.Context, office, bill string) (string, error) {
	used, err := leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (money.Amount, error) {
		return v.BillUsed(office, bill)
	})
	if err != nil || used == 0 {
		return bill, err
	}
	payments, err := s.PaymentsOfBill(ctx, office, bill)
	if err != nil || !slices.ContainsFunc(payments, func(p api.BillPayment) bool { return p.Settled == used }) {
		return bill, err
	}
	return s.skipRepaidBills(ctx, office, bill+"-2")
}
