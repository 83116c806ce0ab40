package policy

// This file computes the benefit year, in which an account's quota is counted.

import (
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
)

// EstimateDays is how many days of a benefit year may use an estimate of the opening balance.
const EstimateDays = 31

// BenefitYear returns the benefit year of a day. It is named after the calendar year in which it starts.
func (w *WalletRules) BenefitYear(day date.Date) int {
	if day.MonthDay() < w.YearStarts {
		return day.Year() - 1
	}
	return day.Year()
}

// UsesOpening reports whether a limit depends on an account's figures of the benefit year. An interim share does
// not count, because it ends when such figures become required.
func (r *Rules) UsesOpening() bool {
	return r.AnnualShare != money.NoShare && !r.HasInterimShare() || r.CarriedOver
}

// RequiresOpening reports whether an account gives no money on a day unless its opening balance is published.
func (r *Rules) RequiresOpening(day date.Date) bool {
	return r.UsesOpening() && r.BenefitYear(day.AddDays(-EstimateDays)) == r.BenefitYear(day)
}
