package leaktest

// This file plays every kind of call with the persons, so that their data goes everywhere it can.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gongji/gateway/client"
)

// ErrOther: a region gave another answer than the scenario expects.
var ErrOther = errors.New("leaktest: went otherwise")

// Scenario plays everything that can happen to the persons of this package.
type Scenario struct {
	Persons     TestPersons
	Visit, Home *client.Client // the regions of the bills and of the beneficiary
	// Raw sends a request to a node of the visit region, and returns the status of the answer.
	Raw func(ctx context.Context, method, path, body string) (int, error)
	// AllYear is set where premiums are collected in every month.
	AllYear bool

	firstGrant, secondGrant string // grants
	paymentWithRefund       client.Payment
}

// Payments is how many payments are made besides those that are refunded, refused or completed later.
const Payments = 12

const (
	askPause = 50 * time.Millisecond
	askMax   = time.Minute
)

// PlayAll plays all parts in order.
func (s *Scenario) PlayAll(ctx context.Context) error {
	for _, act := range []func(context.Context) error{
		s.MakePayments, s.RefundPart, s.PayPremium, s.ReadEverything, s.CompleteEmergency, s.EndMandate, s.SendRefused,
	} {
		if err := act(ctx); err != nil {
			return err
		}
	}
	return nil
}

// PaymentWithRefund is the id of the payment that was refunded.
func (s *Scenario) PaymentWithRefund() string { return s.paymentWithRefund.PaymentID }

// formatDay returns the date in Beijing.
func formatDay(t time.Time) string { return t.In(time.FixedZone("CST", 8*60*60)).Format(time.DateOnly) }

func today() string { return formatDay(time.Now()) }

// PaymentRequest is a request for a payment of a bill with that id.
func (s *Scenario) PaymentRequest(visit string) client.PaymentRequest {
	child := s.Persons.Child
	return client.PaymentRequest{
		RequestID: client.NewRequestID(), Beneficiary: child.API(),
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
		Institution: client.Institution{Code: "H31000000001", Kind: "hospital"}, Purpose: "outpatient",
		VisitID: visit, VisitDate: today(), Bill: client.Bill{
			ID: visit, Total: "60.00", FundPaid: "0.00",
			SelfBorne: "60.00",
		},
		Amount: "30.00",
	}
}

// makeGrant makes a grant at the payer's home, and waits until the beneficiary's home has it.
func (s *Scenario) makeGrant(ctx context.Context, at *client.Client, payer Person) (string, error) {
	text, err := at.Commitment(ctx)
	if err != nil {
		return "", err
	}
	g, err := at.CreateGrant(ctx, client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: payer.API(), Beneficiary: s.Persons.Child.API(), Relation: "child",
		Channel: "portal", Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
		Proofs: []client.Proof{}, ValidFrom: today(),
	})
	if err != nil {
		return "", fmt.Errorf("leaktest: a grant: %w", err)
	}
	return g.GrantID, s.awaitCondition(ctx, "the beneficiary's home knows the grant",
		func(ctx context.Context) (bool, error) {
			child := s.Persons.Child.API()
			list, err := s.Home.SearchGrants(ctx, client.GrantSearch{Beneficiary: &child})
			for _, known := range list.Grants {
				if known.GrantID == g.GrantID {
					return true, err
				}
			}
			return false, err
		})
}

// awaitCondition calls done again and again until it returns true.
func (s *Scenario) awaitCondition(ctx context.Context, what string, done func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	ticker := time.NewTicker(askPause)
	defer ticker.Stop()
	for {
		if ok, err := done(ctx); ok || err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: not %s", ErrOther, what)
		}
	}
}

// MakePayments makes grants, an order, quotes and payments, captured and released.
func (s *Scenario) MakePayments(ctx context.Context) error {
	var err error
	if s.firstGrant, err = s.makeGrant(ctx, s.Visit, s.Persons.Payer); err != nil {
		return err
	}
	if s.secondGrant, err = s.makeGrant(ctx, s.Home, s.Persons.Remote); err != nil {
		return err
	}
	_, err = s.Home.SetOrder(ctx, client.OrderRequest{
		RequestID: client.NewRequestID(), Beneficiary: s.Persons.Child.API(), Grants: []string{s.secondGrant},
	})
	if err != nil {
		return fmt.Errorf("leaktest: the order: %w", err)
	}
	patch := client.GrantPatch{RequestID: client.NewRequestID(), PerPaymentLimit: client.Set("500.00")}
	if _, err = s.Visit.PatchGrant(ctx, s.firstGrant, patch); err != nil {
		return fmt.Errorf("leaktest: a grant's limit: %w", err)
	}
	for i := range Payments {
		if err = s.playPayment(ctx, fmt.Sprint("visit-", i), i%2 == 0); err != nil {
			return err
		}
	}
	return nil
}

