package ledger

// This file decides the next step in collecting premiums.

import (
	"cmp"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
)

// SeasonStep is the next step in collecting the premiums of one purpose.
type SeasonStep uint8

// The steps.
const (
	SeasonIdle    SeasonStep = iota // nothing is due today
	SeasonCollect                   // persons are still to be gone through today
	SeasonClose                     // the season is over, and something of it is not closed yet
)

// NextSeasonStep is the next step for a purpose, by the rules in force. The leader checks it before it proposes, and
// Apply checks it again. s is nil before the first season.
func NextSeasonStep(rules policy.RuleBook, p policy.Purpose, s *SeasonRecord, now time.Time) (policy.Premium,
	SeasonStep,
) {
	day := date.Of(now)
	inForce, err := rules.At(day)
	if err != nil {
		return policy.Premium{}, SeasonIdle
	}
	premium, ok := inForce.Premium(p)
	inSeason := ok && premium.InSeason(day)
	begun := s != nil && s.Year != 0
	switch {
	case begun && !s.Closed && (!inSeason || s.Year != premium.CollectsFor(day)):
		return premium, SeasonClose
	case !inSeason:
		return premium, SeasonIdle
	case !begun || s.Year != premium.CollectsFor(day) || s.Closed || s.Day != day || !s.Done:
		return premium, SeasonCollect
	}
	return premium, SeasonIdle
}

// defaultSeasonFrom is 1 September, on which the insured year changes if the rules have no season.
const defaultSeasonFrom = 901

// InsuredYear returns the year that a premium paid at a time is for if its payment names none, by the rules of the
// person's home. It is the year of the latest season that has begun, so a late payment in spring does not use up the
// coming season's premium. A purpose without a season follows the resident premium's season, or else
// defaultSeasonFrom.
func InsuredYear(rules policy.RuleBook, p policy.Purpose, at time.Time) int {
	day := date.Of(at)
	inForce, err := rules.At(day)
	if err != nil {
		return day.Year() + 1
	}
	premium, ok := inForce.Premium(p)
	if !ok {
		premium, _ = inForce.Premium(policy.PurposeResidentPremium)
	}
	if day.MonthDay() < cmp.Or(premium.SeasonFrom, defaultSeasonFrom) {
		return day.Year()
	}
	return day.Year() + 1
}

// BeginPass prepares the season for going through the persons on a day. An unfinished pass continues.
func (s *SeasonRecord) BeginPass(premium policy.Premium, day date.Date, format int) {
	if year := premium.CollectsFor(day); s.Year != year {
		*s = SeasonRecord{Year: year}
	}
	if s.Day != day || s.Closing || s.Closed { // the rules may have reopened a season
		if s.Carried = !replaysBefore(format, FormatCorrections) && s.After != "" && !s.Closing; !s.Carried {
			s.After = ""
		}
		s.Day, s.Done, s.Closing, s.Closed = day, false, false, false
	}
}

// BeginClosing prepares the season for going through the persons a last time.
func (s *SeasonRecord) BeginClosing() {
	if !s.Closing {
		s.Closing, s.After = true, ""
	}
}

// AdvancePass records how far the persons were gone through.
func (s *SeasonRecord) AdvancePass(after string, end bool) {
	s.After = after
	if !end {
		return
	}
	s.After = ""
	if s.Closing {
		s.Closing, s.Closed = false, true
		return
	}
	s.Done, s.Carried = !s.Carried, false
}

// YearsAhead is how far an insured year can be after the present one. The API allows one year, and the clocks of two
// regions can be on different sides of New Year.
const YearsAhead = 2

// firstInsuredYear is before every payment. Old payments are reported again after a restore, however old they are.
const firstInsuredYear = 1990

// IsInsuredYear reports whether a premium can have been paid for a year by a given day.
func IsInsuredYear(year int, day date.Date) bool {
	return year >= firstInsuredYear && year <= day.Year()+YearsAhead
}

// WireYear converts an insured year for a message.
func WireYear(year int) int32 { return int32(year) } //nolint:gosec // an insured year has four digits
