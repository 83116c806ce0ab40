//go:build integration && !race

package node_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/fsm/auditlog"
)

// ownKeys gives a node a folder of its own with a copy of all keys of its region.
func (p *testNode) ownKeys() {
	p.f.t.Helper()
	p.deps.Ring, p.cfg.Keys = nil, p.copyKeys(p.cfg.NodeID)
}

// hasKey reports whether a key's file is in the node's own folder.
func (p *testNode) hasKey(id string) bool {
	_, err := os.Stat(filepath.Join(p.cfg.Keys.Dir, id+".key"))
	return err == nil
}

// destructionJournal returns who destroyed a key in a stopped node's own folder, and why.
func (p *testNode) destructionJournal(id string) []string {
	p.f.t.Helper()
	kek, err := keyfile.ReadKEK(p.cfg.Keys.KEKFile)
	if err != nil {
		p.f.t.Fatal(err)
	}
	report, err := keyfile.Verify(p.cfg.Keys.Dir, kek, emm.New())
	if err != nil || len(report.Problems) > 0 {
		p.f.t.Fatalf("%v, %q", err, report.Problems)
	}
	var out []string
	for _, e := range report.Journal {
		if e.Act == keyfile.ActDestroy && e.Phase == keyfile.PhaseDone && e.Key == id {
			out = append(out, e.Who+": "+e.Reason)
		}
	}
	return out
}

// restoreKeys replaces a stopped node's key folder by an old copy.
func (p *testNode) restoreKeys(backup string) {
	p.f.t.Helper()
	dir := p.cfg.Keys.Dir
	//nolint:gosec // a folder
	err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup)), os.Chmod(dir, 0o700))
	files, failed := filepath.Glob(filepath.Join(dir, "*"))
	for _, file := range files {
		failed = errors.Join(failed, os.Chmod(file, 0o600))
	}
	if err = errors.Join(err, failed); err != nil {
		p.f.t.Fatal(err)
	}
}

// readDestruction returns what each node has reported about the destruction of a key, and which nodes still have it.
func (p *testNode) readDestruction(who *member, id string) (map[string]string, []string) {
	p.f.t.Helper()
	var all struct {
		Destroyed []struct {
			ID      string
			Nodes   []struct{ Node, End string }
			Waiting []string `json:"waiting_for"`
		}
	}
	_, answer := p.callAs(who, http.MethodGet, "/admin/v1/keyring/destroyed", "")
	_ = json.Unmarshal(answer, &all) // nothing is listed then
	ends, waits := map[string]string{}, []string(nil)
	for _, d := range all.Destroyed {
		for _, n := range d.Nodes {
			if d.ID == id {
				ends[n.Node] = n.End
			}
		}
		if d.ID == id {
			waits = d.Waiting
		}
	}
	return ends, waits
}

