//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// wantOffered checks what a wallet can pay, according to the summary of its beneficiary.
func wantOffered(w *restoretest.LostRegion, who regiontest.Person, id, available string) {
	w.T.Helper()
	passTime(5 * time.Second)
	s, err := w.Regions[federation.Region(who.Region)].Service.Summary(w.T.Context(), who.Identity())
	w.Must(err)
	for _, g := range s.Grants {
		if g.GrantID == id && g.Available == available {
			return
		}
	}
	w.T.Fatalf("the summary has %+v; want %s available from %s", s.Grants, available, id)
}

// prepareWallet returns a function that sends the request for a wallet of 1000.00 from the father.
func prepareWallet(w *restoretest.LostRegion, request string, kin regiontest.Person) func() (client.Grant, error) {
	form, err := w.Regions[beijing].GrantRequest(w.T.Context(), w.Father, kin)
	w.Must(err)
	regiontest.WithLimit("1000.00")(&form)
	return func() (client.Grant, error) {
		g, _, failed := w.Regions[beijing].Service.CreateGrant(w.T.Context(), regiontest.RequestKey(request), form)
		return g, failed
	}
}

// addResident adds a person of Beijing to its Book or its core system.
func addResident(w *restoretest.LostRegion, p regiontest.Person) {
	if w.Sim == nil {
		w.Must(w.Regions[beijing].OpenAccounts(w.T.Context(), p))
		return
	}
	w.Sim.AddPerson(regiontest.CorePersonOf(p),
		adapters.Account{Scheme: p.Facts.Scheme, Status: 1, Balance: p.Facts.Balance.Fen()})
}

// newMaskTwin returns an employee with another birthday and given name, whose masks are those of p.
func newMaskTwin(p regiontest.Person) regiontest.Person {
	twin := regiontest.NewEmployee(p.Region, "王志强", 0, 5000_00)
	weights := []int{7, 9, 10, 5, 8, 4, 2, 1, 6, 3, 7, 9, 10, 5, 8, 4, 2}
	for day := time.Date(1975, 1, 1, 0, 0, 0, 0, time.UTC); ; day = day.AddDate(0, 0, 1) {
		twin.IDNumber = p.IDNumber[:6] + day.Format("20060102") + p.IDNumber[14:]
		sum := 0
		for i, weight := range weights {
			sum += int(twin.IDNumber[i]-'0') * weight
		}
		if "10X98765432"[sum%11] == twin.IDNumber[17] {
			return twin
		}
	}
}

// TestLostWalletIsNotSpentTwiceByANewRequest: a payer finds the wallet gone, and binds again. The Book
// loses a payment in its own region completely, so it has no such case.
func TestLostWalletIsNotSpentTwiceByANewRequest(t *testing.T) {
	t.Parallel()
	for at, kinds := range map[federation.Region][]string{
		beijing:  {restoretest.InPlainCore, restoretest.InCoreWithNotes},
		shanghai: {restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes},
	} {
		t.Run(string(at), func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
				w.TakeBackup()
				bind()
				paid := w.Pay(at, kin, "lost", "900.00")
				w.RecoverFully()
				id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, regiontest.WithLimit("1000.00"))
				w.Must(err)
				wantOffered(w, kin, id, "100.00")
				_, _ = w.Request(shanghai, kin, "next", "500.00")
				w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: id})
				wantLeft(w, id, "0.00")
				w.WantSpent(beijing, 1000_00, 0)
				w.WantAlarms()
			}, kinds...)
		})
	}
}

