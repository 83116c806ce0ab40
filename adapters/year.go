package adapters

// This file tells account stores and core systems which benefit year a region is in.

import (
	"context"
	"time"
)

// Calendar is implemented by a Txn that knows its region's benefit year, which may start on another day than
// 1 January. A benefit year is named after the calendar year in which it starts.
type Calendar interface {
	// BenefitYear returns the benefit year at a time.
	BenefitYear(at time.Time) int
}

// YearIn returns the business year that a Book must use for an operation on t. It is the benefit year if t is a
// Calendar, and BusinessYear(at) otherwise.
func YearIn(t Txn, at time.Time) int {
	if c, ok := t.(Calendar); ok {
		return c.BenefitYear(at)
	}
	return BusinessYear(at)
}

type yearKey struct{}

// WithYear returns a context that tells a Core the region's current benefit year. The gateway passes it to Person and
// Hold.
func WithYear(ctx context.Context, year int) context.Context {
	return context.WithValue(ctx, yearKey{}, year)
}

// YearOf returns the year that was set by WithYear. Without one, it returns BusinessYear(now).
func YearOf(ctx context.Context, now time.Time) int {
	if year, ok := ctx.Value(yearKey{}).(int); ok {
		return year
	}
	return BusinessYear(now)
}

type yearStartKey struct{}

// WithYearStart returns a context that tells a Core when the year of WithYear has begun.
func WithYearStart(ctx context.Context, start time.Time) context.Context {
	return context.WithValue(ctx, yearStartKey{}, start)
}

// YearStartOf returns when a benefit year begins: on the day of WithYearStart, or else on 1 January in Beijing.
func YearStartOf(ctx context.Context, year int) time.Time {
	if start, ok := ctx.Value(yearStartKey{}).(time.Time); ok {
		return start.AddDate(year-YearOf(ctx, start), 0, 0)
	}
	return time.Date(year, time.January, 1, -8, 0, 0, 0, time.UTC)
}
