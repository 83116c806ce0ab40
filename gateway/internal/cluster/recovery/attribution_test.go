//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func withLostAccounts(t *testing.T, act func(w *restoretest.LostRegion, kind string), kinds ...string) {
	t.Helper()
	t.Parallel()
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, kind, true, func(w *restoretest.LostRegion) { act(w, kind) })
		})
	}
}

// prepareGrant returns a new relative of the father, and a function that sends the request for her grant.
func prepareGrant(w *restoretest.LostRegion, change func(*client.GrantRequest)) (regiontest.Person, func() string) {
	ctx, kin := w.T.Context(), regiontest.NewResident(string(fuzhou), "李秀英", 40)
	w.Must(w.Regions[fuzhou].OpenAccounts(ctx, kin))
	form, err := w.Regions[beijing].GrantRequest(ctx, w.Father, kin)
	w.Must(err)
	change(&form)
	return kin, func() string {
		g, _, failed := w.Regions[beijing].Service.CreateGrant(ctx, regiontest.RequestKey("bind"), form)
		w.Must(failed)
		return g.GrantID
	}
}

// wantHeldAtMost checks every state that the payers' accounts in the core system have had since a time.
func wantHeldAtMost(w *restoretest.LostRegion, since time.Time, most money.Amount) {
	w.T.Helper()
	entries, _, err := w.Sim.Entries(w.T.Context(), time.Now(), "")
	w.Must(err)
	for _, e := range entries {
		if e.At.After(since) && e.Held > most.Fen() {
			w.T.Errorf("spent money was held again: %+v", e)
		}
	}
}

// TestWalletIsNotSpentTwiceAfterRestore: only the core system knows the lost payment, and nobody
// attributes it.
func TestWalletIsNotSpentTwiceAfterRestore(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, kind string) {
		id := makeWallet(w, "1000.00")
		w.TakeBackup()
		w.Pay(shanghai, w.Niece, "remote", "50.00")
		paid := w.Pay(beijing, w.Niece, "lost", "850.00")
		lost := time.Now().Add(time.Second)
		w.RecoverFully()
		wantLeft(w, id, "100.00")
		wantHeldAtMost(w, lost, 100_00)
		if kind == restoretest.InCoreWithNotes {
			w.WantAlarms()
		}
		w.Pay(shanghai, w.Niece, "next", "500.00") // the aunt pays the rest
		w.WantSpent(beijing, 1000_00, 0)

		w.Pay(beijing, w.Niece, "lost", "850.00")
		w.WantAlarms()
		wantLeft(w, id, "0.00")
		w.WantRefunded(beijing, paid, "back", 30_00)
		wantLeft(w, id, "30.00")
		w.WantSpent(beijing, 970_00, 30_00)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestLostWalletIsNotFundedTwice: a wallet is made and used in the lost interval, and the platform sends
// its requests again.
func TestLostWalletIsNotFundedTwice(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{beijing, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, kind string) {
				kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
				w.TakeBackup()
				bind()
				paid := w.Pay(at, kin, "lost", "900.00")
				w.WantRefunded(at, paid, "back", 20_00)
				w.RecoverFully()
				id := bind()
				if kind != restoretest.InBook || at != beijing { // otherwise the account has lost the payment too
					wantLeft(w, id, "120.00")
					w.WantSpent(beijing, 880_00, 120_00)
				}
				w.Pay(at, kin, "lost", "900.00")
				if kind == restoretest.InBook && at == beijing {
					w.WantRefunded(at, w.Pay(at, kin, "lost", "900.00"), "back", 20_00)
				}
				wantLeft(w, id, "120.00")
				w.WantSpent(beijing, 880_00, 120_00)
				w.WantAlarms()
			}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
		})
	}
}

