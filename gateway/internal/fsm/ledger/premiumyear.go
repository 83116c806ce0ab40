package ledger

// This file handles the insured year that a premium payment names. A payment without one is for the year that
// InsuredYear derives from its time. Both share the keys of the register, so older premiums keep counting.

import "gongji/gateway/internal/domain/date"

// yearsAhead is how far an insured year can be after the present one. The API allows one year, and the clocks of two
// regions can be on different sides of New Year.
const yearsAhead = 2

// firstInsuredYear is before every payment. Old payments are reported again after a restore, however old they are.
const firstInsuredYear = 1990

// IsInsuredYear reports whether a premium can have been paid for a year by a given day.
func IsInsuredYear(year int, day date.Date) bool {
	return year >= firstInsuredYear && year <= day.Year()+yearsAhead
}

// WireYear converts an insured year for a message.
func WireYear(year int) int32 { return int32(year) } //nolint:gosec // an insured year has four digits

// acceptYear returns an insured year, or 0 if it is invalid or the data format has no place for it.
func (x *tx) acceptYear(year int) int {
	if x.Format < FormatWallet || !IsInsuredYear(year, date.Of(x.Now)) {
		return 0
	}
	return year
}

// rebuildInsuredYears gives recovered premiums their years, before they are entered in the register.
func (x *tx) rebuildInsuredYears(years []PremiumYearFacts) {
	for _, f := range years {
		if p := x.payments.Get(f.PaymentID); p != nil && p.InsuredYear == 0 && x.acceptYear(f.InsuredYear) != 0 {
			p.InsuredYear = f.InsuredYear
			x.payments.Put(p.ID, p)
		}
	}
}
