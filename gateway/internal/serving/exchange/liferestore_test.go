//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *lostRegion) enterEvent(number string, kind ledger.LifeKind, who regiontest.Person, next *regiontest.Person) {
	w.t.Helper()
	w.must(w.Regions[beijing].EnterLifeEvent(w.t.Context(), number, kind, who, next))
	passTime(2 * time.Second)
}

// TestLostPaymentIsBookedAfterADeath: a peer returns a lost payment and its refund only after the payer's
// death was entered. The terminated account still pays for what it has spent, so the heirs get the right balance.
func TestLostPaymentIsBookedAfterADeath(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		w.takeBackup()
		paid := w.pay(shanghai, w.child, "lost", "100.00")
		w.wantRefunded(shanghai, paid, "first", 30_00)
		w.changeLanes(shanghai, w.Bus.Cut)
		w.restore()
		w.begin()
		w.finish()
		w.enterEvent("1", ledger.LifeDied, w.father, nil)

		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.wantSettled()
		w.wantSpent(beijing, 70_00, 0)
		w.wantAlarms()
		w.wantRefunded(shanghai, paid, "second", 40_00)
		w.wantSuspense("suspense_restored") // the account is still terminated
	})
}

// TestLostNewNumberBeforeALostDeath: the recovery has rebuilt the death from a grant. Both events can
// still be entered again in their original order.
func TestLostNewNumberBeforeALostDeath(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		paid := w.pay(shanghai, w.child, "paid", "100.00")
		w.takeBackup()
		next := w.father
		next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
		enterBoth := func() {
			w.enterEvent("1", ledger.LifeNewNumber, w.father, &next)
			w.enterEvent("2", ledger.LifeDied, next, nil)
		}
		enterBoth()
		w.restore()
		w.begin()
		enterBoth()
		w.finish()
		w.wantRefunded(shanghai, paid, "back", 40_00)
		w.wantSuspense("suspense_restored")
	})
}

// TestLostNumberThatHasChangedAgain: the core system confirms only the second of two lost events.
func TestLostNumberThatHasChangedAgain(t *testing.T) {
	t.Parallel()
	withWalletFamily(t, []federation.Region{beijing}, func(w *walletFamily) {
		lost := &lostRegion{threeRegions: &threeRegions{Federation: w.Federation, t: w.t}}
		w.bind(w.mother)
		lost.takeBackup()
		first := w.renumber(&w.son, 77)
		first()
		second := w.renumber(&w.son, 78)
		second()
		lost.restore()
		lost.begin()
		first()
		second()
		lost.finish()
		w.wantPaid(w.mother, "1.00")

		w.skipDays(2)
		old, mistyped := w.son, w.son
		mistyped.IDNumber = regiontest.IdentityNumber(old.Region, 80)
		w.renumber(&w.son, 79)
		if w.Regions[beijing].EnterLifeEvent(w.t.Context(), "3", ledger.LifeNewNumber, old, &mistyped) == nil {
			w.t.Error("an unconfirmed number is accepted long after the recovery")
		}
	})
}

// TestLostNewNumberWithARecoveredGrant: a peer's grant brings the new number back before its event.
func TestLostNewNumberWithARecoveredGrant(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		w.takeBackup()
		next := w.son
		next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
		w.enterEvent("1", ledger.LifeNewNumber, w.son, &next)
		id, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, next)
		w.must(err)
		w.recoverFully()
		w.enterEvent("1", ledger.LifeNewNumber, w.son, &next)
		_, err = w.Regions[beijing].MakePayment(w.t.Context(), next, "bill", "5.00", func(f *client.PaymentRequest) {
			f.Confirm, f.Grants = client.ConfirmAuto, []string{id}
		})
		w.must(err)
		w.wantSpent(shanghai, 5_00, 0)
	})
}

func (w *lostRegion) wantGrantStatus(home federation.Region, id, status string) {
	w.t.Helper()
	if g, err := w.Regions[home].Service.Grant(w.t.Context(), id); err != nil || g.Status != status {
		w.t.Errorf("grant %s is %q and not %q: %s, %v", id, g.Status, status, g.EndCause, err)
	}
}

// bindSon creates a grant from Shanghai to the son.
func (w *lostRegion) bindSon() string {
	w.t.Helper()
	id, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.son)
	w.must(err)
	passTime(2 * time.Second)
	return id
}

// TestGrantAfterALostWithdrawalOfADeath: a death that was withdrawn does not end a later grant,
// whether the backup has the death or it is entered again. It ends the earlier grant.
func TestGrantAfterALostWithdrawalOfADeath(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ hasDeath, lacksPeer bool }{
		"both lost": {}, "withdrawal lost": {hasDeath: true}, "both lost without a peer": {lacksPeer: true},
		"withdrawal lost without a peer": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withLostRegion(t, false, true, func(w *lostRegion) {
				enterBoth := func() {
					_ = w.Regions[beijing].EnterLifeEvent(w.t.Context(), "1", ledger.LifeDied, w.son, nil) // it may be known
					w.enterEvent("2", ledger.LifeDeathWithdrawn, w.son, nil)
				}
				if c.hasDeath {
					w.enterEvent("1", ledger.LifeDied, w.son, nil)
				}
				w.takeBackup()
				enterBoth()
				later := w.bindSon()
				if c.lacksPeer {
					w.changeLanes(fuzhou, w.Bus.Cut)
					w.restore()
					w.begin()
					w.finish()
					enterBoth()
					w.changeLanes(fuzhou, w.Bus.Mend)
					passTime(30 * time.Second)
				} else {
					w.restore()
					w.begin()
					enterBoth()
					w.finish()
				}
				w.wantGrantStatus(shanghai, later, client.GrantActive)
				w.wantGrantStatus(beijing, w.toSon, client.GrantEnded)
				w.pay(beijing, w.son, "after", "5.00")
				w.wantSpent(shanghai, 5_00, 0)
			})
		})
	}
}

