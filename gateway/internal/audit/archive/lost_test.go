package archive_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/consensus"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
)

// firstArchive is the state's record of the first archive.
func (r *archivingRegion) firstArchive() *ledger.ArchiveRecord {
	r.t.Helper()
	var a *ledger.ArchiveRecord
	err := r.sh.ReadState(func(v ledger.View) error {
		var err error
		a, err = v.Archive(1)
		return err
	})
	if err != nil || a == nil {
		r.t.Fatalf("%v, %v", a, err)
	}
	return a
}

// TestLostDisk: the state keeps its evidence until a majority of the nodes has the file on disk, whatever the leader
// has; then the leader's disk may be lost, and the archive is whole elsewhere.
func TestLostDisk(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.alone = true
		r.passDay()
		r.updateNodes(r.all[0]) // the followers' disks take nothing
		r.passDay()
		r.updateNodes(r.all[0])
		if a := r.firstArchive(); !a.IsSealed() || a.Gone || a.Dropping {
			r.t.Fatalf("the leader alone has the file, and the state dropped it: %+v", a)
		}
		if _, err := r.sh.Put(r.t.Context(), &ledger.DropArchive{No: 1, Need: 2}); err == nil {
			r.t.Error("a leader that asks for it is believed")
		}
		if _, err := r.sh.Put(r.t.Context(), &ledger.ConfirmArchives{Node: "replaced", Through: 1}); err != nil {
			r.t.Fatal(err)
		}
		r.updateNodes(r.all[0])
		if a := r.firstArchive(); a.Gone || a.Dropping {
			r.t.Fatalf("a node that was replaced counts as a copy: %+v", a)
		}
		r.updateNodes(r.all[1])
		r.updateNodes(r.all[0])
		if a := r.firstArchive(); !a.Gone {
			r.t.Fatalf("two of three have the file, and the state still has it: %+v", a)
		}
		if err := os.RemoveAll(r.dirs[0]); err != nil {
			r.t.Fatal(err)
		}
		report, err := r.verifyFolder(r.dirs[1], nil)
		if err != nil || report.First != 1 {
			r.t.Errorf("the archive is lost with the leader's disk: %+v, %v", report, err)
		}
	})
}

// TestNewDisk: a node that begins with an empty disk says so, and what the state still has is written again; a file
// that is not the sealed one is put aside, told and written again. Neither counts as a copy meanwhile.
func TestNewDisk(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.alone = true
		r.passDay()
		r.updateNodes(r.all[2], r.all[0], r.all[2]) // sealed, and within the days that it is kept
		if a := r.firstArchive(); !a.IsSealed() || a.Gone {
			r.t.Fatalf("%+v", a)
		}
		name := filepath.Join(r.dirs[2], archive.EvidenceName(1))
		good := r.readFile(2, archive.EvidenceName(1))
		if err := os.WriteFile(name, append([]byte("0"), good[1:]...), 0o600); err != nil {
			r.t.Fatal(err)
		}
		again := r.newEvidence(r.sh.Nodes[2], r.dirs[2])
		r.updateNodes(again)
		if string(r.readFile(2, archive.EvidenceName(1))) != string(good) {
			r.t.Error("a damaged file was left")
		}
		told := strings.Join(r.sh.Nodes[2].Audits.List(), "\n")
		if !strings.Contains(told, "archive_differs archive=1 reason=file") {
			r.t.Errorf("nobody was told: %s", told)
		}
		if err := os.RemoveAll(r.dirs[2]); err != nil {
			r.t.Fatal(err)
		}
		r.updateNodes(r.newEvidence(r.sh.Nodes[2], r.dirs[2]))
		if string(r.readFile(2, archive.EvidenceName(1))) != string(good) {
			r.t.Error("an empty disk was left empty")
		}
		r.passDay()
		r.updateNodes(r.all[0], r.all[1]) // dropped, while the third node has nothing
		if a := r.firstArchive(); !a.Gone {
			r.t.Fatalf("%+v", a)
		}
		if err := os.RemoveAll(r.dirs[2]); err != nil {
			r.t.Fatal(err)
		}
		r.updateNodes(r.newEvidence(r.sh.Nodes[2], r.dirs[2]))
		if !strings.Contains(r.sh.Nodes[2].Output.String(), "copy it from another node") {
			r.t.Error("nobody is told what to copy")
		}
	})
}

// interruptedLog lets something happen after a node's first read.
type interruptedLog struct {
	consensus.Log

	meanwhile func()
}

func (l *interruptedLog) ReadStale(view func(consensus.Reader) error) error {
	err := l.Log.ReadStale(view)
	l.meanwhile()
	l.meanwhile = func() {}
	return err
}

// TestDroppedAfterListing: a slow node whose archive leaves the state before it is written misses a file. It does not
// raise the alarm that its state differs.
func TestDroppedAfterListing(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.alone = true
		r.passDay()
		r.updateNodes(r.all[0], r.all[1])
		r.passDay()
		slow := r.sh.Nodes[2]
		deps := r.depsOf(slow, r.dirs[2])
		deps.Log = &interruptedLog{slow.Log, func() { r.updateNodes(r.all[0]) }}
		a, err := archive.NewEvidence(deps, 1, nil)
		if err != nil || r.firstArchive().Gone {
			r.t.Fatalf("dropped too early, or %v", err)
		}
		r.updateNodes(a)
		told := strings.Join(slow.Audits.List(), "\n") + slow.Output.String()
		if strings.Contains(told, "archive_differs") || !strings.Contains(told, "copy it from another node") {
			r.t.Errorf("it says: %s", told)
		}
	})
}

// TestLostFileIsWrittenBeforeDrop: a leader that has lost a file since it confirmed it keeps the content in the
// state until it has written the file again.
func TestLostFileIsWrittenBeforeDrop(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		d := r.depsOf(r.sh.Nodes[0], r.dirs[0])
		d.Members = func() []string { return []string{"a"} }
		a, err := archive.NewEvidence(d, 1, nil)
		r.must(err)
		r.alone = true
		r.passDay()
		r.updateNodes(a)
		r.must(os.Remove(filepath.Join(r.dirs[0], archive.EvidenceName(1))))
		r.passDay()
		r.updateNodes(a)
		if report, err := r.verifyFolder(r.dirs[0], nil); err != nil || report.First != 1 || !r.firstArchive().Gone {
			r.t.Errorf("the folder has %+v, and the state has %+v: %v", report, r.firstArchive(), err)
		}
	})
}
