package regiontest

// This file calls a node's service with texts, as the API reads them, so that tests can be written like requests.

import (
	"context"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/service"
)

// Service is a node's service, asked with what platforms write: it reads the texts as package api does.
type Service struct{ *service.Service }

// reader reads the texts of a request, and keeps the first refusal.
type reader struct{ err error }

func (r *reader) keep(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *reader) person(p client.Person, field string) person.Person {
	who, err := person.Parse(p.IDType, p.IDNumber, p.Name, p.Region)
	if err != nil {
		r.keep(policy.RefusePerson(err, field))
	}
	return who
}

// amount reads an amount; an empty text is none.
func (r *reader) amount(text, field string) money.Amount {
	if text == "" {
		return 0
	}
	a, err := policy.ParseAmount(text, field)
	r.keep(err)
	return a
}

func (r *reader) day(text, field string) date.Date {
	d, err := policy.ParseDay(text, field)
	r.keep(err)
	return d
}

func seconds(n *int) time.Duration {
	if n == nil {
		return 0
	}
	return time.Duration(*n) * time.Second
}

func readOrder(f client.PaymentRequest) (payment.Order, error) {
	var r reader
	o := payment.Order{
		Beneficiary: r.person(f.Beneficiary, "/beneficiary"), Credential: f.Credential.Type,
		RemoteUse:   f.Credential.RemoteUse != nil && *f.Credential.RemoteUse,
		Institution: f.Institution.Code, InstitutionKind: policy.InstitutionKind(f.Institution.Kind),
		Purpose: policy.Purpose(f.Purpose), VisitID: f.VisitID, VisitDate: r.day(f.VisitDate, "/visit_date"),
		Bill: payment.Bill{
			ID: f.Bill.ID, Total: r.amount(f.Bill.Total, "/bill/total"), FundPaid: r.amount(f.Bill.FundPaid, "/bill/fund_paid"),
			SelfBorne: r.amount(f.Bill.SelfBorne, "/bill/self_borne"),
			OwnPaid:   r.amount(f.Bill.OwnAccountPaid, "/bill/own_account_paid"),
		},
		Amount: r.amount(f.Amount, "/amount"), AllowPartial: f.AllowPartial == nil || *f.AllowPartial,
		AutoConfirm: f.Confirm == client.ConfirmAuto, DecideWithin: seconds(f.DecideWithinSeconds), Grants: f.Grants,
		InsuredYear: f.InsuredYear,
	}
	var err error
	o.Holder, err = person.ParseDocument(f.Beneficiary.IDType, f.Credential.HolderIDNumber)
	if err != nil {
		r.keep(code.Refuse(code.InvalidIDNumber, "/credential/holder_id_number"))
	}
	return o, r.err
}

// CreatePayment makes a payment.
func (s Service) CreatePayment(
	ctx context.Context, key ledger.Request, f client.PaymentRequest,
) (client.Payment, bool, error) {
	o, err := readOrder(f)
	if err != nil {
		return client.Payment{}, false, err
	}
	return s.Service.CreatePayment(ctx, key, o)
}

// Quote asks what a payment would hold.
func (s Service) Quote(ctx context.Context, f client.PaymentRequest) (client.Payment, error) {
	o, err := readOrder(f)
	if err != nil {
		return client.Payment{}, err
	}
	return s.Service.Quote(ctx, "platform", o)
}

// Complete completes a declined emergency.
func (s Service) Complete(
	ctx context.Context, key ledger.Request, id string, f client.Completion,
) (client.Payment, bool, error) {
	c := payment.OrderChange{DecideWithin: seconds(f.DecideWithinSeconds), Grants: f.Grants}
	if f.Confirm != "" {
		c.AutoConfirm = new(f.Confirm == client.ConfirmAuto)
	}
	return s.Service.Complete(ctx, key, id, c)
}

// CreateRefund gives money of a payment back.
func (s Service) CreateRefund(
	ctx context.Context, key ledger.Request, paymentID string, f client.RefundRequest, amount money.Amount,
) (client.Refund, bool, error) {
	return s.Service.CreateRefund(ctx, key, paymentID, amount, f.Reason)
}