// TestDeathDuringARecoveryEndsALostGrant: the end only waits until the recovery is finished.
func TestDeathDuringARecoveryEndsALostGrant(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		w.takeBackup()
		id := w.bindSon()
		w.restore()
		w.begin()
		w.enterEvent("1", ledger.LifeDied, w.son, nil)
		w.wantGrantStatus(beijing, w.toSon, client.GrantEnded)
		w.finish()
		w.wantGrantStatus(shanghai, id, client.GrantEnded)
	})
}

// TestPayersGrantBeforeALostEventIsEnteredAgain: while a peer is unreachable, a platform can create
// a lost grant again before the operators have entered its payer's move and return.
func TestPayersGrantBeforeALostEventIsEnteredAgain(t *testing.T) {
	t.Parallel()
	for back, status := range map[bool]string{true: client.GrantActive, false: client.GrantEnded} {
		withLostRegion(t, false, true, func(w *lostRegion) {
			relative := regiontest.NewResident(string(beijing), "王小兰", 6)
			w.must(w.Regions[beijing].OpenAccounts(w.t.Context(), relative))
			w.takeBackup()
			w.changeLanes(shanghai, w.Bus.Cut)
			w.restore()
			w.begin()
			w.finish()
			id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, relative)
			w.must(err)
			if w.enterEvent("1", ledger.LifeMovedOut, w.father, nil); back {
				w.enterEvent("2", ledger.LifeMovedBack, w.father, nil)
			}
			w.changeLanes(shanghai, w.Bus.Mend)
			passTime(30 * time.Second)
			w.wantGrantStatus(beijing, w.toSon, client.GrantEnded)
			w.wantGrantStatus(beijing, id, status)
		})
	}
}

// TestLostStatusBeforeALostDeath: the recovery has rebuilt the death from a grant. An earlier suspension
// can still be entered again, and it applies after the death is withdrawn.
func TestLostStatusBeforeALostDeath(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		enterAll := func() {
			w.setFatherStatus(policy.StatusSuspended, 0)
			w.enterEvent("1", ledger.LifeDied, w.father, nil)
			w.enterEvent("2", ledger.LifeDeathWithdrawn, w.father, nil)
		}
		w.takeBackup()
		enterAll()
		w.restore()
		w.begin()
		enterAll()
		w.finish()
		if _, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, w.niece); code.Of(err) != code.PayerNotInsured {
			t.Errorf("a suspended payer gets %v", err)
		}
		w.setFatherStatus(policy.StatusNormal, 0)
		w.createGrant(beijing, w.father, w.niece)
	})
}

// TestEndedWalletIsNotOverdrawnByALostPayment: one peer returns the end of a wallet before another
// returns its payment. An overdraft would keep the payer's personal information forever.
func TestEndedWalletIsNotOverdrawnByALostPayment(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		id := w.makeWallet("200.00")
		w.takeBackup()
		w.pay(shanghai, w.niece, "lost", "80.00")
		w.enterEvent("1", ledger.LifeDied, w.father, nil)
		w.changeLanes(shanghai, w.Bus.Cut)
		w.restore()
		w.begin()
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.finish()
		passTime(30 * time.Second)
		w.wantSpent(beijing, 80_00, 0)
		w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			g, err := v.Grant(id)
			if err == nil && g.Reserve.Overdrawn != 0 {
				t.Errorf("the wallet is overdrawn by %s", g.Reserve.Overdrawn)
			}
			return err
		}))
		if returned := w.sumNotices(ledger.NoticeWalletReturn); returned != 120_00 {
			t.Errorf("the wallet has returned %s", returned)
		}
	})
}

// TestDelayedEndComesWithoutThePeer: the daily check ends the grant if the peer never returns.
func TestDelayedEndComesWithoutThePeer(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		w.takeBackup()
		w.changeLanes(shanghai, w.Bus.Cut)
		w.restore()
		w.begin()
		w.finish()
		id, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, w.niece)
		w.must(err)
		w.enterEvent("1", ledger.LifeDied, w.father, nil)
		for range 3 {
			w.skipped.Add(int64(25 * time.Hour))
			passTime(2 * time.Minute)
		}
		w.wantGrantStatus(beijing, id, client.GrantEnded)
	})
}

// TestAttributionAfterANewNumber: two grants can have paid a lost payment. Its patient, who lives in
// another region, gets a new identity number before operators name the grant.
func TestAttributionAfterANewNumber(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inPlainCore, true, func(w *lostRegion) {
		uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, openingBalance)
		w.addResident(uncle)
		w.createGrant(beijing, uncle, w.child)
		w.takeBackup()
		paid := w.pay(beijing, w.child, "lost", "100.00")
		w.recoverFully()
		w.pay(beijing, w.child, "lost", "100.00")
		w.wantAlarms("hold_unattributed " + holdOf(paid))
		next := w.child
		next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
		w.must(w.Regions[fuzhou].EnterLifeEvent(w.t.Context(), "1", ledger.LifeNewNumber, w.child, &next))
		passTime(5 * time.Second)
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toChild})
		w.wantAlarms()
	})
}
