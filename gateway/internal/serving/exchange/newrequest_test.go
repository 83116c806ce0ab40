package exchange_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestLostWalletIsNotFundedTwiceByANewRequest: a payer finds the wallet gone, and binds again. Another
// payer's new wallet is not affected.
func TestLostWalletIsNotFundedTwiceByANewRequest(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{beijing, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				kin, bind := w.prepareGrant(withLimit("1000.00"))
				w.takeBackup()
				bind()
				paid := w.pay(at, kin, "lost", "900.00")
				w.recoverFully()
				id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"))
				w.must(err)
				w.wantLeft(id, "100.00")
				w.wantSpent(beijing, 900_00, 100_00)
				_, other := w.addFamily(withLimit("500.00"))
				w.wantLeft(other, "500.00")
				w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: id})
				w.wantLeft(id, "100.00")
				w.wantAlarms()
			}, inPlainCore, inCoreWithNotes)
		})
	}
}

// TestLostWalletOfAnUnknownPayerIsNotFundedTwice: the backup does not know the payer at all.
func TestLostWalletOfAnUnknownPayerIsNotFundedTwice(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.takeBackup()
		kin, _ := w.addFamily(withLimit("500.00"))
		w.pay(beijing, kin, "lost", "400.00")
		w.recoverFully()
		payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 0)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), payer, kin, withLimit("500.00"))
		w.must(err)
		w.wantLeft(id, "100.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestLostRefundIsNotRepeatedByANewRequest: the new request waits until the original one is retried.
func TestLostRefundIsNotRepeatedByANewRequest(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		paid := w.pay(beijing, w.son, "paid", "100.00")
		w.takeBackup()
		first := w.wantRefunded(beijing, paid, "first", 30_00)
		w.recoverFully()
		_, err := w.refund(beijing, paid, "second", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.wantAlarms("possible_duplicate " + first)
		w.wantRefunded(beijing, paid, "first", 30_00)
		w.wantSpent(beijing, 70_00, 0)
		w.wantRefunded(beijing, paid, "second", 30_00)
		w.wantSpent(beijing, 40_00, 0)
		w.wantAlarms()
	}, inCoreWithNotes)
}
