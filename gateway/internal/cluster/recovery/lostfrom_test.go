package recovery_test

import (
	"slices"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLostFromAllowsForALogThatWasAhead: platforms are asked to resend everything since the true time of the
// backup, even if its log time was as far ahead as a signed request allows.
func TestLostFromAllowsForALogThatWasAhead(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		home := w.Regions[beijing]
		home.Group.SetClock(func() time.Time { return time.Now().Add(access.NonceWindow) })
		w.Put(beijing, &ledger.NameHistory{ID: "history"}) // any entry moves the log's time
		home.Group.SetClock(time.Now)
		w.Backup = home.Group.Backup()
		backupEnd := time.Now()
		passTime(access.NonceWindow)
		w.RecoverFully()

		info, err := w.Regions[beijing].Service.Info(w.T.Context())
		w.Must(err)
		from, err := time.Parse(time.RFC3339, info.LostFrom)
		if err != nil || from.Sub(backupEnd).Abs() > time.Second {
			t.Errorf("the backup ends at %v, but lost_from is %q", backupEnd, info.LostFrom)
		}
		list, err := w.Regions[beijing].Service.Notices(w.T.Context(), "test", 0, 100)
		w.Must(err)
		if !slices.ContainsFunc(list.Notices, func(n client.Notice) bool { return n.LostFrom == info.LostFrom }) {
			t.Errorf("no notice has the lost_from %q: %+v", info.LostFrom, list.Notices)
		}
	})
}
