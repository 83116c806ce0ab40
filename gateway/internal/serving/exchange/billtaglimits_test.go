//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRetryIsNotPaidAgainIfTheHistorysIDIsLost: the backup is from before the history got its ID, and no fence
// has kept that ID. The tags in the lost payment's ID can therefore match nothing.
func TestRetryIsNotPaidAgainIfTheHistorysIDIsLost(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, false, func(w *lostRegion) {
		w.takeBackup()
		w.put(beijing, &ledger.NameHistory{ID: "lost"})
		w.pay(beijing, w.son, "lost", "70.00")
		w.restore()
		w.put(beijing, &ledger.NameHistory{ID: "new"})
		w.begin()
		w.finish()
		_, _ = w.request(beijing, w.son, "lost", "70.00")
		w.wantSpent(beijing, 70_00, 0)
	})
}

// TestLostPaymentCountsInItsVisitsLimit: the limit has cut a lost payment short, and the platform requests
// the rest of the bill before it retries.
func TestLostPaymentCountsInItsVisitsLimit(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		inForce, err := w.Regions[beijing].Ledger.InForce().Rules.At(date.Of(time.Now()))
		w.must(err)
		rules := *inForce
		rules.EffectiveFrom = date.Of(time.Now())
		rules.VisitLimits = []policy.VisitLimit{{Purpose: "outpatient", Limit: 500_00}}
		data, err := policy.EncodeRules(rules)
		w.must(err)
		w.put(beijing, &ledger.SetRules{Rules: data})
		ask := func(amount string) {
			_, _ = w.Regions[beijing].MakePayment(w.t.Context(), w.son, "visit", "1000.00", confirmAtOnce,
				func(f *client.PaymentRequest) { f.Amount = amount })
		}
		w.takeBackup()
		ask("1000.00")
		ask("500.00")
		w.wantSpent(beijing, 500_00, 0)
		w.recoverFully()
		ask("500.00")
		w.wantSpent(beijing, 500_00, 0)
	}, inPlainCore, inCoreWithNotes)
}

// TestWalletIsNotFundedTwiceIfTheHistorysIDIsLost: the wallet's request creates a grant with another tag.
func TestWalletIsNotFundedTwiceIfTheHistorysIDIsLost(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, false, func(w *lostRegion) {
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		w.put(beijing, &ledger.NameHistory{ID: "lost"})
		bind()
		w.pay(shanghai, kin, "lost", "900.00")
		w.restore()
		w.put(beijing, &ledger.NameHistory{ID: "new"})
		w.begin()
		w.finish()
		w.wantLeft(bind(), "100.00")
	})
}
