//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestRetryIsNotPaidAgainIfTheHistorysIDIsLost: the backup is from before the history got its ID, and no fence
// has kept that ID. The tags in the lost payment's ID can therefore match nothing.
func TestRetryIsNotPaidAgainIfTheHistorysIDIsLost(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, false, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Put(beijing, &ledger.NameHistory{ID: "lost"})
		w.Pay(beijing, w.Son, "lost", "70.00")
		w.RestoreBeijing()
		w.Put(beijing, &ledger.NameHistory{ID: "new"})
		w.Begin()
		w.Finish()
		_, _ = w.Request(beijing, w.Son, "lost", "70.00")
		w.WantSpent(beijing, 70_00, 0)
	})
}

// TestLostPaymentCountsInItsVisitsLimit: the limit has cut a lost payment short, and the platform requests
// the rest of the bill before it retries.
func TestLostPaymentCountsInItsVisitsLimit(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		inForce, err := w.Regions[beijing].Ledger.InForce().Rules.At(date.Of(time.Now()))
		w.Must(err)
		rules := *inForce
		rules.EffectiveFrom = date.Of(time.Now())
		rules.VisitLimits = []policy.VisitLimit{{Purpose: "outpatient", Limit: 500_00}}
		data, err := policy.EncodeRules(rules)
		w.Must(err)
		w.Put(beijing, &ledger.SetRules{Rules: data})
		ask := func(amount string) {
			_, _ = w.Regions[beijing].MakePayment(w.T.Context(), w.Son, "visit", "1000.00", confirmAtOnce,
				func(f *client.PaymentRequest) { f.Amount = amount })
		}
		w.TakeBackup()
		ask("1000.00")
		ask("500.00")
		w.WantSpent(beijing, 500_00, 0)
		w.RecoverFully()
		ask("500.00")
		w.WantSpent(beijing, 500_00, 0)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestWalletIsNotFundedTwiceIfTheHistorysIDIsLost: the wallet's request creates a grant with another tag.
func TestWalletIsNotFundedTwiceIfTheHistorysIDIsLost(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, false, func(w *restoretest.LostRegion) {
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		w.Put(beijing, &ledger.NameHistory{ID: "lost"})
		bind()
		w.Pay(shanghai, kin, "lost", "900.00")
		w.RestoreBeijing()
		w.Put(beijing, &ledger.NameHistory{ID: "new"})
		w.Begin()
		w.Finish()
		wantLeft(w, bind(), "100.00")
	})
}
