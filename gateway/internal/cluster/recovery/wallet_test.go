//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// makeWallet gives the niece a wallet that pays first, and enables the notices for the payer's platform.
func makeWallet(w *restoretest.LostRegion, limit string) string {
	ctx := w.T.Context()
	_, _, enabled := w.Regions[beijing].Service.SetNoticeKinds(ctx, regiontest.RequestKey("kinds"),
		ledger.OptionalNotices())
	id, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, regiontest.WithLimit(limit))
	_, _, ordered := w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{id}})
	w.Must(errors.Join(enabled, err, ordered))
	return id
}

func wantLeft(w *restoretest.LostRegion, id, left string) {
	w.T.Helper()
	passTime(5 * time.Second)
	if g, err := w.Regions[beijing].Service.Grant(w.T.Context(), id); err != nil || g.LimitLeft != left {
		w.T.Fatalf("%s left, %v; want %s", g.LimitLeft, err, left)
	}
}

// sumNotices adds up the amounts in the platform's notices of one kind.
func sumNotices(w *restoretest.LostRegion, kind string) money.Amount {
	var sum money.Amount
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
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
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		makeWallet(w, "1000.00")
		w.TakeBackup()
		w.WantRefunded(shanghai, w.Pay(shanghai, w.Niece, "lost", "150.00"), "back", 20_00)
		w.RecoverFully()
		captured, refunded := sumNotices(w, ledger.NoticeCapture), sumNotices(w, ledger.NoticeCaptureRefund)
		if captured != 150_00 || refunded != 20_00 {
			w.T.Errorf("the platform has heard of %s captured and %s refunded", captured, refunded)
		}
	})
}

// TestFailedTopUpSettlesOverdraft: a refund arrives while the top-up that was to settle an overdraft waits
// for the core system. When that top-up fails, the refund settles the overdraft and cannot be spent again.
func TestFailedTopUpSettlesOverdraft(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		id := makeWallet(w, "100.00")
		w.TakeBackup()
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("lost"), id, 200_00)
		w.Must(err)
		paid := w.Pay(shanghai, w.Niece, "spent", "150.00")
		w.RecoverFully()
		wantLeft(w, id, "0.00")
		facts := ledger.FactsOf(w.Sim.Accounts()[0].Account, true)
		w.Sim.SetFaults(adaptertest.Faults{Down: true})
		w.Put(beijing, &ledger.MakeTopUp{
			Request: regiontest.RequestKey("lost"), TopUpID: "t-110000-again", GrantID: id, Amount: 200_00, PayerFacts: &facts,
		})
		passTime(30 * time.Second)
		w.Sim.SetFaults(adaptertest.Faults{})
		ctx, call := w.T.Context(), adapters.Call{Ref: "own"}
		held, err := w.Sim.Hold(ctx, call, regiontest.CorePersonOf(w.Father), adapters.AmountMax, 0)
		w.Must(errors.Join(err, w.Sim.Capture(ctx, call, call.Ref, held)))
		w.WantRefunded(shanghai, paid, "back", 70_00)
		passTime(time.Minute)
		wantLeft(w, id, "20.00")
		w.WantSpent(beijing, restoretest.OpeningBalance-70_00, 20_00)
	})
}

// TestFailingAccountDoesNotBlockRecovery: the core system cannot release the backing holds of a lost
// wallet. The region reopens, also after a second restore, and releases them when the account works again.
func TestFailingAccountDoesNotBlockRecovery(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		id := makeWallet(w, "1000.00")
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 200_00)
		w.Must(err)
		w.Rec.AnswerWith(func(_, ref string) error {
			if strings.HasPrefix(ref, id) {
				return adapters.ErrUnavailable
			}
			return nil
		})
		wantOpenWork := func(want int) {
			open := 0
			w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
				return v.VisitOpen(ledger.OpenVisitors{Covers: func(*ledger.Cover) bool { open++; return true }})
			}))
			if open != want {
				w.T.Errorf("%d wallets are open work, want %d", open, want)
			}
		}
		w.RecoverFully()
		w.Pay(shanghai, w.Child, "after", "10.00")
		wantOpenWork(1)
		w.TakeBackup()
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		w.WantSpent(beijing, 10_00, 1200_00)
		w.Rec.AnswerWith(nil)
		passTime(3 * time.Minute)
		w.WantSpent(beijing, 10_00, 0)
		wantOpenWork(0)
	})
}

// TestWalletEndIsRebuiltBeforeItsPayment: the reported return leaves out what a lost payment has spent.
func TestWalletEndIsRebuiltBeforeItsPayment(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		id := makeWallet(w, "1000.00")
		w.TakeBackup()
		w.Pay(shanghai, w.Niece, "spent", "150.00")
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"), id)
		w.Must(err)
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		w.Begin()
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.Finish()
		passTime(time.Minute)
		w.WantSpent(beijing, 150_00, 0)
		if got := sumNotices(w, ledger.NoticeWalletReturn); got != 850_00 {
			w.T.Errorf("the wallet has returned %s", got)
		}
	})
}

