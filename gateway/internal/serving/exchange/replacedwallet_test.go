//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// wantOffered checks what a wallet can pay, according to the summary of its beneficiary.
func (w *lostRegion) wantOffered(who regiontest.Person, id, available string) {
	w.t.Helper()
	passTime(5 * time.Second)
	s, err := w.Regions[federation.Region(who.Region)].Service.Summary(w.t.Context(), who.Identity())
	w.must(err)
	for _, g := range s.Grants {
		if g.GrantID == id && g.Available == available {
			return
		}
	}
	w.t.Fatalf("the summary has %+v; want %s available from %s", s.Grants, available, id)
}

// prepareWallet returns a function that sends the request for a wallet of 1000.00 from the father.
func (w *lostRegion) prepareWallet(request string, kin regiontest.Person) func() (client.Grant, error) {
	form, err := w.Regions[beijing].GrantRequest(w.t.Context(), w.father, kin)
	w.must(err)
	withLimit("1000.00")(&form)
	return func() (client.Grant, error) {
		g, _, failed := w.Regions[beijing].Service.CreateGrant(w.t.Context(), regiontest.RequestKey(request), form)
		return g, failed
	}
}

// addResident adds a person of Beijing to its Book or its core system.
func (w *lostRegion) addResident(p regiontest.Person) {
	if w.sim == nil {
		w.must(w.Regions[beijing].OpenAccounts(w.t.Context(), p))
		return
	}
	w.sim.AddPerson(corePersonOf(p), adapters.Account{Scheme: p.Facts.Scheme, Status: 1, Balance: p.Facts.Balance.Fen()})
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
		beijing: {inPlainCore, inCoreWithNotes}, shanghai: {inBook, inPlainCore, inCoreWithNotes},
	} {
		t.Run(string(at), func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				kin, bind := w.prepareGrant(withLimit("1000.00"))
				w.takeBackup()
				bind()
				paid := w.pay(at, kin, "lost", "900.00")
				w.recoverFully()
				id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"))
				w.must(err)
				w.wantOffered(kin, id, "100.00")
				_, _ = w.request(shanghai, kin, "next", "500.00")
				w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: id})
				w.wantLeft(id, "0.00")
				w.wantSpent(beijing, 1000_00, 0)
				w.wantAlarms()
			}, kinds...)
		})
	}
}

// TestAnotherPayersNewWalletIsNotLimited: the masks or the balance show whose wallet was lost.
func TestAnotherPayersNewWalletIsNotLimited(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		other := regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00)
		kin, _, _ := w.loseGrant(withLimit("1000.00"))
		w.addResident(other)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), other, kin, withLimit("1000.00"))
		w.must(err)
		w.wantOffered(kin, id, "1000.00")
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestWalletOfAnUnrecognizedPayerIsNotSpentTwice: the lost wallet was the payer's first grant, it paid in
// this region, and a contribution has followed. Any new wallet may replace it until operators resolve the alarm.
func TestWalletOfAnUnrecognizedPayerIsNotSpentTwice(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 0)
		w.takeBackup()
		kin, _ := w.addFamily(withLimit("1000.00"))
		paid := w.pay(beijing, kin, "lost", "900.00")
		w.recoverFully()
		w.sim.Credit(corePersonOf(payer), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), payer, kin, withLimit("1000.00"))
		w.must(err)
		w.wantOffered(kin, id, "100.00")
		w.pay(shanghai, w.child, "older grant", "2000.00")
		other := w.makeWallet("1000.00")
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: id})
		w.wantOffered(kin, id, "100.00")
		w.wantOffered(w.niece, other, "1000.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestFirstTimePayerIsRecognizedByMasks: the lost wallet was the payer's first grant, so the backup
// has no record of him. A contribution has changed his balance.
func TestFirstTimePayerIsRecognizedByMasks(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 0)
		w.takeBackup()
		kin, _ := w.addFamily(withLimit("1000.00"))
		w.pay(shanghai, kin, "lost", "900.00")
		w.recoverFully()
		w.sim.Credit(corePersonOf(payer), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), payer, kin, withLimit("1000.00"))
		w.must(err)
		w.wantOffered(kin, id, "100.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestSpentWalletIsRecognizedAfterAContribution: the lost wallet was spent completely.
func TestSpentWalletIsRecognizedAfterAContribution(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		bind()
		w.pay(beijing, kin, "lost", "1000.00")
		w.recoverFully()
		w.sim.Credit(corePersonOf(w.father), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"))
		w.must(err)
		w.wantOffered(kin, id, "0.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestEqualMasksDoNotStopAStranger: another payer has the father's district, surname and last four digits.
// With a core system, the hold's balance has identified the father.
func TestEqualMasksDoNotStopAStranger(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		twin := newMaskTwin(w.father)
		w.addResident(twin)
		_, err := w.Regions[beijing].MakeGrant(w.t.Context(), twin, w.child)
		w.must(err)
		w.loseGrant(withLimit("1000.00"))
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), twin, w.niece, withLimit("500.00"))
		w.must(err)
		w.wantOffered(w.niece, id, "500.00")
	}, inPlainCore, inCoreWithNotes)
}

