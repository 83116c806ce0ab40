package api_test

import (
	"context"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

func (d *fakeService) Statement(
	ctx context.Context, who person.Person, _ string, q ledger.StatementQuery, _ bool,
) (client.Statement, error) {
	if err := checkHome(who, "/person"); err != nil {
		return client.Statement{}, err
	}
	s := client.Statement{
		Entries: []client.StatementEntry{{
			Time: client.FormatTime(noon()), PaymentID: "p1", HoldID: "h1",
			Counterparty: maskPerson(payerName, payerNumber, region), Institution: "H1", Purpose: "outpatient", Kind: "hold",
			Amount: "1.00", Status: "placed",
		}},
		NextCursor: "more", Missing: []string{"310000"},
	}
	return s, d.recordCall(ctx, "Statement", q)
}

func (d *fakeService) Quota(ctx context.Context, who person.Person, _ int, _ string) (client.Quota, error) {
	if err := checkHome(who, "/person"); err != nil {
		return client.Quota{}, err
	}
	q := client.Quota{
		Person: maskPerson(payerName, payerNumber, region), Year: 2026, Opening: "100.00", Share: "0.60", Quota: "60.00",
		Used: "10.00",
		Left: "50.00", RetainedFloor: "0.00", Balance: "90.00", Held: "0.00", Available: "50.00", DecidedBy: "annual_quota",
		Limits: []client.QuotaLimit{{Code: "annual_quota", Allows: "50.00"}},
		Purposes: []client.PurposeQuota{{
			Purpose: "chronic", Share: "0.80", Quota: "80.00", Left: "70.00", VisitLimit: "10.00", Available: "70.00",
			DecidedBy: "annual_quota",
		}},
		Grants: []client.GrantQuota{{
			GrantID: "g1", Beneficiary: maskPerson(beneficiaryName, beneficiaryNumber, "350100"), Relation: "parent",
			Status: "active", AnnualLimit: "20.00", PerPaymentLimit: "5.00", Used: "10.00", Left: "10.00", Available: "5.00",
			LimitedBy: "payment_limit",
		}},
		NextCursor: "g1",
	}
	return q, d.recordCall(ctx, "Quota", who)
}

func statementBody() document {
	return document{
		"person": personJSON(payerName, payerNumber, region), "role": "payer", "from": "2026-01-01", "to": "2026-12-31",
		"limit": 10,
	}
}

func statementCases() []refusalCase {
	const invalid = code.InvalidRequest
	return append(personCases(statementBody, "/person"),
		badCase(statementBody, "/role", remove{}, invalid, "/role"),
		badCase(statementBody, "/role", "both", invalid, "/role"),
		badCase(statementBody, "/role", 1, invalid, "/role"),
		badCase(statementBody, "/from", remove{}, invalid, "/from"),
		badCase(statementBody, "/from", "2026-1-1", invalid, "/from"),
		badCase(statementBody, "/to", remove{}, invalid, "/to"),
		badCase(statementBody, "/to", "2026-02-30", invalid, "/to"),
		badCase(statementBody, "/to", "2025-12-31", invalid, "/to"),
		badCase(statementBody, "/to", "2027-02-05", invalid, "/to"), // the 401st day
		badCase(statementBody, "/limit", 0, invalid, "/limit"),
		badCase(statementBody, "/limit", 1001, invalid, "/limit"),
		badCase(statementBody, "/cursor", 1, invalid, "/cursor"),
		badCase(statementBody, "/allow_missing", "yes", invalid, "/allow_missing"),
		badCase(statementBody, "/surplus", 1, invalid, "/surplus"),
		badCase(statementBody, "/person/region", "310000", code.NotHomeRegion, "/person/region"),
	)
}

func quotaBody() document { return document{"person": personJSON(payerName, payerNumber, region)} }

func quotaCases() []refusalCase {
	const invalid = code.InvalidRequest
	return append(personCases(quotaBody, "/person"),
		badCase(quotaBody, "/limit", 1001, invalid, "/limit"),
		badCase(quotaBody, "/cursor", "", invalid, "/cursor"),
		badCase(quotaBody, "/surplus", 1, invalid, "/surplus"),
		badCase(quotaBody, "/person/region", "310000", code.NotHomeRegion, "/person/region"),
	)
}