// TestUnrelatedWalletWithATopUpKeepsItsMoney: its only lost payment is proven by Shanghai.
func TestUnrelatedWalletWithATopUpKeepsItsMoney(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		stranger, id := w.AddFamily(regiontest.WithLimit("500.00"))
		_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 500_00)
		w.Must(err)
		w.TakeBackup()
		w.Pay(beijing, w.Son, "lost", "900.00")
		w.Pay(shanghai, stranger, "other account", "10.00")
		w.RecoverFully()
		wantLeft(w, id, "990.00")
	}, restoretest.InPlainCore)
}

// TestLostTopUpStaysSpentAfterTheAlarmIsResolved: operators cannot name the grant of the hold.
func TestLostTopUpStaysSpentAfterTheAlarmIsResolved(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id := makeWallet(w, "100.00")
		topUp := func() {
			_, _, _ = w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 900_00)
		}
		w.TakeBackup()
		topUp()
		paid := w.Pay(beijing, w.Niece, "lost", "900.00")
		w.RecoverFully()
		w.Put(beijing, &ledger.ResolveAlarm{
			What: ledger.AlarmUnattributed, ID: regiontest.HoldOf(paid), Reason: "seen", By: "li",
		})
		topUp()
		_, err := w.Request(shanghai, w.Niece, "next", "1000.00")
		w.Must(err)
		wantTakenAtMost(w, 1000_00)
	}, restoretest.InPlainCore)
}

// TestRemadeWalletSurvivesASecondRestore: the result must not depend on the order of the random IDs.
func TestRemadeWalletSurvivesASecondRestore(t *testing.T) {
	t.Parallel()
	for i := range 5 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InPlainCore, true, func(w *restoretest.LostRegion) {
				kin := regiontest.NewResident(string(beijing), "李秀英", 40)
				w.Sim.AddPerson(regiontest.CorePersonOf(kin), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
				form, err := w.Regions[beijing].GrantRequest(w.T.Context(), w.Father, kin)
				w.Must(err)
				regiontest.WithLimit("1000.00")(&form)
				bind := func() {
					_, _, failed := w.Regions[beijing].Service.CreateGrant(w.T.Context(), regiontest.RequestKey("bind"), form)
					w.Must(failed)
				}
				w.TakeBackup()
				bind()
				w.RecoverFully()
				bind()
				w.TakeBackup()
				w.Pay(beijing, kin, "lost", "900.00")
				w.RestoreBeijing()
				w.Begin()
				w.Finish() // peers follow a second recovery only later
				_, _ = w.Request(beijing, kin, "next", "800.00")
				wantTakenAtMost(w, 1000_00)
			})
		})
	}
}

// TestSummaryCountsUnattributedHolds: the summary offers only what the monthly limit still allows.
func TestSummaryCountsUnattributedHolds(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, _ := w.AddFamily(regiontest.WithLimit("1000.00"), func(g *client.GrantRequest) { g.MonthlyLimit = "300.00" })
		w.TakeBackup()
		w.Pay(beijing, kin, "lost", "200.00")
		w.RecoverFully()
		s, err := w.Regions[fuzhou].Service.Summary(w.T.Context(), kin.Identity())
		if err != nil || len(s.Grants) != 1 || s.Grants[0].Available != "100.00" {
			w.T.Errorf("%+v, %v", s, err)
		}
	}, restoretest.InPlainCore)
}

// TestPayerSuspendedInTheBackupIsDebited: the suspension has ended in the lost interval.
func TestPayerSuspendedInTheBackupIsDebited(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, suspended := makeWallet(w, "1000.00"), w.Father
		suspended.Facts.Status = adapters.StatusSuspended
		w.Must(w.Regions[beijing].OpenAccounts(w.T.Context(), suspended))
		w.TakeBackup()
		w.Must(w.Regions[beijing].OpenAccounts(w.T.Context(), w.Father))
		w.WantRefunded(shanghai, w.Pay(shanghai, w.Niece, "lost", "900.00"), "back", 20_00)
		w.RecoverFully()
		wantLeft(w, id, "120.00")
		w.Pay(shanghai, w.Niece, "next", "50.00") // The aunt pays, because the father is still suspended.
		w.WantSpent(beijing, 880_00, 120_00)
		w.WantAlarms()
	}, restoretest.InBook)
}

// TestOverdrawnWalletReturnsOnlyItsRest: a lost payment has spent what a lost cancellation had freed. The
// wallet ends while that hold is open again. Its return must not include the money that was spent.
func TestOverdrawnWalletReturnsOnlyItsRest(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		id := makeWallet(w, "200.00")
		held := sendPayment(w, "held", w.Regions[beijing].PaymentRequest(w.Niece, "visit", "150.00")).PaymentID
		w.TakeBackup()
		w.Must(cancelPayment(w, held))
		w.Pay(shanghai, w.Niece, "lost", "170.00")
		w.RecoverFully()
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"), id)
		w.Must(errors.Join(err, cancelPayment(w, held)))
		w.WantSpent(beijing, 170_00, 0)
		if returned := sumNotices(w, ledger.NoticeWalletReturn); returned != 30_00 {
			t.Errorf("the wallet has returned %s", returned)
		}
		w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			g, err := v.Grant(id)
			if err == nil && g.Reserve.Overdrawn != 0 { // It would keep the payer's personal information forever.
				t.Errorf("the wallet is overdrawn by %s", g.Reserve.Overdrawn)
			}
			return err
		}))
	})
}