// TestRemadeWalletWaitsForThePeerThatHasUsedIt: the wallet is made again while Shanghai is unreachable.
func TestRemadeWalletWaitsForThePeerThatHasUsedIt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		lane := federation.Lane{From: beijing, To: shanghai}
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		bind()
		w.Pay(shanghai, kin, "lost", "900.00")
		w.Bus.Cut(lane)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		id := bind()
		_, _ = w.Request(beijing, kin, "next", "800.00")
		w.Bus.Mend(lane)
		passTime(30 * time.Second)
		wantLeft(w, id, "100.00")
		w.WantSpent(beijing, 900_00, 100_00)
		w.WantAlarms()
	}, restoretest.InBook, restoretest.InPlainCore)
}

// TestLostTopUpIsNotTakenTwice: the platform sends the top-up again before the payment that spent it.
func TestLostTopUpIsNotTakenTwice(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, kind string) {
		id := makeWallet(w, "100.00")
		topUp := func() error {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), id, 200_00)
			return err
		}
		w.TakeBackup()
		w.Must(topUp())
		w.Pay(beijing, w.Niece, "lost", "250.00")
		w.RecoverFully()
		if kind == restoretest.InPlainCore {
			w.WantCode(topUp(), code.RegionRecovering)
			w.Pay(beijing, w.Niece, "lost", "250.00")
		}
		w.Must(topUp())
		wantLeft(w, id, "50.00")
		w.WantSpent(beijing, 250_00, 50_00)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestRestoredWalletLeavesTheMinimumBalance: in the lost interval, a wallet ends and its money is held
// for something else. The restored wallet asks for that money before the recovery has rebuilt its end.
func TestRestoredWalletLeavesTheMinimumBalance(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		const shared = 1000_00
		ctx, home := w.T.Context(), w.Regions[beijing]
		current, err := home.Ledger.InForce().Rules.At(date.Of(time.Now()))
		w.Must(err)
		rules := *current
		rules.EffectiveFrom, rules.RetainedFloor = date.Of(time.Now()), restoretest.OpeningBalance-shared
		data, err := policy.EncodeRules(rules)
		w.Must(err)
		w.Put(beijing, &ledger.SetRules{Rules: data})
		id := makeWallet(w, "900.00")
		w.TakeBackup()
		_, _, err = home.Service.RevokeGrant(ctx, regiontest.RequestKey("end"), id)
		w.Must(err)
		passTime(time.Second)
		_, err = w.Sim.Hold(ctx, adapters.Call{Ref: "own"}, regiontest.CorePersonOf(w.Father), 900_00, 0)
		w.Must(err)
		lost := time.Now()
		w.RecoverFully()
		wantHeldAtMost(w, lost, shared)
		w.WantSpent(beijing, 0, 900_00)
		w.WantAlarms()
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestLocalBillIsNotPaidTwiceAfterRestore: the cashier enters a lost bill again, with a new request ID.
func TestLocalBillIsNotPaidTwiceAfterRestore(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, kind string) {
		w.TakeBackup()
		w.Pay(beijing, w.Son, "lost", "100.00")
		w.RecoverFully()
		_, err := w.Regions[beijing].MakePayment(w.T.Context(), w.Son, "visit-lost", "100.00",
			func(f *client.PaymentRequest) { f.Bill.ID += " " })
		w.WantCode(err, code.AmountExceedsSelfBorne)
		if kind == restoretest.InPlainCore {
			w.Pay(beijing, w.Son, "lost", "100.00")
		}
		w.Pay(beijing, w.Son, "another bill", "100.00")
		w.WantSpent(beijing, 200_00, 0)
		w.WantAlarms()
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestUnattributedHoldLimitsOnlyItsAccount: the father's annual limit stays used, and another family's
// wallet, which also paid in the lost interval, keeps all of its money.
func TestUnattributedHoldLimitsOnlyItsAccount(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		stranger, _ := w.AddFamily(regiontest.WithLimit("500.00"))
		kin, bind := prepareGrant(w, func(g *client.GrantRequest) { g.AnnualLimit = "1000.00" })
		bind()
		w.TakeBackup()
		w.Pay(beijing, kin, "lost", "900.00")
		w.Pay(shanghai, w.Child, "same account", "7.00")
		w.Pay(shanghai, stranger, "other account", "100.00")
		w.RecoverFully()
		w.Pay(beijing, stranger, "rest", "400.00")
		w.Pay(shanghai, kin, "within", "100.00")
		_, _ = w.Request(shanghai, kin, "beyond", "50.00")
		w.WantSpent(beijing, 1007_00, 0)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestEndedWalletReportsWithheldMoney: a wallet ends with two unattributed holds. One is canceled, and
// the other is attributed.
func TestEndedWalletReportsWithheldMoney(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id := makeWallet(w, "1000.00")
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "300.00")
		open := w.PayAndHold(beijing, w.Niece)
		w.RecoverFully()
		wantLeft(w, id, "690.00")
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"), id)
		w.Must(err)
		w.Pay(beijing, w.Niece, "lost", "300.00")
		w.Put(beijing, &ledger.Cancel{Request: regiontest.RequestKey("cancel"), PaymentID: open})
		passTime(15 * time.Second)
		w.WantSpent(beijing, 300_00, 0)
		w.WantAlarms()
		if got := sumNotices(w, ledger.NoticeWalletReturn); got != 700_00 {
			w.T.Errorf("the wallet has returned %s", got)
		}
	}, restoretest.InPlainCore)
}

