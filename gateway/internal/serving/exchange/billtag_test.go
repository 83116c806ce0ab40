//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
)

// enterUnderNewVisit requests an amount of the lost bill of 100.00, with a new request ID and a new visit ID.
func (w *lostRegion) enterUnderNewVisit(who regiontest.Person, amount string) error {
	_, err := w.Regions[beijing].MakePayment(w.t.Context(), who, "visit-new", "100.00", confirmAtOnce,
		func(f *client.PaymentRequest) { f.Bill.ID, f.Amount = "visit-lost ", amount })
	return err
}

// payLostBill pays 70.00 of a bill of 100.00, or retries that request.
func (w *lostRegion) payLostBill(who regiontest.Person) string {
	w.t.Helper()
	f := w.Regions[beijing].PaymentRequest(who, "visit-lost", "100.00")
	f.Amount, f.Confirm = "70.00", client.ConfirmAuto
	p, _, err := w.Regions[beijing].Service.CreatePayment(w.t.Context(), regiontest.RequestKey("lost"), f)
	if err != nil || p.Captured != "70.00" {
		w.t.Fatalf("%+v, %v", p, err)
	}
	return p.PaymentID
}

// payThroughShanghaiOnly pays the lost bill from the aunt's grant, which she then revokes. Only the father is left.
func (w *lostRegion) payThroughShanghaiOnly() string {
	w.t.Helper()
	paid := w.payLostBill(w.niece)
	_, _, err := w.Regions[shanghai].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("revoke"),
		w.readPayment(paid).Legs[0].GrantID)
	w.must(err)
	passTime(3 * time.Second)
	return paid
}

// TestLostBillIsKnownByItsPaymentID: nothing but the payment's ID shows which bill was paid. The rest of
// the bill can still be paid, and other bills are not delayed, even with the same amount.
func TestLostBillIsKnownByItsPaymentID(t *testing.T) {
	t.Parallel()
	stories := map[string]func(w *lostRegion) regiontest.Person{
		"the grant is lost": func(w *lostRegion) regiontest.Person {
			kin, _ := w.addFamily()
			w.payLostBill(kin)
			w.recoverFully()
			w.createGrant(shanghai, w.aunt, kin)
			return kin
		},
		"no balance fits": func(w *lostRegion) regiontest.Person {
			w.payLostBill(w.son)
			w.sim.Credit(corePersonOf(w.father), "january", 200_00)
			w.recoverFully()
			return w.son
		},
		"a peer has paid": func(w *lostRegion) regiontest.Person {
			w.payLostBill(w.niece)
			w.recoverFully()
			return w.niece
		},
		"a peer without evidence has paid": func(w *lostRegion) regiontest.Person {
			w.payLostBill(w.niece)
			w.recoverWithOldPeer(shanghai)
			w.acceptBoth()
			return w.niece
		},
	}
	for name, lose := range stories {
		t.Run(name, func(t *testing.T) {
			withLostAccounts(t, func(w *lostRegion, _ string) {
				w.takeBackup()
				who := lose(w)
				w.wantCode(w.enterUnderNewVisit(who, "30.01"), code.AmountExceedsSelfBorne)
				w.must(w.enterUnderNewVisit(who, "30.00"))
				w.wantCode(w.enterUnderNewVisit(who, "0.01"), code.AmountExceedsSelfBorne)
				w.pay(beijing, w.child, "unrelated", "70.00")
				w.pay(beijing, who, "another bill", "70.00")
			}, inPlainCore)
		})
	}
}

// TestBillTagIsUsedAfterAnUpgrade: the backup is from before the upgrade, and the region is recovered
// before it upgrades again.
func TestBillTagIsUsedAfterAnUpgrade(t *testing.T) {
	withOlderRegion(t, func(w *lostRegion, _ *terminatingCore, upgrade func()) {
		w.takeBackup()
		upgrade()
		w.payLostBill(w.son)
		w.holdBack()
		w.recoverFully()
		upgrade()
		w.wantCode(w.enterUnderNewVisit(w.son, "30.01"), code.AmountExceedsSelfBorne)
		w.pay(beijing, w.child, "unrelated", "70.00")
		w.payLostBill(w.son)
		w.wantSpent(beijing, 140_00, 0)
	})
}

// TestLostBillWaitsForAnUnreachablePeer: the peer's responses show that it may have paid the bill.
func TestLostBillWaitsForAnUnreachablePeer(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		w.createGrant(beijing, w.father, w.niece)
		w.takeBackup()
		w.payThroughShanghaiOnly()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.restore()
		w.beginUnheard()
		w.finish()
		w.wantCode(w.enterUnderNewVisit(w.niece, "60.00"), code.RegionRecovering)
		w.pay(beijing, w.niece, "another bill", "5.00")
		w.wantSpent(beijing, 5_00, 0)
	})
}

// TestBillThatWasPaidAgainRaisesAnAlarm: Kafka has lost the peer's responses, so the bill is paid again
// before the peer is compared.
func TestBillThatWasPaidAgainRaisesAnAlarm(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		lane := federation.Lane{From: shanghai, To: beijing}
		w.createGrant(beijing, w.father, w.niece)
		w.takeBackup()
		before := len(w.Bus.Records(lane))
		paid := w.payThroughShanghaiOnly()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.restore()
		w.Bus.LoseTail(lane, len(w.Bus.Records(lane))-before)
		w.beginUnheard()
		w.finish()
		w.must(w.enterUnderNewVisit(w.niece, "60.00"))
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.wantAlarms("paid_twice " + paid)
	}, inPlainCore)
}

// TestRetryShowsThatAnOlderBillWasPaidAgain: the lost payment has no tag of its bill.
func TestRetryShowsThatAnOlderBillWasPaidAgain(t *testing.T) {
	withOlderPayments(t, func(w *lostRegion) {
		w.takeBackup()
		paid := w.payLostBill(w.niece)
		w.recoverFully()
		w.must(w.enterUnderNewVisit(w.niece, "60.00"))
		w.payLostBill(w.niece)
		w.wantAlarms("paid_twice " + paid)
	})
}
