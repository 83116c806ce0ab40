package backup_test

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/cluster/backup"
)

// TestRolledBackDisksStayRefusedAfterTruncation: the target has the only copy of entries 13 to 20.
func TestRolledBackDisksStayRefusedAfterTruncation(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("good", 10, generation(1)).start().advance(10).stop()
		n := s.newNode("rolled", 12, generation(1))
		n.shipper.Config.Backup.SnapshotEvery = 10 * time.Second
		n.start().advance(30).wantProblem("rolled back")
		n.change(func() { n.first, n.snapshot.Index = 31, 30 })
		for range 20 {
			n.advance(1)
		}
		n.wantProblem("rolled back")
		if got, err := s.restore("", 20); got != "good 20" {
			s.t.Errorf("entry 20 of the real history: %q, %v", got, err)
		}
	})
}

// TestRolledBackDisksDoNotContinueASnapshot: no segment follows the newest snapshot.
func TestRolledBackDisksDoNotContinueASnapshot(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("good", 20, generation(1)).start().stop()
		n := s.newNode("rolled", 12, generation(1)).start()
		n.wantProblem("rolled back")
		n.advance(10)
		if got, err := s.restore("", 0); err == nil && strings.HasPrefix(got, "rolled") {
			s.t.Errorf("a restore replays %q on the other log's snapshot; status %+v", got, n.shipper.Status())
		}
	})
}

// TestNewLeaderInheritsTheLag: nothing has been shipped for ten minutes.
func TestNewLeaderInheritsTheLag(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 99_990, generation(0)).start().advance(9)
		must(s.t, makeFile(s.glob("log/*")[0]+"/000000000000001"))
		n.advance(1)
		<-time.After(10 * time.Minute)
		before := n.shipper.Status().LagMS
		n.stop()
		if after := s.newNode("a", 100_000, generation(0)).start().shipper.Status().LagMS; after < before {
			s.t.Errorf("the lag fell from %d ms to %d ms, and nothing was shipped", before, after)
		}
	})
}

// TestDivergenceBindsLaterLeadersButNotTheRealCluster: the other log has passed the snapshot when it is seen.
func TestDivergenceBindsLaterLeadersButNotTheRealCluster(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("good", 20, generation(1)).start().stop()
		s.newNode("rolled", 25, generation(1)).start().stop()
		s.wantUnchanged(func() {
			later := s.newNode("rolled", 40, generation(1))
			later.first = 35
			later.start().wantProblem("rolled back")
			if _, err := later.take(true); !errors.Is(err, backup.ErrDiverged) {
				s.t.Errorf("gateway backup: %v", err)
			}
			later.stop()
		})
		s.newNode("good", 22, generation(1)).start().stop()
		s.wantRestore("good 22")
		s.newNode("restored", 23, generation(2)).start().advance(1)
		s.wantRestore("restored 24")
	})
}

// TestLeaderThatHasNotAppliedEverythingIsNotDiverged.
func TestLeaderThatHasNotAppliedEverythingIsNotDiverged(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(0)).start().advance(10).stop()
		n := s.newNode("a", 12, generation(0))
		n.pending = 9
		n.start()
		if s.wantRestore("a 21"); len(s.glob("generations/*")) != 1 {
			s.t.Errorf("markers: %q", s.glob("generations/*"))
		}
	})
}

// TestUncheckedLogIsNeitherContinuedNorThinned: the other log was truncated before any leader compared it.
func TestUncheckedLogIsNeitherContinuedNorThinned(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("good", 10, generation(1)).start().advance(10).stop()
		n := s.newNode("rolled", 25, generation(1))
		n.first, n.shipper.Config.Backup.SnapshotEvery = 21, 4*time.Second
		n.start()
		for range 10 {
			n.advance(1)
		}
		if got, err := s.restore("", 20); got != "good 20" || err != nil {
			s.t.Errorf("entry 20: %q, %v", got, err)
		}
		if got, err := s.restore("", 21); !errors.Is(err, backup.ErrGap) {
			s.t.Errorf("entry 21: %q, %v", got, err)
		}
		must(s.t, os.Remove(s.glob("generations/*.unchecked-10-20")[0]))
		n.advance(1).advance(1).advance(1)
		if _, err := s.restore("", 20); !errors.Is(err, backup.ErrNone) {
			s.t.Errorf("without the marker: %v", err)
		}
	})
}
