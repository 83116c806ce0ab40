package ledger

// This file carries out the daily sweep, which asks about the insurance of everybody behind a grant that is not over
// . The leader asks, page by page. Each page ends with a SweepGrants, which ends the grants of those who are not
// insured any more, and records how far the pass has come. So a new leader continues it, a page that is reported twice
// counts once, and a day is swept once.

import (
	"bytes"
	"fmt"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// PageMax is how many grants one page of a sweep or of an index has, and so one command ends at most.
const PageMax = 256

// SweepSide is whose insurance a page asks about. The numbers stand in logs.
type SweepSide uint8

// The sides, in the order in which they are swept. Zero: no pass is under way.
const (
	SweepPayers        SweepSide = 1 // of the grants that this region keeps
	SweepBeneficiaries SweepSide = 2 // of the index
)

// PassOf is the pass to go on with: the one under way, or else a new one for the day.
func (s *SweepRecord) PassOf(day date.Date) SweepRecord {
	begun := *s
	if s.Side == 0 {
		begun.Day, begun.Side, begun.After, begun.Seen, begun.Ended = day, SweepPayers, nil, 0, 0
		begun.Withheld = 0
	}
	return begun
}

// IsDue reports whether a day still needs a pass. An approval by operators repeats the day's pass.
func (s *SweepRecord) IsDue(day date.Date) bool {
	return day > s.Finished || day == s.Finished && s.Approved > 0
}

// sweepGrants applies one page. A page that does not begin where the pass stands is refused.
func (x *tx) sweepGrants(now time.Time, c *SweepGrants) state.Outcome {
	s, err := state.Value[SweepRecord](x.Txn, state.KeySweep, "")
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	if s.Side == 0 && !s.IsDue(c.Day) {
		return state.Refuse(code.WrongState)
	}
	s = s.PassOf(c.Day)
	goesOn := c.Last || bytes.Compare(c.Next, c.After) > 0
	if c.Day != s.Day || c.Side != s.Side || !bytes.Equal(c.After, s.After) || !goesOn {
		return state.Refuse(code.WrongState)
	}
	s.Seen += c.Seen
	ends := c.Ends[:min(len(c.Ends), PageMax)]
	if x.Format >= FormatRoutine {
		ends = x.withholdUnusualEnds(&s, append(x.countMissing(&s, c), ends...))
	}
	for _, id := range ends {
		if x.endGrantOfSweep(now, c.Side, id) {
			s.Ended++
		}
	}
	for _, id := range c.Over[:min(len(c.Over), PageMax)] {
		x.markGrantOver(now, c.Side, id)
	}
	s.After = c.Next
	if c.Last {
		s.After = nil
		s.Side++
	}
	if s.Side > SweepBeneficiaries {
		s.Side, s.Finished, s.FinishedAt = 0, s.Day, now
		x.reportWithheldEnds(&s)
	}
	x.Store(state.KeySweep, "", &s)
	return state.Outcome{}
}

// markGrantOver records that a grant's last day has passed. At the payer's home that tells its platform.
func (x *tx) markGrantOver(now time.Time, side SweepSide, id string) {
	if side == SweepPayers {
		x.transitionGrant(now, Request{}, id, func(g grant.Grant) (grant.Grant, error) { return g.Expire(now) })
	} else if rec := x.indexRecord(id); rec != nil && rec.Entry.EffectiveStatus(date.Of(now)).Final() {
		rec.Over = true
		x.keepIndexRecord(rec)
	}
}

// endGrantOfSweep ends one grant, and reports whether there was something to end. With a Book the insurance is checked
// once more here.
func (x *tx) endGrantOfSweep(now time.Time, side SweepSide, id string) bool {
	day := date.Of(now)
	if side == SweepPayers {
		g := x.grants.Get(id)
		if g == nil || g.EffectiveStatus(day).Final() ||
			x.isStillInsured(string(g.Payer), policy.Standing.PayerInsuranceEnded) || x.delaysPayerEnd(g) {
			return false
		}
		x.endForPayer(now, id)
		return true
	}
	rec := x.indexRecord(id)
	if rec == nil || !rec.NeedsEndNotice(now, day) || x.isStillInsured(rec.Beneficiary,
		policy.Standing.BeneficiaryInsuranceEnded) || x.delaysBeneficiaryEnd(rec) {
		return false
	}
	x.sendInsuranceEnd(now, id)
	return true
}

// Sweep reads how far the sweep has come.
func (v View) Sweep() (SweepRecord, error) {
	return state.Value[SweepRecord](v.State, state.KeySweep, "")
}

// SweepItem is one grant of a page.
type SweepItem struct {
	GrantID string
	Person  string // number of the payer, or of the beneficiary
	Over    bool   // it takes no new hold any more, so nobody has to be asked
	Lapsed  bool   // it is over by the calendar, and not stored so yet
}

// SweepPage is one page of a sweep.
type SweepPage struct {
	Items []SweepItem
	Next  []byte // where the next one begins
	Last  bool
}

// SweepPage reads the grants that follow where a pass stands.
func (v View) SweepPage(s SweepRecord, now time.Time) (SweepPage, error) {
	prefix := []byte{state.KeyByPayer}
	if s.Side == SweepBeneficiaries {
		prefix = []byte{state.KeyIndex}
	}
	keys := state.Keys(v.State, prefix, string(s.After), PageMax+1)
	page := SweepPage{Last: len(keys) <= PageMax}
	keys = keys[:min(len(keys), PageMax)]
	if len(keys) > 0 {
		page.Next = []byte(keys[len(keys)-1])
	}
	day := date.Of(now)
	for _, key := range keys {
		parts := state.SplitKey([]byte(key))
		if len(parts) != 2 {
			return page, fmt.Errorf("ledger: a sweep key has an unexpected number of parts (%d)", len(parts))
		}
		e, err := v.grantEntry(s.Side, key, parts[1])
		if err != nil {
			return page, err
		}
		page.Items = append(page.Items, SweepItem{
			GrantID: parts[1], Person: parts[0], Over: e == nil || e.EffectiveStatus(day).Final(),
			Lapsed: e != nil && e.EffectiveStatus(day).Final() && !e.Status.Final(),
		})
	}
	return page, nil
}

func (v View) grantEntry(side SweepSide, key, id string) (*grant.Entry, error) {
	if side == SweepBeneficiaries {
		rec, err := state.Read[IndexRecord](v.State, state.KeyIndex, key)
		if rec == nil {
			return nil, err
		}
		return &rec.Entry, err
	}
	g, err := v.Grant(id)
	if g == nil {
		return nil, err
	}
	e := g.Entry()
	return &e, err
}
