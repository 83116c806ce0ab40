package ledger

// This file decides whether a life event can be entered, and reads what earlier events have changed.

import (
	"errors"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// Kinds of keys under state.KeyLife.
const (
	partDeparture  = "d" // person number → Departure
	partLifeNumber = "e" // the agency's number → LifeEventRecord
	partUnreturned = "u" // reference of a hold → nothing: KeepUnreturned has opened its item
)

// Departure returns the mark of a person who has moved away or died, or of a replaced identity number.
func (v View) Departure(no string) (*Departure, error) {
	return state.Read[Departure](v.State, state.KeyLife, partDeparture+no)
}

// IsReplaced reports whether the mark is that of an old identity number. The receiver may be nil.
func (d *Departure) IsReplaced() bool { return d != nil && d.Kind == LifeNewNumber }

// Correct returns the facts that count for the marked person, whatever the core system reports. The receiver may be
// nil.
func (d *Departure) Correct(f Facts) Facts {
	switch {
	case d.IsReplaced():
		return Facts{}
	case d != nil && f.Known:
		f.Status = adapters.StatusTerminated
	}
	return f
}

// lifeJudge checks events in the same way before the approval and in the log.
type lifeJudge struct {
	state   consensus.Reader
	self    federation.Region
	hasBook bool
	find    func(*Person) (PersonMatch, error)
}

// lifeSubject is a person whom an event names.
type lifeSubject struct {
	PersonMatch
	mark *Departure
}

// owner is the person who has or had the identity of a record. findSubject reports a mark that cannot be read.
func (j lifeJudge) owner(no string) string {
	if mark, _ := state.Read[Departure](j.state, state.KeyLife, partDeparture+no); mark.IsReplaced() {
		return j.owner(mark.Successor)
	}
	return no
}

func (j lifeJudge) findSubject(p *Person) (lifeSubject, error) {
	if p == nil {
		return lifeSubject{}, nil
	}
	found, err := j.find(p)
	if err != nil || found.No == "" {
		return lifeSubject{}, err
	}
	mark, err := state.Read[Departure](j.state, state.KeyLife, partDeparture+found.No)
	return lifeSubject{found, mark}, err
}

func (e *LifeEvent) isWellFormed() bool {
	renames := e.Kind == LifeNewName
	return e.Number != "" && len(e.Number) <= adapters.RefMax && (renames || e.Kind == LifeNewNumber) == (e.New != nil) &&
		(e.New == nil || (e.New.Token == e.Person.Token) == renames)
}

// judge returns an empty Part for an event that can be applied.
func (j lifeJudge) judge(e *LifeEvent) (state.Part, error) {
	if !e.isWellFormed() {
		return state.Part{Refused: LifeInvalid}, nil
	}
	who, err := j.findSubject(&e.Person)
	if err != nil {
		return state.Part{}, err
	}
	next, err := j.findSubject(e.New)
	if err != nil {
		return state.Part{}, err
	}
	done, err := state.Read[LifeEventRecord](j.state, state.KeyLife, partLifeNumber+e.Number)
	switch {
	case err != nil:
		return state.Part{}, err
	case done != nil && done.Kind == e.Kind && j.owner(done.Person) == j.owner(who.No) &&
		(e.New == nil || j.owner(next.No) == j.owner(who.No)):
		return state.Part{Replay: true}, nil
	case done != nil:
		return state.Part{Refused: LifeConflict}, nil
	}
	if e.Kind == LifeNewName && next.NameMatches { // a request has brought the new name first
		who = next
	}
	if reason := j.checkResident(e, who); reason != "" {
		return state.Part{Refused: reason}, nil
	}
	return state.Part{Refused: j.checkKind(e, who, next)}, nil
}

// checkResident accepts a person whom an external core has already removed or renumbered, if the state knows them.
func (j lifeJudge) checkResident(e *LifeEvent, who lifeSubject) string {
	switch {
	case who.mark.IsReplaced():
		return LifeReplaced
	case !j.hasBook && e.InCore:
		return ""
	case who.Person == nil, j.hasBook && !who.Person.InBook, !j.hasBook && !j.isKnownResident(who):
		return LifeUnknown
	case !who.NameMatches:
		return LifeOtherName
	}
	return ""
}

// isKnownResident also looks at grants, because the record of a person who moved here names their earlier region.
func (j lifeJudge) isKnownResident(who lifeSubject) bool {
	return who.Person.Region == string(j.self) ||
		slices.ContainsFunc([]byte{state.KeyByPayer, state.KeyIndex, state.KeyEndedIndex}, func(letter byte) bool {
			return len(state.Keys(j.state, state.Key(letter, state.JoinKey(who.No)), "", 1)) > 0
		})
}

func (j lifeJudge) checkKind(e *LifeEvent, who, next lifeSubject) string {
	var marked LifeKind
	if who.mark != nil {
		marked = who.mark.Kind
	}
	switch e.Kind {
	case LifeMovedBack, LifeDeathWithdrawn:
		if marked == "" || (marked == LifeDied) != (e.Kind == LifeDeathWithdrawn) {
			return LifeNotDeparted
		}
	case LifeMovedOut, LifeDied, LifeNewNumber, LifeNewName:
		switch {
		// A recovery can rebuild a move or a death before an earlier change of number is entered again.
		case marked != "" && marked != e.Kind && e.New == nil:
			return LifeDeparted
		case next.No != "" && j.owner(next.No) != who.No && !j.canMerge(e, who, next):
			return LifeNumberTaken
		case e.New != nil && !j.hasBook && !e.Confirmed && !e.MayBeLost:
			return LifeNotConfirmed
		}
	default:
		return LifeInvalid
	}
	return ""
}

// canMerge reports whether the record of a new number can be a second record of the same person. It is somebody else's
// if it has its own account in the Book, or had a grant while the old number could still be bound.
func (j lifeJudge) canMerge(e *LifeEvent, who, next lifeSubject) bool {
	if !e.Replaced || !e.Confirmed && !next.NameMatches || next.mark.IsReplaced() || next.Person == nil ||
		j.hasBook && (next.Person.InBook || !j.isKnownResident(next)) {
		return false
	}
	before, err := j.listGrantTimes(who.No)
	since, unread := j.listGrantTimes(next.No)
	return err == nil && unread == nil && len(since) < lifeGrantsMax &&
		(len(before) == 0 || len(since) == 0 || !since[0].Before(before[len(before)-1]))
}

// listGrantTimes returns when a person's grants were created, in either role, oldest first.
func (j lifeJudge) listGrantTimes(no string) ([]time.Time, error) {
	var v View
	v.State = j.state
	given, err := v.GrantsOfPayer(no, lifeGrantsMax)
	received, unread := v.Index(no)
	times := make([]time.Time, 0, len(given)+len(received))
	for _, g := range given {
		times = append(times, g.CreatedAt)
	}
	for i := range received {
		times = append(times, received[i].Entry.CreatedAt)
	}
	slices.SortFunc(times, time.Time.Compare)
	return times, errors.Join(err, unread)
}

// JudgeLifeEvent returns what would become of an event now. An empty Part means that it would be applied.
func (v View) JudgeLifeEvent(self federation.Region, e *LifeEvent) (state.Part, error) {
	find := func(p *Person) (PersonMatch, error) { return v.FindPerson(p.Tokens()) }
	return lifeJudge{v.State, self, v.book != nil, find}.judge(e)
}

// PayerRegions lists the regions that keep grants to a beneficiary, including grants that are over.
func (v View) PayerRegions(no string) ([]federation.Region, error) {
	index, err := v.Index(no)
	regions := make([]federation.Region, 0, len(index))
	for i := range index {
		regions = append(regions, federation.Region(index[i].PayerRegion))
	}
	slices.Sort(regions)
	return slices.Compact(regions), err
}
