package ledger_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// TestCompleteCountsArchivedShares: 60.00 of a bill of 100.00 is archived. The bill comes again with a new
// visit date. An emergency of 40.00 is declined, another payment takes the 40.00, and the emergency is completed.
func TestCompleteCountsArchivedShares(t *testing.T) {
	f := newAgingFed(t)
	first := f.newOrder(f.mother, "100.00")
	first.Amount = 60_00
	p := f.pay(first)
	f.age(450)
	rest := func() *ledger.CreatePayment {
		c := f.newOrder(f.mother, "40.00")
		c.Bill, c.ArchivedShares = p.Bill, []ledger.BillShare{{PaymentID: p.ID, Used: p.Counted}}
		return c
	}
	emergency := rest()
	emergency.Purpose, emergency.Offers = policy.PurposeEmergency, nil
	declined := f.payment(f.must(shanghai, emergency).ID)
	f.pay(rest())
	complete := f.completion(declined, f.mother)
	complete.AutoConfirm, complete.ArchivedShares = true, rest().ArchivedShares
	f.apply(shanghai, complete)
	f.flow()
	if balance, _ := f.account(f.son); 10_000_00-balance > p.Bill.SelfBorne {
		t.Errorf("%s was taken for a bill of %s", 10_000_00-balance, p.Bill.SelfBorne)
	}
}

// TestComparisonListsWaitingRefund: a refund that waits for its archive will move money. A restored visit
// region must learn of it from the comparison.
func TestComparisonListsWaitingRefund(t *testing.T) {
	f := newAgingFed(t)
	p := f.pay(f.newOrder(f.mother, "100.00"))
	f.age(440)
	f.must(shanghai, f.find(shanghai, ledger.PaymentKey(p.ID)))
	id := f.refunds(p, "30.00")
	listed, _ := f.listObligations(beijing, shanghai)
	f.recallWaiting()
	f.wantAccount(f.son, "9930.00", "0.00")
	isRefund := func(o string) bool { return strings.Contains(o, id) }
	if later, _ := f.listObligations(beijing, shanghai); !slices.ContainsFunc(later, isRefund) {
		t.Fatalf("not even the finished refund is listed: %q", later)
	}
	if !slices.ContainsFunc(listed, isRefund) {
		t.Errorf("the payer's region listed %q, and then paid the refund", listed)
	}
}

// TestInventedPremiumsRaiseFewAlarms: a peer reports refunds of old premiums that never existed.
func TestInventedPremiumsRaiseFewAlarms(t *testing.T) {
	f := &agingFed{federationOf(t, beijing, "core:"+shanghai), map[federation.Region][][]ledger.Bundle{}}
	f.upgrade()
	f.must(shanghai, &ledger.ReportDay{Peer: beijing, Day: date.Of(f.now)}) // any old record sets the horizon
	f.age(450)
	for i := range 1500 {
		f.tells(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_PremiumUse{PremiumUse: &wirepb.PremiumUse{
			PaymentId: fmt.Sprintf("p-%s-00%d", beijing, i), Purpose: string(premium), State: "refunded",
		}}}, nil)
	}
	f.flow()
	open, err := f.view(shanghai).OpenAlarms(2000)
	if err != nil || len(open) != 101 ||
		slices.ContainsFunc(open, func(a *ledger.AlarmRecord) bool { return a.Peer != beijing }) {
		t.Errorf("one peer has opened %d money alarms, or they do not name it: %v", len(open), err)
	}
}
