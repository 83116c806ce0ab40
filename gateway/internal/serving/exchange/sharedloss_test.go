//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// loseWithShanghai runs a story in an interval that Beijing and Shanghai both lose, and recovers them.
func (w *lostRegion) loseWithShanghai(story func()) {
	w.put(shanghai, &ledger.NameHistory{ID: "other"})
	w.takeBackup()
	other := w.Regions[shanghai].Group.Backup()
	story()
	w.must(w.Restore(w.t.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	w.restore()
	w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
	w.begin()
	w.finish()
	w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
	passTime(time.Minute)
	w.acceptBoth()
	w.wantSettled()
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
			withLostAccounts(t, func(w *lostRegion, _ string) {
				w.letFatherShare(60_00)
				w.createGrant(shanghai, w.aunt, w.child)
				w.putFirst(w.child, w.toChild)
				var id string
				w.loseWithShanghai(func() {
					id = w.pay(beijing, w.child, "lost", "100.00")
					w.wantRefunded(beijing, id, "back", c.refund)
				})
				if c.retryFirst {
					if p, err := w.request(beijing, w.child, "lost", "100.00"); err != nil || p.Captured != "60.00" {
						w.t.Fatalf("%+v, %v", p, err)
					}
					w.wantIncomplete(id)
				}
				_, err := w.refund(beijing, id, "back", c.refund)
				w.wantCode(err, code.PossibleDuplicate)
				w.wantSpent(beijing, 60_00-c.fromFather, 0)
			}, inPlainCore, inCoreWithNotes)
		})
	}
}

// TestWholePaymentIsRefundedAfterTwoRestores: the retry shows that no leg is missing.
func TestWholePaymentIsRefundedAfterTwoRestores(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		var id string
		w.loseWithShanghai(func() { id = w.pay(beijing, w.son, "lost", "100.00") })
		w.pay(beijing, w.son, "lost", "100.00")
		w.wantRefunded(beijing, id, "back", 30_00)
		w.wantSpent(beijing, 70_00, 0)
		w.wantAlarms()
	}, inPlainCore, inCoreWithNotes)
}

// TestRefundOfALostBookLegBeforeTheRetry: the aunt's leg is recovered, and the father's is lost with its refund.
// The refund is repeated before the payment is.
func TestRefundOfALostBookLegBeforeTheRetry(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inBook, true, func(w *lostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child, withPaymentLimit("60.00"))
		w.must(err)
		w.putFirst(w.child, first)
		w.takeBackup()
		id := w.pay(beijing, w.child, "lost", "100.00")
		w.wantRefunded(beijing, id, "back", 30_00)
		w.recoverFully()
		_, err = w.refund(beijing, id, "back", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantIncomplete(id)
		w.wantStatus(id, client.PaymentCaptured)
		w.wantSpent(shanghai, 60_00, 0)
	})
}
