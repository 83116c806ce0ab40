package backup_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

func generation(number uint64) ledger.History { return ledger.History{ID: "one", Generation: number} }

func (n *fakeNode) wantProblem(part string) {
	n.site.t.Helper()
	if status := n.shipper.Status(); !strings.Contains(status.Problem, part) {
		n.site.t.Errorf("the status is %+v, want the problem %q", status, part)
	}
}

// TestFolderIsAFence.
func TestFolderIsAFence(t *testing.T) {
	withSite(t, func(s *site) { adaptertest.RunFenceContract(s.t, s.Target) })
}

// TestOverlapIsAcceptedOnlyIfIdentical: a deposed leader ships the same entries, another cluster different ones.
func TestOverlapIsAcceptedOnlyIfIdentical(t *testing.T) {
	withSite(t, func(s *site) {
		deposed, leads := s.newNode("a", 10, generation(0)).start(), s.newNode("a", 10, generation(0)).start()
		deposed.advance(3)
		leads.advance(5).stop()
		s.wantRestore("a 15")
		deposed.change(func() { deposed.tag = "b" })
		deposed.advance(4)
		if _, err := s.restore("", 0); !errors.Is(err, backup.ErrDamaged) {
			s.t.Errorf("different entries: %v", err)
		}
		if got, err := s.restore("", 13); got != "a 13" || err != nil {
			s.t.Errorf("up to the difference: %q, %v", got, err)
		}
	})
}

// TestNewLeaderContinuesOrClosesTheGap: it needs a snapshot only if its log lacks the next entry.
func TestNewLeaderContinuesOrClosesTheGap(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(0)).start().advance(2).stop()
		s.newNode("a", 15, generation(0)).start().stop()
		if s.wantRestore("a 15"); len(s.glob("snapshots/*")) != 1 {
			s.t.Error("a snapshot was shipped without need")
		}
		late := s.newNode("a", 30, generation(0))
		late.first, late.snapshot.Index = 21, 20
		late.start().advance(1)
		s.wantRestore("a 31")
	})
}

// TestOldClusterNeverReachesTheNewGeneration: the old nodes stay alive through a restore to entry 12.
func TestOldClusterNeverReachesTheNewGeneration(t *testing.T) {
	withSite(t, func(s *site) {
		old := s.newNode("old", 10, generation(0)).start().advance(2)
		restored := s.newNode("new", 13, ledger.History{ID: "one", Stage: ledger.StageRestored})
		s.wantUnchanged(func() { restored.start().advance(1).wantProblem("recovery begin") })
		old.advance(100)
		must(s.t, s.RaiseGeneration(s.t.Context(), adapters.Generation{History: "one", Number: 1}))
		s.wantUnchanged(func() { old.advance(1).advance(1).advance(1).wantProblem("replace these") })
		s.wantRestore("old 112") // a second restore, before the new generation has a snapshot
		restored.change(func() { restored.state.History = generation(1) })
		restored.advance(0).advance(2)
		s.wantRestore("new 16")
		if _, err := s.restore("", 12); !errors.Is(err, backup.ErrNone) {
			s.t.Errorf("an index before the new generation: %v", err)
		}
	})
}

// TestOtherClustersChangeNothing: neither the leader nor gateway backup writes or deletes a file.
func TestOtherClustersChangeNothing(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(1)).start().advance(5).stop()
		for _, x := range []struct {
			history ledger.History
			want    error
		}{
			{ledger.History{ID: "two", Generation: 5}, backup.ErrOtherHistory},
			{ledger.History{}, backup.ErrOtherHistory},
			{generation(0), backup.ErrSuperseded},
			{ledger.History{ID: "one", Generation: 1, Superseded: &ledger.Supersede{}}, backup.ErrSuperseded},
			{ledger.History{ID: "one", Generation: 2, Practice: true}, backup.ErrRestored},
		} {
			s.wantUnchanged(func() {
				n := s.newNode("b", 99, x.history).start().advance(1)
				if _, err := n.take(true); !errors.Is(err, x.want) || n.shipper.Status().Problem == "" {
					s.t.Errorf("%+v: got %v and %+v, want %v", x.history, err, n.shipper.Status(), x.want)
				}
				n.stop()
			})
		}
		// The first leader records the divergence.
		s.newNode("b", 12, generation(1)).start().stop()
		s.wantUnchanged(func() { // disks that were rolled back, before and after they pass the end of the shipped log
			n := s.newNode("b", 12, generation(1)).start()
			n.wantProblem("rolled back")
			n.advance(10).wantProblem("rolled back")
		})
	})
}

