package backup_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

// TestGapDoesNotHideANewerTarget: the target has lost one segment, so the operator restores an older copy. The
// copy has that segment, and the target has all later ones.
func TestGapDoesNotHideANewerTarget(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		n := s.newNode("a", 10, generation(0)).start().advance(5)
		elsewhere := s.reopen(s.t.TempDir(), k.of(k.ring))
		must(s.t, os.CopyFS(elsewhere.dir, os.DirFS(s.dir)))
		copied := s.glob("encrypted/log/*/*/*")
		n.advance(5).advance(5).stop()
		must(s.t, os.Remove(copied[len(copied)-1]))
		if _, err := s.restore("", 0); !errors.Is(err, backup.ErrGap) {
			s.t.Fatalf("the target has no gap: %v", err)
		}
		if last, err := elsewhere.restoreBeside(s); !errors.Is(err, backup.ErrOutdated) {
			s.t.Errorf("the restore ends at entry %d, although the target has the entries 16 to 25: %v", last, err)
		}
		lost := copied[len(copied)-1] // The error says to copy it back.
		text, err := os.ReadFile(strings.Replace(lost, s.dir, elsewhere.dir, 1))
		must(s.t, err, os.WriteFile(lost, text, 0o600))
		if got, failed := s.restore("", 0); got != "a 25" || failed != nil {
			s.t.Errorf("the repaired target restores %q: %v", got, failed)
		}
	})
}

// TestStolenKeyDoesNotOpenANewTargetAfterPlaintextBackups: the region was restored into format 16.
// It replaces a stolen key and its target, backs up there, and then upgrades again.
func TestStolenKeyDoesNotOpenANewTargetAfterPlaintextBackups(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		s.addOffloaded()
		k.inForce.Load().Format = ledger.FormatBills
		stolen, dir := k.copyRing(s.t), s.t.TempDir()
		k.replaceDataKey(s.t, s)
		for _, folder := range []string{"/encrypted/archives", "/encrypted/keys"} {
			must(s.t, os.CopyFS(dir+folder, os.DirFS(s.dir+folder)))
		}
		n := s.reopen(dir, k.of(k.ring)).newNode("a", 20, generation(0)).start().advance(1)
		k.upgrade()
		n.advance(1).advance(1).stop()
		if got, _ := s.reopen(dir, k.of(stolen)).restore("", 0); got == "a 23" {
			s.t.Errorf("the stolen key reads %q, which was encrypted in the new target", got)
		}
	})
}
