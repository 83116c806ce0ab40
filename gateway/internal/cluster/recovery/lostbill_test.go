//go:build integration

package recovery_test

import (
	"testing"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func limitYear(g *client.GrantRequest) { g.AnnualLimit = "1000.00" }

// withOlderPayments runs in data format 9 until the restore, so no lost payment has its bill's tag in its ID.
func withOlderPayments(t *testing.T, act func(w *restoretest.LostRegion)) {
	t.Helper()
	withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
		w.Upgrade = upgrade
		act(w)
	})
}

// enterAgain requests an amount of the lost bill with a new request ID.
func enterAgain(w *restoretest.LostRegion, who regiontest.Person, bill, amount string) error {
	_, err := w.Regions[beijing].MakePayment(w.T.Context(), who, "visit-lost", bill, confirmAtOnce,
		func(f *client.PaymentRequest) { f.Amount = amount })
	return err
}

// TestLostBillIsNotPaidWithAnotherAmount: the lost payment is captured, held, or paid by another region.
func TestLostBillIsNotPaidWithAnotherAmount(t *testing.T) {
	for _, name := range []string{"captured", "held", "remote"} {
		t.Run(name, func(t *testing.T) {
			withOlderPayments(t, func(w *restoretest.LostRegion) {
				stranger, _ := w.AddFamily()
				who, confirm := w.Son, confirmAtOnce
				switch name {
				case "held":
					confirm = func(*client.PaymentRequest) {}
				case "remote":
					who = w.Niece
				}
				w.TakeBackup()
				_, err := w.Regions[beijing].MakePayment(w.T.Context(), who, "visit-lost", "100.00", confirm)
				w.Must(err)
				w.RecoverFully()
				for _, amount := range []string{"60.00", "150.00"} {
					w.WantCode(enterAgain(w, who, amount, amount), code.PossibleDuplicate)
				}
				w.Pay(beijing, stranger, "unrelated", "150.00")
			})
		})
	}
}

// TestLostBillStaysPaidAfterTheAttribution: only the patient still waits, even with another payer. An
// alarm that operators have resolved for another bill does not unblock the lost one.
func TestLostBillStaysPaidAfterTheAttribution(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		paid := w.Pay(beijing, w.Son, "lost", "100.00")
		w.RecoverFully()
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToChild})
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToSon})
		w.Pay(beijing, w.Child, "sibling", "160.00")
		w.CreateGrant(shanghai, w.Aunt, w.Son)
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"), w.ToSon)
		w.Must(err)
		_, err = w.Request(beijing, w.Son, "pharmacy", "7.00")
		w.WantCode(err, code.PossibleDuplicate)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: paid, Reason: "another", By: "li"})
		w.Pay(beijing, w.Son, "pharmacy again", "7.00")
		w.WantCode(enterAgain(w, w.Son, "100.00", "60.00"), code.PossibleDuplicate)
		w.WantAlarms("possible_duplicate " + paid)
		w.Pay(beijing, w.Son, "lost", "100.00")
		w.Pay(beijing, w.Son, "new", "60.00")
		w.WantSpent(beijing, 260_00, 0)
		w.WantSpent(shanghai, 67_00, 0)
		w.WantAlarms()
	})
}

// TestHoldCountsIfNoBalanceShowsItsPayer: a contribution arrives before the recovery, or many payers have
// the same balance.
func TestHoldCountsIfNoBalanceShowsItsPayer(t *testing.T) {
	for name, others := range map[string]int{"changed": 0, "common": 4 * ledger.DoubtAccountsMax} {
		t.Run(name, func(t *testing.T) {
			withOlderPayments(t, func(w *restoretest.LostRegion) {
				for i := range others {
					payer := regiontest.NewEmployee(string(beijing), "赵国强", 100+i, 0)
					relative := regiontest.NewResident(string(beijing), "赵小兰", 200+i)
					w.Sim.AddPerson(regiontest.CorePersonOf(payer),
						adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: restoretest.OpeningBalance.Fen() - 900_00})
					w.Sim.AddPerson(regiontest.CorePersonOf(relative), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
					_, err := w.Regions[beijing].MakeGrant(w.T.Context(), payer, relative)
					w.Must(err)
				}
				kin, bind := prepareGrant(w, limitYear)
				bind()
				w.TakeBackup()
				w.Pay(beijing, kin, "lost", "900.00")
				if others == 0 {
					w.Sim.Credit(regiontest.CorePersonOf(w.Father), "january", 200_00)
				}
				w.RecoverFully()
				w.WantCode(enterAgain(w, kin, "900.00", "50.00"), code.PossibleDuplicate)
				w.Pay(shanghai, kin, "within", "100.00")
				_, _ = w.Request(shanghai, kin, "beyond", "50.00")
				wantTakenAtMost(w, 1000_00)
			})
		})
	}
}

// TestLostFirstWalletStopsNoOtherPayer: the backup does not know the wallet's payer. The patient also has a
// payer in another region.
func TestLostFirstWalletStopsNoOtherPayer(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		kin, _ := w.AddFamily(regiontest.WithLimit("500.00"))
		w.Pay(beijing, kin, "lost", "100.00")
		w.RecoverFully()
		w.Pay(beijing, w.Son, "unrelated", "150.00")
		w.CreateGrant(shanghai, w.Aunt, kin)
		w.WantCode(enterAgain(w, kin, "100.00", "100.00"), code.PossibleDuplicate)
	})
}

// TestCompletionDoesNotPayALostBill: an emergency payment is declined before the backup, and another
// payment of its bill is lost.
func TestCompletionDoesNotPayALostBill(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		ctx, at := w.T.Context(), w.Regions[beijing]
		kin, bind := prepareGrant(w, limitYear)
		declined, err := at.MakePayment(ctx, kin, "visit-lost", "100.00", confirmAtOnce,
			func(f *client.PaymentRequest) { f.Purpose = "emergency" })
		w.Must(err)
		bind()
		w.TakeBackup()
		w.Pay(beijing, kin, "lost", "60.00")
		w.RecoverFully()
		_, _, err = at.Service.Complete(ctx, regiontest.RequestKey("complete"), declined.PaymentID, client.Completion{})
		w.WantCode(err, code.PossibleDuplicate)
	})
}
