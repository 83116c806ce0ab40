package payer_test

import (
	"slices"
	"testing"

	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestWorksForIsKept: for whom a key works is in the record that earlier releases wrote, apart from its roles; a key
// that was registered before this was asked says nothing of it.
func TestWorksForIsKept(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, shanghai)
	k := ledgertest.PlatformKey("k-1")
	f.Registers(k)
	for _, names := range [][]string{nil, {"hospital", "clinic"}, {access.WorksForAll}} {
		k.SetWorksFor(names)
		f.Registers(k)
		kept := f.Regions[shanghai].Nodes[0].Machine.InForce().Platforms["k-1"]
		got, said := kept.WorksFor()
		if !said || !slices.Equal(got, names) || !slices.Equal(kept.OwnRoles(), []string{"all"}) {
			t.Errorf("%q: %q, %t, roles %q", names, got, said, kept.OwnRoles())
		}
	}
	older := ledgertest.PlatformKey("k-2")
	if names, said := older.WorksFor(); said || len(names) > 0 {
		t.Errorf("an older key works for %q", names)
	}
}
