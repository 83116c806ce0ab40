//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// letFatherShare leaves the father only this much above the minimum balance.
func letFatherShare(w *restoretest.LostRegion, amount money.Amount) {
	current, err := w.Regions[beijing].Ledger.InForce().Rules.At(date.Of(time.Now()))
	w.Must(err)
	rules := *current
	rules.EffectiveFrom, rules.RetainedFloor = date.Of(time.Now()), restoretest.OpeningBalance-amount
	data, err := policy.EncodeRules(rules)
	w.Must(err)
	w.Put(beijing, &ledger.SetRules{Rules: data})
}

// loseGrant loses a grant of the father that has paid 900.00 in Shanghai. It returns the beneficiary, the hold, and a
// function that sends the grant's request again.
func loseGrant(w *restoretest.LostRegion, terms func(*client.GrantRequest)) (regiontest.Person, string, func() string) {
	kin, bind := prepareGrant(w, terms)
	w.TakeBackup()
	bind()
	paid := w.Pay(shanghai, kin, "lost", "900.00")
	w.RecoverFully()
	return kin, regiontest.HoldOf(paid), bind
}

// TestBookDoesNotSpendADebtAgain: the father may share 1000.00. A lost grant has spent 900.00, which the
// restored account still contains. His other grants get only the rest, also after his name or number has changed.
func TestBookDoesNotSpendADebtAgain(t *testing.T) {
	t.Parallel()
	for _, event := range []ledger.LifeKind{"", ledger.LifeNewName, ledger.LifeNewNumber} {
		t.Run(string(event), func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				letFatherShare(w, 1000_00)
				wallet := makeWallet(w, "10.00")
				_, held, _ := loseGrant(w, limitYear)
				next := w.Father
				if next.Name = "李建军"; event == ledger.LifeNewNumber {
					next.Name, next.IDNumber = w.Father.Name, regiontest.IdentityNumber(next.Region, 101)
				}
				if event != "" {
					enterEvent(w, "1", event, w.Father, &next)
				}
				_, _, err := w.Regions[beijing].Service.CreateTopUp(w.T.Context(), regiontest.RequestKey("more"), wallet, 91_00)
				w.WantCode(err, code.RetainedFloor)
				quote, err := w.Regions[shanghai].Service.Quote(w.T.Context(),
					w.Regions[shanghai].PaymentRequest(w.Child, "next", "500.00"))
				if err != nil || quote.CashDue != "410.00" {
					w.T.Errorf("the quote is %+v, %v; want 410.00 in cash", quote, err)
				}
				_, _ = w.Request(shanghai, w.Child, "next", "500.00")
				w.WantSpent(beijing, 90_00, 10_00)
				w.Put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.ToChild})
				w.WantSpent(beijing, 990_00, 10_00)
			}, restoretest.InBook)
		})
	}
}

// TestResolvedAlarmEndsADebt: operators have collected the money from the payer in another way.
func TestResolvedAlarmEndsADebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 1000_00)
		_, held, _ := loseGrant(w, limitYear)
		_, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, w.Niece, regiontest.WithLimit("500.00"))
		w.WantCode(err, code.RetainedFloor)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "collected", By: "li"})
		w.Pay(shanghai, w.Child, "next", "500.00")
	}, restoretest.InBook)
}

// TestPendingPeerDoesNotLetTheBookSpendTwice: the father may share 1000.00. A lost grant has spent
// 900.00 in Shanghai, which is pending.
func TestPendingPeerDoesNotLetTheBookSpendTwice(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 1000_00)
		kin, bind := prepareGrant(w, limitYear)
		w.TakeBackup()
		bind()
		w.Pay(shanghai, kin, "lost", "900.00")
		recoverWithout(w, shanghai)
		_, _ = w.Request(beijing, w.Son, "next", "1000.00")
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		bind()
		w.WantSpent(beijing, 900_00, 0)
		_, _ = w.Request(beijing, w.Son, "later", "1000.00")
		w.WantSpent(beijing, 1000_00, 0)
	}, restoretest.InBook)
}

// TestOfficeCannotTakeADebt: neither the owner's own spending nor a closure takes what a lost grant has spent.
func TestOfficeCannotTakeADebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		_, held, _ := loseGrant(w, limitYear)
		for _, c := range []struct {
			kind    ledger.EntryKind
			amount  money.Amount
			refused adapters.Reason
		}{
			{ledger.EntryClose, 0, adapters.ReasonOpenHolds},
			{ledger.EntrySpend, restoretest.OpeningBalance - 899_99, adapters.ReasonBalance},
			{ledger.EntrySpend, restoretest.OpeningBalance - 900_00, ""},
		} {
			if got := postEntry(w, c.kind, c.amount); got != string(c.refused) {
				w.T.Errorf("%s of %s: %q, want %q", c.kind, c.amount, got, c.refused)
			}
		}
		w.Put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.ToChild})
		w.WantSpent(beijing, restoretest.OpeningBalance, 0)
	}, restoretest.InBook)
}