// CreateGrant makes a grant.
func (s Service) CreateGrant(
	ctx context.Context, key ledger.Request, f client.GrantRequest,
) (client.Grant, bool, error) {
	var r reader
	given := func(text string) *string {
		if text == "" {
			return nil
		}
		return &text
	}
	in := grant.Input{
		Payer: r.person(f.Payer, "/payer"), Beneficiary: r.person(f.Beneficiary, "/beneficiary"), Relation: f.Relation,
		Channel: f.Channel, ClerkID: given(f.ClerkID), ScanDigest: given(f.ScanDigest), Consent: grant.Consent(f.Consent),
		ValidFrom: f.ValidFrom, ValidUntil: given(f.ValidUntil), PerPaymentLimit: given(f.PerPaymentLimit),
		AnnualLimit: given(f.AnnualLimit), Funding: given(f.Funding), Limit: given(f.Limit),
		MonthlyLimit: given(f.MonthlyLimit),
	}
	for _, p := range f.Proofs {
		in.Proofs = append(in.Proofs, grant.Proof(p))
	}
	g, err := grant.Parse(in, date.Of(s.Now()))
	if r.keep(err); r.err != nil {
		return client.Grant{}, false, r.err
	}
	return s.Service.CreateGrant(ctx, key, g)
}

// PatchGrant changes a grant.
func (s Service) PatchGrant(
	ctx context.Context, key ledger.Request, id string, f client.GrantPatch,
) (client.Grant, bool, error) {
	change := func(c client.Change) grant.Change {
		return grant.Change{Set: c.Given, Null: c.Given && c.Value == "", Text: c.Value}
	}
	p, err := grant.ParsePatch(grant.PatchInput{
		ValidFrom: grant.Change{Set: f.ValidFrom != "", Text: f.ValidFrom}, ValidUntil: change(f.ValidUntil),
		PerPaymentLimit: change(f.PerPaymentLimit), AnnualLimit: change(f.AnnualLimit),
		MonthlyLimit: change(f.MonthlyLimit),
		Status:       grant.Change{Set: f.Status != "", Text: f.Status},
	}, date.Of(s.Now()))
	if err != nil {
		return client.Grant{}, false, err
	}
	return s.Service.PatchGrant(ctx, key, id, p)
}

// SetOrder sets the order of use.
func (s Service) SetOrder(ctx context.Context, key ledger.Request, f client.OrderRequest) (client.Order, bool, error) {
	var r reader
	who := r.person(f.Beneficiary, "/beneficiary")
	if r.err != nil {
		return client.Order{}, false, r.err
	}
	return s.Service.SetOrder(ctx, key, who, f.Grants)
}

// SearchGrants searches grants by payer or beneficiary.
func (s Service) SearchGrants(ctx context.Context, f client.GrantSearch) ([]client.Grant, string, error) {
	var r reader
	p, role := f.Payer, client.RolePayer
	if p == nil {
		p, role = f.Beneficiary, client.RoleBeneficiary
	}
	who := r.person(*p, "/"+role)
	if r.err != nil {
		return nil, "", r.err
	}
	return s.Service.SearchGrants(ctx, who, role, f.Limit, f.Cursor)
}

// CreateMandate has a premium collected.
func (s Service) CreateMandate(
	ctx context.Context, key ledger.Request, grantID string, f client.MandateRequest,
) (client.Mandate, bool, error) {
	var r reader
	most := r.amount(f.MaxAmount, "/max_amount")
	if r.err != nil {
		return client.Mandate{}, false, r.err
	}
	return s.Service.CreateMandate(ctx, key, grantID, policy.Purpose(f.Purpose), most)
}

// Statement lists the movements of a person.
func (s Service) Statement(ctx context.Context, f client.StatementRequest) (client.Statement, error) {
	var r reader
	who := r.person(f.Person, "/person")
	q := ledger.StatementQuery{From: r.day(f.From, "/from"), To: r.day(f.To, "/to"), After: f.Cursor, Limit: f.Limit}
	q.Rows = f.View == client.ViewRows
	if r.err != nil {
		return client.Statement{}, r.err
	}
	return s.Service.Statement(ctx, who, f.Role, q, f.AllowMissing)
}

// Quota tells what an account can still give.
func (s Service) Quota(ctx context.Context, f client.QuotaRequest) (client.Quota, error) {
	var r reader
	who := r.person(f.Person, "/person")
	if r.err != nil {
		return client.Quota{}, r.err
	}
	return s.Service.Quota(ctx, who, f.Limit, f.Cursor)
}