// TestKeyDestroyedEverywhere: one security officer asks for the destruction of a key over the operators' TLS
// listener, another one agrees, and every node destroys its own copy: one that was down when it comes back, and one
// whose folder was restored from an old backup once more. A key that is in force stays.
func TestKeyDestroyedEverywhere(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	ring := f.keys.Regions[shanghai].Ring
	old, err := ring.Current(crypto.UseEvidence)
	if err == nil {
		_, err = ring.Generate(crypto.UseEvidence)
	}
	if err != nil {
		t.Fatal(err)
	}
	inForce, err := ring.Current(crypto.UseData)
	if err != nil {
		t.Fatal(err)
	}
	places := f.newNodes(shanghai, 3, newInsured(shanghai, 1, "郑一", "100.00"))
	for _, p := range places {
		p.ownKeys()
	}
	f.serveOverTLS(places...)
	people := f.startWithStaff(places, "li", "audrey", "olga")
	one, two, away := people["officer.one"], people["officer.two"], places[2]
	backup := filepath.Join(f.dir, "backup")
	if err := os.CopyFS(backup, os.DirFS(away.cfg.Keys.Dir)); err != nil {
		t.Fatal(err)
	}
	away.stop()

	body := func(id string) string { return `{"id":"` + id + `","reason":"its persons are purged"}` }
	path := func(id string) string { return "/admin/v1/keyring/" + id + "/destroy" }
	for _, name := range []string{"li", "audrey", "olga"} {
		places[0].want(people[name], http.MethodPost, path(old), body(old), http.StatusForbidden)
	}
	needed := string(places[0].want(one, http.MethodPost, path(inForce), body(inForce), http.StatusConflict))
	if !strings.Contains(needed, `"code":"key_needed"`) || !strings.Contains(needed, `"in_force: `) {
		t.Errorf("a key in force: %s", needed)
	}
	id, digest := places[0].propose(one, path(old), body(old))
	places[0].want(one, http.MethodPost, "/admin/v1/acts/"+id+"/approve", `{"digest":"`+digest+`"}`, http.StatusForbidden)
	places[0].want(people["li"], http.MethodPost, "/admin/v1/acts/"+id+"/approve", `{"digest":"`+digest+`"}`, 403)
	if !places[0].hasKey(old) || !places[1].hasKey(old) {
		t.Error("one person alone has destroyed a key")
	}
	if a := places[1].approve(two, id, digest); a.Status != http.StatusOK {
		t.Fatalf("%+v", a)
	}
	until(t, "the nodes that are up have destroyed it", func() bool {
		ends, waits := places[0].readDestruction(one, old)
		return ends[places[0].cfg.NodeID] == "destroyed" && ends[places[1].cfg.NodeID] == "destroyed" &&
			slices.Equal(waits, []string{away.cfg.NodeID})
	})
	if places[0].hasKey(old) || places[1].hasKey(old) || !away.hasKey(old) {
		t.Error("the wrong nodes have it")
	}
	done := func() bool {
		ends, waits := places[0].readDestruction(one, old)
		return ends[away.cfg.NodeID] == "destroyed" && len(waits) == 0 && !away.hasKey(old)
	}
	startAll(t, away)
	until(t, "the node that was down has destroyed it", done)
	away.stop()
	away.restoreKeys(backup)
	if !away.hasKey(old) || len(away.destructionJournal(old)) != 0 {
		t.Fatal("the backup is none")
	}
	startAll(t, away)
	until(t, "what the backup brought back is destroyed", done)
	f.checkDestructionAudit(places, people["audrey"], old)
}

func (f *testbed) checkDestructionAudit(places []*testNode, auditor *member, id string) {
	f.t.Helper()
	var got []string
	until(f.t, "the log has that it came back", func() bool {
		got = nil
		for _, l := range places[0].auditLines(auditor, func(l *auditlog.Line) bool {
			return l.Object == id || strings.Contains(l.Object, "/"+id+"/") || l.Event == "key_came_back"
		}) {
			got = append(got, l.Event+" "+l.Operator+" "+l.Result)
		}
		return slices.Contains(got, "key_came_back  ")
	})
	var rest []string
	for _, l := range got {
		if !strings.HasPrefix(l, "operator_") { // the calls themselves, before and behind
			rest = append(rest, l)
		}
	}
	want := []string{
		"act_proposed officer.one intended", "act_approved officer.two done", "key_destroy_ordered officer.one done",
		"key_destroyed officer.one done", "key_destroyed officer.one done", "act_ended officer.two done",
		"key_destroyed officer.one done", "key_came_back  ",
	}
	slices.Sort(rest[3:6]) // the nodes do it while the second one's answer is written
	slices.Sort(want[3:6])
	if !slices.Equal(rest, want) {
		f.t.Errorf("the audit log has\n%s", strings.Join(got, "\n"))
	}
	for _, p := range places {
		p.stop()
		if j := p.destructionJournal(id); !slices.Equal(j, []string{"officer.one and officer.two: its persons are purged"}) {
			f.t.Errorf("%s: the journal of its keys has %q", p.cfg.NodeID, j)
		}
	}
}
