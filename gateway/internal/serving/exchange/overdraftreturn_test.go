//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestOverdraftIsDeductedOnce: a wallet of 200.00 has an open hold of 150.00, and a lost top-up has paid
// for a part of a payment of 170.00. It returns 30.00, whenever and however it ends.
func TestOverdraftIsDeductedOnce(t *testing.T) {
	t.Parallel()
	for _, story := range []string{"revoked", "revoked in the interval", "restored again", "end lost", "expired"} {
		t.Run(story, func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				ctx := w.t.Context()
				_, _, err := w.Regions[beijing].Service.SetNoticeKinds(ctx, regiontest.RequestKey("kinds"),
					ledger.OptionalNotices())
				w.must(err)
				id, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece, withLimit("200.00"),
					func(g *client.GrantRequest) { g.ValidUntil = date.Of(time.Now()).AddDays(2).String() })
				w.must(err)
				w.putFirst(w.niece, id)
				revoke := func() {
					_, _, failed := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), id)
					w.must(failed)
				}
				jump := func(d time.Duration) { w.skipped.Add(int64(d)); passTime(time.Minute) }
				held := w.sendPayment("held", w.Regions[beijing].PaymentRequest(w.niece, "visit", "150.00")).PaymentID
				w.takeBackup()
				_, _, err = w.Regions[beijing].Service.CreateTopUp(ctx, regiontest.RequestKey("more"), id, 120_00)
				w.must(err)
				w.pay(shanghai, w.niece, "lost", "170.00")
				if story == "revoked in the interval" {
					revoke()
				}
				w.recoverFully()
				switch story {
				case "expired":
					jump(96 * time.Hour)
				case "restored again", "end lost":
					if story == "end lost" {
						w.takeBackup()
					}
					revoke()
					if story == "restored again" {
						w.takeBackup()
					}
					w.must(w.cancelPayment(held))
					jump(25 * time.Hour)
					w.recoverFully()
					passTime(time.Minute)
				case "revoked in the interval":
					w.must(w.cancelPayment(held))
				default:
					revoke()
					w.must(w.cancelPayment(held))
				}
				w.wantSpent(beijing, 170_00, 0)
				if returned := w.sumNotices(ledger.NoticeWalletReturn); returned != 30_00 {
					w.t.Errorf("the wallet has returned %s; alarms %q", returned, w.openAlarms())
				}
			}, inBook, inPlainCore, inCoreWithNotes)
		})
	}
}