// TestAnotherPayersNewWalletIsNotLimited: the masks or the balance show whose wallet was lost.
func TestAnotherPayersNewWalletIsNotLimited(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		other := regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00)
		kin, _, _ := loseGrant(w, regiontest.WithLimit("1000.00"))
		addResident(w, other)
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), other, kin, regiontest.WithLimit("1000.00"))
		w.Must(err)
		wantOffered(w, kin, id, "1000.00")
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestWalletOfAnUnrecognizedPayerIsNotSpentTwice: the lost wallet was the payer's first grant, it paid in
// this region, and a contribution has followed. Any new wallet may replace it until operators resolve the alarm.
func TestWalletOfAnUnrecognizedPayerIsNotSpentTwice(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 0)
		w.TakeBackup()
		kin, _ := w.AddFamily(regiontest.WithLimit("1000.00"))
		paid := w.Pay(beijing, kin, "lost", "900.00")
		w.RecoverFully()
		w.Sim.Credit(regiontest.CorePersonOf(payer), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), payer, kin, regiontest.WithLimit("1000.00"))
		w.Must(err)
		wantOffered(w, kin, id, "100.00")
		w.Pay(shanghai, w.Child, "older grant", "2000.00")
		other := makeWallet(w, "1000.00")
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: id})
		wantOffered(w, kin, id, "100.00")
		wantOffered(w, w.Niece, other, "1000.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestFirstTimePayerIsRecognizedByMasks: the lost wallet was the payer's first grant, so the backup
// has no record of him. A contribution has changed his balance.
func TestFirstTimePayerIsRecognizedByMasks(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 0)
		w.TakeBackup()
		kin, _ := w.AddFamily(regiontest.WithLimit("1000.00"))
		w.Pay(shanghai, kin, "lost", "900.00")
		w.RecoverFully()
		w.Sim.Credit(regiontest.CorePersonOf(payer), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), payer, kin, regiontest.WithLimit("1000.00"))
		w.Must(err)
		wantOffered(w, kin, id, "100.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestSpentWalletIsRecognizedAfterAContribution: the lost wallet was spent completely.
func TestSpentWalletIsRecognizedAfterAContribution(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		bind()
		w.Pay(beijing, kin, "lost", "1000.00")
		w.RecoverFully()
		w.Sim.Credit(regiontest.CorePersonOf(w.Father), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, regiontest.WithLimit("1000.00"))
		w.Must(err)
		wantOffered(w, kin, id, "0.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestEqualMasksDoNotStopAStranger: another payer has the father's district, surname and last four digits.
// With a core system, the hold's balance has identified the father.
func TestEqualMasksDoNotStopAStranger(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		twin := newMaskTwin(w.Father)
		addResident(w, twin)
		_, err := w.Regions[beijing].MakeGrant(w.T.Context(), twin, w.Child)
		w.Must(err)
		loseGrant(w, regiontest.WithLimit("1000.00"))
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), twin, w.Niece, regiontest.WithLimit("500.00"))
		w.Must(err)
		wantOffered(w, w.Niece, id, "500.00")
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestResentWalletPaysItsLostBill: the platform sends everything again in its original order. The
// first wallet's local payment must be captured in full, although a later grant of the payer is still lost.
func TestResentWalletPaysItsLostBill(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		mother := regiontest.NewResident(string(beijing), "张桂兰", 43)
		addResident(w, mother)
		first := prepareWallet(w, "first", mother)
		kin, second := prepareGrant(w, limitYear)
		w.TakeBackup()
		_, err := first()
		w.Must(err)
		w.Pay(beijing, mother, "local", "800.00")
		second()
		w.Pay(shanghai, kin, "remote", "900.00")
		w.RecoverFully()
		_, err = first()
		w.Must(err)
		p, err := w.Request(beijing, mother, "local", "800.00")
		w.Must(err)
		second()
		w.WantAlarms()
		if p.Captured != "800.00" {
			w.T.Errorf("the retry has captured %s of 800.00, and no alarm is open", p.Captured)
		}
		w.WantSpent(beijing, 1700_00, 200_00)
	}, restoretest.InBook, restoretest.InCoreWithNotes)
}

// TestResolvedDebtLeavesLaterWalletsAlone: operators have collected the debt of a lost wallet
// in another way. A wallet that the payer creates afterward must be usable.
func TestResolvedDebtLeavesLaterWalletsAlone(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		_, held, _ := loseGrant(w, regiontest.WithLimit("1000.00"))
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "collected", By: "li"})
		w.WantAlarms()
		passTime(time.Second)
		wantOffered(w, w.Niece, makeWallet(w, "500.00"), "500.00")
	}, restoretest.InBook)
}

