package api

// This file reads the bodies of calls about grants.

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
)

// grantRequest reads the body of POST /v1/grants; package grant judges the values.
func (o *object) grantRequest() grant.Request {
	in := grant.Input{
		Payer: o.person("payer", required), Beneficiary: o.person("beneficiary", required),
		Relation: o.text("relation", required), Channel: o.text("channel", required), Consent: o.consent(),
		Proofs: o.proofs(), ValidFrom: o.text("valid_from", required),
		ClerkID: o.optionalText("clerk_id"), ScanDigest: o.optionalText("scan_digest"),
		ValidUntil: o.optionalText("valid_until"), Funding: o.optionalText("funding"),
		PerPaymentLimit: o.optionalLimit("per_payment_limit"), AnnualLimit: o.optionalLimit("annual_limit"),
		Limit: o.optionalLimit("limit"), MonthlyLimit: o.optionalLimit("monthly_limit"),
	}
	if o.form.err() != nil {
		return grant.Request{}
	}
	r, err := grant.Parse(in, o.form.today)
	o.form.refuseValue(err)
	return r
}

// optionalText reads an optional text; nil if it is absent.
func (o *object) optionalText(key string) *string {
	if n := o.memberOfKind(key, kindString, optional); n != nil {
		return &n.text
	}
	return nil
}

// optionalLimit reads optional money whose value the domain judges; another JSON type is invalid_amount here.
func (o *object) optionalLimit(key string) *string {
	n := o.anyMember(key, optional)
	switch {
	case n == nil:
		return nil
	case n.kind != kindString:
		o.form.refuseValue(code.Refuse(code.InvalidAmount, o.pointer(key)))
		return nil
	default:
		return &n.text
	}
}

// consent reads the payer's consent. The log compares version and digest with the commitment in force.
func (o *object) consent() grant.Consent {
	c := o.childObject("consent", required)
	consent := grant.Consent{
		Version: c.text("version", required), Digest: c.text("digest", required), Signature: c.text("signature", required),
	}
	c.refuseUnknown()
	return consent
}

func (o *object) proofs() []grant.Proof {
	n := o.memberOfKind("proofs", kindArray, required)
	if n == nil {
		return nil
	}
	proofs := make([]grant.Proof, 0, len(n.items))
	for i := range n.items {
		p := o.listItem("proofs", i, &n.items[i])
		proofs = append(proofs, grant.Proof{Kind: p.text("kind", required), Digest: p.text("digest", required)})
		p.refuseUnknown()
	}
	return proofs
}

// Bounds of one page of a list.
const (
	limitStandard = 100
	limitMax      = 1000
)

// pageOptions reads the limit and the cursor that every list takes.
func (o *object) pageOptions() (int, string) {
	limit := o.integerOr("limit", limitStandard, 1, limitMax)
	return limit, o.printable("cursor", optional, cursorMax)
}
