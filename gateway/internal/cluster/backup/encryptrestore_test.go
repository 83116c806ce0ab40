package backup_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

// restoreBeside restores the newest backup as gateway restore --from does, and returns the last entry.
func (s *site) restoreBeside(configured *site) (uint64, error) {
	ctx := s.t.Context()
	m, err := s.Find(ctx, "")
	must(s.t, err)
	log, err := s.OpenLog(ctx, m, 0, s.incomplete)
	must(s.t, err)
	err = s.Restore(ctx, m, config.Config{Region: string(region)}, func(string) error {
		failed := log.CompareWith(ctx, configured.Target)
		if entries := log.Entries(ctx); failed == nil && entries != nil {
			for _, failed = range entries { // An error is the last value.
			}
		}
		return failed
	}, s.incomplete)
	return log.Last, err
}

// TestCorruptedManifestDoesNotHideANewerTarget: the target's older snapshot and its log still restore all.
func TestCorruptedManifestDoesNotHideANewerTarget(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		elsewhere := s.reopen(s.t.TempDir(), k.of(k.ring))
		_, err := elsewhere.newNode("a", 10, generation(0)).take(true)
		n := s.newNode("a", 10, generation(0)).start().advance(5)
		older, failed := s.Find(s.t.Context(), "")
		must(s.t, err, failed)
		s.ahead.Add(int64(25 * time.Hour))
		n.advance(0).advance(5).stop()
		manifests := s.glob("encrypted/snapshots/*")
		s.flipBit(manifests[len(manifests)-1])
		if got, unread := s.restore(older.Name, 0); got != "a 20" || unread != nil {
			s.t.Fatalf("the target reaches %q: %v", got, unread)
		}
		if last, refused := elsewhere.restoreBeside(s); !errors.Is(refused, backup.ErrOutdated) {
			s.t.Errorf("the restore ends at entry %d, although the target reaches 20: %v", last, refused)
		}
	})
}

// TestIncompleteCopyIsComparedByWhatItRestores: a segment of the copy is corrupted, but the target is intact.
func TestIncompleteCopyIsComparedByWhatItRestores(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		s.newNode("a", 10, generation(0)).start().advance(5).advance(5).stop()
		elsewhere := s.reopen(s.t.TempDir(), k.of(k.ring))
		must(s.t, os.CopyFS(elsewhere.dir, os.DirFS(s.dir)))
		segments := elsewhere.glob("encrypted/log/*/*/*")
		elsewhere.flipBit(segments[len(segments)-1])
		elsewhere.incomplete = true
		s.wantRestore("a 20")
		if last, err := elsewhere.restoreBeside(s); !errors.Is(err, backup.ErrOutdated) {
			s.t.Errorf("the restore ends at entry %d, although the target reaches 20: %v", last, err)
		}
	})
}

// TestKeyDestructionInTheEarlierFormatLosesNoArchive: the region was restored from a backup of
// 0.6.0, and upgrade.hold or its core system keeps it at that format. The offloaded archive is only there encrypted.
func TestKeyDestructionInTheEarlierFormatLosesNoArchive(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys()
		before := *k.inForce.Load()
		k.upgrade()
		s.addOffloaded()
		k.inForce.Store(&before)
		restored := s.reopen(s.dir, k.of(k.ring))
		must(s.t, restored.fetchOffloaded())
		old := k.rotate(s.t)
		if restored.newNode("a", 10, generation(1)).shipper.KeepKeys(s.t.Context()) != nil {
			return // The destruction is refused.
		}
		k.inForce.Load().Destructions = map[string]*ledger.KeyDestruction{old: {ID: old}}
		must(s.t, k.ring.Destroy(old, crypto.Order{Who: "test", Reason: "rotated"}))
		k.upgrade()
		if err := s.reopen(s.dir, k.of(k.ring)).fetchOffloaded(); err != nil {
			s.t.Errorf("the archive is lost: %v", err)
		}
	})
}

// TestIntactPlaintextBackupNeedsNoEncryptedFile: one intact form of each file is enough.
func TestIntactPlaintextBackupNeedsNoEncryptedFile(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*site){
		"corrupted copy": func(s *site) {
			s.flipBit(fmt.Sprintf("%s/encrypted/tables/%x", s.dir, sha256.Sum256([]byte("table"))))
		},
		"corrupted original": func(s *site) {
			s.flipBit(fmt.Sprintf("%s/tables/%x", s.dir, sha256.Sum256([]byte("table"))))
		},
		"lost backup key": func(s *site) { must(s.t, os.RemoveAll(s.dir+"/encrypted/keys")) },
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s *site) {
				k := s.useKeys()
				n := s.newNode("a", 10, generation(0)).start().advance(2)
				m, err := s.Find(s.t.Context(), "")
				must(s.t, err)
				k.upgrade()
				n.advance(1).stop()
				damage(s)
				if got, failed := s.reopen(s.dir, k.of(k.ring)).restore(m.Name, 12); got != "a 12" || failed != nil {
					s.t.Errorf("a restore reaches %q: %v", got, failed)
				}
			})
		})
	}
}

// TestStolenKeyDoesNotOpenANewTargetAfterAWrongClock: the old backup key has a time in the future.
func TestStolenKeyDoesNotOpenANewTargetAfterAWrongClock(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		s.ahead.Store(int64(365 * 24 * time.Hour))
		s.addOffloaded()
		s.ahead.Store(0)
		stolen, dir := k.copyRing(s.t), s.t.TempDir()
		k.replaceDataKey(s.t, s)
		for _, folder := range []string{"/encrypted/archives", "/encrypted/keys"} {
			must(s.t, os.CopyFS(dir+folder, os.DirFS(s.dir+folder)))
		}
		s.reopen(dir, k.of(k.ring)).newNode("a", 20, generation(0)).start().advance(1).stop()
		if got, err := s.reopen(dir, k.of(stolen)).restore("", 0); !errors.Is(err, backup.ErrLocked) {
			s.t.Errorf("the stolen key reads %q from the new target: %v", got, err)
		}
	})
}
