//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// letFatherShare leaves the father only this much above the minimum balance.
func (w *lostRegion) letFatherShare(amount money.Amount) {
	current, err := w.Regions[beijing].Ledger.InForce().Rules.At(date.Of(time.Now()))
	w.must(err)
	rules := *current
	rules.EffectiveFrom, rules.RetainedFloor = date.Of(time.Now()), openingBalance-amount
	data, err := policy.EncodeRules(rules)
	w.must(err)
	w.put(beijing, &ledger.SetRules{Rules: data})
}

// loseGrant loses a grant of the father that has paid 900.00 in Shanghai. It returns the beneficiary, the hold, and a
// function that sends the grant's request again.
func (w *lostRegion) loseGrant(terms func(*client.GrantRequest)) (regiontest.Person, string, func() string) {
	kin, bind := w.prepareGrant(terms)
	w.takeBackup()
	bind()
	paid := w.pay(shanghai, kin, "lost", "900.00")
	w.recoverFully()
	return kin, holdOf(paid), bind
}

// TestBookDoesNotSpendADebtAgain: the father may share 1000.00. A lost grant has spent 900.00, which the
// restored account still contains. His other grants get only the rest, also after his name or number has changed.
func TestBookDoesNotSpendADebtAgain(t *testing.T) {
	t.Parallel()
	for _, event := range []ledger.LifeKind{"", ledger.LifeNewName, ledger.LifeNewNumber} {
		t.Run(string(event), func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				w.letFatherShare(1000_00)
				wallet := w.makeWallet("10.00")
				_, held, _ := w.loseGrant(limitYear)
				next := w.father
				if next.Name = "李建军"; event == ledger.LifeNewNumber {
					next.Name, next.IDNumber = w.father.Name, regiontest.IdentityNumber(next.Region, 101)
				}
				if event != "" {
					w.enterEvent("1", event, w.father, &next)
				}
				_, _, err := w.Regions[beijing].Service.CreateTopUp(w.t.Context(), regiontest.RequestKey("more"), wallet, 91_00)
				w.wantCode(err, code.RetainedFloor)
				quote, err := w.Regions[shanghai].Service.Quote(w.t.Context(),
					w.Regions[shanghai].PaymentRequest(w.child, "next", "500.00"))
				if err != nil || quote.CashDue != "410.00" {
					w.t.Errorf("the quote is %+v, %v; want 410.00 in cash", quote, err)
				}
				_, _ = w.request(shanghai, w.child, "next", "500.00")
				w.wantSpent(beijing, 90_00, 10_00)
				w.put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.toChild})
				w.wantSpent(beijing, 990_00, 10_00)
			}, inBook)
		})
	}
}

// TestResolvedAlarmEndsADebt: operators have collected the money from the payer in another way.
func TestResolvedAlarmEndsADebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(1000_00)
		_, held, _ := w.loseGrant(limitYear)
		_, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, w.niece, withLimit("500.00"))
		w.wantCode(err, code.RetainedFloor)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "collected", By: "li"})
		w.pay(shanghai, w.child, "next", "500.00")
	}, inBook)
}

// TestPendingPeerDoesNotLetTheBookSpendTwice: the father may share 1000.00. A lost grant has spent
// 900.00 in Shanghai, which is pending.
func TestPendingPeerDoesNotLetTheBookSpendTwice(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(1000_00)
		kin, bind := w.prepareGrant(limitYear)
		w.takeBackup()
		bind()
		w.pay(shanghai, kin, "lost", "900.00")
		w.recoverWithout(shanghai)
		_, _ = w.request(beijing, w.son, "next", "1000.00")
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		bind()
		w.wantSpent(beijing, 900_00, 0)
		_, _ = w.request(beijing, w.son, "later", "1000.00")
		w.wantSpent(beijing, 1000_00, 0)
	}, inBook)
}

// TestOfficeCannotTakeADebt: neither the owner's own spending nor a closure takes what a lost grant has spent.
func TestOfficeCannotTakeADebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		_, held, _ := w.loseGrant(limitYear)
		for _, c := range []struct {
			kind    ledger.EntryKind
			amount  money.Amount
			refused adapters.Reason
		}{
			{ledger.EntryClose, 0, adapters.ReasonOpenHolds},
			{ledger.EntrySpend, openingBalance - 899_99, adapters.ReasonBalance},
			{ledger.EntrySpend, openingBalance - 900_00, ""},
		} {
			if got := w.postEntry(c.kind, c.amount); got != string(c.refused) {
				w.t.Errorf("%s of %s: %q, want %q", c.kind, c.amount, got, c.refused)
			}
		}
		w.put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.toChild})
		w.wantSpent(beijing, openingBalance, 0)
	}, inBook)
}

