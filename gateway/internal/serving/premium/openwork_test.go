package premium_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestOpenWork: a premium that waits is open work, with amount and cause.
func TestOpenWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTestFederation(t, regiontest.Config{Codes: []federation.Region{payers, home}})
		son, mother := regiontest.NewEmployee(string(payers), "张建国", 1, 1_00), regiontest.NewResident(string(home), "王秀英", 2)
		w.passUntil("2000-11-05", "10:00:00", time.Second)
		w.openAccounts(payers, son)
		w.openAccounts(home, mother)
		w.makeMandate(w.makeGrant(son, mother))
		time.Sleep(5 * time.Second)
		err := w.Regions[home].ReadState(func(v ledger.View) error {
			work, err := search.Judge{Self: string(home)}.ListWork(v, false, nil)
			if work.Total != 1 || work.Items[0].Kind != "premium" || work.Items[0].Amount != "400.00" ||
				!strings.Contains(work.Items[0].Next.Cause.EN, code.AnnualQuota.Message()) {
				t.Errorf("%+v", work)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}