// TestBookRejectsAStrangersGrant: an operator mixes up two rows. The Book could not undo that attribution.
func TestBookRejectsAStrangersGrant(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		_, held, _ := loseGrant(w, limitYear)
		addResident(w, regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00))
		_, other := w.AddFamily()
		out, err := w.Regions[beijing].Put(w.T.Context(), &ledger.AttributeHold{HoldID: held, GrantID: other})
		if out.Code != code.IdentityMismatch {
			w.T.Errorf("the attribution gives %+v, %v; want identity_mismatch", out, err)
		}
		w.WantAlarms("hold_unattributed " + held)
	}, restoretest.InBook)
}

// postEntry makes an entry of the office in the father's account, and returns why it was rejected.
func postEntry(w *restoretest.LostRegion, kind ledger.EntryKind, amount money.Amount) string {
	e := ledger.Entry{Number: string(kind), Kind: kind, Amount: amount}
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		g, err := v.Grant(w.ToChild)
		if err == nil {
			e.Person.Number = string(g.Payer)
		}
		return err
	}))
	out, err := w.Regions[beijing].Put(w.T.Context(), &ledger.PostEntries{Entries: []ledger.Entry{e}})
	w.Must(err)
	return out.Parts[0].Refused
}

// wantSpentAtMost checks what has left the father's account in the Book.
func wantSpentAtMost(w *restoretest.LostRegion, most money.Amount) {
	w.T.Helper()
	w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
		return v.Accounts(func(_ string, a adapters.Account, opening money.Amount) error {
			if spent := opening - money.Amount(a.Balance); opening > 0 && spent > most {
				w.T.Errorf("the account has paid %s, want at most %s", spent, most)
			}
			return nil
		})
	}))
}

// loseGrantOfChangedPayer loses a grant that has paid 900.00 in Shanghai. The agency enters the father's new name or
// number while Shanghai is pending. It returns the hold.
func loseGrantOfChangedPayer(w *restoretest.LostRegion, event ledger.LifeKind) string {
	kin, bind := prepareGrant(w, limitYear)
	w.TakeBackup()
	bind()
	paid := w.Pay(shanghai, kin, "lost", "900.00")
	recoverWithout(w, shanghai)
	next := w.Father
	if next.Name = "李建军"; event == ledger.LifeNewNumber {
		next.Name, next.IDNumber = w.Father.Name, regiontest.IdentityNumber(next.Region, 101)
	}
	enterEvent(w, "1", event, w.Father, &next)
	w.ChangeLanes(shanghai, w.Bus.Mend)
	passTime(time.Minute)
	w.WantSettled()
	return regiontest.HoldOf(paid)
}

// TestRenumberedPayerCanBeDebited: operators name a grant of the right payer.
func TestRenumberedPayerCanBeDebited(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		held := loseGrantOfChangedPayer(w, ledger.LifeNewNumber)
		w.Put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.ToChild})
		w.WantSpent(beijing, 900_00, 0)
	}, restoretest.InBook)
}

// TestRenamedPayerKeepsTheDebt: the father may share 1000.00.
func TestRenamedPayerKeepsTheDebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 1000_00)
		held := loseGrantOfChangedPayer(w, ledger.LifeNewName)
		_, _ = w.Request(shanghai, w.Child, "next", "1000.00")
		w.Put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: w.ToChild})
		wantSpentAtMost(w, 1000_00)
	}, restoretest.InBook)
}

// TestWalletMadeWhileAPeerIsPendingLeavesTheDebt: the father may share 1000.00. A lost grant has
// spent 900.00 in Shanghai, and he creates a wallet before Shanghai is back.
func TestWalletMadeWhileAPeerIsPendingLeavesTheDebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 1000_00)
		kin, bind := prepareGrant(w, limitYear)
		mother := regiontest.NewResident(string(beijing), "张桂兰", 43)
		addResident(w, mother)
		wallet := prepareWallet(w, "wallet", mother)
		w.TakeBackup()
		bind()
		w.Pay(shanghai, kin, "lost", "900.00")
		recoverWithout(w, shanghai)
		_, _ = wallet()
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		_, _ = w.Request(beijing, mother, "next", "1000.00")
		bind()
		wantSpentAtMost(w, 1000_00)
	}, restoretest.InBook)
}

// TestOfficeWaitsForAPendingPeer: the account is paid out before Shanghai has shown the debt.
func TestOfficeWaitsForAPendingPeer(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, limitYear)
		w.TakeBackup()
		bind()
		w.Pay(shanghai, kin, "lost", "900.00")
		recoverWithout(w, shanghai)
		postEntry(w, ledger.EntryClose, 0)
		w.WantSpent(beijing, 0, 0)
	}, restoretest.InBook)
}

