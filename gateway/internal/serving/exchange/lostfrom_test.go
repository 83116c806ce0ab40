package exchange_test

import (
	"slices"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

// TestLostFromAllowsForALogThatWasAhead: platforms are asked to resend everything since the true time of the
// backup, even if its log time was as far ahead as a signed request allows.
func TestLostFromAllowsForALogThatWasAhead(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		home := w.Regions[beijing]
		home.Group.SetClock(func() time.Time { return time.Now().Add(access.NonceWindow) })
		w.put(beijing, &ledger.NameHistory{ID: "history"}) // any entry moves the log's time
		home.Group.SetClock(time.Now)
		w.backup = home.Group.Backup()
		backupEnd := time.Now()
		passTime(access.NonceWindow)
		w.recoverFully()

		info, err := w.Regions[beijing].Service.Info(w.t.Context())
		w.must(err)
		from, err := time.Parse(time.RFC3339, info.LostFrom)
		if err != nil || from.Sub(backupEnd).Abs() > time.Second {
			t.Errorf("the backup ends at %v, but lost_from is %q", backupEnd, info.LostFrom)
		}
		list, err := w.Regions[beijing].Service.Notices(w.t.Context(), "test", 0, 100)
		w.must(err)
		if !slices.ContainsFunc(list.Notices, func(n client.Notice) bool { return n.LostFrom == info.LostFrom }) {
			t.Errorf("no notice has the lost_from %q: %+v", info.LostFrom, list.Notices)
		}
	})
}
