package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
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
