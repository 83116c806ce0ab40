//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestOverdraftIsDeductedOnce: a wallet of 200.00 has an open hold of 150.00, and a lost top-up has paid
// for a part of a payment of 170.00. It returns 30.00, whenever and however it ends.
func TestOverdraftIsDeductedOnce(t *testing.T) {
	t.Parallel()
	for _, story := range []string{"revoked", "revoked in the interval", "restored again", "end lost", "expired"} {
		t.Run(story, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				ctx := w.T.Context()
				_, _, err := w.Regions[beijing].Service.SetNoticeKinds(ctx, regiontest.RequestKey("kinds"),
					ledger.OptionalNotices())
				w.Must(err)
				id, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, regiontest.WithLimit("200.00"),
					func(g *client.GrantRequest) { g.ValidUntil = date.Of(time.Now()).AddDays(2).String() })
				w.Must(err)
				putFirst(w, w.Niece, id)
				revoke := func() {
					_, _, failed := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), id)
					w.Must(failed)
				}
				jump := func(d time.Duration) { w.Skipped.Add(int64(d)); passTime(time.Minute) }
				held := sendPayment(w, "held", w.Regions[beijing].PaymentRequest(w.Niece, "visit", "150.00")).PaymentID
				w.TakeBackup()
				_, _, err = w.Regions[beijing].Service.CreateTopUp(ctx, regiontest.RequestKey("more"), id, 120_00)
				w.Must(err)
				w.Pay(shanghai, w.Niece, "lost", "170.00")
				if story == "revoked in the interval" {
					revoke()
				}
				w.RecoverFully()
				switch story {
				case "expired":
					jump(96 * time.Hour)
				case "restored again", "end lost":
					if story == "end lost" {
						w.TakeBackup()
					}
					revoke()
					if story == "restored again" {
						w.TakeBackup()
					}
					w.Must(cancelPayment(w, held))
					jump(25 * time.Hour)
					w.RecoverFully()
					passTime(time.Minute)
				case "revoked in the interval":
					w.Must(cancelPayment(w, held))
				default:
					revoke()
					w.Must(cancelPayment(w, held))
				}
				w.WantSpent(beijing, 170_00, 0)
				if returned := sumNotices(w, ledger.NoticeWalletReturn); returned != 30_00 {
					w.T.Errorf("the wallet has returned %s; alarms %q", returned, w.OpenAlarms())
				}
			}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
		})
	}
}

// TestLostTopUpCountsInItsYear: last year's wallet of 200.00 gets a top-up of 120.00 and pays
// 300.00, and a restore loses both. The repeated top-up uses 120.00 of this year's quota, whenever refunds come.
func TestLostTopUpCountsInItsYear(t *testing.T) {
	t.Parallel()
	for _, early := range []money.Amount{0, 40_00, 100_00, 250_00} {
		t.Run(early.String(), func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				id, wantUsed := makeOldWallet(w)
				topUp := func() {
					_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 120_00)
					w.Must(err)
				}
				w.TakeBackup()
				topUp()
				paid := w.Pay(shanghai, w.Niece, "lost", "300.00")
				w.RecoverFully()
				if early > 0 {
					w.WantRefunded(shanghai, paid, "early", early)
				}
				topUp()
				wantUsed("after the top-up", 120_00)
				w.WantRefunded(shanghai, paid, "back", 300_00-early)
				wantUsed("after the refund", 120_00)
			}, restoretest.InBook, restoretest.InCoreWithNotes)
		})
	}
}

// TestEndedOldWalletUsesNoNewQuota: a restore loses a payment from last year's wallet, and its end.
func TestEndedOldWalletUsesNoNewQuota(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, wantUsed := makeOldWallet(w)
		w.TakeBackup()
		w.Pay(shanghai, w.Niece, "lost", "150.00")
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"), id)
		w.Must(err)
		w.RecoverFully()
		wantUsed("after the recovery", 0)
	}, restoretest.InBook)
}

// makeOldWallet makes a wallet of 200.00 and begins the next year. The function checks that year's used quota.
func makeOldWallet(w *restoretest.LostRegion) (string, func(when string, want money.Amount)) {
	id, now := makeWallet(w, "200.00"), time.Now()
	newYear := time.Date(now.Year()+1, time.January, 2, 0, 0, 0, 0, time.UTC)
	w.Skipped.Add(int64(newYear.Sub(now)))
	passTime(time.Minute)
	return id, func(when string, want money.Amount) {
		w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			g, err := v.Grant(id)
			w.Must(err)
			used, err := v.UsedYear(string(g.Payer), newYear.Year())
			if used != want {
				w.T.Errorf("%s, %s of the quota are used", when, used)
			}
			return err
		}))
	}
}
