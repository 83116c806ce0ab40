package federation

// This file compares the pairs of two directories, including the pairs that have no entry.

import (
	"maps"
	"slices"
	"time"
)

// NeverOpen is the first and last day of an entry that keeps two members with inboxes from being open to each other.
const NeverOpen = "1970-01-01"

// IsNeverOpen reports whether the entry only keeps its pair closed. Such a pair has no payments in progress.
func (p Pair) IsNeverOpen() bool { return p.Until == NeverOpen }

// IsUnlimited reports whether the pair has begun at the given time and has no last day.
func (p Pair) IsUnlimited(at time.Time) bool {
	return p.Until == "" && p.From <= at.UTC().Add(chinaOffset).Format(time.DateOnly)
}

// HasInbox reports whether the member reads an inbox.
func (m Member) HasInbox() bool { return m.Protocol >= ProtocolInbox }

// IsOpenToAll reports whether the member is open, without a pair entry, to all other members for which this is true.
func (m Member) IsOpenToAll() bool { return m.HasInbox() && m.State == MemberOpen }

// CountPairs returns the number of pairs that have an entry with real dates, and of those that are open without one.
func (d *DirectoryData) CountPairs() (int, int) {
	open := map[Region]bool{}
	for _, m := range d.Members {
		if m.IsOpenToAll() {
			open[m.Code] = true
		}
	}
	listed, unlisted := 0, len(open)*(len(open)-1)/2
	for _, p := range d.Pairs {
		if !p.IsNeverOpen() {
			listed++
		}
		if open[p.A] && open[p.B] {
			unlisted--
		}
	}
	return listed, unlisted
}

// PairChanges lists what a new version of a directory does to pairs. Each pair is in at most one list. A pair that has
// no entry in the new version has empty dates.
type PairChanges struct {
	Added      []Pair // have a new entry, and were not open before
	Redated    []Pair // have different dates, or have an entry and were open without one
	KeptClosed []Pair // have a new entry that IsNeverOpen
	Opened     []Pair // are open without an entry, and were closed or had no entry
	Reopened   []Pair // are open because their entry, which limited or closed them, is removed
	Unlisted   []Pair // lose their entry and stay open
	Suspended  []Pair // have no entry and are closed until both members are open
	Cut        []Pair // have no entry and no inbox any more, so payments in progress cannot be completed
}

// pairView is what one version of a directory says about its members and pairs.
type pairView struct {
	members map[Region]Member
	entries map[Lane]Pair
}

// pairState is what one version of a directory says about one pair.
type pairState struct {
	entry  Pair
	listed bool // it has an entry
	inbox  bool // both members read an inbox
	open   bool // it is open without an entry
	used   bool // it may have payments in progress
}

func newPairView(d *DirectoryData) pairView {
	v := pairView{make(map[Region]Member, len(d.Members)), make(map[Lane]Pair, len(d.Pairs))}
	for _, m := range d.Members {
		v.members[m.Code] = m
	}
	for _, p := range d.Pairs {
		p.A, p.B = min(p.A, p.B), max(p.A, p.B)
		v.entries[Lane{From: p.A, To: p.B}] = p
	}
	return v
}

func (v pairView) stateOf(a, b Region) pairState {
	x, y := v.members[a], v.members[b]
	s := pairState{inbox: x.HasInbox() && y.HasInbox()}
	if s.entry, s.listed = v.entries[Lane{From: a, To: b}]; s.listed {
		s.used = !s.entry.IsNeverOpen()
		return s
	}
	s.open = x.IsOpenToAll() && y.IsOpenToAll()
	s.used = s.inbox && x.State != MemberPilot && y.State != MemberPilot
	return s
}

// ComparePairs returns what after changes in the pairs of before, which may be empty. The lists are sorted.
func ComparePairs(before, after *DirectoryData) PairChanges {
	old, next := newPairView(before), newPairView(after)
	all := maps.Clone(old.members)
	maps.Copy(all, next.members)
	codes := slices.Sorted(maps.Keys(all))
	var c PairChanges
	for i, a := range codes {
		for _, b := range codes[i+1:] {
			was, is := old.stateOf(a, b), next.stateOf(a, b)
			if list := c.listFor(was, is, after.Issued); list != nil {
				*list = append(*list, Pair{A: a, B: b, From: is.entry.From, Until: is.entry.Until})
			}
		}
	}
	return c
}

// listFor returns the list for a change, or nil if there is nothing to report.
func (c *PairChanges) listFor(was, is pairState, at time.Time) *[]Pair {
	switch {
	case was.entry == is.entry && is.listed, was.open && is.open:
		return nil
	case is.listed && is.entry.IsNeverOpen() && !was.used:
		return &c.KeptClosed
	case is.listed && !was.used:
		return &c.Added
	case is.listed:
		return &c.Redated
	case is.open && was.listed && was.entry.IsUnlimited(at):
		return &c.Unlisted
	case is.open && was.listed && was.used:
		return &c.Reopened
	case is.open:
		return &c.Opened
	case !is.inbox && was.used:
		return &c.Cut
	case is.inbox && (was.listed || was.open):
		return &c.Suspended
	}
	return nil
}
