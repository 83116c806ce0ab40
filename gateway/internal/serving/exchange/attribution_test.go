//go:build integration

package exchange_test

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
)

func withLostAccounts(t *testing.T, act func(w *lostRegion, kind string), kinds ...string) {
	t.Helper()
	t.Parallel()
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, kind, true, func(w *lostRegion) { act(w, kind) })
		})
	}
}

// addFamily adds a payer with a grant for a relative, and returns that relative and the grant.
func (w *lostRegion) addFamily(change ...func(*client.GrantRequest)) (regiontest.Person, string) {
	payer := regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00)
	kin := regiontest.NewResident(string(fuzhou), "赵小兰", 42)
	if w.sim != nil { // The caller opens the account in a Book.
		w.sim.AddPerson(corePersonOf(payer), adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 5000_00})
	}
	w.must(w.Regions[fuzhou].OpenAccounts(w.t.Context(), kin))
	id, err := w.Regions[beijing].MakeGrant(w.t.Context(), payer, kin, change...)
	w.must(err)
	return kin, id
}

// prepareGrant returns a new relative of the father, and a function that sends the request for her grant.
func (w *lostRegion) prepareGrant(change func(*client.GrantRequest)) (regiontest.Person, func() string) {
	ctx, kin := w.t.Context(), regiontest.NewResident(string(fuzhou), "李秀英", 40)
	w.must(w.Regions[fuzhou].OpenAccounts(ctx, kin))
	form, err := w.Regions[beijing].GrantRequest(ctx, w.father, kin)
	w.must(err)
	change(&form)
	return kin, func() string {
		g, _, failed := w.Regions[beijing].Service.CreateGrant(ctx, regiontest.RequestKey("bind"), form)
		w.must(failed)
		return g.GrantID
	}
}

// wantHeldAtMost checks every state that the payers' accounts in the core system have had since a time.
func (w *lostRegion) wantHeldAtMost(since time.Time, most money.Amount) {
	w.t.Helper()
	entries, _, err := w.sim.Entries(w.t.Context(), time.Now(), "")
	w.must(err)
	for _, e := range entries {
		if e.At.After(since) && e.Held > most.Fen() {
			w.t.Errorf("spent money was held again: %+v", e)
		}
	}
}

// TestWalletIsNotSpentTwiceAfterRestore: only the core system knows the lost payment, and nobody
// attributes it.
func TestWalletIsNotSpentTwiceAfterRestore(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, kind string) {
		id := w.makeWallet("1000.00")
		w.takeBackup()
		w.pay(shanghai, w.niece, "remote", "50.00")
		paid := w.pay(beijing, w.niece, "lost", "850.00")
		lost := time.Now().Add(time.Second)
		w.recoverFully()
		w.wantLeft(id, "100.00")
		w.wantHeldAtMost(lost, 100_00)
		if kind == inCoreWithNotes {
			w.wantAlarms()
		}
		w.pay(shanghai, w.niece, "next", "500.00") // the aunt pays the rest
		w.wantSpent(beijing, 1000_00, 0)

		w.pay(beijing, w.niece, "lost", "850.00")
		w.wantAlarms()
		w.wantLeft(id, "0.00")
		w.wantRefunded(beijing, paid, "back", 30_00)
		w.wantLeft(id, "30.00")
		w.wantSpent(beijing, 970_00, 30_00)
	}, inPlainCore, inCoreWithNotes)
}

// TestLostWalletIsNotFundedTwice: a wallet is made and used in the lost interval, and the platform sends
// its requests again.
func TestLostWalletIsNotFundedTwice(t *testing.T) {
	t.Parallel()
	for _, at := range []federation.Region{beijing, shanghai} {
		t.Run(string(at), func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, kind string) {
				kin, bind := w.prepareGrant(withLimit("1000.00"))
				w.takeBackup()
				bind()
				paid := w.pay(at, kin, "lost", "900.00")
				w.wantRefunded(at, paid, "back", 20_00)
				w.recoverFully()
				id := bind()
				if kind != inBook || at != beijing { // otherwise the account has lost the payment too
					w.wantLeft(id, "120.00")
					w.wantSpent(beijing, 880_00, 120_00)
				}
				w.pay(at, kin, "lost", "900.00")
				if kind == inBook && at == beijing {
					w.wantRefunded(at, w.pay(at, kin, "lost", "900.00"), "back", 20_00)
				}
				w.wantLeft(id, "120.00")
				w.wantSpent(beijing, 880_00, 120_00)
				w.wantAlarms()
			}, inBook, inPlainCore, inCoreWithNotes)
		})
	}
}

