package ledger_test

import (
	"slices"
	"testing"

	"gongji/gateway/internal/fsm/access"
)

// TestWorksForIsKept: for whom a key works stands in the record that older nodes write too, apart from its roles; a key
// that was registered before this was asked says nothing of it.
func TestWorksForIsKept(t *testing.T) {
	t.Parallel()
	f := federationOf(t, shanghai)
	k := platformKey("k-1")
	f.registers(k)
	for _, names := range [][]string{nil, {"hospital", "clinic"}, {access.WorksForAll}} {
		k.SetWorksFor(names)
		f.registers(k)
		kept := f.regions[shanghai].nodes[0].l.InForce().Platforms["k-1"]
		got, said := kept.WorksFor()
		if !said || !slices.Equal(got, names) || !slices.Equal(kept.OwnRoles(), []string{"all"}) {
			t.Errorf("%q: %q, %t, roles %q", names, got, said, kept.OwnRoles())
		}
	}
	older := platformKey("k-2")
	if names, said := older.WorksFor(); said || len(names) > 0 {
		t.Errorf("an older key works for %q", names)
	}
}
