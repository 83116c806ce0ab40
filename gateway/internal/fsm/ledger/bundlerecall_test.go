package ledger_test

import (
	"fmt"
	"testing"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// TestClaimedLateRefundIsNotRepeated: a restore has lost a late refund, and the payer's region can only
// claim it. The platform's retry must not refund the archived payment again.
func TestClaimedLateRefundIsNotRepeated(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p := f.pay(f.newOrder(f.mother, "100.00"))
	f.age(440)
	refundID := "r" + p.ID[1:] + "-1"
	f.must(shanghai, &ledger.Restored{})
	f.must(shanghai, &ledger.BeginRecovery{Generation: 2, Epoch: 2})
	f.must(shanghai, &ledger.ReportSource{Generation: 2, Source: shanghai})
	f.must(shanghai, &ledger.ReportSource{Generation: 2, Source: beijing, Unproven: true})
	f.must(shanghai, &ledger.FinishRecovery{Generation: 2})
	link, err := f.view(shanghai).Link(beijing)
	noError(t, err)
	f.must(shanghai, &ledger.ReportDifferences{
		Peer: beijing, Epoch: link.Out.Epoch, Listed: true, Compared: true, PeerCompared: true,
		Differences: []ledger.Difference{{
			Kind: ledger.ObligationRefundLeg, ID: refundID + "/" + p.Legs[0].HoldID, There: "done", AmountThere: 3000,
		}},
	})
	f.must(shanghai, &ledger.AcceptDifferences{Peer: beijing, Epoch: link.Out.Epoch})

	f.must(shanghai, f.find(shanghai, ledger.PaymentKey(p.ID)))
	if out := f.apply(shanghai, f.refundCommand(p, "30.00")); out.Code != code.PossibleDuplicate {
		t.Fatalf("the retry gets %+v", out)
	}
	f.wantRefund(refundID, "done 30.00; 110000 done 30.00")
}

// TestBillIsCheckedAcrossDrop: a bill's payment leaves the state after the leader has looked the bill up, and
// before the new payment is applied.
func TestBillIsCheckedAcrossDrop(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p := f.pay(f.newOrder(f.mother, "100.00"))
	f.pass(oneDay)
	f.clearDays()
	f.pass(440 * oneDay)
	no := f.cutPayments(shanghai)
	again := f.newOrder(f.mother, "100.00")
	shares, err := f.view(shanghai).ArchivedBillShares(f.regions[shanghai].nodes[0].l.InForce(), p.Institution, p.Bill.ID)
	noError(t, err)
	again.Bill, again.ArchivedShares = p.Bill, shares
	f.dropPayments(shanghai, no)
	f.refuses(shanghai, again, code.AmountExceedsSelfBorne)
}

// TestPeerCannotCrowdOutLateRefunds: messages about invented old holds use only their sender's room to wait.
func TestPeerCannotCrowdOutLateRefunds(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	aunt := f.live("Aunt", shanghai, resident())
	f.grants(f.live("Niece", shanghai, employee(1_000_000, 1_000_000)), aunt)
	p := f.pay(f.newOrder(aunt, "100.00"))
	f.age(440)
	const limit = 1024
	for i := range limit + 1 {
		f.tells(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_Release{Release: &wirepb.Release{
			HoldId: fmt.Sprintf("h-%s-0-%d", beijing, i), PaymentId: fmt.Sprintf("p-%s-0", beijing), ActId: "a",
		}}}, nil)
	}
	f.flow()
	if n := len(f.view(shanghai).ListWaiting()); n != limit {
		t.Fatalf("messages wait for %d holds", n)
	}
	f.must(shanghai, f.find(shanghai, ledger.PaymentKey(p.ID)))
	id := f.refunds(p, "100.00")
	f.must(shanghai, f.find(shanghai, state.Key(state.KeyHold, p.Legs[0].HoldID)))
	f.wantRefund(id, "done 100.00; 310000 done 100.00")
}

// payPremium pays next year's premium of a person in Beijing, and returns the payment and that person's number.
func (f *agingFed) payPremium(asksHome bool) (*ledger.PaymentRecord, string) {
	f.t.Helper()
	father := f.live("Father", beijing, resident())
	f.grants(f.son, father)
	c := f.newOrder(father, "100.00")
	c.Purpose, c.InsuredYear, c.AsksHome = premium, date.Of(f.now).Year()+1, asksHome
	return f.pay(c), f.number(beijing, father)
}

// TestUnreportedPremiumStays: a home that begins its register late still learns of an old premium, so
// nobody can pay it again. The payment leaves after its insured year even if the home never does.
func TestUnreportedPremiumStays(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p, father := f.payPremium(false)
	f.age(410)
	f.must(shanghai, &ledger.ReportPremiums{Home: beijing})
	f.flow()
	if s, err := f.view(beijing).PremiumStatus(premium, p.InsuredYear, father); err != nil || s.PaymentID != p.ID {
		t.Errorf("the register has %+v, %v", s, err)
	}

	f = newAgingFed(t)
	p, _ = f.payPremium(false)
	f.age(1200)
	f.wantInState(p, false)
}

// TestRegisterRecallsNoPremium: after a restore, a home repeats its response for every premium in its
// register. That must not bring them all back into the state.
func TestRegisterRecallsNoPremium(t *testing.T) {
	t.Parallel()
	f := newAgingFed(t)
	p, _ := f.payPremium(true)
	f.age(410)
	f.says(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_PremiumAnswer{
		PremiumAnswer: &wirepb.PremiumAnswer{PaymentId: p.ID},
	}})
	f.recallWaiting()
	f.wantAlarms(beijing)
	if n := f.countKeys(shanghai, p); n > 0 {
		t.Errorf("the state has %d keys of the premium", n)
	}
}
