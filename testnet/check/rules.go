package check

// This file finds the rules by which a hold is judged, which are those of its time.

import (
	"math"
	"slices"
	"time"

	"gongji/gateway/client"
)

func sortRules(rules []client.AuditRules) {
	slices.SortStableFunc(rules, func(a, b client.AuditRules) int { return a.From.Compare(b.From) })
}

// listRules returns the versions that may have been in force between two times, and at least one. A version can be
// applied at any hour of its first day, so its predecessor counts during that day too.
func (b *regionBooks) listRules(from, to time.Time) []client.AuditRules {
	const day, beijing = 24 * time.Hour, 8 * time.Hour
	var all []client.AuditRules
	for _, r := range b.rules {
		surely := r.From
		if local := r.From.Add(beijing); local.Truncate(day).Equal(local) {
			surely = surely.Add(day)
		}
		if !surely.After(from) {
			all = all[:0]
		}
		if !r.From.After(to) {
			all = append(all, r)
		}
	}
	if len(all) == 0 {
		return []client.AuditRules{{}}
	}
	return all
}

// findFloor returns the lowest minimum balance between two times.
func (b *regionBooks) findFloor(from, to time.Time) int64 {
	floor := int64(math.MaxInt64)
	for _, r := range b.listRules(from, to) {
		floor = min(floor, r.Floor)
	}
	return floor
}

// findFloorSince returns the minimum balance that the money of some holds and wallets must respect after the first
// count movements. Held money stays held if the minimum rises, or if an outside core system pays from the rest.
func (b *regionBooks) findFloorSince(a *account, subjects []string, count int, now time.Time) int64 {
	first := slices.IndexFunc(a.movements[:count], func(m *client.AuditMovement) bool {
		return slices.Contains(subjects, subjectOf(m.Ref))
	})
	if first < 0 {
		return b.findFloor(now, now)
	}
	if slices.ContainsFunc(a.movements[first:count], func(m *client.AuditMovement) bool {
		return m.Ref == refOwn && m.Kind == kindSpend
	}) {
		return 0
	}
	return b.findFloor(a.movements[first].At, now)
}

// findVisitLimit returns false if a hold's purpose had no limit.
func (b *regionBooks) findVisitLimit(h *client.AuditHold) (int64, bool) {
	var highest int64
	for _, r := range b.listRules(h.CheckedAt, h.CheckedAt) {
		limit, ok := r.VisitLimits[h.Purpose]
		if !ok {
			return 0, false
		}
		highest = max(highest, limit)
	}
	return highest, true
}

// quotaFor returns the quota that a hold must respect. A wallet's money is checked when it is topped up, so it keeps a
// higher share or opening balance that was in force in the twelve months before.
func (b *regionBooks) quotaFor(a *account, h *client.AuditHold) (int64, bool) {
	from, opening := h.CheckedAt, a.YearOpening
	if a.isWallet(h.GrantID) {
		from = from.AddDate(-1, 0, 0)
	}
	if !a.CorrectedAt.Before(from) {
		opening = max(opening, a.FormerOpening)
	}
	var highest int64
	for _, r := range b.listRules(from, h.CheckedAt) {
		quota, ok := quotaOf(r.AnnualShare, opening)
		if !ok {
			return 0, false
		}
		highest = max(highest, quota)
	}
	return highest, true
}