// playPayment asks for a quote, makes a payment and confirms or cancels it.
func (s *Scenario) playPayment(ctx context.Context, visit string, confirm bool) error {
	f := s.PaymentRequest(visit)
	if _, err := s.Visit.Quote(ctx, f); err != nil {
		return fmt.Errorf("leaktest: a quote: %w", err)
	}
	p, err := s.Visit.CreatePayment(ctx, f)
	if err != nil {
		return fmt.Errorf("leaktest: a payment: %w", err)
	}
	if p.Status != client.PaymentHeld {
		return fmt.Errorf("%w: %+v", ErrOther, p)
	}
	if confirm {
		_, err = s.Visit.Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 0)
	} else {
		_, err = s.Visit.Cancel(ctx, p.PaymentID, client.NewRequestID())
	}
	return err
}

// RefundPart has a part of a captured payment refunded.
func (s *Scenario) RefundPart(ctx context.Context) error {
	f := s.PaymentRequest("to-refund")
	f.Confirm = client.ConfirmAuto
	var err error
	if s.paymentWithRefund, err = s.Visit.CreatePayment(ctx, f); err != nil {
		return fmt.Errorf("leaktest: a payment: %w", err)
	}
	err = s.awaitCondition(ctx, "captured", func(ctx context.Context) (bool, error) {
		got, failed := s.Visit.Payment(ctx, s.paymentWithRefund.PaymentID)
		return got.Status == client.PaymentCaptured, failed
	})
	if err != nil {
		return err
	}
	r, err := s.Visit.CreateRefund(ctx, s.paymentWithRefund.PaymentID, client.RefundRequest{
		RequestID: client.NewRequestID(), Amount: "10.00", Reason: "退费",
	})
	if err != nil {
		return fmt.Errorf("leaktest: a refund: %w", err)
	}
	return s.awaitCondition(ctx, "refunded", func(ctx context.Context) (bool, error) {
		got, err := s.Visit.Refund(ctx, s.paymentWithRefund.PaymentID, r.RefundID)
		return got.Status == client.RefundDone, err
	})
}

// seasonOpens is the month from which all regions collect premiums.
const seasonOpens = time.September

// PayPremium makes a mandate for next year's premium, and waits until it is paid; outside the season only the mandate
// is made.
func (s *Scenario) PayPremium(ctx context.Context) error {
	_, err := s.Home.CreateMandate(ctx, s.secondGrant, client.MandateRequest{
		RequestID: client.NewRequestID(), Purpose: "resident_premium",
	})
	if err != nil {
		return fmt.Errorf("leaktest: the mandate: %w", err)
	}
	if !s.AllYear && time.Now().In(time.FixedZone("CST", 8*60*60)).Month() < seasonOpens {
		return nil
	}
	return s.awaitCondition(ctx, "the premium is paid", func(ctx context.Context) (bool, error) {
		list, err := s.Home.Mandates(ctx, s.secondGrant)
		for _, m := range list.Mandates {
			for _, r := range m.Results {
				if r.Status == client.PremiumPaid {
					return true, err
				}
			}
		}
		return false, err
	})
}

// CompleteEmergency has a payment declined since there is no grant, makes the grant, and completes the payment.
func (s *Scenario) CompleteEmergency(ctx context.Context) error {
	if _, err := s.Visit.RevokeGrant(ctx, s.firstGrant, client.NewRequestID()); err != nil {
		return fmt.Errorf("leaktest: the revocation: %w", err)
	}
	f := s.PaymentRequest("emergency")
	f.Purpose, f.Grants = "emergency", []string{s.firstGrant}
	p, err := s.Visit.CreatePayment(ctx, f)
	if err != nil || p.Status != client.PaymentDeclined {
		return fmt.Errorf("%w: emergency: %+v, %w", ErrOther, p, err)
	}
	if s.firstGrant, err = s.makeGrant(ctx, s.Visit, s.Persons.Payer); err != nil {
		return err
	}
	done := client.Completion{RequestID: client.NewRequestID(), Confirm: client.ConfirmAuto}
	if _, err = s.Visit.Complete(ctx, p.PaymentID, done); err != nil {
		return fmt.Errorf("leaktest: the completion: %w", err)
	}
	return s.awaitCondition(ctx, "completed", func(ctx context.Context) (bool, error) {
		got, failed := s.Visit.Payment(ctx, p.PaymentID)
		return got.Status == client.PaymentCaptured, failed
	})
}

// EndMandate ends the mandate, and the beneficiary renounces a grant.
func (s *Scenario) EndMandate(ctx context.Context) error {
	if _, err := s.Home.EndMandates(ctx, s.secondGrant, client.NewRequestID(), ""); err != nil {
		return fmt.Errorf("leaktest: the mandate's end: %w", err)
	}
	if _, err := s.Home.RenounceGrant(ctx, s.secondGrant, client.NewRequestID()); err != nil {
		return fmt.Errorf("leaktest: the renunciation: %w", err)
	}
	return nil
}
