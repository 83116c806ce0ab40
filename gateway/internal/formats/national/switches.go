package national

// This file defines the switches that adapt the convention to the code of a vendor.

import (
	"fmt"
	"slices"
	"strings"
)

// Switches is a set of switches. The zero value has none.
type Switches uint8

// The switches, in the order of SwitchNames.
const (
	// LocalTimes writes and reads the times in data as TimestampDateTime. Json.NET rewrites RFC 3339 times while it
	// parses them, so the signed text would change.
	LocalTimes Switches = 1 << iota
	// NumericCode returns every business result with HTTP status 200 and a numeric code.
	NumericCode
	// EmptyLists treats a required list that is absent as an empty list. An empty list is never signed.
	EmptyLists
	// EmptyObjects signs an object without members as {} instead of omitting it.
	EmptyObjects
	// OptionalOperation accepts an envelope without the member operation.
	OptionalOperation
	// StringScalars accepts integers and booleans that are written as strings.
	StringScalars
)

// SwitchAll is the name that stands for all switches.
const SwitchAll = "all"

// SwitchNames returns the names of all switches.
func SwitchNames() []string {
	return []string{"local_times", "numeric_code", "empty_lists", "empty_objects", "optional_operation", "string_scalars"}
}

// ParseSwitches returns the set that the names describe. It returns an error for an unknown name.
func ParseSwitches(names []string) (Switches, error) {
	var set Switches
	known := SwitchNames()
	for _, name := range names {
		switch i := slices.Index(known, name); {
		case i >= 0:
			set |= 1 << i
		case name == SwitchAll:
			set |= 1<<len(known) - 1
		default:
			return 0, fmt.Errorf("each switch must be %s or one of %s", SwitchAll, strings.Join(known, ", "))
		}
	}
	return set, nil
}

// Has reports whether the set contains a switch.
func (s Switches) Has(one Switches) bool { return s&one != 0 }

// Names returns the names of the switches in the set, in a fixed order. It returns nil for the empty set.
func (s Switches) Names() []string {
	var names []string
	for i, name := range SwitchNames() {
		if s.Has(1 << i) {
			names = append(names, name)
		}
	}
	return names
}