// TestRemadeWalletWaitsForThePeerThatHasUsedIt: the wallet is made again while Shanghai is unreachable.
func TestRemadeWalletWaitsForThePeerThatHasUsedIt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		lane := federation.Lane{From: beijing, To: shanghai}
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		bind()
		w.pay(shanghai, kin, "lost", "900.00")
		w.Bus.Cut(lane)
		w.restore()
		w.beginUnheard()
		w.finish()
		id := bind()
		_, _ = w.request(beijing, kin, "next", "800.00")
		w.Bus.Mend(lane)
		passTime(30 * time.Second)
		w.wantLeft(id, "100.00")
		w.wantSpent(beijing, 900_00, 100_00)
		w.wantAlarms()
	}, inBook, inPlainCore)
}

// TestLostTopUpIsNotTakenTwice: the platform sends the top-up again before the payment that spent it.
func TestLostTopUpIsNotTakenTwice(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, kind string) {
		id := w.makeWallet("100.00")
		topUp := func() error {
			_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("more"), id, 200_00)
			return err
		}
		w.takeBackup()
		w.must(topUp())
		w.pay(beijing, w.niece, "lost", "250.00")
		w.recoverFully()
		if kind == inPlainCore {
			w.wantCode(topUp(), code.RegionRecovering)
			w.pay(beijing, w.niece, "lost", "250.00")
		}
		w.must(topUp())
		w.wantLeft(id, "50.00")
		w.wantSpent(beijing, 250_00, 50_00)
	}, inPlainCore, inCoreWithNotes)
}

// TestRestoredWalletLeavesTheMinimumBalance: in the lost interval, a wallet ends and its money is held
// for something else. The restored wallet asks for that money before the recovery has rebuilt its end.
func TestRestoredWalletLeavesTheMinimumBalance(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		const shared = 1000_00
		ctx, home := w.t.Context(), w.Regions[beijing]
		current, err := home.Ledger.InForce().Rules.At(date.Of(time.Now()))
		w.must(err)
		rules := *current
		rules.EffectiveFrom, rules.RetainedFloor = date.Of(time.Now()), openingBalance-shared
		data, err := policy.EncodeRules(rules)
		w.must(err)
		w.put(beijing, &ledger.SetRules{Rules: data})
		id := w.makeWallet("900.00")
		w.takeBackup()
		_, _, err = home.Service.RevokeGrant(ctx, regiontest.RequestKey("end"), id)
		w.must(err)
		passTime(time.Second)
		_, err = w.sim.Hold(ctx, adapters.Call{Ref: "own"}, corePersonOf(w.father), 900_00, 0)
		w.must(err)
		lost := time.Now()
		w.recoverFully()
		w.wantHeldAtMost(lost, shared)
		w.wantSpent(beijing, 0, 900_00)
		w.wantAlarms()
	}, inPlainCore, inCoreWithNotes)
}

// TestLocalBillIsNotPaidTwiceAfterRestore: the cashier enters a lost bill again, with a new request ID.
func TestLocalBillIsNotPaidTwiceAfterRestore(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, kind string) {
		w.takeBackup()
		w.pay(beijing, w.son, "lost", "100.00")
		w.recoverFully()
		_, err := w.Regions[beijing].MakePayment(w.t.Context(), w.son, "visit-lost", "100.00",
			func(f *client.PaymentRequest) { f.Bill.ID += " " })
		w.wantCode(err, code.AmountExceedsSelfBorne)
		if kind == inPlainCore {
			w.pay(beijing, w.son, "lost", "100.00")
		}
		w.pay(beijing, w.son, "another bill", "100.00")
		w.wantSpent(beijing, 200_00, 0)
		w.wantAlarms()
	}, inPlainCore, inCoreWithNotes)
}

