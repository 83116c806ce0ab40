package ledger

// This file has the commands about mandates and the premiums that they pay.

import (
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
)

// MakeMandate lets a grant pay a premium of its beneficiary by itself, once a year. At the payer's home.
type MakeMandate struct {
	Request   Request
	MandateID string
	GrantID   string
	Purpose   policy.Purpose
	MaxAmount money.Amount // 0: whatever the premium is
	// Unchecked is set from FormatRoutine on, if the beneficiary's home did not say whether it can register premiums.
	Unchecked bool `record:"rare"`
}

// EndPeerCheck brings the response to a PeerCheck to the log.
type EndPeerCheck struct {
	Key   string
	Found bool // the region has also collected the premium, or cannot serve the mandate
}

// EndMandates ends one mandate of a grant, or all of them.
type EndMandates struct {
	Request   Request
	GrantID   string
	MandateID string // empty: all
}

// CollectPremiums takes the next step of a premium's season: it begins what is due, or closes what was not paid. The
// next step stands in the state (SeasonRecord), so that any leader may propose it.
type CollectPremiums struct{ Purpose policy.Purpose }

// ReportPremiums reports to a beneficiaries' home one page of the premiums that were paid here before it kept a
// register.
type ReportPremiums struct{ Home federation.Region }

// PremiumFinding is what the leader found out about one premium. The numbers stand in logs and are never reused.
type PremiumFinding uint8

// The findings.
const (
	PremiumBlocked    PremiumFinding = 1 // no payment can be begun, with the code
	PremiumPaidBefore PremiumFinding = 2 // the premium is paid already, by whomever
	PremiumRegistered PremiumFinding = 3 // the core has registered it as paid by this payment
	PremiumDenied     PremiumFinding = 4 // the core will never register it under this payment
	PremiumNotDue     PremiumFinding = 5 // the core states that the person owes nothing; from FormatCorrections on
)

// PremiumReport brings such a finding to the log. It counts only if the premium still waits for it, in that attempt.
type PremiumReport struct {
	Key     string // of the PremiumRecord
	Attempt int
	Finding PremiumFinding
	// Code is the reason of PremiumBlocked and PremiumDenied. PremiumPaidBefore has one if it is the response to the
	// check before the payment, and none if the core has refused the registration.
	Code code.Code
}
