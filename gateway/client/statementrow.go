package client

// This file has the JSON of statements with one row for each payment, top-up and wallet return.

// The views of a statement.
const (
	ViewMovements = "movements" // Statement.Entries, oldest first; the default
	ViewRows      = "rows"      // Statement.Rows, newest first
)

// StatementRow is a payment, a top-up, or the unused money of a wallet that returned to the account.
type StatementRow struct {
	Kind        string           `json:"kind"` // payment, top_up, wallet_return; skip other kinds
	Time        string           `json:"time"` // FormatTime
	PaymentID   string           `json:"payment_id,omitempty"`
	TopUpID     string           `json:"top_up_id,omitempty"`
	Status      string           `json:"status"`             // held, captured or released; done for the other kinds
	Amount      string           `json:"amount"`             // held or captured, before refunds
	Refunded    string           `json:"refunded,omitempty"` // of a payment
	Institution *RowInstitution  `json:"institution,omitempty"`
	Purpose     string           `json:"purpose,omitempty"`
	Shares      []StatementShare `json:"shares"`
	Refunds     []RowRefund      `json:"refunds,omitempty"` // oldest first
}

// RowInstitution is where a payment was made.
type RowInstitution struct {
	Code   string `json:"code"`
	Name   string `json:"name,omitempty"` // absent if the visit region has not sent it
	Region string `json:"region"`
	Place  string `json:"place,omitempty"` // the name of the visit region
}

// StatementShare is the part of a row under one grant.
type StatementShare struct {
	GrantID      string       `json:"grant_id"`
	Counterparty MaskedPerson `json:"counterparty"` // the beneficiary for a payer, the payer for a beneficiary
	Amount       string       `json:"amount"`
}

// RowRefund is the progress of one refund of a row's payment.
type RowRefund struct {
	RefundID string `json:"refund_id"`
	Time     string `json:"time"` // when it was requested (FormatTime)
	Amount   string `json:"amount"`
	Status   string `json:"status"` // requested, done, failed, or suspense if the payer's account is closed
}