// TestUnattributedHoldLimitsOnlyItsAccount: the father's annual limit stays used, and another family's
// wallet, which also paid in the lost interval, keeps all of its money.
func TestUnattributedHoldLimitsOnlyItsAccount(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		stranger, _ := w.addFamily(withLimit("500.00"))
		kin, bind := w.prepareGrant(func(g *client.GrantRequest) { g.AnnualLimit = "1000.00" })
		bind()
		w.takeBackup()
		w.pay(beijing, kin, "lost", "900.00")
		w.pay(shanghai, w.child, "same account", "7.00")
		w.pay(shanghai, stranger, "other account", "100.00")
		w.recoverFully()
		w.pay(beijing, stranger, "rest", "400.00")
		w.pay(shanghai, kin, "within", "100.00")
		_, _ = w.request(shanghai, kin, "beyond", "50.00")
		w.wantSpent(beijing, 1007_00, 0)
	}, inPlainCore, inCoreWithNotes)
}

// TestEndedWalletReportsWithheldMoney: a wallet ends with two unattributed holds. One is canceled, and
// the other is attributed.
func TestEndedWalletReportsWithheldMoney(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id := w.makeWallet("1000.00")
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "300.00")
		open := w.payAndHold(beijing, w.niece)
		w.recoverFully()
		w.wantLeft(id, "690.00")
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("revoke"), id)
		w.must(err)
		w.pay(beijing, w.niece, "lost", "300.00")
		w.put(beijing, &ledger.Cancel{Request: regiontest.RequestKey("cancel"), PaymentID: open})
		passTime(15 * time.Second)
		w.wantSpent(beijing, 300_00, 0)
		w.wantAlarms()
		if got := w.sumNotices(ledger.NoticeWalletReturn); got != 700_00 {
			w.t.Errorf("the wallet has returned %s", got)
		}
	}, inPlainCore)
}

// TestWrongAttributionIsCorrected: operators first name the wallet of a stranger.
func TestWrongAttributionIsCorrected(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		right := w.makeWallet("100.00")
		stranger, wrong := w.addFamily(withLimit("500.00"))
		w.takeBackup()
		first, second := w.pay(beijing, w.niece, "first", "33.00"), w.pay(beijing, w.son, "second", "5.00")
		w.wantRefunded(beijing, first, "back", 3_00)
		w.recoverFully()
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(first), GrantID: wrong})
		w.wantLeft(wrong, "470.00")
		w.put(beijing, &ledger.AttributeHolds{List: []ledger.AttributeHold{
			{HoldID: holdOf(first), GrantID: right}, {HoldID: holdOf(second), GrantID: w.toSon},
		}})
		w.wantLeft(wrong, "500.00")
		w.wantLeft(right, "70.00")
		w.wantSpent(beijing, 35_00, 70_00)
		w.wantAlarms()
		today := date.Of(time.Now()).String()
		for want, who := range map[int]regiontest.Person{0: stranger, 3: w.niece} {
			s, err := w.Regions[fuzhou].Service.Statement(w.t.Context(),
				client.StatementRequest{Person: who.Person, Role: "beneficiary", From: today, To: today, Limit: 100})
			if err != nil || len(s.Entries) != want {
				w.t.Errorf("want %d entries: %+v, %v", want, s, err)
			}
		}
	}, inPlainCore)
}

// TestRetryReturnsRecoveredRefund: without a note, operators first have to look at a partial refund.
func TestRetryReturnsRecoveredRefund(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, kind string) {
		partly, fully := w.pay(beijing, w.son, "partly", "70.00"), w.pay(beijing, w.son, "fully", "20.00")
		w.takeBackup()
		part, all := w.wantRefunded(beijing, partly, "part", 3_00), w.wantRefunded(beijing, fully, "all", 20_00)
		w.recoverFully()
		if kind == inPlainCore {
			_, err := w.refund(beijing, partly, "part", 3_00)
			w.wantCode(err, code.PossibleDuplicate)
			w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: part, Reason: "same", By: "li"})
		} else {
			w.wantRefunded(beijing, partly, "part", 3_00)
		}
		w.wantRefunded(beijing, partly, "new", 3_00)
		if w.wantRefunded(beijing, partly, "part", 3_00) != part || w.wantRefunded(beijing, fully, "all", 20_00) != all {
			w.t.Error("a retry has made another refund")
		}
		w.wantSpent(beijing, 64_00, 0)
		w.wantAlarms()
	}, inPlainCore, inCoreWithNotes)
}