// TestWrongAttributionIsCorrected: operators first name the wallet of a stranger.
func TestWrongAttributionIsCorrected(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		right := makeWallet(w, "100.00")
		stranger, wrong := w.AddFamily(regiontest.WithLimit("500.00"))
		w.TakeBackup()
		first, second := w.Pay(beijing, w.Niece, "first", "33.00"), w.Pay(beijing, w.Son, "second", "5.00")
		w.WantRefunded(beijing, first, "back", 3_00)
		w.RecoverFully()
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(first), GrantID: wrong})
		wantLeft(w, wrong, "470.00")
		w.Put(beijing, &ledger.AttributeHolds{List: []ledger.AttributeHold{
			{HoldID: regiontest.HoldOf(first), GrantID: right}, {HoldID: regiontest.HoldOf(second), GrantID: w.ToSon},
		}})
		wantLeft(w, wrong, "500.00")
		wantLeft(w, right, "70.00")
		w.WantSpent(beijing, 35_00, 70_00)
		w.WantAlarms()
		today := date.Of(time.Now()).String()
		for want, who := range map[int]regiontest.Person{0: stranger, 3: w.Niece} {
			s, err := w.Regions[fuzhou].Service.Statement(w.T.Context(),
				client.StatementRequest{Person: who.Person, Role: "beneficiary", From: today, To: today, Limit: 100})
			if err != nil || len(s.Entries) != want {
				w.T.Errorf("want %d entries: %+v, %v", want, s, err)
			}
		}
	}, restoretest.InPlainCore)
}

