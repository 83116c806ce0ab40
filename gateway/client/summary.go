package client

// This file has the calls that tell a beneficiary which grants can pay, and in which regions.

import "context"

// ReasonNoActiveGrant is the code of a DeclineReason if the patient has no grant that can be used.
const ReasonNoActiveGrant = "no_active_grant"

// DeclineReason tells a citizen why a payment was declined or why a grant cannot pay, and where to call.
type DeclineReason struct {
	Code      string `json:"code"` // new codes may be added, so show the message for an unknown one
	Message   string `json:"message"`
	MessageZH string `json:"message_zh"`
	Hotline   string `json:"hotline"`
}

// SummaryRequest is the body of POST /v1/beneficiaries/summary.
type SummaryRequest struct {
	Beneficiary Person `json:"beneficiary"`
}

// GrantSummary is a grant as its beneficiary may see it. It never contains the payer's balance or quota.
type GrantSummary struct {
	GrantID         string       `json:"grant_id"`
	Status          string       `json:"status"`
	Payer           MaskedPerson `json:"payer"`
	Relation        string       `json:"relation"`
	Funding         string       `json:"funding"`
	ValidFrom       string       `json:"valid_from"`
	ValidUntil      string       `json:"valid_until,omitempty"`
	PerPaymentLimit string       `json:"per_payment_limit,omitempty"`
	MonthlyLimit    string       `json:"monthly_limit,omitempty"`
	AnnualLimit     string       `json:"annual_limit,omitempty"`
	Hotline         string       `json:"hotline"` // of the payer's home region

	// Usable reports whether the grant can pay now. For direct debit, it does not depend on the payer's balance.
	Usable bool `json:"usable"`
	// Confirmed is false if the payer's region did not provide current data. Usable then reflects only the last known
	// status, and LimitLeft, Available and LimitedBy are empty.
	Confirmed bool `json:"confirmed"`
	// Reason is set if the grant is not usable or not confirmed.
	Reason *DeclineReason `json:"reason,omitempty"`

	// Only a wallet has these fields.
	Limit     string `json:"limit,omitempty"`      // the sum of its top-ups
	LimitLeft string `json:"limit_left,omitempty"` // the part that is neither held nor spent
	Available string `json:"available,omitempty"`  // the most that it can give to one payment now
	LimitedBy string `json:"limited_by,omitempty"` // balance_insufficient means the amount left in the wallet
}

// Summary lists a beneficiary's grants that have not ended, in the order of use.
type Summary struct {
	Grants  []GrantSummary `json:"grants"`
	Missing []string       `json:"missing,omitempty"` // the payers' regions that did not respond
	More    bool           `json:"more,omitempty"`    // the beneficiary has more grants than a summary lists
}

// Summary returns what a beneficiary can use. Call it in the beneficiary's home region.
func (c *Client) Summary(ctx context.Context, f SummaryRequest) (Summary, error) {
	return post[Summary](ctx, c, "/v1/beneficiaries/summary", f)
}

// MemberRegion is a member of the federation.
type MemberRegion struct {
	Code    string   `json:"code"`
	Name    string   `json:"name"`
	Open    bool     `json:"open"`              // new payments between it and the responding region are allowed
	Aliases []string `json:"aliases,omitempty"` // other codes for the region
}

// RegionList lists the members of the federation, ordered by code.
type RegionList struct {
	Regions []MemberRegion `json:"regions"`
}

// Regions returns the members of the federation, including the region that responds.
func (c *Client) Regions(ctx context.Context) (RegionList, error) {
	return get[RegionList](ctx, c, "/v1/regions")
}
