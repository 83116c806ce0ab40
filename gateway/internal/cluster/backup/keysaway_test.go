package backup_test

import (
	"sync/atomic"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/cluster/backup"
)

// TestUnavailableKeysHideNoRevocation: a snapshot with a revoked key does not become the last backup while the
// node cannot sign.
func TestUnavailableKeysHideNoRevocation(t *testing.T) {
	withSite(t, func(s *site) {
		var isAway atomic.Bool
		n, revoking := s.newNode("a", 10, generation(0)), s.signDirectory(revokeAll)
		n.shipper.Signer.Directory = func() *federation.Directory { return revoking }
		n.shipper.Record = func(m *backup.Manifest) error { return s.Record(n.shipper.Config, m) }
		n.shipper.Signer.Sign = func(message []byte) (string, []byte, error) {
			if isAway.Load() {
				return "", nil, crypto.ErrAway
			}
			return s.fed.Regions[region].Sealer.Sign(message)
		}
		n.start().wantProblem("was revoked")
		isAway.Store(true)
		<-time.After(time.Minute)
		s.wantRefusal(backup.ErrUntrusted)
		if last := backup.Last(n.shipper.Config.DataDir); last != nil {
			s.t.Errorf("a snapshot that a restore rejects counts as the last backup: %+v", last)
		}
	})
}