// TestBookRejectsAStrangersGrant: an operator mixes up two rows. The Book could not undo that attribution.
func TestBookRejectsAStrangersGrant(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		_, held, _ := w.loseGrant(limitYear)
		w.addResident(regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00))
		_, other := w.addFamily()
		out, err := w.Regions[beijing].Put(w.t.Context(), &ledger.AttributeHold{HoldID: held, GrantID: other})
		if out.Code != code.IdentityMismatch {
			w.t.Errorf("the attribution gives %+v, %v; want identity_mismatch", out, err)
		}
		w.wantAlarms("hold_unattributed " + held)
	}, inBook)
}

// postEntry makes an entry of the office in the father's account, and returns why it was rejected.
func (w *lostRegion) postEntry(kind ledger.EntryKind, amount money.Amount) string {
	e := ledger.Entry{Number: string(kind), Kind: kind, Amount: amount}
	w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		g, err := v.Grant(w.toChild)
		if err == nil {
			e.Person.Number = string(g.Payer)
		}
		return err
	}))
	out, err := w.Regions[beijing].Put(w.t.Context(), &ledger.PostEntries{Entries: []ledger.Entry{e}})
	w.must(err)
	return out.Parts[0].Refused
}

// wantSpentAtMost checks what has left the father's account in the Book.
func (w *lostRegion) wantSpentAtMost(most money.Amount) {
	w.t.Helper()
	w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		return v.Accounts(func(_ string, a adapters.Account, opening money.Amount) error {
			if spent := opening - money.Amount(a.Balance); opening > 0 && spent > most {
				w.t.Errorf("the account has paid %s, want at most %s", spent, most)
			}
			return nil
		})
	}))
}

// loseGrantOfChangedPayer loses a grant that has paid 900.00 in Shanghai. The agency enters the father's new name or
// number while Shanghai is pending. It returns the hold.
func (w *lostRegion) loseGrantOfChangedPayer(event ledger.LifeKind) string {
	kin, bind := w.prepareGrant(limitYear)
	w.takeBackup()
	bind()
	paid := w.pay(shanghai, kin, "lost", "900.00")
	w.recoverWithout(shanghai)
	next := w.father
	if next.Name = "李建军"; event == ledger.LifeNewNumber {
		next.Name, next.IDNumber = w.father.Name, regiontest.IdentityNumber(next.Region, 101)
	}
	w.enterEvent("1", event, w.father, &next)
	w.changeLanes(shanghai, w.Bus.Mend)
	passTime(time.Minute)
	w.wantSettled()
	return holdOf(paid)
}

// TestRenumberedPayerCanBeDebited: operators name a grant of the right payer.
func TestRenumberedPayerCanBeDebited(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		held := w.loseGrantOfChangedPayer(ledger.LifeNewNumber)
		w.put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.toChild})
		w.wantSpent(beijing, 900_00, 0)
	}, inBook)
}

// TestRenamedPayerKeepsTheDebt: the father may share 1000.00.
func TestRenamedPayerKeepsTheDebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(1000_00)
		held := w.loseGrantOfChangedPayer(ledger.LifeNewName)
		_, _ = w.request(shanghai, w.child, "next", "1000.00")
		w.put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.toChild})
		w.wantSpentAtMost(1000_00)
	}, inBook)
}

// TestWalletMadeWhileAPeerIsPendingLeavesTheDebt: the father may share 1000.00. A lost grant has
// spent 900.00 in Shanghai, and he creates a wallet before Shanghai is back.
func TestWalletMadeWhileAPeerIsPendingLeavesTheDebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(1000_00)
		kin, bind := w.prepareGrant(limitYear)
		mother := regiontest.NewResident(string(beijing), "张桂兰", 43)
		w.addResident(mother)
		wallet := w.prepareWallet("wallet", mother)
		w.takeBackup()
		bind()
		w.pay(shanghai, kin, "lost", "900.00")
		w.recoverWithout(shanghai)
		_, _ = wallet()
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		_, _ = w.request(beijing, mother, "next", "1000.00")
		bind()
		w.wantSpentAtMost(1000_00)
	}, inBook)
}

// TestOfficeWaitsForAPendingPeer: the account is paid out before Shanghai has shown the debt.
func TestOfficeWaitsForAPendingPeer(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(limitYear)
		w.takeBackup()
		bind()
		w.pay(shanghai, kin, "lost", "900.00")
		w.recoverWithout(shanghai)
		w.postEntry(ledger.EntryClose, 0)
		w.wantSpent(beijing, 0, 0)
	}, inBook)
}

