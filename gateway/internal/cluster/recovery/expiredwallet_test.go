//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLostBillHasSpentAnExpiredWallet: a restore loses the return of a wallet, and a bill that was paid
// with the returned money. The payer is debited once.
func TestLostBillHasSpentAnExpiredWallet(t *testing.T) {
	t.Run("local", func(t *testing.T) { spendExpiredWallet(t, true) })
	t.Run("cross-region", func(t *testing.T) { spendExpiredWallet(t, false) })
}

func spendExpiredWallet(t *testing.T, isLocal bool) {
	t.Helper()
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		makeWallet(w, "1.00") // It subscribes to the notices.
		ctx, payer := w.T.Context(), regiontest.NewEmployee(string(beijing), "赵国强", 41, 1000_00)
		kin, patient := regiontest.NewResident(string(fuzhou), "赵小兰", 42), regiontest.NewResident(string(fuzhou), "赵小梅", 43)
		if payer.Facts.Opening *= 10; w.Sim == nil {
			w.Must(w.Regions[beijing].OpenAccounts(ctx, payer))
		} else {
			w.Sim.AddPerson(regiontest.CorePersonOf(payer), adapters.Account{
				Scheme: adapters.SchemeEmployee, Status: 1, Balance: 1000_00, Opening: 10000_00, Year: time.Now().Year(),
			})
		}
		w.Must(w.Regions[fuzhou].OpenAccounts(ctx, kin, patient))
		if w.CreateGrant(beijing, payer, patient); isLocal {
			kin = w.Son
			w.Put(beijing, &ledger.RevokeGrant{Request: regiontest.RequestKey("son"), GrantID: w.ToSon})
		}
		_, err := w.Regions[beijing].MakeGrant(ctx, payer, kin, regiontest.WithLimit("900.00"),
			func(g *client.GrantRequest) { g.ValidUntil = date.Of(time.Now()).String() })
		w.Must(err)
		w.TakeBackup()
		w.Pay(fuzhou, kin, "before", "50.00")
		passTime(time.Second)
		w.SkipDays(1)
		passTime(joining)
		w.Pay(shanghai, patient, "after", "500.00")
		w.RecoverFully()
		passTime(2 * time.Minute)
		_, facts, err := w.Regions[beijing].Exchange.PersonFacts(ctx, payer.Identity())
		if w.Must(err); facts.Balance != 450_00 || facts.Held != 0 {
			w.T.Errorf("the account has %s, of which %s is held", facts.Balance, facts.Held)
		}
		if got := sumNotices(w, ledger.NoticeWalletReturn); got != 850_00 {
			w.T.Errorf("the wallet has returned %s", got)
		}
		w.WantAlarms("days_unchecked 2000-01-01/2000-01-01/1")
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestLostBillSparesAnExtendedWallet: a restore loses the extension of one wallet, the return of another,
// and a bill that was paid with the returned money.
func TestLostBillSparesAnExtendedWallet(t *testing.T) {
	for _, visited := range []federation.Region{shanghai, fuzhou} {
		restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
			ctx, payer := w.T.Context(), regiontest.NewEmployee(string(beijing), "赵国强", 41, 1000_00)
			payer.Facts.Opening *= 10
			w.Must(w.Regions[beijing].OpenAccounts(ctx, payer))
			addRelative := func(n int, terms ...func(*client.GrantRequest)) (regiontest.Person, string) {
				kin := regiontest.NewResident(string(fuzhou), "赵小兰", n)
				w.Must(w.Regions[fuzhou].OpenAccounts(ctx, kin))
				id, err := w.Regions[beijing].MakeGrant(ctx, payer, kin, terms...)
				w.Must(err)
				return kin, id
			}
			today := date.Of(time.Now())
			endsToday := func(g *client.GrantRequest) { g.ValidUntil = today.String() }
			patient, _ := addRelative(42)
			kin, extended := addRelative(43, regiontest.WithLimit("450.00"), endsToday)
			addRelative(44, regiontest.WithLimit("450.00"), endsToday)
			w.TakeBackup()
			w.Put(beijing, ledger.NewChangeGrant(regiontest.RequestKey("extend"), extended,
				grant.Patch{ValidUntil: new(today.AddDays(30))}))
			passTime(time.Second)
			w.SkipDays(1)
			passTime(joining)
			w.Pay(visited, patient, "lost", "500.00")
			w.RecoverFully()
			passTime(2 * time.Minute)
			_, facts, err := w.Regions[beijing].Exchange.PersonFacts(ctx, payer.Identity())
			if w.Must(err); facts.Balance != 500_00 || facts.Held != 450_00 {
				w.T.Fatalf("the account has %s, of which %s is held", facts.Balance, facts.Held)
			}
			w.Pay(visited, kin, "later", "450.00")
			w.WantAlarms("days_unchecked 2000-01-01/2000-01-01/1")
		})
	}
}
