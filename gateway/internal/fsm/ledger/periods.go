package ledger

// This file decides in which periods a hold counts. An account's quota follows the region's benefit year, and the
// limits that a payer sets follow the calendar.

import (
	"time"

	"gongji/gateway/internal/domain/date"
)

// BenefitYear returns the year whose quota applies at a time. A benefit year is named after the calendar year in which
// it starts. The embedded account store reads this method through adapters.Calendar.
func (f InForce) BenefitYear(at time.Time) int {
	day := date.Of(at)
	if rules, err := f.Rules.At(day); err == nil {
		return rules.BenefitYear(day)
	}
	return day.Year()
}

// BenefitYearStart returns when the benefit year of a time has begun.
func (f InForce) BenefitYearStart(at time.Time) time.Time {
	month, day := 1, 1
	if rules, err := f.Rules.At(date.Of(at)); err == nil && rules.YearStarts != 0 {
		month, day = rules.YearStarts/100, rules.YearStarts%100
	}
	return time.Date(f.BenefitYear(at), time.Month(month), day, 0, 0, 0, 0, date.Beijing())
}

// SetPeriod makes a hold count in the benefit year and the calendar month of a time.
func (f InForce) SetPeriod(h *HoldRecord, at time.Time) {
	h.Year = f.BenefitYear(at)
	if day := date.Of(at); !f.ReplaysBefore(FormatWallet) {
		h.Month = MonthOf(day)
	}
}

// MonthOf returns the calendar month of a day as year*100 + month.
func MonthOf(day date.Date) int { return day.Year()*100 + day.MonthDay()/100 }

// CalendarYear returns the year in which the hold counts against its grant's annual limit.
func (h *HoldRecord) CalendarYear() int {
	if h.Month == 0 {
		return h.Year
	}
	return h.Month / 100
}
