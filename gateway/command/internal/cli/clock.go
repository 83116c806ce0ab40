package cli

// This file has the program's clock, and the days and times that commands derive from it.

import (
	"time"

	"gongji/gateway/internal/domain/date"
)

// YearDays is the length of the longest year.
const YearDays = 366

// Now returns the time of the program's clock.
func (p *Program) Now() time.Time {
	if p.Environment.Now == nil {
		return time.Now()
	}
	return p.Environment.Now()
}

// DaysFromNow returns the time some days from now, at most so many.
func (p *Program) DaysFromNow(days, most int) (time.Time, error) {
	if days < 1 || days > most {
		return time.Time{}, UsageErrorf("--days must be between 1 and %d", most)
	}
	return p.Now().AddDate(0, 0, days), nil
}

// ChinaDay returns the Chinese calendar day some days from today.
func (p *Program) ChinaDay(days int) string { return date.Of(p.Now()).AddDays(days).String() }

// BeijingTime writes a time as it is in Beijing.
func BeijingTime(t time.Time) string { return t.In(date.Beijing()).Format(time.DateTime) }
