package ledger_test

import (
	"bytes"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// TestDroppedKeyOutlastsItsVersions: a region finds a dropped signing key after it has deleted every
// version that listed it. If the key is revoked later, it stays revoked even when it is no longer listed.
func TestDroppedKeyOutlastsItsVersions(t *testing.T) {
	t.Parallel()
	f := federationOf(t, beijing)
	f.must(beijing, &ledger.Upgrade{Format: ledger.FormatInbox})
	key := federation.Key{
		ID: "a", Use: federation.UseSign, Public: []byte("public"),
		NotBefore: begins.AddDate(-3, 0, 0), NotAfter: begins.AddDate(-2, 0, 0),
	}
	list := func(d *federation.DirectoryData) { d.Members[0].Keys = []federation.Key{key} }
	l := f.regions[beijing].nodes[0].l
	find := func(revoked bool) {
		t.Helper()
		k, err := l.FindKey(f.view(beijing), beijing, "a")
		if err != nil || k.Directory == nil || k.Revoked.IsZero() == revoked {
			t.Fatalf("%+v, %v", k, err)
		}
		listed, _ := k.Directory.Key(beijing, "a")
		if !bytes.Equal(listed.Public, key.Public) || !listed.NotBefore.Equal(key.NotBefore) ||
			!k.Key.NotAfter.Equal(key.NotAfter) {
			t.Errorf("%+v", k)
		}
	}
	f.directory(list)
	version := l.InForce().Directory.Version()
	f.directory(nil)
	f.fresh = int(version) + 1023 // the next version but one deletes it
	f.directory(nil)
	f.directory(nil)
	if d, err := l.Directory(f.view(beijing), version); d != nil || err != nil {
		t.Fatalf("version %d is still stored: %v", version, err)
	}
	find(false)
	key.Revoked = true
	f.directory(list)
	find(true)
	f.directory(nil)
	find(true)
}
