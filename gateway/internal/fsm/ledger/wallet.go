package ledger

// This file names the holds that back a wallet, and reads what they cover.

import (
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// CoverHoldsMax is how many holds a Cover has; then the newest is replaced by a larger one.
const CoverHoldsMax = 8

// FormatReserveRef is the reference of one hold of a virtual limit.
func FormatReserveRef(grantID string, number int) string {
	return grantID + "/v" + strconv.Itoa(number)
}

// ParseReserveRef reverses FormatReserveRef, and reports whether a reference has that form.
func ParseReserveRef(ref string) (string, int, bool) {
	grantID, text, _ := strings.Cut(ref, "/v")
	number, err := strconv.Atoi(text)
	return grantID, number, err == nil && strings.HasPrefix(grantID, "g-")
}

// FindCalledHold returns the hold that the call under way is about, and its reference.
func (c *Cover) FindCalledHold() (CoverHold, string) {
	last := c.Holds[len(c.Holds)-1]
	return last, FormatReserveRef(c.GrantID, last.Number)
}

// ListRefs returns the references of the holds that the core may be holding.
func (c *Cover) ListRefs() []string {
	return lists.Map(c.Holds, func(h CoverHold) string { return FormatReserveRef(c.GrantID, h.Number) })
}

// SumHolds returns the most that the core may be holding.
func (c *Cover) SumHolds() money.Amount {
	var sum money.Amount
	for _, h := range c.Holds {
		sum += h.Amount
	}
	return sum
}

// Cover reads the cover of a grant; nil if it has none.
func (v View) Cover(grantID string) (*Cover, error) {
	return state.Read[Cover](v.State, state.KeyCover, grantID)
}

// Covers visits all covers until visit returns false.
func (v View) Covers(visit func(*Cover) bool) error {
	return state.Each(v.State, []byte{state.KeyCover}, visit)
}

// IsDrawn reports whether the hold's money comes from a virtual limit.
func (h *HoldRecord) IsDrawn() bool { return h.Verdict != nil && h.Verdict.LimitFacts.Reserved }

// KeepReplacement moves the hold that was just placed before those that it replaces. A partial one needs a second
// hold later, so a nearly full cover releases it instead.
func (c *Cover) KeepReplacement(asked money.Amount) {
	last := len(c.Holds) - 1
	placed, kept := c.Holds[last], last-c.Replaced
	if c.Drawn += placed.Amount; placed.Amount < asked && kept+2 >= CoverHoldsMax {
		c.Replaced++
		return
	}
	c.Holds = slices.Insert(c.Holds[:last], kept, placed)
}

// AbandonMerge keeps holds that were to be released only to make room, if the core system would not hold their money
// again.
func (c *Cover) AbandonMerge(r *CoverResult) {
	if c.Drawn == 0 && (r.Unknown || r.Uninsured) {
		c.Replaced = 0
	}
}

// ReserveRef is the reference under which the Book holds what is left of a grant's virtual limit.
func (g *GrantRecord) ReserveRef() string { return FormatReserveRef(g.ID, g.Reserve.Number) }

// HasReserve reports whether payments under the grant draw from a reserve.
func (g *GrantRecord) HasReserve() bool { return g.Terms.Funding == grant.FundingVirtualLimit }

// SumYears adds up the amounts of all years.
func SumYears(parts []YearAmount) money.Amount {
	var sum money.Amount
	for _, p := range parts {
		sum += p.Amount
	}
	return sum
}

// CountedIn returns the part of what is left that counts in the quota of a benefit year.
func (r *Reserve) CountedIn(year int) money.Amount {
	if year == r.Year {
		return r.Left - SumYears(r.Later)
	}
	if i := slices.IndexFunc(r.Later, func(p YearAmount) bool { return p.Year == year }); i >= 0 {
		return r.Later[i].Amount
	}
	return 0
}
