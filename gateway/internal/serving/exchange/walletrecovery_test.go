//go:build integration

package exchange_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// makeWallet gives the niece a wallet that pays first, and enables the notices for the payer's platform.
func (w *lostRegion) makeWallet(limit string) string {
	ctx := w.t.Context()
	_, _, enabled := w.Regions[beijing].Service.SetNoticeKinds(ctx, regiontest.RequestKey("kinds"),
		ledger.OptionalNotices())
	id, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece, withLimit(limit))
	_, _, ordered := w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{id}})
	w.must(errors.Join(enabled, err, ordered))
	return id
}

func (w *lostRegion) wantLeft(id, left string) {
	w.t.Helper()
	passTime(5 * time.Second)
	if g, err := w.Regions[beijing].Service.Grant(w.t.Context(), id); err != nil || g.LimitLeft != left {
		w.t.Fatalf("%s left, %v; want %s", g.LimitLeft, err, left)
	}
}

// sumNotices adds up the amounts in the platform's notices of one kind.
func (w *lostRegion) sumNotices(kind string) money.Amount {
	var sum money.Amount
	w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		notices, err := v.Notices("test", 0, 100)
		for _, n := range notices {
			if n.Kind == kind {
				sum += n.Amount
			}
		}
		return err
	}))
	return sum
}

// TestPayerNoticesAfterRecovery: the payer's platform hears once of each rebuilt capture and refund. A
// core system shows them before their grant is known.
func TestPayerNoticesAfterRecovery(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		w.makeWallet("1000.00")
		w.takeBackup()
		w.wantRefunded(shanghai, w.pay(shanghai, w.niece, "lost", "150.00"), "back", 20_00)
		w.recoverFully()
		captured, refunded := w.sumNotices(ledger.NoticeCapture), w.sumNotices(ledger.NoticeCaptureRefund)
		if captured != 150_00 || refunded != 20_00 {
			w.t.Errorf("the platform has heard of %s captured and %s refunded", captured, refunded)
		}
	})
}

// TestFailedTopUpSettlesOverdraft: a refund arrives while the top-up that was to settle an overdraft waits
// for the core system. When that top-up fails, the refund settles the overdraft and cannot be spent again.
func TestFailedTopUpSettlesOverdraft(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		id := w.makeWallet("100.00")
		w.takeBackup()
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("lost"), id, 200_00)
		w.must(err)
		paid := w.pay(shanghai, w.niece, "spent", "150.00")
		w.recoverFully()
		w.wantLeft(id, "0.00")
		facts := ledger.FactsOf(w.sim.Accounts()[0].Account, true)
		w.sim.SetFaults(adaptertest.Faults{Down: true})
		w.put(beijing, &ledger.MakeTopUp{
			Request: regiontest.RequestKey("lost"), TopUpID: "t-110000-again", GrantID: id, Amount: 200_00, PayerFacts: &facts,
		})
		passTime(30 * time.Second)
		w.sim.SetFaults(adaptertest.Faults{})
		ctx, call := w.t.Context(), adapters.Call{Ref: "own"}
		held, err := w.sim.Hold(ctx, call, corePersonOf(w.father), adapters.AmountMax, 0)
		w.must(errors.Join(err, w.sim.Capture(ctx, call, call.Ref, held)))
		w.wantRefunded(shanghai, paid, "back", 70_00)
		passTime(time.Minute)
		w.wantLeft(id, "20.00")
		w.wantSpent(beijing, openingBalance-70_00, 20_00)
	})
}

// TestFailingAccountDoesNotBlockRecovery: the core system cannot release the backing holds of a lost
// wallet. The region reopens, also after a second restore, and releases them when the account works again.
func TestFailingAccountDoesNotBlockRecovery(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
		w.takeBackup()
		id := w.makeWallet("1000.00")
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("more"), id, 200_00)
		w.must(err)
		w.rec.answerWith(func(_, ref string) error {
			if strings.HasPrefix(ref, id) {
				return adapters.ErrUnavailable
			}
			return nil
		})
		wantOpenWork := func(want int) {
			open := 0
			w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
				return v.VisitOpen(ledger.OpenVisitors{Covers: func(*ledger.Cover) bool { open++; return true }})
			}))
			if open != want {
				w.t.Errorf("%d wallets are open work, want %d", open, want)
			}
		}
		w.recoverFully()
		w.pay(shanghai, w.child, "after", "10.00")
		wantOpenWork(1)
		w.takeBackup()
		w.restore()
		w.begin()
		w.finish()
		w.wantSpent(beijing, 10_00, 1200_00)
		w.rec.answerWith(nil)
		passTime(3 * time.Minute)
		w.wantSpent(beijing, 10_00, 0)
		wantOpenWork(0)
	})
}

// TestWalletEndIsRebuiltBeforeItsPayment: the reported return leaves out what a lost payment has spent.
func TestWalletEndIsRebuiltBeforeItsPayment(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		id := w.makeWallet("1000.00")
		w.takeBackup()
		w.pay(shanghai, w.niece, "spent", "150.00")
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("revoke"), id)
		w.must(err)
		w.changeLanes(shanghai, w.Bus.Cut)
		w.restore()
		w.begin()
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.finish()
		passTime(time.Minute)
		w.wantSpent(beijing, 150_00, 0)
		if got := w.sumNotices(ledger.NoticeWalletReturn); got != 850_00 {
			w.t.Errorf("the wallet has returned %s", got)
		}
	})
}

