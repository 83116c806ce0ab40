// Package auditevent is the table of the events in a region's audit log. The metrics, the audit search, the console and
// the manual all take their events from it.
//
// To add an event, add a row to its group in table.go and run
//
//	go generate ./gateway/internal/audit/auditevent
//
// Write the event's name as a literal or a constant, and pass it only through parameters, variables and fields that are
// named event. A test then finds it in the source code, and fails if the table lacks it. An event that Apply writes is
// part of the state, so it needs a new effects version (docs/adr/0009-record-codec.md). Never rename a released event.
package auditevent

//go:generate go test . -count=1 -run ^TestGeneratedFilesAreCurrent$ -rewrite

import (
	"regexp"
	"slices"

	"gongji/internal/bilingual"
)

func say(en, zh string) bilingual.Text { return bilingual.Text{EN: en, ZH: zh} }

// Event is one row of the table.
type Event struct {
	Name string
	// Sentence describes a line. Its placeholders are {operator}, {object}, {node} and the names of the line's attributes.
	Sentence bilingual.Text
	Notes    bilingual.Text // optional Markdown that only the manual shows
	Watch    bool           // the manual asks operators to pay particular attention to it
}

// Group is a set of events by which auditors filter, and a section of the manual.
type Group struct {
	Name   string
	Title  bilingual.Text
	Intro  bilingual.Text // optional Markdown
	Events []Event
}

func row(name, en, zh string) Event { return Event{Name: name, Sentence: say(en, zh)} }

func (e Event) note(en, zh string) Event {
	e.Notes = say(en, zh)
	return e
}

func (e Event) watch() Event {
	e.Watch = true
	return e
}

// Find returns the row with a name. A newer node may write an event that is not in the table. Such an event gets a
// general sentence with the placeholder {event}.
func Find(name string) Event {
	for _, g := range Groups {
		if at := slices.IndexFunc(g.Events, func(e Event) bool { return e.Name == name }); at >= 0 {
			return g.Events[at]
		}
	}
	return row(name, "The event {event} occurred.", "发生了事件 {event}。")
}

// Names returns the names of all events.
func Names() []string {
	var names []string
	for _, g := range Groups {
		names = append(names, Select(g.Name)...)
	}
	return names
}

// GroupNames returns the sorted names of the groups.
func GroupNames() []string {
	var names []string
	for _, g := range Groups {
		names = append(names, g.Name)
	}
	slices.Sort(names)
	return names
}

// Select returns the names of the events that the name of a group or of an event stands for. It returns nil for any
// other word.
func Select(word string) []string {
	var names []string
	for _, g := range Groups {
		for _, e := range g.Events {
			if word == g.Name || word == e.Name {
				names = append(names, e.Name)
			}
		}
	}
	return names
}

var placeholder = regexp.MustCompile(`\{[a-z_]+\}`)

// Fill replaces each placeholder of a sentence with the value for its name. It does not look for placeholders in the
// values.
func Fill(sentence string, value func(name string) string) string {
	return placeholder.ReplaceAllStringFunc(sentence, func(p string) string { return value(p[1 : len(p)-1]) })
}