// TestRevivedWalletLeavesTheDebt: the father may share 1000.00. In the lost interval, he revoked a
// wallet, and another grant spent that money. The wallet pays before the platform has sent the revocation again.
func TestRevivedWalletLeavesTheDebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		letFatherShare(w, 1000_00)
		mother := regiontest.NewResident(string(beijing), "张桂兰", 43)
		addResident(w, mother)
		g, err := prepareWallet(w, "wallet", mother)()
		w.Must(err)
		kin, bind := prepareGrant(w, limitYear)
		w.TakeBackup()
		_, _, err = w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("end"), g.GrantID)
		w.Must(err)
		bind()
		w.Pay(shanghai, kin, "lost", "900.00")
		w.RecoverFully()
		_, _ = w.Request(beijing, mother, "next", "1000.00")
		bind()
		wantSpentAtMost(w, 1000_00)
	}, restoretest.InBook)
}

// TestSecondDebitOfAPostedDebtRaisesAnAlarm: operators have resolved the alarm and posted the amount. The
// platform then sends the lost grant again.
func TestSecondDebitOfAPostedDebtRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		_, held, bind := loseGrant(w, limitYear)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "posted", By: "li"})
		if refused := postEntry(w, ledger.EntrySpend, 900_00); refused != "" {
			w.T.Fatalf("the entry is rejected: %s", refused)
		}
		bind()
		w.WantAlarms("recovery_incomplete " + held)
	}, restoretest.InBook)
}

// TestOpenHoldOfALostWalletIsCaptured: the hospital confirms before the platform has sent the
// wallet again.
func TestOpenHoldOfALostWalletIsCaptured(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		ctx, at := w.T.Context(), w.Regions[shanghai]
		kin, bind := prepareGrant(w, regiontest.WithLimit("1000.00"))
		w.TakeBackup()
		bind()
		p, _, err := at.Service.CreatePayment(ctx, regiontest.RequestKey("lost"), at.PaymentRequest(kin, "visit", "900.00"))
		w.Must(err)
		w.RecoverFully()
		_, _, err = at.Service.Confirm(ctx, regiontest.RequestKey("confirm"), p.PaymentID, nil, time.Second)
		w.Must(err)
		passTime(5 * time.Second)
		w.WantRefunded(shanghai, p.PaymentID, "back", 20_00)
		bind()
		passTime(time.Minute)
		w.WantAlarms()
		w.WantSpent(beijing, 880_00, 120_00)
	}, restoretest.InBook, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestRefundOfAPostedDebtRaisesAnAlarm: operators follow step 3 of the notes on hold_unattributed. The
// hospital then refunds the payment.
func TestRefundOfAPostedDebtRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, limitYear)
		w.TakeBackup()
		bind()
		paid := w.Pay(shanghai, kin, "lost", "900.00")
		w.RecoverFully()
		w.Put(beijing, &ledger.ResolveAlarm{
			What: ledger.AlarmUnattributed, ID: regiontest.HoldOf(paid), Reason: "posted", By: "li",
		})
		if refused := postEntry(w, ledger.EntrySpend, 900_00); refused != "" {
			w.T.Fatalf("the entry is rejected: %s", refused)
		}
		w.WantRefunded(shanghai, paid, "back", 900_00)
		passTime(time.Minute)
		w.WantAlarms("recovery_incomplete " + regiontest.HoldOf(paid))
	}, restoretest.InBook)
}

// TestReopenedAlarmProtectsItsDebt: operators resolve the alarm of an open hold. The capture opens it again.
func TestReopenedAlarmProtectsItsDebt(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		ctx, at := w.T.Context(), w.Regions[shanghai]
		kin, bind := prepareGrant(w, limitYear)
		w.TakeBackup()
		bind()
		p, _, err := at.Service.CreatePayment(ctx, regiontest.RequestKey("lost"), at.PaymentRequest(kin, "visit", "900.00"))
		w.Must(err)
		w.RecoverFully()
		held := regiontest.HoldOf(p.PaymentID)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmUnattributed, ID: held, Reason: "only held", By: "li"})
		_, _, err = at.Service.Confirm(ctx, regiontest.RequestKey("confirm"), p.PaymentID, nil, time.Second)
		w.Must(err)
		passTime(5 * time.Second)
		w.WantAlarms("hold_unattributed " + held)
		postEntry(w, ledger.EntrySpend, restoretest.OpeningBalance)
		wantSpentAtMost(w, restoretest.OpeningBalance-900_00)
	}, restoretest.InBook)
}

// TestOwnSpendingIsNotSharedAfterAPendingPeer: Shanghai has used only another payer's lost grant.
// The father spends his balance while Shanghai is pending, and the office posts that.
func TestOwnSpendingIsNotSharedAfterAPendingPeer(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		addResident(w, regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00))
		w.TakeBackup()
		stranger, _ := w.AddFamily()
		w.Pay(shanghai, stranger, "lost", "100.00")
		recoverWithout(w, shanghai)
		refused := postEntry(w, ledger.EntrySpend, restoretest.OpeningBalance)
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		if p, _ := w.Request(shanghai, w.Child, "next", "900.00"); p.Status == client.PaymentCaptured {
			w.T.Errorf("the entry got %q, and the child has received %s of that money; the entry now gets %q",
				refused, p.Captured, postEntry(w, ledger.EntrySpend, restoretest.OpeningBalance))
		}
	}, restoretest.InBook)
}
