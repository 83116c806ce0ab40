package refmodel

// This file decides whether the premium of the resident scheme can be paid.

const residentPremium = "resident_premium"

// insuredYear is the year that a request pays a premium for, or 0 if it has another purpose. From the first day of the
// home's season, the default is the next calendar year.
func (w *World) insuredYear(r Request) int {
	switch {
	case r.Purpose != residentPremium || r.InsuredYear != 0:
		return r.InsuredYear
	case w.monthAndDay() >= w.Regions[w.Persons[r.Beneficiary].Region].SeasonFrom:
		return w.calendarYear() + 1
	default:
		return w.calendarYear()
	}
}

// hasValidYear reports whether a request names no insured year, or is a premium for last, this or next year.
func (w *World) hasValidYear(r Request) bool {
	distance := r.InsuredYear - w.calendarYear()
	return r.InsuredYear == 0 || r.Purpose == residentPremium && distance >= -1 && distance <= 1
}

// findPremiumRefusal is the code with which the person's home refuses a premium, or "". Less than the premium of the
// rules is a reduced premium, and counts as paid.
func (w *World) findPremiumRefusal(r Request) string {
	b := w.Persons[r.Beneficiary]
	switch {
	case r.Purpose != residentPremium:
		return ""
	case b.Scheme != 390:
		return "beneficiary_not_insured"
	case r.Amount > w.Regions[b.Region].Premium:
		return "invalid_amount"
	}
	for _, p := range w.Payments {
		captured, refunded := w.CaptureTotals(p)
		counts := p.Status == "held" || captured > refunded
		if counts && p.Beneficiary == r.Beneficiary && p.InsuredYear == w.insuredYear(r) {
			return "premium_paid"
		}
	}
	return ""
}
