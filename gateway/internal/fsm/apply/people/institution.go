package people

// This file changes the table of designated institutions. The table is not kept in memory, and a payment reads
// only the entry that it names.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// SetInstitutions adds, changes and removes one batch of designated institutions.
func SetInstitutions(x *journal.Tx, _ time.Time, c *ledger.SetInstitutions) state.Outcome {
	if !c.IsValid() {
		return state.Refuse(code.InvalidRequest)
	}
	count, err := x.View().InstitutionCount()
	if err != nil {
		x.Fail(err)
		return state.Outcome{}
	}
	count += countNewInstitutions(x, c)
	if count > policy.DesignationsMax {
		return state.Outcome{
			Code:     code.InvalidRequest,
			Detail:   "The table would have more than 100,000 institutions. Remove those that are no longer designated.",
			DetailZH: "定点机构将超过 100,000 家，请先删除已不再定点的机构。",
		}
	}
	for _, id := range c.Remove {
		x.Remove(state.KeyInstitution, ledger.PartInstitution+id)
		indexTaxOffice(x, id, false)
	}
	for i := range c.Put {
		r := &c.Put[i]
		x.Store(state.KeyInstitution, ledger.PartInstitution+r.Code, r)
		indexTaxOffice(x, r.Code, r.Kind == policy.KindTax)
	}
	x.Store(state.KeyInstitution, ledger.PartInstitutionCount, &ledger.InstitutionCount{Entries: count})
	return state.Outcome{}
}

// countNewInstitutions returns by how many entries a command makes the table grow. The result may be negative.
func countNewInstitutions(x *journal.Tx, c *ledger.SetInstitutions) int {
	growth := 0
	for _, id := range c.Remove {
		if _, known := x.Get(state.Key(state.KeyInstitution, ledger.PartInstitution+id)); known {
			growth--
		}
	}
	for i := range c.Put {
		if _, known := x.Get(state.Key(state.KeyInstitution, ledger.PartInstitution+c.Put[i].Code)); !known {
			growth++
		}
	}
	return growth
}

func indexTaxOffice(x *journal.Tx, id string, isTaxOffice bool) {
	key := state.Key(state.KeyInstitution, ledger.PartTaxOffice+id)
	if isTaxOffice {
		x.Set(key, nil)
	} else if _, indexed := x.Get(key); indexed {
		x.Delete(key)
	}
}
