package ledger

// This file decides whether a life event can be entered, and reads what earlier events have changed.

import (
	"errors"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/state"
)

// LifeGrantsMax is how many grants one event handles in each role, which keeps its messages below localMax. Further
// grants are unusable after a move or a death, and the daily sweep ends them.
const LifeGrantsMax = 512

// Kinds of keys under state.KeyLife.
const (
	PartDeparture  = "d" // person number → Departure
	PartLifeNumber = "e" // the agency's number → LifeEventRecord
	PartCoreLack   = "c" // hold → its Irregular of the kind IrregularCoreLoss
	PartKept       = "k" // see KeptKey
	PartReturned   = "b" // suspense item → SuspenseReturn
	PartUnreturned = "u" // reference of a hold → nothing: its KeepUnreturned has been applied
	PartCoreWrite  = "w" // see CoreWriteKey
)

// Departure returns the mark of a person who has moved away or died, or of a replaced identity number.
func (v View) Departure(no string) (*Departure, error) {
	return state.Read[Departure](v.State, state.KeyLife, PartDeparture+no)
}

// CurrentPerson returns the person who had a replaced identity. It returns any other person number unchanged.
func (v View) CurrentPerson(no string) (string, error) {
	mark, err := v.Departure(no)
	if mark.IsReplaced() {
		return v.CurrentPerson(mark.Successor) // The successor may have been merged since.
	}
	return no, err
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

// LifeJudge checks events in the same way before the approval and in the log.
type LifeJudge struct {
	State   consensus.Reader
	Self    federation.Region
	HasBook bool
	Find    func(*Person) (PersonMatch, error)
}

// LifeSubject is a person whom an event names.
type LifeSubject struct {
	PersonMatch
	mark *Departure
}

// owner is the person who has or had the identity of a record. findSubject reports a mark that cannot be read.
func (j LifeJudge) owner(no string) string {
	if mark, _ := state.Read[Departure](j.State, state.KeyLife, PartDeparture+no); mark.IsReplaced() {
		return j.owner(mark.Successor)
	}
	return no
}

func (j LifeJudge) findSubject(p *Person) (LifeSubject, error) {
	if p == nil {
		return LifeSubject{}, nil
	}
	found, err := j.Find(p)
	if err != nil || found.No == "" {
		return LifeSubject{}, err
	}
	mark, err := state.Read[Departure](j.State, state.KeyLife, PartDeparture+found.No)
	return LifeSubject{found, mark}, err
}

// KeepsDocument reports whether the new identity has the same document, such as a renewed travel permit.
func (e *LifeEvent) KeepsDocument() bool { return e.New != nil && e.New.Token == e.Person.Token }

func (e *LifeEvent) isWellFormed(format int) bool {
	renames := e.Kind == LifeNewName
	renews := e.Kind == LifeNewNumber && !replaysBefore(format, FormatTakeover) &&
		person.IsPermitMask(e.Person.MaskedNumber)
	return e.Number != "" && len(e.Number) <= adapters.RefMax && (renames || e.Kind == LifeNewNumber) == (e.New != nil) &&
		(e.New == nil || e.KeepsDocument() == renames || renews)
}

// Judge returns an empty Part for an event that can be applied.
func (j LifeJudge) Judge(e *LifeEvent) (state.Part, error) {
	if f, err := ReadFormat(j.State); err != nil || !e.isWellFormed(f.Format) {
		return state.Part{Refused: LifeInvalid}, err
	}
	who, err := j.findSubject(&e.Person)
	if err != nil {
		return state.Part{}, err
	}
	next, err := j.findSubject(e.New)
	if err != nil {
		return state.Part{}, err
	}
	done, err := state.Read[LifeEventRecord](j.State, state.KeyLife, PartLifeNumber+e.Number)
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
func (j LifeJudge) checkResident(e *LifeEvent, who LifeSubject) string {
	switch {
	case who.mark.IsReplaced():
		return LifeReplaced
	case !j.HasBook && e.InCore:
		return ""
	case who.Person == nil, j.HasBook && !who.Person.InBook, !j.HasBook && !j.IsKnownResident(who):
		return LifeUnknown
	case !who.NameMatches:
		return LifeOtherName
	}
	return ""
}

// IsKnownResident also looks at grants, because the record of a person who moved here names their earlier region.
func (j LifeJudge) IsKnownResident(who LifeSubject) bool {
	return who.Person.Region == string(j.Self) ||
		slices.ContainsFunc([]byte{state.KeyByPayer, state.KeyIndex, state.KeyEndedIndex}, func(letter byte) bool {
			return len(state.Keys(j.State, state.KeyOf(letter, who.No), "", 1)) > 0
		})
}

func (j LifeJudge) checkKind(e *LifeEvent, who, next LifeSubject) string {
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
		case e.New != nil && !j.HasBook && !e.Confirmed && !e.MayBeLost:
			return LifeNotConfirmed
		}
	default:
		return LifeInvalid
	}
	return ""
}

