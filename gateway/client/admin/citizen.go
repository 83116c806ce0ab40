package admin

// This file has the types of the call that shows one insured person:
//
//	POST /admin/v1/citizens/search   CitizenSearch → Citizen
//
// It needs the role operator or auditor, a reason in ReasonHeader, and a leader: the audit log records the call before
// the response is sent.

import (
	"time"

	"gongji/gateway/client"
)

// CitizenSearch names a person, either by IDNumber or by their part in a payment.
type CitizenSearch struct {
	IDNumber string `json:"id_number,omitempty"`
	// Of is the ID of a payment, for its patient, or the ID of a hold, for its payer.
	Of string `json:"of,omitempty"`
}

// Citizen is what one region knows about an insured person. All persons are masked.
type Citizen struct {
	Person        client.MaskedPerson `json:"person"`
	Home          bool                `json:"home"`              // the person is insured in this region
	Quota         *CitizenQuota       `json:"quota,omitempty"`   // only in the home region of a person with an account
	AsPayer       []CitizenGrant      `json:"as_payer"`          // grants that the person has given
	AsBeneficiary []CitizenGrant      `json:"as_beneficiary"`    // grants that the person has received
	Payments      Findings            `json:"payments"`          // without timelines
	Unknown       []Words             `json:"unknown,omitempty"` // what this region cannot report, and who can
	AsOf          time.Time           `json:"as_of"`
}

// CitizenQuota is how much of a payer's account relatives may use in this benefit year.
type CitizenQuota struct {
	Year      int    `json:"year"`
	Quota     string `json:"quota"`
	Used      string `json:"used"`
	Left      string `json:"left"`
	Held      string `json:"held"`
	Available string `json:"available"`     // for one outpatient bill, before the limits of grants
	Why       *Words `json:"why,omitempty"` // set if nothing is available
}

// CitizenGrant is a grant with its limits. An empty limit is not set, and any other empty amount is not known.
type CitizenGrant struct {
	GrantID         string              `json:"grant_id"`
	Status          string              `json:"status"`
	Relative        client.MaskedPerson `json:"relative"` // the other party
	Relation        string              `json:"relation"`
	ValidFrom       string              `json:"valid_from"`
	ValidUntil      string              `json:"valid_until,omitempty"`
	PerPaymentLimit string              `json:"per_payment_limit,omitempty"`
	MonthlyLimit    string              `json:"monthly_limit,omitempty"`
	AnnualLimit     string              `json:"annual_limit,omitempty"`
	AnnualLeft      string              `json:"annual_left,omitempty"`
	Used            string              `json:"used,omitempty"`   // in this benefit year
	Wallet          string              `json:"wallet,omitempty"` // the sum of its top-ups, if it is a wallet
	WalletLeft      string              `json:"wallet_left,omitempty"`
	Available       string              `json:"available,omitempty"` // for one payment now
	Why             *Words              `json:"why,omitempty"`       // why it cannot pay, or why that is not known
}
