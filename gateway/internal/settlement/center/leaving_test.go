package center_test

// This file tests corrections, mergers and restores that can stop a settlement, or lose or double money.

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestPaymentWithoutAccountKeepsTheDoubt: after a restore, the statement shows the payment with a cut remark, and
// without the payee's account.
func TestPaymentWithoutAccountKeepsTheDoubt(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		backup := w.Regions[fuzhou].Group.Backup()
		w.WantList(fuzhou, "400.00")
		w.Restore(fuzhou, backup)
		paid := countrytest.NewEntry("1", beijing, -400_00, reference[:16])
		paid.Account = ""
		_ = w.Match(fuzhou, fuzhou, paid) // it may be rejected
		w.WantList(fuzhou, "")
	})
}

// TestEqualRowsOfABatchAreTwoEntries: a batch of other business pays two members the same amount.
func TestEqualRowsOfABatchAreTwoEntries(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, countrytest.NewEntry("1", fuzhou, 400_00, reference),
			countrytest.NewEntry("2", xiamen, -50_00, "补助"), countrytest.NewEntry("2", chengdu, -50_00, "补助")))
	})
}

// TestFalseCorrectionsStopNoSettlement: after a change of center, one member corrects a settled day with each peer, and
// invents the version that it replaces. That costs it one fen each.
func TestFalseCorrectionsStopNoSettlement(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		order := append([]federation.Region{chengdu}, five...)
		w.OweAll()
		w.Settle(five...)
		w.NameCenter(chengdu, 2)
		w.Settle(order...)
		for _, peer := range []federation.Region{beijing, fujian, fuzhou} {
			d := w.ReadDeposit(xiamen, peer, w.Day)
			c := &ledger.Correction{Replaces: d.Day, Approver: xiamen}
			c.Replaces.Sum.BToA.Captured-- // Xiamen has the higher code
			d.Correction = c
			id, value, err := w.Sealers[xiamen].Sign([]byte(d.Text()))
			w.Must(err)
			c.By = ledger.DaySignature{KeyID: id, At: time.Now(), Value: value}
			_, err = w.Regions[chengdu].Center().Answer(w.T.Context(), xiamen,
				&ledger.CenterAsk{Kind: "deposit", Epoch: 2, Deposits: []ledger.Deposit{d}})
			w.Must(err)
		}
		w.Owe(date.Of(time.Now())-1, fuzhou, beijing, 7_00)
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(order...)
		if s := w.ReadMonth(fuzhou, w.Regions[fuzhou].FindLastMonth()); len(s.Rounds) != 1 {
			w.T.Errorf("January is %s in Fuzhou, and the center has %d final settlements, want 2", s.DoNotPay[0].Why,
				w.ReadMembership(chengdu).Certified)
		}
	})
}

// TestCenterHidesNoDebtBehindALeftRegion: an invented debtor is routed through a region that has left, whose own
// extract is right.
func TestCenterHidesNoDebtBehindALeftRegion(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 1_00)
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		forgeHead(w, "659000", 1_000_000_00, ledger.SettlementRoute{Region: "659000", Via: chengdu, Left: true})
		w.Settle(five[:4]...)
		cancelAssumed(w)
		w.WantList(xiamen, "")
	})
}

// TestCenterKeepsNoClaimOfALeftRegion: the center names itself as the successor of a creditor.
func TestCenterKeepsNoClaimOfALeftRegion(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 500_00)
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		forgeHead(w, "659000", 0, ledger.SettlementRoute{Region: chengdu, Via: beijing, Left: true})
		w.Settle(five[:4]...)
		w.T.Log(w.ReadStatement(beijing).Balances)
		w.WantAlarms(xiamen, ledger.AlarmExtractWrong)
	})
}

// TestMergerAfterANewEpochDisputesNothing: two pools with a common day are merged, and one has not paid yet.
func TestMergerAfterANewEpochDisputesNothing(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Owe(w.Day, xiamen, beijing, 30_00)
		w.Settle(five...)
		w.NameCenter(fujian, 2)
		w.Settle(append([]federation.Region{fujian}, five...)...)
		w.Leave(xiamen, chengdu, fuzhou)
		w.Settle(fujian, beijing, xiamen)
		w.WantList(xiamen, "30.00")
		w.WantAlarms(xiamen)
	})
}

// TestOldDaysStopNoSuccessor: the center cannot deliver December's days, as when their archive is unavailable. The
// successor needs them for a transfer that it has taken over, but not for January.
func TestOldDaysStopNoSuccessor(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Settle(five...)
		w.Owe(date.Of(time.Now())-1, xiamen, fuzhou, 30_00)
		w.Leave(xiamen, chengdu)
		w.Lose(func(d *countrytest.Delivery) bool {
			return d.To == chengdu || d.To == beijing && d.Center.Kind == "days" && d.Center.Line.Month <= w.Day
		})
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(five[:4]...)
		w.WantList(xiamen, "30.00")
	})
}

// TestMergedPoolsKeepTheirDay: two pools with a deposited day leave to different successors before a new epoch begins.
func TestMergedPoolsKeepTheirDay(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Owe(w.Day, beijing, fujian, 1_00)
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		w.Leave(beijing, fuzhou)
		w.Isolate(chengdu, fuzhou)
		w.NameCenter(fujian, 2)
		w.Settle(fujian, beijing, xiamen)
		w.WantList(xiamen, "500.00")
	})
}
