package backup_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/cluster/backup"
)

// TestWaitingSnapshotEndsWithItsKey: a new snapshot waits because the check of the target has failed. It is
// recorded after the repair, unless its key was revoked meanwhile.
func TestWaitingSnapshotEndsWithItsKey(t *testing.T) {
	t.Parallel()
	for name, isRevoked := range map[string]bool{"valid": false, "revoked": true} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s *site) {
				var recorded atomic.Int64
				var directory atomic.Pointer[federation.Directory]
				directory.Store(s.fed.Directory)
				n := s.newNode("a", 10, generation(0))
				n.shipper.Signer.Directory = directory.Load
				n.shipper.Record = func(m *backup.Manifest) error {
					recorded.Add(1)
					return s.Record(n.shipper.Config, m)
				}
				n.start()
				// This unreadable manifest stays the newest, so the snapshot that should replace it must wait.
				first := s.glob("snapshots/*")[0]
				corrupted := first[:strings.LastIndex(first, "-")] + "-fffffffffffAAAA" + filepath.Ext(first)
				must(s.t, makeFile(corrupted))
				s.ahead.Store(int64(5 * time.Minute))
				n.advance(0).wantProblem("would fail")
				if len(s.glob("snapshots/*")) != 3 || recorded.Swap(0) != 1 {
					s.t.Fatal("no snapshot is waiting")
				}
				if isRevoked {
					directory.Store(s.signDirectory(revokeAll))
				}
				must(s.t, os.Remove(corrupted))
				<-time.After(time.Minute)
				if got := recorded.Load(); (got == 0) != isRevoked {
					s.t.Errorf("%d snapshots were recorded after the repair", got)
				}
			})
		})
	}
}

func revokeAll(keys []federation.Key) []federation.Key {
	for i := range keys {
		keys[i].Revoked = true
	}
	return keys
}