// TestEmptyRegionDoesNotDisplaceBackupsOfOlderReleases: those backups name no history.
func TestEmptyRegionDoesNotDisplaceBackupsOfOlderReleases(t *testing.T) {
	withSite(t, func(s *site) {
		_, err := s.newNode("a", 500, ledger.History{}).take(false)
		must(s.t, err)
		s.wantUnchanged(func() {
			empty := s.newNode("b", 9, generation(0)).start()
			if _, err = empty.take(true); !errors.Is(err, backup.ErrOtherHistory) {
				s.t.Errorf("an empty region: %v", err)
			}
			empty.stop()
		})
		s.newNode("a", 510, generation(0)).start().advance(1) // the same region after its upgrade
		s.wantRestore("a 511")
	})
}

// TestThinningKeepsEveryRemainingSnapshotRestorable: shared tables and the log after each one stay.
func TestThinningKeepsEveryRemainingSnapshotRestorable(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 10, generation(0))
		n.shipper.Config.Backup.SnapshotEvery = 10 * time.Second
		n.start()
		must(s.t, makeFile(s.dir+"/tables/notes.txt"))
		for range 22 {
			n.advance(1)
		}
		n.stop()
		names, err := s.List(s.t.Context())
		must(s.t, err)
		for _, name := range names {
			if got, failed := s.restore(name, 0); got != "a 32" || failed != nil {
				s.t.Errorf("%s: %q, %v", name, got, failed)
			}
		}
		// Two snapshots have a description and a signature each, and share their table. One file is not the gateway's.
		if tables, log := s.glob("tables/*"), s.glob("log/*/*/*"); len(names) != 2 || len(tables) != 6 || len(log) > 10 {
			s.t.Errorf("%d snapshots, %d tables and %d segments are left", len(names), len(tables), len(log))
		}
	})
}

// TestFailingWritesRaiseTheLagAndDeleteNothing: as on a full target, files can be read but not written.
func TestFailingWritesRaiseTheLagAndDeleteNothing(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 99_990, generation(0)).start().advance(9)
		blocked := filepath.Dir(s.glob("log/*/*")[0]) + "/000000000000001" // the folder of the next segment
		must(s.t, makeFile(blocked))
		s.wantUnchanged(func() { n.advance(1).advance(1).wantProblem("free disk space") })
		if status := n.shipper.Status(); status.LagMS < 4000 || status.Index != 99_999 {
			s.t.Errorf("%+v", status)
		}
		s.wantRestore("a 99999")
		must(s.t, os.Remove(blocked))
		if status := n.advance(0).shipper.Status(); status.LagMS > 1000 || status.Problem != "" {
			s.t.Errorf("%+v", status)
		}
		s.wantRestore("a 100001")
	})
}

// TestEmptiedTargetIsFilledAgain: a log alone would restore nothing. The status shows the loss for an hour.
func TestEmptiedTargetIsFilledAgain(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 10, generation(0)).start().advance(1)
		must(s.t, os.RemoveAll(s.dir))
		must(s.t, s.RaiseGeneration(s.t.Context(), adapters.Generation{History: "one"})) // the node's guard is first
		n.advance(0).advance(1)
		s.wantRestore("a 12")
		n.wantProblem("still mounted")
		<-time.After(time.Hour)
		if status := n.shipper.Status(); status.Problem != "" {
			s.t.Errorf("after an hour: %+v", status)
		}
	})
}

// TestTargetThatVanishedDuringARestartIsReported: the share was not mounted again.
func TestTargetThatVanishedDuringARestartIsReported(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 10, generation(0))
		n.shipper.Record = func(m *backup.Manifest) error { return s.Record(n.shipper.Config, m) }
		n.start().stop()
		must(s.t, os.RemoveAll(s.dir))
		n.start().wantProblem("still mounted")
	})
}

// TestNewLeaderKnowsTheLastBackup: the status and the alert must not depend on the node that has uploaded it.
func TestNewLeaderKnowsTheLastBackup(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(0)).start().advance(2).stop()
		n := s.newNode("a", 15, generation(0))
		n.shipper.Record = func(m *backup.Manifest) error { return s.Record(n.shipper.Config, m) }
		n.start()
		<-time.After(10 * time.Second)
		if last := backup.Last(n.shipper.Config.DataDir); last == nil || len(s.glob("snapshots/*")) != 1 {
			s.t.Errorf("the new leader knows %v of %v", last, s.glob("snapshots/*"))
		}
	})
}

// TestBackupIntoTheDataFolderIsRefused: also through a symbolic link.
func TestBackupIntoTheDataFolderIsRefused(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 10, generation(0))
		c := n.shipper.Config
		must(s.t, os.Mkdir(c.DataDir+"/sub", 0o700), os.Symlink(c.DataDir+"/sub", s.dir+"/link"))
		for _, dir := range []string{c.DataDir, c.DataDir + "/new/backups", s.dir + "/link/backups"} {
			target, err := backup.Open(dir, "", s.Deps)
			must(s.t, err)
			s.Target = target
			if _, err = n.take(true); !errors.Is(err, backup.ErrInDataDir) {
				s.t.Errorf("%s: %v", dir, err)
			}
		}
	})
}
