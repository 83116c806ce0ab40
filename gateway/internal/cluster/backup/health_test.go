package backup_test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestLostFileIsReportedAndReplaced: the leader finds it at its next check, long before the next snapshot.
func TestLostFileIsReportedAndReplaced(t *testing.T) {
	t.Parallel()
	truncate := func(name string) error { return os.Truncate(name, 1) }
	for name, x := range map[string]struct {
		pattern string
		index   int
		spoil   func(string) error
	}{
		"missing table":     {"tables/*", 0, os.Remove},
		"short table":       {"tables/*", 1, truncate},
		"missing segment":   {"log/*/*/*", 0, os.Remove},
		"corrupted segment": {"log/*/*/*", 1, truncate},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s *site) {
				n := s.newNode("a", 10, generation(0)).start().advance(1).advance(1)
				must(s.t, x.spoil(s.glob(x.pattern)[x.index]))
				if _, err := s.restore("", 0); err == nil {
					s.t.Fatal("the restore works")
				}
				s.ahead.Store(int64(5 * time.Minute))
				n.advance(0).advance(1).wantProblem("disappeared")
				s.wantRestore("a 13")
			})
		})
	}
}

// TestThinningKeepsWhatAnUnreadableSnapshotNeeds: it restores with its log after its manifest is repaired.
func TestThinningKeepsWhatAnUnreadableSnapshotNeeds(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(0)).start().advance(1).advance(1).stop()
		manifest := s.glob("snapshots/*")[0]
		text, err := os.ReadFile(manifest)
		must(s.t, err, makeFile(manifest))
		tables := s.glob("tables/*")
		n := s.newNode("a", 20, generation(0)).start()
		n.wantProblem("repair or delete that manifest")
		n.stop()
		must(s.t, os.WriteFile(manifest, text, 0o600))
		if got, failed := s.restore("", 12); got != "a 12" || failed != nil {
			s.t.Errorf("the repaired snapshot: %q, %v", got, failed)
		}

		must(s.t, os.Remove(manifest))
		n.shipper.Config.Backup.SnapshotEvery = time.Second
		status := n.start().shipper.Status()
		left := s.glob("tables/*")
		if strings.Contains(status.Problem, "manifest") ||
			!slices.ContainsFunc(tables, func(f string) bool { return !slices.Contains(left, f) }) {
			s.t.Errorf("without the manifest, all its tables are left: %+v", status)
		}
	})
}
