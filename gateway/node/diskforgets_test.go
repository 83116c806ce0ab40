//go:build integration && !race

package node_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/vault"
	"gongji/internal/leaktest"
)

// TestDiskForgets: after a rotation of the token key, no table of the state and no snapshot has a token of the
// old key, not even in deleted versions. Two places keep some for a while: the newest segment of the log until it is
// full, and Pebble's manifest, which names the bounds of former tables until it is written anew.
func TestDiskForgets(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	payer := newInsured(shanghai, 921, "欧阳标记丁", "5000.00")
	nodes := f.newNodes(shanghai, 3, payer)
	startAll(t, nodes...)
	v, err := vault.New(f.keys.Regions[shanghai].Ring, f.keys.Regions[shanghai].Sealer.Hash, func([]byte) {})
	if err != nil {
		t.Fatal(err)
	}
	old, err := v.KeyInForce(crypto.UseToken)
	if err != nil {
		t.Fatal(err)
	}
	until(t, "the rotation begins", func() bool {
		return nodes[0].postAdmin("/admin/v1/keys/rotate", `{"use":"token","operator":"li"}`) == http.StatusOK
	})
	var p admin.KeysAtRest
	until(t, "the rotation has ended", func() bool {
		_, answer := nodes[0].askAdmin(http.MethodGet, "/admin/v1/keys/rotation")
		return json.Unmarshal(answer, &p) == nil && p.Rotation != nil && p.Rotation.Stage == "done"
	})
	until(t, "every disk has forgotten", func() bool {
		return strings.Count(string(f.log.bytes()), `"event":"rotation_forgotten"`) >= len(nodes)
	})
	who := person.AsWritten("01", payer.IDNumber, payer.Name, string(shanghai))
	fresh, err := v.TokensUnder(p.InForce["token"], who)
	if err != nil {
		t.Fatal(err)
	}
	gone, err := v.TokensUnder(old, who)
	if err != nil {
		t.Fatal(err)
	}
	h := leaktest.NewLeakSearch(string(fresh.Token[:]), string(gone.Token[:]), string(gone.Name[:]))
	for _, n := range nodes {
		n.stop()
		if err := h.SearchFiles(n.cfg.DataDir); err != nil {
			t.Fatal(err)
		}
	}
	for _, place := range []string{"state", "snapshots", "tables"} {
		if h.CountControl(place) == 0 || h.CountClear(place) > 0 {
			t.Errorf("%s: %d places with the new token, %d with the old one", place, h.CountControl(place), h.CountClear(place))
		}
	}
	t.Logf("files that name an old token as the bound of a table that is gone: %d", h.CountClear("files"))
	t.Logf("segments of the log that still have an old token: %d", h.CountClear("log"))
}

// TestPurgeIsRetriedAfterRestart: a node that stopped before its purge runs it at any later start.
func TestPurgeIsRetriedAfterRestart(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	n := f.newNodes(shanghai, 1, newInsured(shanghai, 922, "欧阳标记戊", "5000.00"))[0]
	startAll(t, n)
	until(t, "the rotation begins", func() bool {
		return n.postAdmin("/admin/v1/keys/rotate", `{"use":"data","operator":"li"}`) == http.StatusOK
	})
	purges := func() int { return strings.Count(string(f.log.bytes()), `"event":"rotation_forgotten"`) }
	until(t, "the first purge", func() bool { return purges() == 1 })
	n.stop()
	markers, err := filepath.Glob(filepath.Join(n.cfg.DataDir, "purged-*"))
	if err != nil || len(markers) != 1 || os.Remove(markers[0]) != nil {
		t.Fatal(markers, err)
	}
	n.deps.Clock = func() time.Time { return time.Now().Add(10 * time.Minute) }
	startAll(t, n)
	until(t, "the second purge", func() bool { return purges() == 2 })
}
