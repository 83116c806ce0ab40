package ledger

// This file reads the table of designated institutions, together with the institutions that the rules list.

import (
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// The parts of the state under state.KeyInstitution.
const (
	PartInstitutionCount = "c" // → InstitutionCount
	PartInstitution      = "i" // code → InstitutionRecord
	PartTaxOffice        = "t" // code → nothing, so that a premium finds a tax office without reading the table
)

// NewInstitutionRecord converts an entry for storage. The record shares the list of purposes with d.
func NewInstitutionRecord(d *policy.Designation) InstitutionRecord {
	return InstitutionRecord{Code: d.Code, Name: d.Name, Kind: d.Kind, Purposes: d.Purposes, From: d.From, Until: d.Until}
}

// Designation converts the record back.
func (r *InstitutionRecord) Designation() *policy.Designation {
	return &policy.Designation{
		Institution: policy.Institution{Code: r.Code, Name: r.Name, Kind: r.Kind, Purposes: r.Purposes},
		From:        r.From, Until: r.Until,
	}
}

// IsValid reports whether the command is well formed.
func (c *SetInstitutions) IsValid() bool {
	codes := map[string]bool{}
	for _, id := range c.Remove {
		if !policy.ValidInstitutionCode(id) {
			return false
		}
		codes[id] = true
	}
	for _, put := range c.Put {
		if put.Designation().InvalidField() != "" {
			return false
		}
		codes[put.Code] = true
	}
	return len(codes) == len(c.Remove)+len(c.Put) && len(codes) <= InstitutionBatchMax
}

// Institution finds an institution with one read, whatever its dates of validity. An entry of the table takes
// precedence over the rules, which may be nil. The result is nil if neither has the code, and it must not be changed.
func (v View) Institution(rules *policy.Rules, code string) (*policy.Designation, error) {
	r, err := state.Read[InstitutionRecord](v.State, state.KeyInstitution, PartInstitution+code)
	if r != nil {
		return r.Designation(), nil
	}
	if listed, ok := rules.Institution(code); ok && err == nil {
		return &policy.Designation{Institution: listed}, nil
	}
	return nil, err
}

// InstitutionCount returns the number of entries in the table.
func (v View) InstitutionCount() (int, error) {
	c, err := state.Value[InstitutionCount](v.State, state.KeyInstitution, PartInstitutionCount)
	return c.Entries, err
}

// Institutions visits the entries of the table whose codes sort after a code, in order, until visit returns false.
func (v View) Institutions(after string, visit func(*policy.Designation) bool) error {
	return state.EachBetween(v.State, state.Key(state.KeyInstitution, PartInstitution+after+"\x00"),
		state.PrefixEnd(state.Key(state.KeyInstitution, PartInstitution)),
		func(r *InstitutionRecord) bool { return visit(r.Designation()) })
}

// TaxOffice returns the code of an institution that collects a premium on a day, or "" if there is none. It prefers
// those that the rules list, so that an import does not change where a region's premiums go.
func (v View) TaxOffice(rules *policy.Rules, p policy.Purpose, day date.Date) (string, error) {
	var found string
	var failed error
	skips := func(code string) bool {
		var d *policy.Designation
		if d, failed = v.Institution(rules, code); d.Covers(policy.KindTax, p, day) {
			found = code
		}
		return found == "" && failed == nil
	}
	for _, i := range rules.Institutions {
		if i.Kind == policy.KindTax && !skips(i.Code) {
			return found, failed
		}
	}
	const page = 16
	prefix := state.Key(state.KeyInstitution, PartTaxOffice)
	for keys := state.Keys(v.State, prefix, "", page); len(keys) > 0; {
		for _, key := range keys {
			if !skips(key[len(PartTaxOffice):]) {
				return found, failed
			}
		}
		keys = state.Keys(v.State, prefix, keys[len(keys)-1], page)
	}
	return "", nil
}