// TestResentWalletPaysItsLostBill: the platform sends everything again in its original order. The
// first wallet's local payment must be captured in full, although a later grant of the payer is still lost.
func TestResentWalletPaysItsLostBill(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		mother := regiontest.NewResident(string(beijing), "张桂兰", 43)
		w.addResident(mother)
		first := w.prepareWallet("first", mother)
		kin, second := w.prepareGrant(limitYear)
		w.takeBackup()
		_, err := first()
		w.must(err)
		w.pay(beijing, mother, "local", "800.00")
		second()
		w.pay(shanghai, kin, "remote", "900.00")
		w.recoverFully()
		_, err = first()
		w.must(err)
		p, err := w.request(beijing, mother, "local", "800.00")
		w.must(err)
		second()
		w.wantAlarms()
		if p.Captured != "800.00" {
			w.t.Errorf("the retry has captured %s of 800.00, and no alarm is open", p.Captured)
		}
		w.wantSpent(beijing, 1700_00, 200_00)
	}, inBook, inCoreWithNotes)
}

// TestResolvedDebtLeavesLaterWalletsAlone: operators have collected the debt of a lost wallet
// in another way. A wallet that the payer creates afterward must be usable.
func TestResolvedDebtLeavesLaterWalletsAlone(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		_, held, _ := w.loseGrant(withLimit("1000.00"))
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "collected", By: "li"})
		w.wantAlarms()
		passTime(time.Second)
		w.wantOffered(w.niece, w.makeWallet("500.00"), "500.00")
	}, inBook)
}

// TestReplacementSurvivesASecondRestore: the wallet that replaces a lost one is lost too, and the
// platform sends its request again.
func TestReplacementSurvivesASecondRestore(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, _, _ := w.loseGrant(withLimit("1000.00"))
		replace := w.prepareWallet("replace", kin)
		w.skipped.Add(int64(25 * time.Hour))
		passTime(30 * time.Second)
		w.takeBackup()
		g, err := replace()
		w.must(err)
		w.wantOffered(kin, g.GrantID, "100.00")
		w.recoverFully()
		g, err = replace()
		w.must(err)
		w.wantOffered(kin, g.GrantID, "100.00")
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestHoldLimitsAWalletOnce: a hold limits a wallet before Shanghai has named its grant.
// Another payer's hold stays unattributed, and must take nothing from that wallet.
func TestHoldLimitsAWalletOnce(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		stranger, _ := w.addFamily()
		w.takeBackup()
		bind()
		paid := w.pay(shanghai, kin, "lost", "900.00")
		w.pay(beijing, stranger, "other", "400.00")
		w.recoverWithout(shanghai)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"))
		w.must(err)
		w.wantOffered(kin, id, "100.00")
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.wantSettled()
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: id})
		w.wantOffered(kin, id, "100.00")
	}, inPlainCore)
}

// TestLimitedWalletKeepsTheMinimumBalance: the father may share 2000.00. No other grant can spend the
// money that his new wallet cannot pay yet.
func TestLimitedWalletKeepsTheMinimumBalance(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		const shared = money.Amount(2000_00)
		w.letFatherShare(shared)
		_, _, bind := w.loseGrant(withLimit("900.00"))
		w.makeWallet("1000.00")
		passTime(5 * time.Second)
		_, _ = w.request(shanghai, w.child, "between", "1000.00")
		bind()
		passTime(5 * time.Second)
		_, _ = w.request(shanghai, w.niece, "after", "1000.00")
		w.wantSpent(beijing, shared, 0)
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestRevokedReplacementReportsItsMoney: a wallet ends while a lost wallet limits it. All of its
// money was still held.
func TestRevokedReplacementReportsItsMoney(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"attributed", "resent"} {
		t.Run(how, func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				_, held, bind := w.loseGrant(withLimit("900.00"))
				id := w.makeWallet("1000.00")
				w.wantOffered(w.niece, id, "100.00")
				_, _, err := w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("end"), id)
				w.must(err)
				if how == "resent" {
					bind()
				} else {
					w.put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: id})
				}
				passTime(20 * time.Second)
				w.wantSpent(beijing, 900_00, 0)
				if got := w.sumNotices(ledger.NoticeWalletReturn); got != 1000_00 {
					w.t.Errorf("the wallet has returned %s, want 1000.00", got)
				}
			}, inBook, inPlainCore, inCoreWithNotes)
		})
	}
}

// TestLostWalletIsRecognizedAfterAContribution: the payer's balance no longer fits the lost hold.
func TestLostWalletIsRecognizedAfterAContribution(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{beijing, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				contribute := func(ref string) { w.sim.Credit(corePersonOf(w.father), ref, 123_00) }
				kin, bind := w.prepareGrant(withLimit("1000.00"))
				w.takeBackup()
				bind()
				w.pay(at, kin, "lost", "900.00")
				if at == shanghai { // Only the masks in its evidence show the payer.
					contribute("before")
				}
				w.recoverFully()
				contribute("after")
				id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"))
				w.must(err)
				w.wantOffered(kin, id, "100.00")
				relative, other := w.addFamily(withLimit("1000.00"))
				w.wantOffered(relative, other, "1000.00")
			}, inPlainCore, inCoreWithNotes)
		})
	}
}

