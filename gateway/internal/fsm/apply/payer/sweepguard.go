package payer

// This file keeps a fault in the agency's data from ending grants, which cannot be undone. A person
// must stay unknown or uninsured in the core system for many passes of the daily check. A pass that would end unusually
// many grants only counts them, and an operator decides.

import (
	"slices"
	"time"

	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const usualPageEnds = ledger.PageMax / 4 // catches a fault that begins late in a long pass

// personOfSweep returns the person whom one side of the check concerns, or "" for an unknown grant.
func personOfSweep(x *journal.Tx, side ledger.SweepSide, grantID string) string {
	if side == ledger.SweepPayers {
		if g := x.Grants.Get(grantID); g != nil {
			return string(g.Payer)
		}
	} else if rec := IndexRecord(x, grantID); rec != nil {
		return rec.Beneficiary
	}
	return ""
}

// countMissing records the missing persons of a page. It returns the grants of those who were unknown long enough.
func countMissing(x *journal.Tx, s *ledger.SweepRecord, c *ledger.SweepGrants) []string {
	for _, id := range c.Misnamed[:min(len(c.Misnamed), ledger.PageMax)] {
		noteMissing(x, s, 0, id, ledger.MissingPerson{Misnamed: true})
	}
	for _, id := range c.Failing[:min(len(c.Failing), ledger.PageMax)] {
		noteMissing(x, s, 0, id, ledger.MissingPerson{Failing: true})
	}
	var ends []string
	for _, id := range c.Unknown[:min(len(c.Unknown), ledger.PageMax)] {
		if checks := noteMissing(x, s, 0, id, ledger.MissingPerson{}); c.UnknownMax > 0 && checks >= c.UnknownMax {
			ends = append(ends, id)
		}
	}
	return ends
}

// mustStatusLast reports whether only an external core system says that a person's insurance has ended. The statuses of
// the Book and life events are the operators' own entries.
func mustStatusLast(x *journal.Tx, no string) bool {
	return !x.ReplaysBefore(ledger.FormatCorrections) && x.Config.Book == nil && x.Departure(no) == nil
}

// selectEnds returns the grants of a page that end now. The guard also sees a grant when its wait begins, so that
// operators learn of a faulty batch job on the first day.
func selectEnds(x *journal.Tx, s *ledger.SweepRecord, c *ledger.SweepGrants, uninsured []string) []string {
	guarded, waiting := countMissing(x, s, c), map[string]*ledger.MissingPerson{}
	for _, id := range uninsured {
		no := personOfSweep(x, s.Side, id)
		if no == "" || !mustStatusLast(x, no) || isEndDecided(x, s.Side, id) {
			guarded = append(guarded, id)
			continue
		}
		if s.Side == ledger.SweepBeneficiaries { // A new home may collect the premium long before the grant ends.
			AnnouncePremiums(x, no, x.Self, "")
		}
		if passes := noteMissing(x, s, s.Side, id, ledger.MissingPerson{}); c.UnknownMax > 0 && passes >= c.UnknownMax {
			guarded = append(guarded, id)
		} else if m := findMissing(x, s.Side, no); m != nil && !m.Admitted {
			guarded, waiting[id] = append(guarded, id), m
		}
	}
	var ends []string
	for _, id := range withholdUnusualEnds(x, s, guarded) {
		if m := waiting[id]; m != nil {
			m.Admitted = true
			s.Admitted++
			x.Store(state.KeySweep, ledger.MissingPart(s.Side)+m.Person, m)
		} else {
			ends = append(ends, id)
		}
	}
	return ends
}

func findMissing(x *journal.Tx, side ledger.SweepSide, no string) *ledger.MissingPerson {
	return state.Load[ledger.MissingPerson](x.State, state.KeySweep, ledger.MissingPart(side)+no)
}

// noteMissing returns the number of consecutive passes with the same result. Each day counts once.
func noteMissing(
	x *journal.Tx, s *ledger.SweepRecord, side ledger.SweepSide, grantID string, result ledger.MissingPerson,
) int {
	no := personOfSweep(x, s.Side, grantID)
	if no == "" {
		return 0
	}
	m := findMissing(x, side, no)
	if m == nil || m.Day < s.Finished || m.Misnamed != result.Misnamed || m.Failing != result.Failing {
		m = &result
		m.Person, m.Since = no, x.Now
	}
	if m.Day != s.Day {
		m.GrantID, m.Day, m.Checks = grantID, s.Day, m.Checks+1
		x.Store(state.KeySweep, ledger.MissingPart(side)+no, m)
	}
	return m.Checks
}

// ForgetMissing forgets that the core system did not know some persons, or reported them as uninsured.
func ForgetMissing(x *journal.Tx, _ time.Time, c *ledger.ForgetMissing) state.Outcome {
	for _, no := range c.Persons[:min(len(c.Persons), ledger.PageMax)] {
		x.Remove(state.KeySweep, ledger.MissingPart(c.Side)+no)
	}
	return state.Outcome{}
}

// MarkFound deletes a person's MissingPerson records, if there are any.
func MarkFound(x *journal.Tx, no string) {
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		x.Remove(state.KeySweep, ledger.PartMissing+no)
	}
	if !x.ReplaysBefore(ledger.FormatCorrections) {
		x.Remove(state.KeySweep, ledger.MissingPart(ledger.SweepPayers)+no)
		x.Remove(state.KeySweep, ledger.MissingPart(ledger.SweepBeneficiaries)+no)
	}
}

