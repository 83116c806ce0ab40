package grantimport

import (
	"cmp"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// ListImported reads up to limit imported rows whose keys follow after, and returns their grants that are in force.
func ListImported(v ledger.View, after string, limit int, now time.Time) (admin.ImportedGrants, error) {
	out := admin.ImportedGrants{Grants: []admin.ImportedGrant{}}
	keys := state.Keys(v.State, state.Key(state.KeyImport, ledger.PartImportedRow), ledger.PartImportedRow+after, limit)
	for _, key := range keys {
		key = strings.TrimPrefix(key, ledger.PartImportedRow)
		mark, err := v.ImportedRow(key)
		g, failed := v.Grant(cmp.Or(mark, new(ledger.ImportedRow)).GrantID)
		if err = cmp.Or(err, failed); err != nil {
			return out, err
		}
		if g != nil && g.Origin != nil && g.Blocks(date.Of(now)) {
			out.Grants = append(out.Grants, admin.ImportedGrant{Key: key, GrantID: g.ID, Reference: g.Origin.ConsentReference})
		}
		if len(keys) == limit {
			out.Next = key
		}
	}
	return out, nil
}
