package ledger

// This file keeps a fault in the agency's data from ending grants, which cannot be undone. An unknown
// person must stay unknown for many passes of the daily check. A pass that would end unusually many grants only counts
// them, and an operator decides.

import (
	"fmt"
	"slices"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
)

// The further keys under state.KeySweep.
const (
	partMissing     = "m" // person → MissingPerson
	partPaymentEnds = "p" // a SweepRecord that counts the grants that payments have ended on its day
)

// What counts as usual. Person numbers are random, so the grants that a pass has seen are a fair sample.
const (
	usualEndsMin  = 5           // one family in a small region
	usualEndsPer  = 100         // one in so many grants is about a year's deaths
	usualPageEnds = PageMax / 4 // catches a fault that begins late in a long pass
)

// UsualEnds is how many of the grants seen so far may end without an approval.
func (s *SweepRecord) UsualEnds() int64 { return max(usualEndsMin, s.Seen/usualEndsPer) }

// personOfSweep returns the person whom one side of the check concerns, or "" for an unknown grant.
func (x *tx) personOfSweep(side SweepSide, grantID string) string {
	if side == SweepPayers {
		if g := x.grants.Get(grantID); g != nil {
			return string(g.Payer)
		}
	} else if rec := x.indexRecord(grantID); rec != nil {
		return rec.Beneficiary
	}
	return ""
}

// countMissing records the missing persons of a page. It returns the grants of those who were unknown long enough.
func (x *tx) countMissing(s *SweepRecord, c *SweepGrants) []string {
	for _, id := range c.Misnamed[:min(len(c.Misnamed), PageMax)] {
		x.noteMissing(s, id, MissingPerson{Misnamed: true})
	}
	for _, id := range c.Failing[:min(len(c.Failing), PageMax)] {
		x.noteMissing(s, id, MissingPerson{Failing: true})
	}
	var ends []string
	for _, id := range c.Unknown[:min(len(c.Unknown), PageMax)] {
		if checks := x.noteMissing(s, id, MissingPerson{}); c.UnknownMax > 0 && checks >= c.UnknownMax {
			ends = append(ends, id)
		}
	}
	return ends
}

// noteMissing returns the number of consecutive passes with the same result. Each day counts once.
func (x *tx) noteMissing(s *SweepRecord, grantID string, result MissingPerson) int {
	no := x.personOfSweep(s.Side, grantID)
	if no == "" {
		return 0
	}
	m := state.Load[MissingPerson](x.Tx, state.KeySweep, partMissing+no)
	if m == nil || m.Day < s.Finished || m.Misnamed != result.Misnamed || m.Failing != result.Failing {
		m = &result
		m.Person, m.Since = no, x.Now
	}
	if m.Day != s.Day {
		m.GrantID, m.Day, m.Checks = grantID, s.Day, m.Checks+1
		x.Store(state.KeySweep, partMissing+no, m)
	}
	return m.Checks
}

func (x *tx) forgetMissing(_ time.Time, c *ForgetMissing) state.Outcome {
	for _, no := range c.Persons[:min(len(c.Persons), PageMax)] {
		x.markFound(no)
	}
	return state.Outcome{}
}

// markFound deletes a person's MissingPerson record, if there is one.
func (x *tx) markFound(no string) {
	if x.Format >= FormatRoutine {
		x.Delete(state.Key(state.KeySweep, partMissing+no))
	}
}

// withholdUnusualEnds returns the grants of a page that may end now. While the alarm is open, even a few wait, because
// the agency may be in the middle of correcting the statuses.
func (x *tx) withholdUnusualEnds(s *SweepRecord, ends []string) []string {
	decided := slices.DeleteFunc(slices.Clone(ends), func(id string) bool { return !x.isEndDecided(s.Side, id) })
	n := int64(len(ends) - len(decided))
	if s.Withheld+s.Reported == 0 && s.Ended+n <= s.UsualEnds()+s.Approved && n <= usualPageEnds+s.Approved {
		return ends
	}
	s.Withheld += n
	return decided
}

// isEndDecided reports whether operators have entered the reason, or the payer's home has already been notified.
func (x *tx) isEndDecided(side SweepSide, grantID string) bool {
	if rec := x.indexRecord(grantID); side == SweepBeneficiaries && rec != nil && !rec.EndSent.IsZero() {
		return true
	}
	return x.departure(x.personOfSweep(side, grantID)) != nil
}

func (s *SweepRecord) alarmID() string { return fmt.Sprintf("%s/%d", s.ReportedOn, s.Reported) }

// reportWithheldEnds makes the alarm agree with a pass that has just finished.
func (x *tx) reportWithheldEnds(s *SweepRecord) {
	if s.Approved = 0; s.Withheld == s.Reported {
		return
	}
	x.closeAlarm(AlarmGrantsEnding, s.alarmID(), "a later check has another result")
	if s.ReportedOn, s.Reported = s.Day, s.Withheld; s.Withheld > 0 {
		x.raiseAlarm(AlarmGrantsEnding, s.alarmID())
	}
}

// approveWithheldEnds starts the check again. It queries the core system again, so corrected data ends nothing.
func (x *tx) approveWithheldEnds() {
	if s := state.Load[SweepRecord](x.Tx, state.KeySweep, ""); s != nil {
		s.Approved, s.Reported, s.Side, s.After = s.Reported, 0, 0, nil
		x.Store(state.KeySweep, "", s)
	}
}

// areEndsWithheld reports whether the daily check doubts the agency's data. A payment then ends no grant either.
func (x *tx) areEndsWithheld() bool {
	s := state.Load[SweepRecord](x.Tx, state.KeySweep, "")
	return s != nil && s.Withheld+s.Reported > 0
}

// admitEnds counts grants that a payment is about to end, and reports whether it may. Beyond a few a day, they are left
// to the daily check, which sees how many there are in all.
func (x *tx) admitEnds(person string, grants int) bool {
	if x.Format < FormatRoutine || grants == 0 || x.departure(person) != nil {
		return true
	}
	s := state.Load[SweepRecord](x.Tx, state.KeySweep, partPaymentEnds)
	if today := date.Of(x.Now); s == nil || s.Day != today {
		s = &SweepRecord{Day: today}
	}
	if s.Ended >= usualEndsMin {
		return false
	}
	s.Ended += int64(grants)
	x.Store(state.KeySweep, partPaymentEnds, s)
	return true
}

// MissingPersons reads up to limit records that follow a person number.
func (v View) MissingPersons(after string, limit int) ([]*MissingPerson, error) {
	var page []*MissingPerson
	lo, hi := state.Key(state.KeySweep, partMissing+after+"\x00"), state.PrefixEnd(state.Key(state.KeySweep, partMissing))
	err := state.EachBetween(v.State, lo, hi, func(m *MissingPerson) bool {
		page = append(page, m)
		return len(page) < limit
	})
	return page, err
}
