package federation

// This file reads the names under which an external CA certifies members. Every release rejects a directory with an
// unknown field, so a name is stored as an alias. An alias has only one member, so two members cannot share a name.

import (
	"slices"
	"strings"
)

// SubjectPrefix begins the alias that states a common name for a member's certificates.
const SubjectPrefix = "subject:"

// SubjectMax is the longest such name, in bytes.
const SubjectMax = nameMax - len(SubjectPrefix)

// IsSubjectAlias reports whether an alias states a common name, and so cannot be used in place of a region code.
func IsSubjectAlias(alias string) bool { return strings.HasPrefix(alias, SubjectPrefix) }

// HasSubject reports whether a certificate with this common name can belong to the member. The name must be its code,
// or be stated for it. A stated name that is empty or a region code never counts.
func (m Member) HasSubject(name string) bool {
	if name == "" || Region(name).Valid() {
		return Region(name) == m.Code
	}
	return slices.Contains(m.Aliases, SubjectPrefix+name)
}

// StatesSubjects reports whether any member has a stated name. Earlier releases reject certificates with such names.
func (d *DirectoryData) StatesSubjects() bool {
	return slices.ContainsFunc(d.Members, func(m Member) bool { return slices.ContainsFunc(m.Aliases, IsSubjectAlias) })
}
