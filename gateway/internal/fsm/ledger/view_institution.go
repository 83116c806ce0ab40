package ledger

// This file reads the table of designated institutions, together with the institutions that the rules list.

import (
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// Institution finds an institution with one read, whatever its dates of validity. An entry of the table takes
// precedence over the rules, which may be nil. The result is nil if neither has the code, and it must not be changed.
func (v View) Institution(rules *policy.Rules, code string) (*policy.Designation, error) {
	r, err := state.Read[InstitutionRecord](v.State, state.KeyInstitution, partInstitution+code)
	if r != nil {
		return r.designation(), nil
	}
	if listed, ok := rules.Institution(code); ok && err == nil {
		return &policy.Designation{Institution: listed}, nil
	}
	return nil, err
}

// InstitutionCount returns the number of entries in the table.
func (v View) InstitutionCount() (int, error) {
	c, err := state.Value[institutionCount](v.State, state.KeyInstitution, partInstitutionCount)
	return c.Entries, err
}

// Institutions visits the entries of the table whose codes sort after a code, in order, until visit returns false.
func (v View) Institutions(after string, visit func(*policy.Designation) bool) error {
	return state.EachBetween(v.State, state.Key(state.KeyInstitution, partInstitution+after+"\x00"),
		state.PrefixEnd(state.Key(state.KeyInstitution, partInstitution)),
		func(r *InstitutionRecord) bool { return visit(r.designation()) })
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
	prefix := state.Key(state.KeyInstitution, partTaxOffice)
	for keys := state.Keys(v.State, prefix, "", page); len(keys) > 0; {
		for _, key := range keys {
			if !skips(key[len(partTaxOffice):]) {
				return found, failed
			}
		}
		keys = state.Keys(v.State, prefix, keys[len(keys)-1], page)
	}
	return "", nil
}
