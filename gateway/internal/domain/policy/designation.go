package policy

// This file describes an entry of the region's table of designated institutions.

import (
	"slices"

	"gongji/gateway/internal/domain/date"
)

// DesignationsMax limits the table of institutions. A large province has about 20,000.
const DesignationsMax = 100_000

// Designation is an institution with the days on which it is designated.
type Designation struct {
	Institution

	From  date.Date // the first day, or 0 for no limit
	Until date.Date // the last day, or 0 for no limit
}

// Covers reports whether the institution is designated with this kind and purpose on a day. It is false for nil.
func (d *Designation) Covers(kind InstitutionKind, p Purpose, day date.Date) bool {
	return d != nil && d.Kind == kind && slices.Contains(d.Purposes, p) && d.IsValidOn(day)
}

// IsValidOn reports whether a day is within the dates of validity.
func (d *Designation) IsValidOn(day date.Date) bool {
	return day >= d.From && (d.Until == 0 || day <= d.Until)
}

// Equal reports whether two entries have the same content.
func (d *Designation) Equal(o *Designation) bool {
	return d.Code == o.Code && d.Name == o.Name && d.Kind == o.Kind && slices.Equal(d.Purposes, o.Purposes) &&
		d.From == o.From && d.Until == o.Until
}

// InvalidField returns the JSON name of the first invalid field, or "" if the entry is valid. The purposes must be in
// canonical order.
func (d *Designation) InvalidField() string {
	switch {
	case !ValidInstitutionCode(d.Code):
		return "code"
	case !ValidInstitutionName(d.Name):
		return "name"
	case !d.Kind.Valid():
		return "kind"
	case len(d.Purposes) == 0 || !isAscending(d.Purposes, purposes):
		return "purposes"
	case d.From != 0 && !d.From.Valid():
		return "valid_from"
	case d.Until != 0 && (!d.Until.Valid() || d.Until < d.From):
		return "valid_until"
	}
	return ""
}

// SortPurposes returns a copy of a list in canonical order, without repetitions.
func SortPurposes(list []Purpose) []Purpose { return slices.Compact(sortWords(list, purposes)) }
