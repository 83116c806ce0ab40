package ledger

// This file declares the command and the records of life events.

import (
	"time"

	"gongji/gateway/internal/domain/grant"
)

// LifeEventsMax is how many events one command carries. Each has up to three sealed identities.
const LifeEventsMax = 128

// LifeKind is what has happened to a person. The words appear in the state.
type LifeKind string

// The kinds of life events.
const (
	LifeMovedOut       = LifeKind(grant.EventMovedOut)
	LifeDied           = LifeKind(grant.EventDied)
	LifeNewNumber      = LifeKind("new_number")
	LifeNewName        = LifeKind("new_name")
	LifeMovedBack      = LifeKind("moved_back")      // lifts LifeMovedOut
	LifeDeathWithdrawn = LifeKind("death_withdrawn") // lifts a LifeDied that was entered by mistake
)

// Reasons for rejecting a life event.
const (
	LifeInvalid      = "invalid"
	LifeConflict     = "conflict"        // the event number was used for another event
	LifeUnknown      = "unknown_person"  // the person is not insured in this region
	LifeOtherName    = "identity"        // the identity number is known under another name
	LifeReplaced     = "number_replaced" // the event names a number that has been replaced
	LifeDeparted     = "departed"        // a move or a death is on record
	LifeNotDeparted  = "not_departed"    // the event that is to be lifted is not on record
	LifeNumberTaken  = "number_taken"    // the new number belongs to another known person
	LifeNotConfirmed = "not_confirmed"   // the core system does not confirm the new number
)

// LifeEvent is one event, with what an external core system said about it when it was submitted.
type LifeEvent struct {
	Number    string // the agency's own; one number is one event
	Kind      LifeKind
	Person    Person
	InCore    bool         // the core system knows Person
	New       *Person      // the new identity, for LifeNewNumber and LifeNewName only
	Persons   PersonBundle // the new identity, for other regions
	Confirmed bool         // the core system confirms New, or what later events make of it
	// Replaced is set from FormatRoutine on, if no core system knows the old number, and New looks like the same person.
	Replaced bool `record:"rare"`
	// MayBeLost is set from FormatRoutine on, while lost events are entered again, if the core system no longer knows
	// Person. New may have changed again, so it needs no confirmation.
	MayBeLost bool `record:"rare"`
	// Facts is the account that the core system has confirmed, from FormatRoutine on.
	Facts *Facts `record:"rare"`
}

// EnterLifeEvents applies events one by one. A rejected event does not affect the others.
type EnterLifeEvents struct {
	Events []LifeEvent
	By     string
	Second string
}

// SetSecond names the operator who has approved the events.
func (c *EnterLifeEvents) SetSecond(name string) { c.Second = name }

func (c *EnterLifeEvents) persons() ([]*Person, []*PersonBundle) {
	var persons []*Person
	var bundles []*PersonBundle
	for i := range c.Events {
		e := &c.Events[i]
		persons = append(persons, &e.Person)
		if e.New != nil {
			persons, bundles = append(persons, e.New), append(bundles, &e.Persons)
		}
	}
	return persons, bundles
}

// ConfirmName stores the name under which an external core system has just found a person.
type ConfirmName struct {
	Person  Person
	Persons PersonBundle // the same identity, for other regions
	// OtherForm means that the core system has the stored name and document in another form. It needs FormatTakeover.
	OtherForm bool `record:"rare"`
}

// LifeEventRecord remembers an event, so that a file can be sent again.
type LifeEventRecord struct {
	Kind   LifeKind
	Person string // person number
	At     time.Time
}

// Departure marks a person record that the region no longer serves as one of its insured people.
//
// For LifeNewNumber, the record holds only the old identity. It keeps the old number from becoming a new person, and a
// key rotation treats it like any other person.
type Departure struct {
	Kind      LifeKind // LifeMovedOut, LifeDied or LifeNewNumber
	Successor string   // for LifeNewNumber, the person who had this identity
	Status    int      // of the account in the Book before the event
}

// Renumbering is the latest change of a person's identity number or name.
type Renumbering struct {
	At      time.Time
	Persons PersonBundle // the new identity, for regions that still use an old one
}