// TestUnrelatedWalletWithATopUpKeepsItsMoney: its only lost payment is proven by Shanghai.
func TestUnrelatedWalletWithATopUpKeepsItsMoney(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		stranger, id := w.addFamily(withLimit("500.00"))
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("more"), id, 500_00)
		w.must(err)
		w.takeBackup()
		w.pay(beijing, w.son, "lost", "900.00")
		w.pay(shanghai, stranger, "other account", "10.00")
		w.recoverFully()
		w.wantLeft(id, "990.00")
	}, inPlainCore)
}

// TestLostTopUpStaysSpentAfterTheAlarmIsResolved: operators cannot name the grant of the hold.
func TestLostTopUpStaysSpentAfterTheAlarmIsResolved(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id := w.makeWallet("100.00")
		topUp := func() {
			_, _, _ = w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("more"), id, 900_00)
		}
		w.takeBackup()
		topUp()
		paid := w.pay(beijing, w.niece, "lost", "900.00")
		w.recoverFully()
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: holdOf(paid), Reason: "seen", By: "li"})
		topUp()
		_, err := w.request(shanghai, w.niece, "next", "1000.00")
		w.must(err)
		w.wantTakenAtMost(1000_00)
	}, inPlainCore)
}

// TestRemadeWalletSurvivesASecondRestore: the result must not depend on the order of the random IDs.
func TestRemadeWalletSurvivesASecondRestore(t *testing.T) {
	t.Parallel()
	for i := range 5 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inPlainCore, true, func(w *lostRegion) {
				kin := regiontest.NewResident(string(beijing), "李秀英", 40)
				w.sim.AddPerson(corePersonOf(kin), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
				form, err := w.Regions[beijing].GrantRequest(w.t.Context(), w.father, kin)
				w.must(err)
				withLimit("1000.00")(&form)
				bind := func() {
					_, _, failed := w.Regions[beijing].Service.CreateGrant(w.t.Context(), regiontest.RequestKey("bind"), form)
					w.must(failed)
				}
				w.takeBackup()
				bind()
				w.recoverFully()
				bind()
				w.takeBackup()
				w.pay(beijing, kin, "lost", "900.00")
				w.restore()
				w.begin()
				w.finish() // peers follow a second recovery only later
				_, _ = w.request(beijing, kin, "next", "800.00")
				w.wantTakenAtMost(1000_00)
			})
		})
	}
}

// TestSummaryCountsUnattributedHolds: the summary offers only what the monthly limit still allows.
func TestSummaryCountsUnattributedHolds(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, _ := w.addFamily(withLimit("1000.00"), func(g *client.GrantRequest) { g.MonthlyLimit = "300.00" })
		w.takeBackup()
		w.pay(beijing, kin, "lost", "200.00")
		w.recoverFully()
		s, err := w.Regions[fuzhou].Service.Summary(w.t.Context(), kin.Identity())
		if err != nil || len(s.Grants) != 1 || s.Grants[0].Available != "100.00" {
			w.t.Errorf("%+v, %v", s, err)
		}
	}, inPlainCore)
}

// TestPayerSuspendedInTheBackupIsDebited: the suspension has ended in the lost interval.
func TestPayerSuspendedInTheBackupIsDebited(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id, suspended := w.makeWallet("1000.00"), w.father
		suspended.Facts.Status = adapters.StatusSuspended
		w.must(w.Regions[beijing].OpenAccounts(w.t.Context(), suspended))
		w.takeBackup()
		w.must(w.Regions[beijing].OpenAccounts(w.t.Context(), w.father))
		w.wantRefunded(shanghai, w.pay(shanghai, w.niece, "lost", "900.00"), "back", 20_00)
		w.recoverFully()
		w.wantLeft(id, "120.00")
		w.pay(shanghai, w.niece, "next", "50.00") // The aunt pays, because the father is still suspended.
		w.wantSpent(beijing, 880_00, 120_00)
		w.wantAlarms()
	}, inBook)
}

// TestOverdrawnWalletReturnsOnlyItsRest: a lost payment has spent what a lost cancellation had freed. The
// wallet ends while that hold is open again. Its return must not include the money that was spent.
func TestOverdrawnWalletReturnsOnlyItsRest(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		id := w.makeWallet("200.00")
		held := w.sendPayment("held", w.Regions[beijing].PaymentRequest(w.niece, "visit", "150.00")).PaymentID
		w.takeBackup()
		w.must(w.cancelPayment(held))
		w.pay(shanghai, w.niece, "lost", "170.00")
		w.recoverFully()
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("revoke"), id)
		w.must(errors.Join(err, w.cancelPayment(held)))
		w.wantSpent(beijing, 170_00, 0)
		if returned := w.sumNotices(ledger.NoticeWalletReturn); returned != 30_00 {
			t.Errorf("the wallet has returned %s", returned)
		}
		w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			g, err := v.Grant(id)
			if err == nil && g.Reserve.Overdrawn != 0 { // It would keep the payer's personal information forever.
				t.Errorf("the wallet is overdrawn by %s", g.Reserve.Overdrawn)
			}
			return err
		}))
	})
}
