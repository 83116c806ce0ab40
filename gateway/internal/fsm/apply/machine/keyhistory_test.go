package machine_test

import (
	"bytes"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestDroppedKeyOutlastsItsVersions: a region finds a dropped signing key after it has deleted every
// version that listed it. If the key is revoked later, it stays revoked even when it is no longer listed.
func TestDroppedKeyOutlastsItsVersions(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	key := federation.Key{
		ID: "a", Use: federation.UseSign, Public: []byte("public"),
		NotBefore: ledgertest.Begins.AddDate(-3, 0, 0), NotAfter: ledgertest.Begins.AddDate(-2, 0, 0),
	}
	list := func(d *federation.DirectoryData) { d.Members[0].Keys = []federation.Key{key} }
	l := f.Regions[beijing].Nodes[0].Machine
	find := func(revoked bool) {
		t.Helper()
		k, err := l.FindKey(f.View(beijing), beijing, "a")
		if err != nil || k.Directory == nil || k.Revoked.IsZero() == revoked {
			t.Fatalf("%+v, %v", k, err)
		}
		listed, _ := k.Directory.Key(beijing, "a")
		if !bytes.Equal(listed.Public, key.Public) || !listed.NotBefore.Equal(key.NotBefore) ||
			!k.Key.NotAfter.Equal(key.NotAfter) {
			t.Errorf("%+v", k)
		}
	}
	f.Directory(list)
	version := l.InForce().Directory.Version()
	f.Directory(nil)
	f.Fresh = int(version) + 1023 // the next version but one deletes it
	f.Directory(nil)
	f.Directory(nil)
	if d, err := l.Directory(f.View(beijing), version); d != nil || err != nil {
		t.Fatalf("version %d is still stored: %v", version, err)
	}
	find(false)
	key.Revoked = true
	f.Directory(list)
	find(true)
	f.Directory(nil)
	find(true)
}