// TestRevivedWalletLeavesTheDebt: the father may share 1000.00. In the lost interval, he revoked a
// wallet, and another grant spent that money. The wallet pays before the platform has sent the revocation again.
func TestRevivedWalletLeavesTheDebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.letFatherShare(1000_00)
		mother := regiontest.NewResident(string(beijing), "张桂兰", 43)
		w.addResident(mother)
		g, err := w.prepareWallet("wallet", mother)()
		w.must(err)
		kin, bind := w.prepareGrant(limitYear)
		w.takeBackup()
		_, _, err = w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("end"), g.GrantID)
		w.must(err)
		bind()
		w.pay(shanghai, kin, "lost", "900.00")
		w.recoverFully()
		_, _ = w.request(beijing, mother, "next", "1000.00")
		bind()
		w.wantSpentAtMost(1000_00)
	}, inBook)
}

// TestSecondDebitOfAPostedDebtRaisesAnAlarm: operators have resolved the alarm and posted the amount. The
// platform then sends the lost grant again.
func TestSecondDebitOfAPostedDebtRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		_, held, bind := w.loseGrant(limitYear)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "posted", By: "li"})
		if refused := w.postEntry(ledger.EntrySpend, 900_00); refused != "" {
			w.t.Fatalf("the entry is rejected: %s", refused)
		}
		bind()
		w.wantAlarms("recovery_incomplete " + held)
	}, inBook)
}

// TestOpenHoldOfALostWalletIsCaptured: the hospital confirms before the platform has sent the
// wallet again.
func TestOpenHoldOfALostWalletIsCaptured(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		ctx, at := w.t.Context(), w.Regions[shanghai]
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		w.takeBackup()
		bind()
		p, _, err := at.Service.CreatePayment(ctx, regiontest.RequestKey("lost"), at.PaymentRequest(kin, "visit", "900.00"))
		w.must(err)
		w.recoverFully()
		_, _, err = at.Service.Confirm(ctx, regiontest.RequestKey("confirm"), p.PaymentID, nil, time.Second)
		w.must(err)
		passTime(5 * time.Second)
		w.wantRefunded(shanghai, p.PaymentID, "back", 20_00)
		bind()
		passTime(time.Minute)
		w.wantAlarms()
		w.wantSpent(beijing, 880_00, 120_00)
	}, inBook, inPlainCore, inCoreWithNotes)
}

// TestRefundOfAPostedDebtRaisesAnAlarm: operators follow step 3 of "Holds of a lost grant". The
// hospital then refunds the payment.
func TestRefundOfAPostedDebtRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(limitYear)
		w.takeBackup()
		bind()
		paid := w.pay(shanghai, kin, "lost", "900.00")
		w.recoverFully()
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: holdOf(paid), Reason: "posted", By: "li"})
		if refused := w.postEntry(ledger.EntrySpend, 900_00); refused != "" {
			w.t.Fatalf("the entry is rejected: %s", refused)
		}
		w.wantRefunded(shanghai, paid, "back", 900_00)
		passTime(time.Minute)
		w.wantAlarms("recovery_incomplete " + holdOf(paid))
	}, inBook)
}

// TestReopenedAlarmProtectsItsDebt: operators resolve the alarm of an open hold. The capture opens it again.
func TestReopenedAlarmProtectsItsDebt(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		ctx, at := w.t.Context(), w.Regions[shanghai]
		kin, bind := w.prepareGrant(limitYear)
		w.takeBackup()
		bind()
		p, _, err := at.Service.CreatePayment(ctx, regiontest.RequestKey("lost"), at.PaymentRequest(kin, "visit", "900.00"))
		w.must(err)
		w.recoverFully()
		held := holdOf(p.PaymentID)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "only held", By: "li"})
		_, _, err = at.Service.Confirm(ctx, regiontest.RequestKey("confirm"), p.PaymentID, nil, time.Second)
		w.must(err)
		passTime(5 * time.Second)
		w.wantAlarms("hold_unattributed " + held)
		w.postEntry(ledger.EntrySpend, openingBalance)
		w.wantSpentAtMost(openingBalance - 900_00)
	}, inBook)
}

// TestOwnSpendingIsNotSharedAfterAPendingPeer: Shanghai has used only another payer's lost grant.
// The father spends his balance while Shanghai is pending, and the office posts that.
func TestOwnSpendingIsNotSharedAfterAPendingPeer(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.addResident(regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00))
		w.takeBackup()
		stranger, _ := w.addFamily()
		w.pay(shanghai, stranger, "lost", "100.00")
		w.recoverWithout(shanghai)
		refused := w.postEntry(ledger.EntrySpend, openingBalance)
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		if p, _ := w.request(shanghai, w.child, "next", "900.00"); p.Status == client.PaymentCaptured {
			w.t.Errorf("the entry got %q, and the child has received %s of that money; the entry now gets %q",
				refused, p.Captured, w.postEntry(ledger.EntrySpend, openingBalance))
		}
	}, inBook)
}
