package regiontest

// This file makes synthetic persons with accounts, and valid requests for them.

import (
	"context"
	"fmt"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// Person is a synthetic person with an account.
type Person struct {
	client.Person
	Facts ledger.Facts
}

// IdentityNumber makes a synthetic identity number with its check digit, of a person born in 1970: area is the first
// six digits, n is 0 to 999.
func IdentityNumber(area string, n int) string {
	weights := [...]int{7, 9, 10, 5, 8, 4, 2, 1, 6, 3, 7, 9, 10, 5, 8, 4, 2}
	body := fmt.Sprintf("%s19700101%03d", area, n)
	sum := 0
	for i, w := range weights {
		sum += int(body[i]-'0') * w
	}
	return body + string("10X98765432"[sum%11])
}

// NewEmployee is a person insured as an employee, with a balance in fen, all of which was there at the year's opening.
func NewEmployee(region, name string, n int, balance money.Amount) Person {
	return Person{
		Person: client.Person{IDType: client.IDTypeResident, IDNumber: IdentityNumber(region, n), Name: name, Region: region},
		Facts: ledger.Facts{
			Known: true, Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: balance, Opening: balance,
		},
	}
}

// NewResident is a person insured as a resident, who has no personal account.
func NewResident(region, name string, n int) Person {
	p := NewEmployee(region, name, n, 0)
	p.Facts.Scheme = adapters.SchemeResident
	return p
}

// Identity is the person as the gateway knows one.
func (p Person) Identity() person.Person {
	return person.AsWritten(p.IDType, p.IDNumber, p.Name, p.Region)
}

// RequestKey identifies a request of the test platform by its id; equal ids count as equal requests.
func RequestKey(id string) ledger.Request {
	k := ledger.Request{Platform: "test", ID: id}
	copy(k.Digest[:], id)
	return k
}

// GrantRequest is a valid request for a grant at the payer's home, from today.
func (r *Region) GrantRequest(ctx context.Context, payer, beneficiary Person) (client.GrantRequest, error) {
	text, err := r.Service.Commitment(ctx)
	if err != nil {
		return client.GrantRequest{}, err
	}
	return client.GrantRequest{
		Payer: payer.Person, Beneficiary: beneficiary.Person, Relation: "parent", Channel: "national_app",
		Consent:   client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
		Proofs:    []client.Proof{},
		ValidFrom: date.Of(r.clock()).String(),
	}, nil
}

// MakeGrant makes a grant at this region, the payer's home, and returns its id. The changes are applied to the request
// first.
func (r *Region) MakeGrant(
	ctx context.Context, payer, beneficiary Person, change ...func(*client.GrantRequest),
) (string, error) {
	f, err := r.GrantRequest(ctx, payer, beneficiary)
	if err != nil {
		return "", err
	}
	for _, c := range change {
		c(&f)
	}
	g, _, err := r.Service.CreateGrant(ctx, RequestKey("g-"+r.Vault.NewPersonNumber()), f)
	return g.GrantID, err
}

// PaymentRequest is a valid request for a payment of an outpatient bill at this region's hospital. The whole bill is
// self-borne and asked for; visit is the id of the visit and of the bill.
func (r *Region) PaymentRequest(beneficiary Person, visit, amount string) client.PaymentRequest {
	remote, partial := true, true
	within := 900
	return client.PaymentRequest{
		Beneficiary: beneficiary.Person,
		Credential: client.Credential{
			Type: client.CredentialECredential, HolderIDNumber: beneficiary.IDNumber, RemoteUse: &remote,
		},
		Institution: client.Institution{Code: "H" + string(r.Code) + "00001", Kind: "hospital"},
		Purpose:     "outpatient", VisitID: visit, VisitDate: date.Of(r.clock()).String(),
		Bill:   client.Bill{ID: visit, Total: amount, FundPaid: "0.00", SelfBorne: amount, OwnAccountPaid: "0.00"},
		Amount: amount, AllowPartial: &partial, Confirm: client.ConfirmManual, DecideWithinSeconds: &within,
	}
}

// MakePayment makes a payment at this region. The changes are applied to the request first.
func (r *Region) MakePayment(
	ctx context.Context, beneficiary Person, visit, amount string, change ...func(*client.PaymentRequest),
) (client.Payment, error) {
	f := r.PaymentRequest(beneficiary, visit, amount)
	for _, c := range change {
		c(&f)
	}
	p, _, err := r.Service.CreatePayment(ctx, RequestKey("p-"+r.Vault.NewPersonNumber()), f)
	return p, err
}
