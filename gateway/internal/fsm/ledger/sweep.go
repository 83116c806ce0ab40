package ledger

// This file reads the pages of the daily check of insurance, and how far the check has come.

import (
	"fmt"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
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
		begun.Withheld, begun.Admitted = 0, 0
	}
	return begun
}

// IsDue reports whether a day still needs a pass. An approval by operators repeats the day's pass.
func (s *SweepRecord) IsDue(day date.Date) bool {
	return day > s.Finished || day == s.Finished && s.Approved > 0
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

// The further keys under state.KeySweep.
const (
	PartMissing     = "m" // person → MissingPerson
	partUninsured   = "u" // side, person → MissingPerson
	PartPaymentEnds = "p" // a SweepRecord that counts the grants that payments have ended on its day
)

// What counts as usual. Person numbers are random, so the grants that a pass has seen are a fair sample.
const (
	UsualEndsMin = 5   // one family in a small region
	usualEndsPer = 100 // one in so many grants is about a year's deaths
)

// UsualEnds is how many of the grants seen so far may end without an approval.
func (s *SweepRecord) UsualEnds() int64 { return max(UsualEndsMin, s.Seen/usualEndsPer) }

// AlarmID is the ID of the alarm about the grants that the check would end.
func (s *SweepRecord) AlarmID() string { return fmt.Sprintf("%s/%d", s.ReportedOn, s.Reported) }

// MissingPart is the key prefix of the people who are uninsured for one side of their grants. Each side has its own
// count, because a resident can receive but cannot pay. Side 0 has the people who were not found.
func MissingPart(side SweepSide) string {
	if side == 0 {
		return PartMissing
	}
	return fmt.Sprintf("%s%d", partUninsured, side)
}

// MissingPersons reads up to limit records that follow a person number.
func (v View) MissingPersons(side SweepSide, after string, limit int) ([]*MissingPerson, error) {
	part := MissingPart(side)
	lo, hi := state.Key(state.KeySweep, part+after+"\x00"), state.PrefixEnd(state.Key(state.KeySweep, part))
	return state.Page[MissingPerson](v.State, lo, hi, limit)
}

// MayEndWallets reports whether EndWallets has an effect. A recovery must first rebuild what the wallets have paid.
func (f InForce) MayEndWallets() bool {
	return !f.ReplaysBefore(FormatCorrections) && !f.History.InRecovery() && !f.History.IsPending(f.Self)
}

// IsDue reports whether the deadline of a wallet has passed.
func (g *GrantRecord) IsDue(now time.Time) bool {
	return !g.Reserve.Due.IsZero() && !g.Reserve.Due.After(now)
}