// canMerge reports whether the record of a new number can be a second record of the same person. It is somebody else's
// if it has its own account in the Book, or had a grant while the old number could still be bound. The time does not
// matter if the core system has reported one account for both.
func (j LifeJudge) canMerge(e *LifeEvent, who, next LifeSubject) bool {
	if !e.Replaced || !e.Confirmed && !next.NameMatches || next.mark.IsReplaced() || next.Person == nil ||
		j.HasBook && (next.Person.InBook || !j.IsKnownResident(next)) {
		return false
	}
	if j.shareAccount(who.No, next.No) {
		return true
	}
	// A rank is not a time, so an imported grant's arrival is used instead. The old number's import may be late, so its
	// arrival counts only if that number has nothing but imports, and the new number has an import too.
	isTime := grant.RankTime(grant.RankMax).Before
	before, err := j.listGrantTimes(who.No, false)
	made, _ := j.listGrantTimes(next.No, false) // The last call reports the error.
	if err == nil && !slices.ContainsFunc(before, isTime) && len(made) > 0 && !isTime(made[0]) {
		before, err = j.listGrantTimes(who.No, true)
	}
	since, unread := j.listGrantTimes(next.No, true)
	return err == nil && unread == nil && len(since) < LifeGrantsMax &&
		(len(before) == 0 || len(since) == 0 || !since[0].Before(before[len(before)-1]))
}

// listGrantTimes returns when a person's grants were created, in either role, oldest first.
func (j LifeJudge) listGrantTimes(no string, byArrival bool) ([]time.Time, error) {
	var v View
	v.State = j.State
	given, err := v.GrantsOfPayer(no, LifeGrantsMax)
	received, unread := v.Index(no)
	times := make([]time.Time, 0, len(given)+len(received))
	for _, g := range given {
		times = append(times, g.CreatedAt)
	}
	for _, indexed := range received {
		at := indexed.Entry.CreatedAt
		if byArrival && indexed.Imported != 0 {
			at = time.UnixMicro(indexed.Imported)
		}
		times = append(times, at)
	}
	slices.SortFunc(times, time.Time.Compare)
	return times, errors.Join(err, unread)
}

// JudgeLifeEvent returns what would become of an event now. An empty Part means that it would be applied.
func (v View) JudgeLifeEvent(self federation.Region, e *LifeEvent) (state.Part, error) {
	find := func(p *Person) (PersonMatch, error) { return v.FindPerson(p.Tokens()) }
	return LifeJudge{v.State, self, v.book != nil, find}.Judge(e)
}

// PayerRegions lists the regions that keep grants to a beneficiary, including grants that are over.
func (v View) PayerRegions(no string) ([]federation.Region, error) {
	index, err := v.Index(no)
	regions := make([]federation.Region, 0, len(index))
	for _, indexed := range index {
		regions = append(regions, federation.Region(indexed.PayerRegion))
	}
	slices.Sort(regions)
	return slices.Compact(regions), err
}