// TestRetryReturnsRecoveredRefund: without a note, operators first have to look at a partial refund.
func TestRetryReturnsRecoveredRefund(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, kind string) {
		partly, fully := w.Pay(beijing, w.Son, "partly", "70.00"), w.Pay(beijing, w.Son, "fully", "20.00")
		w.TakeBackup()
		part, all := w.WantRefunded(beijing, partly, "part", 3_00), w.WantRefunded(beijing, fully, "all", 20_00)
		w.RecoverFully()
		if kind == restoretest.InPlainCore {
			_, err := w.Refund(beijing, partly, "part", 3_00)
			w.WantCode(err, code.PossibleDuplicate)
			w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: part, Reason: "same", By: "li"})
		} else {
			w.WantRefunded(beijing, partly, "part", 3_00)
		}
		w.WantRefunded(beijing, partly, "new", 3_00)
		if w.WantRefunded(beijing, partly, "part", 3_00) != part || w.WantRefunded(beijing, fully, "all", 20_00) != all {
			w.T.Error("a retry has made another refund")
		}
		w.WantSpent(beijing, 64_00, 0)
		w.WantAlarms()
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestWalletExpiresBeforeTheRestore: the region is lost on the wallet's last day, and recovers later.
func TestWalletExpiresBeforeTheRestore(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		makeWallet(w, "1.00")
		kin, bind := prepareGrant(w, func(g *client.GrantRequest) {
			regiontest.WithLimit("1000.00")(g)
			g.ValidUntil = date.Of(time.Now()).String()
		})
		bind()
		w.TakeBackup()
		w.WantRefunded(shanghai, w.Pay(shanghai, kin, "lost", "300.00"), "back", 20_00)
		w.RestoreBeijing()
		w.SkipDays(1)
		w.Begin()
		w.Finish()
		passTime(15 * time.Second)
		w.WantSpent(beijing, 280_00, 1_00)
		if got := sumNotices(w, ledger.NoticeWalletReturn); got != 720_00 {
			w.T.Errorf("the wallet has returned %s", got)
		}
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestRefundClaimedByTheOriginReachesTheBook: the hospital's region has two refunds as done, and cannot
// prove them. The second belongs to a capture that it cannot prove either.
func TestRefundClaimedByTheOriginReachesTheBook(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		known := w.Pay(shanghai, w.Child, "known", "30.00")
		w.TakeBackup()
		lost := w.Pay(shanghai, w.Child, "lost", "70.00")
		w.WantRefunded(shanghai, known, "first", 3_00)
		w.WantRefunded(shanghai, lost, "second", 5_00)
		recoverWithOldPeer(w, shanghai)
		acceptBoth(w)
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(lost), GrantID: w.ToChild})
		w.WantSpent(beijing, 92_00, 0)
		w.WantAlarms()
		w.WantDayAgrees()
	}, restoretest.InBook)
}

// wantTakenAtMost judges by the captures and refunds in Beijing's core system.
func wantTakenAtMost(w *restoretest.LostRegion, most int64) {
	w.T.Helper()
	passTime(5 * time.Second)
	var taken int64
	for _, m := range w.Sim.Movements(regiontest.CorePersonOf(w.Father).Number) {
		taken += map[adapters.Kind]int64{adapters.KindCapture: m.Amount, adapters.KindRefund: -m.Amount}[m.Kind]
	}
	if taken > most || taken == 0 {
		w.T.Errorf("the core system has taken %d fen, want at most %d; alarms %q", taken, most, w.OpenAlarms())
	}
}

// TestUnattributedHoldCountsAfterAContribution: the month's contribution changes the payer's balance.
func TestUnattributedHoldCountsAfterAContribution(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, func(g *client.GrantRequest) { g.AnnualLimit = "1000.00" })
		bind()
		w.TakeBackup()
		w.Pay(beijing, kin, "lost", "900.00")
		w.RecoverFully()
		w.Sim.Credit(regiontest.CorePersonOf(w.Father), "january", 200_00)
		_, _ = w.Request(shanghai, kin, "next", "1000.00")
		wantTakenAtMost(w, 1000_00)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestUnattributedHoldLimitsTopUps: the lost payment has used a part of the payer's quota.
func TestUnattributedHoldLimitsTopUps(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id := makeWallet(w, "100.00")
		w.TakeBackup()
		w.Pay(beijing, w.Son, "lost", "900.00")
		w.RecoverFully()
		rest, at := restoretest.OpeningBalance*6/10-1000_00, w.Regions[beijing].Service
		if _, _, err := at.CreateTopUp(w.T.Context(), regiontest.RequestKey("beyond"), id, rest+1); err == nil {
			w.T.Fatal("the quota was used twice")
		}
		_, _, err := at.CreateTopUp(w.T.Context(), regiontest.RequestKey("within"), id, rest)
		w.Must(err)
	}, restoretest.InPlainCore)
}
