package leaktest

// This file reads all that the API tells about the persons, and sends requests that must be refused, since error
// messages may leak too.

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"gongji/gateway/client"
)

// ReadEverything reads everything that the API tells about the persons.
func (s *Scenario) ReadEverything(ctx context.Context) error {
	for _, role := range []string{client.RolePayer, client.RoleBeneficiary} {
		who := s.Persons.Remote
		if role == client.RoleBeneficiary {
			who = s.Persons.Child
		}
		from := formatDay(time.Now().AddDate(0, 0, -1)) // The payments may have been made before midnight.
		got, err := s.Home.Statement(ctx, client.StatementRequest{Person: who.API(), Role: role, From: from, To: today()})
		if err != nil || len(got.Entries) == 0 {
			return fmt.Errorf("%w: statement of the %s: %d entries, %w", ErrOther, role, len(got.Entries), err)
		}
	}
	payer := s.Persons.Payer.API()
	list, err := s.Visit.SearchGrants(ctx, client.GrantSearch{Payer: &payer})
	if err != nil || len(list.Grants) == 0 {
		return fmt.Errorf("%w: %d grants, %w", ErrOther, len(list.Grants), err)
	}
	for what, ask := range map[string]func() error{
		"quotas": func() error {
			_, err := s.Visit.Quota(ctx, client.QuotaRequest{Person: payer})
			return err
		},
		"grant": func() error {
			_, err := s.Visit.Grant(ctx, s.firstGrant)
			return err
		},
		"payments": func() error {
			_, err := s.Visit.SearchPayments(ctx, client.PaymentSearch{VisitID: "visit-0"})
			return err
		},
		"refunds": func() error {
			_, err := s.Visit.Refunds(ctx, s.paymentWithRefund.PaymentID)
			return err
		},
		"trace": func() error {
			_, err := s.Visit.Trace(ctx, s.paymentWithRefund.PaymentID)
			return err
		},
		"evidence": func() error {
			_, err := s.Visit.Evidence(ctx, s.paymentWithRefund.PaymentID)
			return err
		},
	} {
		if err := ask(); err != nil {
			return fmt.Errorf("leaktest: %s: %w", what, err)
		}
	}
	return nil
}

// SendRefused sends requests that must be refused, with names and numbers in fields, paths and queries where none
// belong: an error message must not repeat them.
func (s *Scenario) SendRefused(ctx context.Context) error {
	wrong := s.PaymentRequest("wrong")
	wrong.Beneficiary.Name = s.Persons.WithoutAccount.Name
	if _, err := s.Visit.CreatePayment(ctx, wrong); err == nil {
		return fmt.Errorf("%w: another name was taken", ErrOther)
	}
	payer := s.Persons.Payer
	elsewhere := payer.API()
	elsewhere.Region = s.Persons.Child.Region
	if _, err := s.Home.SearchGrants(ctx, client.GrantSearch{Payer: &elsewhere}); err != nil {
		return fmt.Errorf("leaktest: a search elsewhere: %w", err)
	}
	bodies := []string{
		`{"` + payer.Name + `":1}`, `{"request_id":"` + payer.IDNumber + `","payer":"` + payer.Name + `"}`,
		`{"payer":{"id_type":"01","id_number":"` + payer.IDNumber, `"` + payer.Name + `"`,
		`{"request_id":"` + payer.Name + `"}`, `{"Name":"` + payer.IDNumber + `"}`, payer.IDNumber,
	}
	paths := []string{
		"/v1/grants", "/v1/payments", "/v1/quotes", "/v1/quotas", "/v1/statements", "/v1/grants/search",
		"/v1/payments/search", "/v1/" + payer.IDNumber, "/v1/grants/" + payer.IDNumber,
		"/v1/payments/p-310000-" + payer.IDNumber + "/confirm", "/v1/payments/" + payer.IDNumber + "/evidence",
		"/national/v1/" + payer.IDNumber, "/national/v1/createPayment?name=" + payer.IDNumber,
		"/v1/grants/search?wait=" + payer.IDNumber, "/" + payer.IDNumber,
	}
	for _, body := range bodies {
		for _, path := range paths {
			status, err := s.Raw(ctx, http.MethodPost, path, body)
			if err != nil || status < http.StatusBadRequest {
				return fmt.Errorf("%w: %s answers %d, %w", ErrOther, path, status, err)
			}
		}
	}
	return nil
}
