//go:build integration

package recovery_test

import (
	"strconv"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// enterUnderNewVisit requests an amount of the lost bill of 100.00, with a new request ID and a new visit ID.
func enterUnderNewVisit(w *restoretest.LostRegion, who regiontest.Person, amount string) error {
	_, err := w.Regions[beijing].MakePayment(w.T.Context(), who, "visit-new", "100.00", confirmAtOnce,
		func(f *client.PaymentRequest) { f.Bill.ID, f.Amount = "visit-lost ", amount })
	return err
}

// payLostBill pays 70.00 of a bill of 100.00, or retries that request.
func payLostBill(w *restoretest.LostRegion, who regiontest.Person) string {
	w.T.Helper()
	f := w.Regions[beijing].PaymentRequest(who, "visit-lost", "100.00")
	f.Amount, f.Confirm = "70.00", client.ConfirmAuto
	p, _, err := w.Regions[beijing].Service.CreatePayment(w.T.Context(), regiontest.RequestKey("lost"), f)
	if err != nil || p.Captured != "70.00" {
		w.T.Fatalf("%+v, %v", p, err)
	}
	return p.PaymentID
}

// payThroughShanghaiOnly pays the lost bill from the aunt's grant, which she then revokes. Only the father is left.
func payThroughShanghaiOnly(w *restoretest.LostRegion) string {
	w.T.Helper()
	paid := payLostBill(w, w.Niece)
	_, _, err := w.Regions[shanghai].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"),
		w.ReadPayment(paid).Legs[0].GrantID)
	w.Must(err)
	passTime(3 * time.Second)
	return paid
}

// TestLostBillIsKnownByItsPaymentID: nothing but the payment's ID shows which bill was paid. The rest of
// the bill can still be paid, and other bills are not delayed, even with the same amount.
func TestLostBillIsKnownByItsPaymentID(t *testing.T) {
	t.Parallel()
	stories := map[string]func(w *restoretest.LostRegion) regiontest.Person{
		"the grant is lost": func(w *restoretest.LostRegion) regiontest.Person {
			kin, _ := w.AddFamily()
			payLostBill(w, kin)
			w.RecoverFully()
			w.CreateGrant(shanghai, w.Aunt, kin)
			return kin
		},
		"no balance fits": func(w *restoretest.LostRegion) regiontest.Person {
			payLostBill(w, w.Son)
			w.Sim.Credit(regiontest.CorePersonOf(w.Father), "january", 200_00)
			w.RecoverFully()
			return w.Son
		},
		"a peer has paid": func(w *restoretest.LostRegion) regiontest.Person {
			payLostBill(w, w.Niece)
			w.RecoverFully()
			return w.Niece
		},
		"a peer without evidence has paid": func(w *restoretest.LostRegion) regiontest.Person {
			payLostBill(w, w.Niece)
			recoverWithOldPeer(w, shanghai)
			acceptBoth(w)
			return w.Niece
		},
	}
	for name, lose := range stories {
		t.Run(name, func(t *testing.T) {
			withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
				w.TakeBackup()
				who := lose(w)
				w.WantCode(enterUnderNewVisit(w, who, "30.01"), code.AmountExceedsSelfBorne)
				w.Must(enterUnderNewVisit(w, who, "30.00"))
				w.WantCode(enterUnderNewVisit(w, who, "0.01"), code.AmountExceedsSelfBorne)
				w.Pay(beijing, w.Child, "unrelated", "70.00")
				w.Pay(beijing, who, "another bill", "70.00")
			}, restoretest.InPlainCore)
		})
	}
}

// TestBillTagIsUsedAfterAnUpgrade: the backup is from before the upgrade. The region is upgraded again
// before its recovery, or release 0.6.0 has recovered it before that.
func TestBillTagIsUsedAfterAnUpgrade(t *testing.T) { //nolint:tparallel // withOlderRegion calls t.Parallel.
	t.Parallel()
	for _, isUpgradedFirst := range []bool{true, false} {
		t.Run(strconv.FormatBool(isUpgradedFirst), func(t *testing.T) {
			withOlderRegion(t, func(w *restoretest.LostRegion, _ *terminatingCore, upgrade func()) {
				w.TakeBackup()
				upgrade()
				payLostBill(w, w.Son)
				if w.HoldBack(); isUpgradedFirst {
					w.Upgrade = upgrade
				}
				w.RecoverFully()
				upgrade()
				w.WantCode(enterUnderNewVisit(w, w.Son, "30.01"), code.AmountExceedsSelfBorne)
				w.Pay(beijing, w.Child, "unrelated", "70.00")
				payLostBill(w, w.Son)
				w.WantSpent(beijing, 140_00, 0)
			})
		})
	}
}

// TestLostBillWaitsForAnUnreachablePeer: the peer's responses show that it may have paid the bill.
func TestLostBillWaitsForAnUnreachablePeer(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		w.CreateGrant(beijing, w.Father, w.Niece)
		w.TakeBackup()
		payThroughShanghaiOnly(w)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		w.WantCode(enterUnderNewVisit(w, w.Niece, "60.00"), code.RegionRecovering)
		w.Pay(beijing, w.Niece, "another bill", "5.00")
		w.WantSpent(beijing, 5_00, 0)
	})
}

// TestBillThatWasPaidAgainRaisesAnAlarm: Kafka has lost the peer's responses, so the bill is paid again
// before the peer is compared.
func TestBillThatWasPaidAgainRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		lane := federation.Lane{From: shanghai, To: beijing}
		w.CreateGrant(beijing, w.Father, w.Niece)
		w.TakeBackup()
		before := len(w.Bus.Records(federation.Inbox(beijing)))
		paid := payThroughShanghaiOnly(w)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Bus.LoseTail(lane, len(w.Bus.Records(federation.Inbox(beijing)))-before)
		w.Begin()
		w.Finish()
		w.Must(enterUnderNewVisit(w, w.Niece, "60.00"))
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.WantAlarms("paid_twice " + paid)
	}, restoretest.InPlainCore)
}

// TestRetryShowsThatAnOlderBillWasPaidAgain: the lost payment has no tag of its bill.
func TestRetryShowsThatAnOlderBillWasPaidAgain(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		paid := payLostBill(w, w.Niece)
		w.RecoverFully()
		w.Must(enterUnderNewVisit(w, w.Niece, "60.00"))
		payLostBill(w, w.Niece)
		w.WantAlarms("paid_twice " + paid)
	})
}
