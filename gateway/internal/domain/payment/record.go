package payment

import "gongji/gateway/internal/domain/money"

// Bill is one bill of an institution.
type Bill struct {
	ID        string
	Total     money.Amount
	FundPaid  money.Amount
	SelfBorne money.Amount
	OwnPaid   money.Amount
}
