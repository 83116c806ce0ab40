package aging_test

import (
	"fmt"
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestClaimedLateRefundIsNotRepeated: a restore has lost a late refund, and the payer's region can only
// claim it. The platform's retry must not refund the archived payment again.
func TestClaimedLateRefundIsNotRepeated(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p := f.Pay(f.NewOrder(f.Mother, "100.00"))
	f.Age(440)
	refundID := "r" + p.ID[1:] + "-1"
	f.Must(shanghai, &ledger.Restored{})
	f.Must(shanghai, &ledger.BeginRecovery{Generation: 2, Epoch: 2})
	f.Must(shanghai, &ledger.ReportSource{Generation: 2, Source: shanghai})
	f.Must(shanghai, &ledger.ReportSource{Generation: 2, Source: beijing, Unproven: true})
	f.Must(shanghai, &ledger.FinishRecovery{Generation: 2})
	link, err := f.View(shanghai).Link(beijing)
	ledgertest.NoError(t, err)
	f.Must(shanghai, &ledger.ReportDifferences{
		Peer: beijing, Epoch: link.Out.Epoch, Listed: true, Compared: true, PeerCompared: true,
		Differences: []ledger.Difference{{
			Kind: ledger.ObligationRefundLeg, ID: refundID + "/" + p.Legs[0].HoldID, There: "done", AmountThere: 3000,
		}},
	})
	f.Must(shanghai, &ledger.AcceptDifferences{Peer: beijing, Epoch: link.Out.Epoch})

	f.Must(shanghai, f.Find(shanghai, ledger.PaymentKey(p.ID)))
	if out := f.Apply(shanghai, f.RefundCommand(p, "30.00")); out.Code != code.PossibleDuplicate {
		t.Fatalf("the retry gets %+v", out)
	}
	f.WantRefund(refundID, "done 30.00; 110000 done 30.00")
}

// TestBillIsCheckedAcrossDrop: a bill's payment leaves the state after the leader has looked the bill up, and
// before the new payment is applied.
func TestBillIsCheckedAcrossDrop(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p := f.Pay(f.NewOrder(f.Mother, "100.00"))
	f.Pass(ledgertest.OneDay)
	f.ClearDays()
	f.Pass(440 * ledgertest.OneDay)
	no := f.CutPayments(shanghai)
	again := f.NewOrder(f.Mother, "100.00")
	shares, err := f.View(shanghai).ArchivedBillShares(f.Regions[shanghai].Nodes[0].Machine.InForce(), p.Institution,
		p.Bill.ID)
	ledgertest.NoError(t, err)
	again.Bill, again.ArchivedShares = p.Bill, shares
	f.DropPayments(shanghai, no)
	f.Refuses(shanghai, again, code.AmountExceedsSelfBorne)
}

// TestPeerCannotCrowdOutLateRefunds: messages about invented old holds use only their sender's room to wait.
func TestPeerCannotCrowdOutLateRefunds(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	aunt := f.Live("Aunt", shanghai, ledgertest.Resident())
	f.Grants(f.Live("Niece", shanghai, ledgertest.Employee(1_000_000, 1_000_000)), aunt)
	p := f.Pay(f.NewOrder(aunt, "100.00"))
	f.Age(440)
	const limit = 1024
	for i := range limit + 1 {
		f.Tells(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
			HoldId: fmt.Sprintf("h-%s-0-%d", beijing, i), PaymentId: fmt.Sprintf("p-%s-0", beijing), ActId: "a",
		}}}, nil)
	}
	f.Flow()
	if n := len(f.View(shanghai).ListWaiting()); n != limit {
		t.Fatalf("messages wait for %d holds", n)
	}
	f.Must(shanghai, f.Find(shanghai, ledger.PaymentKey(p.ID)))
	id := f.Refunds(p, "100.00")
	f.Must(shanghai, f.Find(shanghai, state.Key(state.KeyHold, p.Legs[0].HoldID)))
	f.WantRefund(id, "done 100.00; 310000 done 100.00")
}

// TestUnreportedPremiumStays: a home that begins its register late still learns of an old premium, so
// nobody can pay it again. The payment leaves after its insured year even if the home never does.
func TestUnreportedPremiumStays(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p, father := f.PayPremium(false)
	f.Age(410)
	f.Must(shanghai, &ledger.ReportPremiums{Home: beijing})
	f.Flow()
	if s, err := f.View(beijing).PremiumStatus(ledgertest.Premium, p.InsuredYear, father); err != nil ||
		s.PaymentID != p.ID {
		t.Errorf("the register has %+v, %v", s, err)
	}

	f = ledgertest.NewAgingFederation(t)
	p, _ = f.PayPremium(false)
	f.Age(1200)
	f.WantInState(p, false)
}

// TestRegisterRecallsNoPremium: after a restore, a home repeats its response for every premium in its
// register. That must not bring them all back into the state.
func TestRegisterRecallsNoPremium(t *testing.T) {
	t.Parallel()
	f := ledgertest.NewAgingFederation(t)
	p, _ := f.PayPremium(true)
	f.Age(410)
	f.Says(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_PremiumAnswer{
		PremiumAnswer: &wirepb.PremiumAnswer{PaymentId: p.ID},
	}})
	f.RecallWaiting()
	f.WantAlarms(beijing)
	if n := f.CountKeys(shanghai, p); n > 0 {
		t.Errorf("the state has %d keys of the premium", n)
	}
}