// withholdUnusualEnds returns the grants of a page that may end now. While the alarm is open, even a few wait, because
// the agency may be in the middle of correcting the statuses.
func withholdUnusualEnds(x *journal.Tx, s *ledger.SweepRecord, ends []string) []string {
	decided := slices.DeleteFunc(slices.Clone(ends), func(id string) bool { return !isEndDecided(x, s.Side, id) })
	n := int64(len(ends) - len(decided))
	if s.Withheld+s.Reported == 0 && s.Ended+s.Admitted+n <= s.UsualEnds()+s.Approved && n <= usualPageEnds+s.Approved {
		return ends
	}
	s.Withheld += n
	return decided
}

// isEndDecided reports whether operators have entered the reason, or the payer's home has already been notified.
func isEndDecided(x *journal.Tx, side ledger.SweepSide, grantID string) bool {
	if rec := IndexRecord(x, grantID); side == ledger.SweepBeneficiaries && rec != nil && !rec.EndSent.IsZero() {
		return true
	}
	return x.Departure(personOfSweep(x, side, grantID)) != nil
}

// reportWithheldEnds makes the alarm agree with a pass that has just finished.
func reportWithheldEnds(x *journal.Tx, s *ledger.SweepRecord) {
	s.Approved = 0
	if s.Withheld == s.Reported {
		return
	}
	closeAlarm(x, ledger.AlarmGrantsEnding, s.AlarmID(), "a later check has another result")
	s.ReportedOn, s.Reported = s.Day, s.Withheld
	if s.Withheld > 0 {
		x.RaiseAlarm(ledger.AlarmGrantsEnding, s.AlarmID())
	}
}

// approveWithheldEnds starts the check again. It queries the core system again, so corrected data ends nothing.
func approveWithheldEnds(x *journal.Tx) {
	if s := state.Load[ledger.SweepRecord](x.State, state.KeySweep, ""); s != nil {
		s.Approved, s.Reported, s.Side, s.After = s.Reported, 0, 0, nil
		x.Store(state.KeySweep, "", s)
	}
}

// areEndsWithheld reports whether the daily check doubts the agency's data. A payment then ends no grant either.
func areEndsWithheld(x *journal.Tx) bool {
	s := state.Load[ledger.SweepRecord](x.State, state.KeySweep, "")
	return s != nil && s.Withheld+s.Reported > 0
}

// admitEnds counts grants that a payment is about to end, and reports whether it may. Beyond a few a day, they are left
// to the daily check, which sees how many there are in all.
func admitEnds(x *journal.Tx, person string, grants int) bool {
	if x.ReplaysBefore(ledger.FormatRoutine) || grants == 0 || x.Departure(person) != nil {
		return true
	}
	if mustStatusLast(x, person) {
		return false
	}
	s := state.Load[ledger.SweepRecord](x.State, state.KeySweep, ledger.PartPaymentEnds)
	if today := x.Today(); s == nil || s.Day != today {
		s = &ledger.SweepRecord{Day: today}
	}
	if s.Ended >= ledger.UsualEndsMin {
		return false
	}
	s.Ended += int64(grants)
	x.Store(state.KeySweep, ledger.PartPaymentEnds, s)
	return true
}
