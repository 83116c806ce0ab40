//go:build integration

package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLostLimitOfAKeyIsATask: a key was limited after the backup, so the restore lifts that limit. The
// recovery's tasks must tell the officers to register it again.
func TestLostLimitOfAKeyIsATask(t *testing.T) {
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		p, err := w.Regions[beijing].RegisterPlatform(w.T.Context(), "hospital")
		w.Must(err)
		w.TakeBackup()
		key := *w.Regions[beijing].Ledger.InForce().Platforms[p.KeyID]
		key.Roles, key.Institutions = []string{"payments"}, []string{"H11000000001"}
		w.Put(beijing, &access.RegisterPlatform{Platform: key})
		w.RecoverFully()
		var report admin.Recovery
		w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			report, err = search.Judge{Self: string(beijing), Now: time.Now()}.DescribeRecovery(v, nil)
			return err
		}))
		isAboutLimits := func(task admin.RecoveryTask) bool {
			return strings.Contains(strings.Join(task.Commands, " "), "platforms register") ||
				strings.Contains(task.What.EN, "key") && strings.Contains(task.What.EN, "institution")
		}
		restored := w.Regions[beijing].Ledger.InForce().Platforms[p.KeyID]
		if len(restored.Institutions) == 0 && !slices.ContainsFunc(report.Tasks, isAboutLimits) {
			w.T.Errorf("the key has the roles %q and no list again, but none of the %d tasks says so", restored.Roles,
				len(report.Tasks))
		}
	})
}