// TestReplacementSurvivesASecondRestore: the wallet that replaces a lost one is lost too, and the
// platform sends its request again.
func TestReplacementSurvivesASecondRestore(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, _, _ := loseGrant(w, regiontest.WithLimit("1000.00"))
		replace := prepareWallet(w, "replace", kin)
		w.Skipped.Add(int64(25 * time.Hour))
		passTime(30 * time.Second)
		w.TakeBackup()
		g, err := replace()
		w.Must(err)
		wantOffered(w, kin, g.GrantID, "100.00")
		w.RecoverFully()
		g, err = replace()
		w.Must(err)
		wantOffered(w, kin, g.GrantID, "100.00")
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestHoldLimitsAWalletOnce: a hold limits a wallet before Shanghai has named its grant.
// Another payer's hold stays unattributed, and must take nothing from that wallet.
func TestHoldLimitsAWalletOnce(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		stranger, _ := w.AddFamily()
		w.TakeBackup()
		bind()
		paid := w.Pay(shanghai, kin, "lost", "900.00")
		w.Pay(beijing, stranger, "other", "400.00")
		recoverWithout(w, shanghai)
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, regiontest.WithLimit("1000.00"))
		w.Must(err)
		wantOffered(w, kin, id, "100.00")
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.WantSettled()
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: id})
		wantOffered(w, kin, id, "100.00")
	}, restoretest.InPlainCore)
}

// TestLimitedWalletKeepsTheMinimumBalance: the father may share 2000.00. No other grant can spend the
// money that his new wallet cannot pay yet.
func TestLimitedWalletKeepsTheMinimumBalance(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		const shared = money.Amount(2000_00)
		letFatherShare(w, shared)
		_, _, bind := loseGrant(w, regiontest.WithLimit("900.00"))
		makeWallet(w, "1000.00")
		passTime(5 * time.Second)
		_, _ = w.Request(shanghai, w.Child, "between", "1000.00")
		bind()
		passTime(5 * time.Second)
		_, _ = w.Request(shanghai, w.Niece, "after", "1000.00")
		w.WantSpent(beijing, shared, 0)
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestRevokedReplacementReportsItsMoney: a wallet ends while a lost wallet limits it. All of its
// money was still held.
func TestRevokedReplacementReportsItsMoney(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"attributed", "resent"} {
		t.Run(how, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				_, held, bind := loseGrant(w, regiontest.WithLimit("900.00"))
				id := makeWallet(w, "1000.00")
				wantOffered(w, w.Niece, id, "100.00")
				_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("end"), id)
				w.Must(err)
				if how == "resent" {
					bind()
				} else {
					w.Put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: id})
				}
				passTime(20 * time.Second)
				w.WantSpent(beijing, 900_00, 0)
				if got := sumNotices(w, ledger.NoticeWalletReturn); got != 1000_00 {
					w.T.Errorf("the wallet has returned %s, want 1000.00", got)
				}
			}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
		})
	}
}

// TestLostWalletIsRecognizedAfterAContribution: the payer's balance no longer fits the lost hold.
func TestLostWalletIsRecognizedAfterAContribution(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{beijing, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				contribute := func(ref string) { w.Sim.Credit(regiontest.CorePersonOf(w.Father), ref, 123_00) }
				kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
				w.TakeBackup()
				bind()
				w.Pay(at, kin, "lost", "900.00")
				if at == shanghai { // Only the masks in its evidence show the payer.
					contribute("before")
				}
				w.RecoverFully()
				contribute("after")
				id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, regiontest.WithLimit("1000.00"))
				w.Must(err)
				wantOffered(w, kin, id, "100.00")
				relative, other := w.AddFamily(regiontest.WithLimit("1000.00"))
				wantOffered(w, relative, other, "1000.00")
			}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
		})
	}
}

