package ledger

// This file changes the table of designated institutions. The table is not kept in memory, and a payment reads
// only the entry that it names.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

// The parts of the state under state.KeyInstitution.
const (
	partInstitutionCount = "c" // → institutionCount
	partInstitution      = "i" // code → InstitutionRecord
	partTaxOffice        = "t" // code → nothing, so that a premium finds a tax office without reading the table
)

// NewInstitutionRecord converts an entry for storage. The record shares the list of purposes with d.
func NewInstitutionRecord(d *policy.Designation) InstitutionRecord {
	return InstitutionRecord{Code: d.Code, Name: d.Name, Kind: d.Kind, Purposes: d.Purposes, From: d.From, Until: d.Until}
}

func (r *InstitutionRecord) designation() *policy.Designation {
	return &policy.Designation{
		Institution: policy.Institution{Code: r.Code, Name: r.Name, Kind: r.Kind, Purposes: r.Purposes},
		From:        r.From, Until: r.Until,
	}
}

func (x *tx) setInstitutions(_ time.Time, c *SetInstitutions) state.Outcome {
	if !c.isValid() {
		return state.Refuse(code.InvalidRequest)
	}
	count, err := x.view().InstitutionCount()
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	if count += x.countNewInstitutions(c); count > policy.DesignationsMax {
		return state.Outcome{
			Code:     code.InvalidRequest,
			Detail:   "The table would have more than 100,000 institutions. Remove those that are no longer designated.",
			DetailZH: "定点机构将超过 100,000 家，请先删除已不再定点的机构。",
		}
	}
	for _, id := range c.Remove {
		x.Delete(state.Key(state.KeyInstitution, partInstitution+id))
		x.indexTaxOffice(id, false)
	}
	for i := range c.Put {
		r := &c.Put[i]
		x.Store(state.KeyInstitution, partInstitution+r.Code, r)
		x.indexTaxOffice(r.Code, r.Kind == policy.KindTax)
	}
	x.Store(state.KeyInstitution, partInstitutionCount, &institutionCount{Entries: count})
	return state.Outcome{}
}

func (c *SetInstitutions) isValid() bool {
	codes := map[string]bool{}
	for _, id := range c.Remove {
		if !policy.ValidInstitutionCode(id) {
			return false
		}
		codes[id] = true
	}
	for i := range c.Put {
		if c.Put[i].designation().InvalidField() != "" {
			return false
		}
		codes[c.Put[i].Code] = true
	}
	return len(codes) == len(c.Remove)+len(c.Put) && len(codes) <= InstitutionBatchMax
}

// countNewInstitutions returns by how many entries a command makes the table grow. The result may be negative.
func (x *tx) countNewInstitutions(c *SetInstitutions) int {
	growth := 0
	for _, id := range c.Remove {
		if _, known := x.Get(state.Key(state.KeyInstitution, partInstitution+id)); known {
			growth--
		}
	}
	for i := range c.Put {
		if _, known := x.Get(state.Key(state.KeyInstitution, partInstitution+c.Put[i].Code)); !known {
			growth++
		}
	}
	return growth
}

func (x *tx) indexTaxOffice(id string, isTaxOffice bool) {
	key := state.Key(state.KeyInstitution, partTaxOffice+id)
	if isTaxOffice {
		x.Set(key, nil)
	} else if _, indexed := x.Get(key); indexed {
		x.Delete(key)
	}
}
