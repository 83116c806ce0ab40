//go:build integration

package exchange_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func limitYear(g *client.GrantRequest) { g.AnnualLimit = "1000.00" }

// withOlderPayments runs in data format 9 until the restore, so no lost payment has its bill's tag in its ID.
func withOlderPayments(t *testing.T, act func(w *lostRegion)) {
	t.Helper()
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		w.upgrade = upgrade
		act(w)
	})
}

// enterAgain requests an amount of the lost bill with a new request ID.
func (w *lostRegion) enterAgain(who regiontest.Person, bill, amount string) error {
	_, err := w.Regions[beijing].MakePayment(w.t.Context(), who, "visit-lost", bill, confirmAtOnce,
		func(f *client.PaymentRequest) { f.Amount = amount })
	return err
}

// TestLostBillIsNotPaidWithAnotherAmount: the lost payment is captured, held, or paid by another region.
func TestLostBillIsNotPaidWithAnotherAmount(t *testing.T) {
	for _, name := range []string{"captured", "held", "remote"} {
		t.Run(name, func(t *testing.T) {
			withOlderPayments(t, func(w *lostRegion) {
				stranger, _ := w.addFamily()
				who, confirm := w.son, confirmAtOnce
				switch name {
				case "held":
					confirm = func(*client.PaymentRequest) {}
				case "remote":
					who = w.niece
				}
				w.takeBackup()
				_, err := w.Regions[beijing].MakePayment(w.t.Context(), who, "visit-lost", "100.00", confirm)
				w.must(err)
				w.recoverFully()
				for _, amount := range []string{"60.00", "150.00"} {
					w.wantCode(w.enterAgain(who, amount, amount), code.PossibleDuplicate)
				}
				w.pay(beijing, stranger, "unrelated", "150.00")
			})
		})
	}
}

// TestLostBillStaysPaidAfterTheAttribution: only the patient still waits, even with another payer. An
// alarm that operators have resolved for another bill does not unblock the lost one.
func TestLostBillStaysPaidAfterTheAttribution(t *testing.T) {
	withOlderPayments(t, func(w *lostRegion) {
		w.takeBackup()
		paid := w.pay(beijing, w.son, "lost", "100.00")
		w.recoverFully()
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toChild})
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toSon})
		w.pay(beijing, w.child, "sibling", "160.00")
		w.createGrant(shanghai, w.aunt, w.son)
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("revoke"), w.toSon)
		w.must(err)
		_, err = w.request(beijing, w.son, "pharmacy", "7.00")
		w.wantCode(err, code.PossibleDuplicate)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: paid, Reason: "another", By: "li"})
		w.pay(beijing, w.son, "pharmacy again", "7.00")
		w.wantCode(w.enterAgain(w.son, "100.00", "60.00"), code.PossibleDuplicate)
		w.wantAlarms("possible_duplicate " + paid)
		w.pay(beijing, w.son, "lost", "100.00")
		w.pay(beijing, w.son, "new", "60.00")
		w.wantSpent(beijing, 260_00, 0)
		w.wantSpent(shanghai, 67_00, 0)
		w.wantAlarms()
	})
}

// TestHoldCountsIfNoBalanceShowsItsPayer: a contribution arrives before the recovery, or many payers have
// the same balance.
func TestHoldCountsIfNoBalanceShowsItsPayer(t *testing.T) {
	for name, others := range map[string]int{"changed": 0, "common": 4 * ledger.DoubtAccountsMax} {
		t.Run(name, func(t *testing.T) {
			withOlderPayments(t, func(w *lostRegion) {
				for i := range others {
					payer := regiontest.NewEmployee(string(beijing), "赵国强", 100+i, 0)
					relative := regiontest.NewResident(string(beijing), "赵小兰", 200+i)
					w.sim.AddPerson(corePersonOf(payer),
						adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: openingBalance.Fen() - 900_00})
					w.sim.AddPerson(corePersonOf(relative), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
					_, err := w.Regions[beijing].MakeGrant(w.t.Context(), payer, relative)
					w.must(err)
				}
				kin, bind := w.prepareGrant(limitYear)
				bind()
				w.takeBackup()
				w.pay(beijing, kin, "lost", "900.00")
				if others == 0 {
					w.sim.Credit(corePersonOf(w.father), "january", 200_00)
				}
				w.recoverFully()
				w.wantCode(w.enterAgain(kin, "900.00", "50.00"), code.PossibleDuplicate)
				w.pay(shanghai, kin, "within", "100.00")
				_, _ = w.request(shanghai, kin, "beyond", "50.00")
				w.wantTakenAtMost(1000_00)
			})
		})
	}
}

// TestLostFirstWalletStopsNoOtherPayer: the backup does not know the wallet's payer. The patient also has a
// payer in another region.
func TestLostFirstWalletStopsNoOtherPayer(t *testing.T) {
	withOlderPayments(t, func(w *lostRegion) {
		w.takeBackup()
		kin, _ := w.addFamily(withLimit("500.00"))
		w.pay(beijing, kin, "lost", "100.00")
		w.recoverFully()
		w.pay(beijing, w.son, "unrelated", "150.00")
		w.createGrant(shanghai, w.aunt, kin)
		w.wantCode(w.enterAgain(kin, "100.00", "100.00"), code.PossibleDuplicate)
	})
}

// TestCompletionDoesNotPayALostBill: an emergency payment is declined before the backup, and another
// payment of its bill is lost.
func TestCompletionDoesNotPayALostBill(t *testing.T) {
	withOlderPayments(t, func(w *lostRegion) {
		ctx, at := w.t.Context(), w.Regions[beijing]
		kin, bind := w.prepareGrant(limitYear)
		declined, err := at.MakePayment(ctx, kin, "visit-lost", "100.00", confirmAtOnce,
			func(f *client.PaymentRequest) { f.Purpose = "emergency" })
		w.must(err)
		bind()
		w.takeBackup()
		w.pay(beijing, kin, "lost", "60.00")
		w.recoverFully()
		_, _, err = at.Service.Complete(ctx, regiontest.RequestKey("complete"), declined.PaymentID, client.Completion{})
		w.wantCode(err, code.PossibleDuplicate)
	})
}
