package backup_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

// flipBit corrupts a file without changing its size.
func (s *site) flipBit(file string) {
	text, err := os.ReadFile(file)
	must(s.t, err)
	text[len(text)-1] ^= 1
	must(s.t, os.WriteFile(file, text, 0o600))
}

// addOffloaded stores an encrypted archive that no node has.
func (s *site) addOffloaded() {
	sum := sha256.Sum256([]byte("x"))
	must(s.t, makeFile(fmt.Sprintf("%s/archives/payments/1.%x", s.dir, sum[:8])))
	must(s.t, s.RemovePlaintext(s.t.Context(), generation(0)), s.fetchOffloaded())
}

func (s *site) fetchOffloaded() error {
	discard := func(write func(io.Writer) error) error { return write(io.Discard) }
	return s.FetchArchive(s.t.Context(), "payments/1", discard)
}

// replaceDataKey rotates the data key, and destroys the old one after the check of the configured targets.
func (k *regionKeys) replaceDataKey(t *testing.T, configured *site) {
	old := k.rotate(t)
	must(t, configured.newNode("a", 10, generation(0)).shipper.KeepKeys(t.Context()))
	k.inForce.Load().Destructions = map[string]*ledger.KeyDestruction{old: {ID: old}}
	must(t, k.ring.Destroy(old, crypto.Order{Who: "test", Reason: "replaced"}))
}

// TestStolenKeyDoesNotOpenANewTargetWithCopiedArchives: the operator follows the manual for a stolen key,
// and for the replacement of a store with offloaded archives.
func TestStolenKeyDoesNotOpenANewTargetWithCopiedArchives(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		s.addOffloaded()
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

// TestCorruptedPlaintextDoesNotStopTheSnapshots: the node has an intact copy of the file.
func TestCorruptedPlaintextDoesNotStopTheSnapshots(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys()
		n := s.newNode("a", 10, generation(0)).start().advance(1)
		s.flipBit(fmt.Sprintf("%s/tables/%x", s.dir, sha256.Sum256([]byte("table"))))
		k.upgrade()
		<-time.After(20 * time.Minute)
		if n.advance(1); len(s.glob("encrypted/snapshots/*")) == 0 {
			s.t.Errorf("no snapshot since the upgrade: %s", n.shipper.Status().Problem)
		}
	})
}

// TestOneCorruptedKeyFileLosesNoBackup: no leader has the key of a manual target in its memory.
func TestOneCorruptedKeyFileLosesNoBackup(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		s.addOffloaded()
		_, err := s.newNode("a", 10, generation(0)).take(true)
		must(s.t, err)
		s.flipBit(s.glob("encrypted/keys/*")[0])
		later := s.reopen(s.dir, k.of(k.ring))
		later.wantRestore("snapshot 10")
		if err = later.fetchOffloaded(); err != nil {
			s.t.Errorf("the archive is lost: %v", err)
		}
	})
}

// TestLockedManualTargetIsNotOverwritten: its job has not run since the rotation began.
func TestLockedManualTargetIsNotOverwritten(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		s.addOffloaded()
		_, err := s.newNode("a", 10, generation(0)).take(true)
		must(s.t, err)
		k.replaceDataKey(s.t, s.reopen(s.t.TempDir(), k.of(k.ring)))
		later := s.reopen(s.dir, k.of(k.ring))
		s.wantUnchanged(func() {
			if _, err = later.newNode("a", 20, generation(0)).take(true); !errors.Is(err, backup.ErrLocked) {
				s.t.Errorf("a backup beside those that it cannot read: %v", err)
			}
		})
	})
}

// TestMarkedPlaintextLogGetsNoFalseDate: the operator has deleted the marked snapshot, as the manual says.
func TestMarkedPlaintextLogGetsNoFalseDate(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys()
		n := s.newNode("a", 10, generation(0)).start().advance(2)
		must(s.t, makeFile(fmt.Sprintf("%s/generations/%020d.unchecked-10-12", s.dir, 0)))
		k.upgrade()
		n.advance(1)
		for _, file := range s.glob("snapshots/*") {
			must(s.t, os.Remove(file))
		}
		<-time.After(6 * time.Minute)
		promised := n.shipper.Status().Plaintext
		for range 4 {
			s.ahead.Add(int64(24 * time.Hour))
			n.advance(1).advance(1)
		}
		if left := s.listPlaintext(); len(left) > 0 && (promised == nil || !promised.Until.IsZero()) {
			s.t.Errorf("the status said %+v, but on %v, %q remain", promised, s.Now(), left)
		}
	})
}

// TestUnfinishedPlaintextBackupIsReported: a manual backup was killed before the upgrade.
func TestUnfinishedPlaintextBackupIsReported(t *testing.T) {
	withSite(t, func(s *site) {
		k, n := s.useKeys(), s.newNode("a", 10, generation(0))
		m, err := n.take(true)
		must(s.t, err, os.Remove(filepath.Join(s.dir, m.Name, "backup.json")))
		k.upgrade()
		n.shipper.Config.Backup.KeepAll = true
		if found := n.start().advance(1).shipper.Status().Plaintext; found == nil && len(s.listPlaintext()) > 0 {
			s.t.Errorf("the status reports no plaintext, but %q remain", s.listPlaintext())
		}
	})
}

// TestOldKeysRestoreTheirPlaintextBackup: their data key was destroyed on the nodes
// before the upgrade. The plaintext backup is complete, but its files now have encrypted copies too.
func TestOldKeysRestoreTheirPlaintextBackup(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys()
		old, n := k.copyRing(s.t), s.newNode("a", 10, generation(0)).start().advance(2)
		m, err := s.Find(s.t.Context(), "")
		must(s.t, err)
		k.replaceDataKey(s.t, s)
		_, err = s.reopen(s.dir, k.of(old)).restore(m.Name, 12)
		must(s.t, err)
		k.upgrade()
		n.advance(1).stop()
		if got, failed := s.reopen(s.dir, k.of(old)).restore(m.Name, 12); got != "a 12" || failed != nil {
			s.t.Errorf("after the upgrade, a restore reaches %q: %v", got, failed)
		}
	})
}
