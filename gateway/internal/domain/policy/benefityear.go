package policy

// This file computes the benefit year, in which an account's quota is counted.

import "gongji/gateway/internal/domain/date"

// BenefitYear returns the benefit year of a day. It is named after the calendar year in which it starts.
func (w *WalletRules) BenefitYear(day date.Date) int {
	if day.MonthDay() < w.YearStarts {
		return day.Year() - 1
	}
	return day.Year()
}
