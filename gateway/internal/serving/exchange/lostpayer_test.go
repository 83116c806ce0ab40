package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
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

// TestBookWalletIsNotFundedTwiceByANewRequest: only the masks in a peer's evidence show the payer.
func TestBookWalletIsNotFundedTwiceByANewRequest(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		ctx, other := w.t.Context(), regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00)
		kin, held, _ := w.loseGrant(withLimit("1000.00"))
		id, err := w.Regions[beijing].MakeGrant(ctx, w.father, kin, withLimit("1000.00"))
		w.must(err)
		w.wantLeft(id, "100.00")
		w.must(w.Regions[beijing].OpenAccounts(ctx, other))
		unrelated, err := w.Regions[beijing].MakeGrant(ctx, other, kin, withLimit("1000.00"))
		w.must(err)
		w.wantLeft(unrelated, "1000.00")
		w.put(beijing, &ledger.AttributeHold{HoldID: held, GrantID: id})
		w.wantLeft(id, "100.00")
		w.wantAlarms()
	}, inBook)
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
				w.wantLeft(id, "100.00")
				_, other := w.addFamily(withLimit("1000.00"))
				w.wantLeft(other, "1000.00")
			}, inPlainCore, inCoreWithNotes)
		})
	}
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

// TestOtherWalletGetsItsMoneyBack: the payer's new wallet withholds money only until the lost grant is
// sent again, although another payer's hold stays unattributed.
func TestOtherWalletGetsItsMoneyBack(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, kind string) {
		kin, bind := w.prepareGrant(withLimit("1000.00"))
		if kind == inBook {
			w.must(w.Regions[beijing].OpenAccounts(w.t.Context(), regiontest.NewEmployee(string(beijing), "赵国强", 41, 5000_00)))
		}
		w.takeBackup()
		bind()
		paid := w.pay(shanghai, kin, "lost", "900.00")
		stranger, _ := w.addFamily(withLimit("1000.00"))
		left := w.pay(shanghai, stranger, "other", "950.00")
		w.recoverFully()
		id := w.makeWallet("1000.00")
		w.wantLeft(id, "100.00")
		w.wantRefunded(shanghai, paid, "back", 50_00)
		w.wantLeft(id, "150.00")
		w.wantLeft(bind(), "150.00")
		w.wantLeft(id, "1000.00")
		w.wantAlarms("hold_unattributed " + holdOf(left))
	}, inBook, inPlainCore, inCoreWithNotes)
}
