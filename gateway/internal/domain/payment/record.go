package payment

import "gongji/gateway/internal/domain/money"

// Bill is what an institution charges. Several payments can share one bill, but together they may cover at most
// SelfBorne minus OwnPaid.
type Bill struct {
	ID        string
	Total     money.Amount // Total is the sum of FundPaid and SelfBorne.
	FundPaid  money.Amount // FundPaid is what the insurance funds have paid.
	SelfBorne money.Amount // SelfBorne is what remains for the patient to pay.
	OwnPaid   money.Amount // OwnPaid is the part of SelfBorne that the patient's own account has paid.
}