// TestOtherWalletGetsItsMoneyBack: the payer's new wallet is limited only until the lost grant is
// sent again, although another payer's hold stays unattributed.
func TestOtherWalletGetsItsMoneyBack(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, kind string) {
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		if kind == restoretest.InBook {
			addResident(w, regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00))
		}
		w.TakeBackup()
		bind()
		paid := w.Pay(shanghai, kin, "lost", "900.00")
		stranger, _ := w.AddFamily(regiontest.WithLimit("1000.00"))
		left := w.Pay(shanghai, stranger, "other", "950.00")
		w.RecoverFully()
		id := makeWallet(w, "1000.00")
		wantOffered(w, w.Niece, id, "100.00")
		w.WantRefunded(shanghai, paid, "back", 50_00)
		wantOffered(w, w.Niece, id, "150.00")
		wantLeft(w, bind(), "150.00")
		wantOffered(w, w.Niece, id, "1000.00")
		w.WantAlarms("hold_unattributed " + regiontest.HoldOf(left))
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestReplacementStaysLimitedAfterASecondRestore: a lost wallet has paid 900.00 in this region. Its
// replacement pays 50.00 in the interval that a second restore loses, or is lost itself and sent again.
func TestReplacementStaysLimitedAfterASecondRestore(t *testing.T) {
	t.Parallel()
	for how, want := range map[string]string{"paid": "50.00", "resent": "100.00"} {
		t.Run(how, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
				w.TakeBackup()
				bind()
				w.Pay(beijing, kin, "lost", "900.00")
				w.RecoverFully()
				w.Skipped.Add(int64(25 * time.Hour))
				passTime(30 * time.Second)
				replace := prepareWallet(w, "replace", kin)
				if how == "resent" {
					w.TakeBackup()
				}
				g, err := replace()
				w.Must(err)
				wantOffered(w, kin, g.GrantID, "100.00")
				if how == "paid" {
					w.TakeBackup()
					w.Pay(shanghai, kin, "small", "50.00")
				}
				w.RecoverFully()
				_, err = replace()
				w.Must(err)
				passTime(5 * time.Second)
				if p, _ := w.Request(shanghai, kin, "next", "1000.00"); p.Captured != want {
					w.T.Errorf("the wallet has paid another %s, want %s", p.Captured, want)
				}
			}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
		})
	}
}

// TestShortRetryRaisesAnAlarm: the father has lost two wallets for relatives with
// the same home. The platform sends everything again in its original order. The first wallet looks like a
// replacement of the second one.
func TestShortRetryRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		mother := regiontest.NewResident(string(fuzhou), "张桂兰", 43)
		w.Must(w.Regions[fuzhou].OpenAccounts(w.T.Context(), mother))
		first := prepareWallet(w, "first", mother)
		kin, second := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		_, err := first()
		w.Must(err)
		w.Pay(beijing, mother, "local", "800.00")
		second()
		w.Pay(shanghai, kin, "remote", "900.00")
		w.RecoverFully()
		_, err = first()
		w.Must(err)
		p, err := w.Request(beijing, mother, "local", "800.00")
		w.Must(err)
		second()
		w.WantAlarms("recovery_incomplete " + p.PaymentID)
	}, restoretest.InBook)
}

// TestPaymentLimitRaisesNoAlarm: a replacing wallet may still pay 100.00, and pays at most 50.00 for
// a bill. The lost wallet therefore takes nothing from this payment.
func TestPaymentLimitRaisesNoAlarm(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, held, _ := loseGrant(w, regiontest.WithLimit("1000.00"))
		_, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, regiontest.WithLimit("1000.00"),
			withPaymentLimit("50.00"))
		w.Must(err)
		passTime(5 * time.Second)
		if p, failed := w.Request(beijing, kin, "next", "200.00"); p.Captured != "50.00" {
			w.T.Fatalf("%+v, %v; want 50.00 captured", p, failed)
		}
		w.WantAlarms("hold_unattributed " + held)
	}, restoretest.InBook)
}

// TestReplacementAmongManyEqualBalances: too many payers have the hold's balance, and a contribution then
// changes the true payer's.
func TestReplacementAmongManyEqualBalances(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InPlainCore, true, func(w *restoretest.LostRegion) {
		for i := range ledger.DoubtAccountsMax {
			other := regiontest.NewEmployee(string(beijing), "赵国强", 50+i, restoretest.OpeningBalance-900_00)
			addResident(w, other)
			w.CreateGrant(beijing, other, w.Niece)
		}
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		bind()
		w.Pay(beijing, kin, "lost", "900.00")
		w.RecoverFully()
		w.Sim.Credit(regiontest.CorePersonOf(w.Father), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, regiontest.WithLimit("1000.00"))
		w.Must(err)
		wantOffered(w, kin, id, "100.00")
		_, _ = w.Request(shanghai, kin, "next", "1000.00")
		wantTakenAtMost(w, 1000_00)
	})
}