// TestWalletExpiresBeforeTheRestore: the region is lost on the wallet's last day, and recovers later.
func TestWalletExpiresBeforeTheRestore(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.makeWallet("1.00")
		kin, bind := w.prepareGrant(func(g *client.GrantRequest) {
			withLimit("1000.00")(g)
			g.ValidUntil = date.Of(time.Now()).String()
		})
		bind()
		w.takeBackup()
		w.wantRefunded(shanghai, w.pay(shanghai, kin, "lost", "300.00"), "back", 20_00)
		w.restore()
		(&walletFamily{Federation: w.Federation}).skipDays(1)
		w.begin()
		w.finish()
		passTime(15 * time.Second)
		w.wantSpent(beijing, 280_00, 1_00)
		if got := w.sumNotices(ledger.NoticeWalletReturn); got != 720_00 {
			w.t.Errorf("the wallet has returned %s", got)
		}
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestRefundClaimedByTheOriginReachesTheBook: the hospital's region has two refunds as done, and cannot
// prove them. The second belongs to a capture that it cannot prove either.
func TestRefundClaimedByTheOriginReachesTheBook(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		known := w.pay(shanghai, w.child, "known", "30.00")
		w.takeBackup()
		lost := w.pay(shanghai, w.child, "lost", "70.00")
		w.wantRefunded(shanghai, known, "first", 3_00)
		w.wantRefunded(shanghai, lost, "second", 5_00)
		w.recoverWithOldPeer(shanghai)
		w.acceptBoth()
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(lost), GrantID: w.toChild})
		w.wantSpent(beijing, 92_00, 0)
		w.wantAlarms()
		w.wantDayAgrees()
	}, inBook)
}

// wantTakenAtMost judges by the captures and refunds in Beijing's core system.
func (w *lostRegion) wantTakenAtMost(most int64) {
	w.t.Helper()
	passTime(5 * time.Second)
	var taken int64
	for _, m := range w.sim.Movements(corePersonOf(w.father).Number) {
		taken += map[adapters.Kind]int64{adapters.KindCapture: m.Amount, adapters.KindRefund: -m.Amount}[m.Kind]
	}
	if taken > most || taken == 0 {
		w.t.Errorf("the core system has taken %d fen, want at most %d; alarms %q", taken, most, w.openAlarms())
	}
}

// TestUnattributedHoldCountsAfterAContribution: the month's contribution changes the payer's balance.
func TestUnattributedHoldCountsAfterAContribution(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(func(g *client.GrantRequest) { g.AnnualLimit = "1000.00" })
		bind()
		w.takeBackup()
		w.pay(beijing, kin, "lost", "900.00")
		w.recoverFully()
		w.sim.Credit(corePersonOf(w.father), "january", 200_00)
		_, _ = w.request(shanghai, kin, "next", "1000.00")
		w.wantTakenAtMost(1000_00)
	}, inPlainCore, inCoreWithNotes)
}

// TestUnattributedHoldLimitsTopUps: the lost payment has used a part of the payer's quota.
func TestUnattributedHoldLimitsTopUps(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id := w.makeWallet("100.00")
		w.takeBackup()
		w.pay(beijing, w.son, "lost", "900.00")
		w.recoverFully()
		rest, at := openingBalance*6/10-1000_00, w.Regions[beijing].Service
		if _, _, err := at.CreateTopUp(w.t.Context(), regiontest.RequestKey("beyond"), id, rest+1); err == nil {
			w.t.Fatal("the quota was used twice")
		}
		_, _, err := at.CreateTopUp(w.t.Context(), regiontest.RequestKey("within"), id, rest)
		w.must(err)
	}, inPlainCore)
}
