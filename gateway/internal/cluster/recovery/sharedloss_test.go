//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// loseWithShanghai runs a story in an interval that Beijing and Shanghai both lose, and recovers them.
func loseWithShanghai(w *restoretest.LostRegion, story func()) {
	w.Put(shanghai, &ledger.NameHistory{ID: "other"})
	w.TakeBackup()
	other := w.Regions[shanghai].Group.Backup()
	story()
	w.Must(w.Restore(w.T.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	w.RestoreBeijing()
	w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
	w.Begin()
	w.Finish()
	w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
	passTime(time.Minute)
	acceptBoth(w)
	w.WantSettled()
}

// TestRefundOfALegThatBothRegionsLost: the father pays 60.00 from a core system, and the aunt 40.00 from
// Shanghai's Book. Nobody knows of her leg after the restores. A repeated refund must not be taken from his.
func TestRefundOfALegThatBothRegionsLost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		refund, fromFather money.Amount
		retryFirst         bool
	}{
		"both legs": {50_00, 10_00, false}, "both legs after the retry": {50_00, 10_00, true},
		"lost leg": {30_00, 0, false}, "lost leg after the retry": {30_00, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				letFatherShare(w, 60_00)
				w.CreateGrant(shanghai, w.Aunt, w.Child)
				putFirst(w, w.Child, w.ToChild)
				var id string
				loseWithShanghai(w, func() {
					id = w.Pay(beijing, w.Child, "lost", "100.00")
					w.WantRefunded(beijing, id, "back", c.refund)
				})
				if c.retryFirst {
					if p, err := w.Request(beijing, w.Child, "lost", "100.00"); err != nil || p.Captured != "60.00" {
						w.T.Fatalf("%+v, %v", p, err)
					}
					wantIncomplete(w, id)
				}
				_, err := w.Refund(beijing, id, "back", c.refund)
				w.WantCode(err, code.PossibleDuplicate)
				w.WantSpent(beijing, 60_00-c.fromFather, 0)
			}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
		})
	}
}

// TestWholePaymentIsRefundedAfterTwoRestores: the retry shows that no leg is missing.
func TestWholePaymentIsRefundedAfterTwoRestores(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		var id string
		loseWithShanghai(w, func() { id = w.Pay(beijing, w.Son, "lost", "100.00") })
		w.Pay(beijing, w.Son, "lost", "100.00")
		w.WantRefunded(beijing, id, "back", 30_00)
		w.WantSpent(beijing, 70_00, 0)
		w.WantAlarms()
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestRefundOfALostBookLegBeforeTheRetry: the aunt's leg is recovered, and the father's is lost with its refund.
// The refund is repeated before the payment is.
func TestRefundOfALostBookLegBeforeTheRetry(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child, withPaymentLimit("60.00"))
		w.Must(err)
		putFirst(w, w.Child, first)
		w.TakeBackup()
		id := w.Pay(beijing, w.Child, "lost", "100.00")
		w.WantRefunded(beijing, id, "back", 30_00)
		w.RecoverFully()
		_, err = w.Refund(beijing, id, "back", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		wantIncomplete(w, id)
		w.WantStatus(id, client.PaymentCaptured)
		w.WantSpent(shanghai, 60_00, 0)
	})
}