// TestOtherWalletGetsItsMoneyBack: the payer's new wallet is limited only until the lost grant is
// sent again, although another payer's hold stays unattributed.
func TestOtherWalletGetsItsMoneyBack(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, kind string) {
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		if kind == inBook {
			w.addResident(regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00))
		}
		w.takeBackup()
		bind()
		paid := w.pay(shanghai, kin, "lost", "900.00")
		stranger, _ := w.addFamily(withLimit("1000.00"))
		left := w.pay(shanghai, stranger, "other", "950.00")
		w.recoverFully()
		id := w.makeWallet("1000.00")
		w.wantOffered(w.niece, id, "100.00")
		w.wantRefunded(shanghai, paid, "back", 50_00)
		w.wantOffered(w.niece, id, "150.00")
		w.wantLeft(bind(), "150.00")
		w.wantOffered(w.niece, id, "1000.00")
		w.wantAlarms("hold_unattributed " + holdOf(left))
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestReplacementStaysLimitedAfterASecondRestore: a lost wallet has paid 900.00 in this region. Its
// replacement pays 50.00 in the interval that a second restore loses, or is lost itself and sent again.
func TestReplacementStaysLimitedAfterASecondRestore(t *testing.T) {
	t.Parallel()
	for how, want := range map[string]string{"paid": "50.00", "resent": "100.00"} {
		t.Run(how, func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				kin, bind := w.prepareGrant(withLimit("1000.00"))
				w.takeBackup()
				bind()
				w.pay(beijing, kin, "lost", "900.00")
				w.recoverFully()
				w.skipped.Add(int64(25 * time.Hour))
				passTime(30 * time.Second)
				replace := w.prepareWallet("replace", kin)
				if how == "resent" {
					w.takeBackup()
				}
				g, err := replace()
				w.must(err)
				w.wantOffered(kin, g.GrantID, "100.00")
				if how == "paid" {
					w.takeBackup()
					w.pay(shanghai, kin, "small", "50.00")
				}
				w.recoverFully()
				_, err = replace()
				w.must(err)
				passTime(5 * time.Second)
				if p, _ := w.request(shanghai, kin, "next", "1000.00"); p.Captured != want {
					w.t.Errorf("the wallet has paid another %s, want %s", p.Captured, want)
				}
			}, inPlainCore, inCoreWithNotes)
		})
	}
}

// TestShortRetryRaisesAnAlarm: the father has lost two wallets for relatives with
// the same home. The platform sends everything again in its original order. The first wallet looks like a
// replacement of the second one.
func TestShortRetryRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		mother := regiontest.NewResident(string(fuzhou), "张桂兰", 43)
		w.must(w.Regions[fuzhou].OpenAccounts(w.t.Context(), mother))
		first := w.prepareWallet("first", mother)
		kin, second := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		_, err := first()
		w.must(err)
		w.pay(beijing, mother, "local", "800.00")
		second()
		w.pay(shanghai, kin, "remote", "900.00")
		w.recoverFully()
		_, err = first()
		w.must(err)
		p, err := w.request(beijing, mother, "local", "800.00")
		w.must(err)
		second()
		w.wantAlarms("recovery_incomplete " + p.PaymentID)
	}, inBook)
}

// TestPaymentLimitRaisesNoAlarm: a replacing wallet may still pay 100.00, and pays at most 50.00 for
// a bill. The lost wallet therefore takes nothing from this payment.
func TestPaymentLimitRaisesNoAlarm(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, held, _ := w.loseGrant(withLimit("1000.00"))
		_, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"), withPaymentLimit("50.00"))
		w.must(err)
		passTime(5 * time.Second)
		if p, failed := w.request(beijing, kin, "next", "200.00"); p.Captured != "50.00" {
			w.t.Fatalf("%+v, %v; want 50.00 captured", p, failed)
		}
		w.wantAlarms("hold_unattributed " + held)
	}, inBook)
}

// TestReplacementAmongManyEqualBalances: too many payers have the hold's balance, and a contribution then
// changes the true payer's.
func TestReplacementAmongManyEqualBalances(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inPlainCore, true, func(w *lostRegion) {
		for i := range ledger.DoubtAccountsMax {
			other := regiontest.NewEmployee(string(beijing), "赵国强", 50+i, openingBalance-900_00)
			w.addResident(other)
			w.createGrant(beijing, other, w.niece)
		}
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		bind()
		w.pay(beijing, kin, "lost", "900.00")
		w.recoverFully()
		w.sim.Credit(corePersonOf(w.father), "month", 123_00)
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withLimit("1000.00"))
		w.must(err)
		w.wantOffered(kin, id, "100.00")
		_, _ = w.request(shanghai, kin, "next", "1000.00")
		w.wantTakenAtMost(1000_00)
	})
}
