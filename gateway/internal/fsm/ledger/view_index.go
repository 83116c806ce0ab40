package ledger

// This file reads the index of grants that the beneficiary's home keeps.

import (
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// Bounds of what is read of one beneficiary's grants.
const (
	GrantsMax  = 4 * grant.OrderMax // in the order of use: the first ones, however many there are
	HistoryMax = 10_000             // of all, those that are over last
)

// Index lists the grants of a beneficiary whose home this region is: those that are not over, then the others.
func (v View) Index(no string) ([]IndexRecord, error) {
	var out []IndexRecord
	for _, prefix := range []byte{state.KeyIndex, state.KeyEndedIndex} {
		err := state.Each(v.State, state.KeyOf(prefix, no), func(rec *IndexRecord) bool {
			out = append(out, *rec)
			return len(out) < HistoryMax
		})
		if err != nil || len(out) >= HistoryMax {
			return out, err
		}
	}
	return out, nil
}

// UsableGrants lists the first GrantsMax grants that a payment on a Beijing day looks at, in the order of use. Grants
// that are to be ignored do not count, so that they never crowd out those that can be used.
func (v View) UsableGrants(no string, day date.Date) ([]IndexRecord, error) {
	listed, err := v.Order(no)
	if err != nil {
		return nil, err
	}
	var out []IndexRecord
	err = state.Each(v.State, state.KeyOf(state.KeyIndex, no), func(rec *IndexRecord) bool {
		if rec.Entry.Disposition(day) != grant.PassOver {
			out = append(out, *rec)
		}
		if len(out) >= 2*GrantsMax {
			out = arrangeGrants(listed, out)
		}
		return true
	})
	return arrangeGrants(listed, out), err
}

// arrangeGrants are the first GrantsMax in the order of use.
func arrangeGrants(listed []string, recs []IndexRecord) []IndexRecord {
	at := make(map[string]int, len(recs))
	entries := make([]grant.Entry, 0, len(recs))
	for i := range recs {
		at[recs[i].Entry.ID] = i
		entries = append(entries, recs[i].Entry)
	}
	ordered := grant.Arrange(listed, entries)
	ordered = ordered[:min(len(ordered), GrantsMax)]
	return lists.Map(ordered, func(e grant.Entry) IndexRecord { return recs[at[e.ID]] })
}

// HasGrantsToEnd reports whether a beneficiary has grants whose payers' homes are to be told that the insurance has
// ended.
func (v View) HasGrantsToEnd(no string, now time.Time) (bool, error) {
	found := false
	err := state.Each(v.State, state.KeyOf(state.KeyIndex, no), func(rec *IndexRecord) bool {
		found = rec.NeedsEndNotice(now, date.Of(now))
		return !found
	})
	return found, err
}

// UsedYear is what counts in the year's quota of an account of this region: holds, captures, and what is left of
// virtual limits.
func (v View) UsedYear(no string, year int) (money.Amount, error) {
	u, err := state.Value[UseRecord](v.State, state.KeyLimitUse, YearUseKey(no, year))
	return u.Used, err
}

// MetaIndex and a region are the name of a rebuild's record under state.KeyMeta.
const MetaIndex = "index/"

// MetaOwnIndex is the name of a RebuildRecord with the time and the end of the last page of this region's own grants.
const MetaOwnIndex = "ownindex"

// Rebuilds are the rebuilds of the index, by region, those that have ended included.
func (v View) Rebuilds() ([]RebuildRecord, error) {
	return state.List[RebuildRecord](v.State, state.Key(state.KeyMeta, MetaIndex))
}

const endResendAfter = 24 * time.Hour // after which it is sent again if the grant has not ended

// NeedsEndNotice reports whether the payer's home is to be sent that the beneficiary's insurance has ended: the grant
// is not over, and it was not sent within the last day.
func (r *IndexRecord) NeedsEndNotice(now time.Time, day date.Date) bool {
	return !r.Entry.EffectiveStatus(day).Final() && (r.EndSent.IsZero() || now.Sub(r.EndSent) >= endResendAfter)
}
