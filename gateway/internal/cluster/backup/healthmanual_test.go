package backup_test

import (
	"os"
	"testing"
	"time"
)

// TestNewerManualBackupIsChecked: a restore begins with the newest backup, which may be a manual one. If that
// has lost a file, the leader reports it and ships a newer snapshot. A complete one raises no alarm.
func TestNewerManualBackupIsChecked(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 10, generation(0)).start().advance(1)
		n.change(func() { n.state.Stamp = time.Now() })
		m, err := n.take(true)
		must(s.t, err)
		s.ahead.Add(int64(5 * time.Minute))
		if status := n.advance(1).advance(0).shipper.Status(); status.Problem != "" {
			s.t.Errorf("with a complete manual backup: %+v", status)
		}

		must(s.t, os.Remove(s.glob(m.Name + "/state/db/*")[0]))
		if _, err = s.restore("", 0); err == nil {
			s.t.Fatal("the restore works")
		}
		s.ahead.Add(int64(5 * time.Minute))
		n.advance(0).advance(1).wantProblem("disappeared")
		s.wantRestore("a 13")
	})
}
