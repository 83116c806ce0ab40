package aging_test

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
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestCompleteCountsArchivedShares: 60.00 of a bill of 100.00 is archived. The bill comes again with a new
// visit date. An emergency of 40.00 is declined, another payment takes the 40.00, and the emergency is completed.
func TestCompleteCountsArchivedShares(t *testing.T) {
	f := ledgertest.NewAgingFederation(t)
	first := f.NewOrder(f.Mother, "100.00")
	first.Amount = 60_00
	p := f.Pay(first)
	f.Age(450)
	rest := func() *ledger.CreatePayment {
		c := f.NewOrder(f.Mother, "40.00")
		c.Bill, c.ArchivedShares = p.Bill, []ledger.BillShare{{PaymentID: p.ID, Used: p.Counted}}
		return c
	}
	emergency := rest()
	emergency.Purpose, emergency.Offers = policy.PurposeEmergency, nil
	declined := f.Payment(f.Must(shanghai, emergency).ID)
	f.Pay(rest())
	complete := f.Completion(declined, f.Mother)
	complete.AutoConfirm, complete.ArchivedShares = true, rest().ArchivedShares
	f.Apply(shanghai, complete)
	f.Flow()
	if balance, _ := f.Account(f.Son); 10_000_00-balance > p.Bill.SelfBorne {
		t.Errorf("%s was taken for a bill of %s", 10_000_00-balance, p.Bill.SelfBorne)
	}
}

// TestComparisonListsWaitingRefund: a refund that waits for its archive will move money. A restored visit
// region must learn of it from the comparison.
func TestComparisonListsWaitingRefund(t *testing.T) {
	f := ledgertest.NewAgingFederation(t)
	p := f.Pay(f.NewOrder(f.Mother, "100.00"))
	f.Age(440)
	f.Must(shanghai, f.Find(shanghai, ledger.PaymentKey(p.ID)))
	id := f.Refunds(p, "30.00")
	listed, _ := f.ListObligations(beijing, shanghai)
	f.RecallWaiting()
	f.WantAccount(f.Son, "9930.00", "0.00")
	isRefund := func(o string) bool { return strings.Contains(o, id) }
	if later, _ := f.ListObligations(beijing, shanghai); !slices.ContainsFunc(later, isRefund) {
		t.Fatalf("not even the finished refund is listed: %q", later)
	}
	if !slices.ContainsFunc(listed, isRefund) {
		t.Errorf("the payer's region listed %q, and then paid the refund", listed)
	}
}

// TestInventedPremiumsRaiseFewAlarms: a peer reports refunds of old premiums that never existed.
func TestInventedPremiumsRaiseFewAlarms(t *testing.T) {
	f := &ledgertest.AgingFederation{
		Federation: ledgertest.New(t, beijing, "core:"+shanghai), Files: map[federation.Region][][]ledger.Bundle{},
	}
	f.Must(shanghai, &ledger.ReportDay{Peer: beijing, Day: date.Of(f.Now)}) // any old record sets the horizon
	f.Age(450)
	for i := range 1500 {
		f.Tells(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_PremiumUse{PremiumUse: &wirepb.PremiumUse{
			PaymentId: fmt.Sprintf("p-%s-00%d", beijing, i), Purpose: string(ledgertest.Premium), State: "refunded",
		}}}, nil)
	}
	f.Flow()
	open, err := f.View(shanghai).OpenAlarms(2000)
	if err != nil || len(open) != 101 ||
		slices.ContainsFunc(open, func(a *ledger.AlarmRecord) bool { return a.Peer != beijing }) {
		t.Errorf("one peer has opened %d money alarms, or they do not name it: %v", len(open), err)
	}
}
