package ledger

// This file reads the index of grants that the beneficiary's home keeps.

import (
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// Bounds of what is read of one beneficiary's grants.
const (
	grantsMax  = 4 * grant.OrderMax // in the order of use: the first ones, however many there are
	historyMax = 10_000             // of all, those that are over last
)

// Index lists the grants of a beneficiary whose home this region is: those that are not over, then the others.
func (v View) Index(no string) ([]IndexRecord, error) {
	var out []IndexRecord
	for _, prefix := range []byte{state.KeyIndex, state.KeyEndedIndex} {
		err := state.Each(v.State, state.Key(prefix, state.JoinKey(no)), func(rec *IndexRecord) bool {
			out = append(out, *rec)
			return len(out) < historyMax
		})
		if err != nil || len(out) >= historyMax {
			return out, err
		}
	}
	return out, nil
}

// UsableGrants lists the first grantsMax grants that a payment on a Beijing day looks at, in the order of use. Grants
// that are to be ignored do not count, so that they never crowd out those that can be used.
func (v View) UsableGrants(no string, day date.Date) ([]IndexRecord, error) {
	listed, err := v.Order(no)
	if err != nil {
		return nil, err
	}
	var out []IndexRecord
	err = state.Each(v.State, state.Key(state.KeyIndex, state.JoinKey(no)), func(rec *IndexRecord) bool {
		if rec.Entry.Disposition(day) != grant.PassOver {
			out = append(out, *rec)
		}
		if len(out) >= 2*grantsMax {
			out = arrangeGrants(listed, out)
		}
		return true
	})
	return arrangeGrants(listed, out), err
}

// arrangeGrants are the first grantsMax in the order of use.
func arrangeGrants(listed []string, recs []IndexRecord) []IndexRecord {
	at := make(map[string]int, len(recs))
	entries := make([]grant.Entry, 0, len(recs))
	for i := range recs {
		at[recs[i].Entry.ID] = i
		entries = append(entries, recs[i].Entry)
	}
	ordered := grant.Arrange(listed, entries)
	ordered = ordered[:min(len(ordered), grantsMax)]
	out := make([]IndexRecord, 0, len(ordered))
	for _, e := range ordered {
		out = append(out, recs[at[e.ID]])
	}
	return out
}

// HasGrantsToEnd reports whether a beneficiary has grants whose payers' homes are to be told that the insurance has
// ended.
func (v View) HasGrantsToEnd(no string, now time.Time) (bool, error) {
	found := false
	err := state.Each(v.State, state.Key(state.KeyIndex, state.JoinKey(no)), func(rec *IndexRecord) bool {
		found = rec.NeedsEndNotice(now, date.Of(now))
		return !found
	})
	return found, err
}

// UsedYear is what counts in the year's quota of an account of this region: holds, captures, and what is left of
// virtual limits.
func (v View) UsedYear(no string, year int) (money.Amount, error) {
	u, err := state.Value[useRecord](v.State, state.KeyLimitUse, yearUseKey(no, year))
	return u.Used, err
}
