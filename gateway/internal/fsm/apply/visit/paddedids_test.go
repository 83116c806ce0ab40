package visit_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestPaddedBillIsOneBill: spaces around an ID make no new bill and no new visit.
func TestPaddedBillIsOneBill(t *testing.T) {
	t.Parallel()
	for _, ids := range [][2]string{{"7", "7 "}, {"7  ", "7"}, {" 7", "7  "}} {
		f := ledgertest.NewAgingFederation(t)
		order := func(id string) *ledger.CreatePayment {
			c := f.NewOrder(f.Mother, "100.00")
			c.Bill.ID, c.VisitID = id, id
			return c
		}
		p := f.Pay(order(ids[0]))
		if out := f.Apply(shanghai, order(ids[1])); out.Code != code.AmountExceedsSelfBorne {
			t.Errorf("%q: the second payment got %q", ids, out.Code)
		}
		if visit := f.Hold(&p.Legs[0]).VisitID; p.Bill.ID != ids[0] || visit != "7" {
			t.Errorf("%q: the bill is %q, and the payer's region counts visit %q", ids, p.Bill.ID, visit)
		}
		f.Refunds(p, "100.00")
		f.Pay(order(ids[1]))
		f.WantAccount(f.Son, "9900.00", "0.00")
	}
}

// TestArchivedBillIsFoundWithAnotherPadding: the bill comes again with a new visit date.
func TestArchivedBillIsFoundWithAnotherPadding(t *testing.T) {
	t.Parallel()
	for _, ids := range [][2]string{{"7", "7 "}, {"7        ", "7"}, {"       7", "7 "}, {" 7 ", "7  "}, {"7 ", "7   "}} {
		f := ledgertest.NewAgingFederation(t)
		first := f.NewOrder(f.Mother, "100.00")
		first.Bill.ID = ids[0]
		p := f.Pay(first)
		f.Pass(ledgertest.OneDay)
		f.ClearDays()
		f.Pass(440 * ledgertest.OneDay)
		no := f.CutPayments(shanghai)
		again := f.NewOrder(f.Mother, "100.00")
		shares, err := f.View(shanghai).ArchivedBillShares(f.Regions[shanghai].Nodes[0].Machine.InForce(), p.Institution,
			ids[1])
		ledgertest.NoError(t, err)
		again.Bill.ID, again.ArchivedShares = ids[1], shares
		f.DropPayments(shanghai, no)
		if out := f.Apply(shanghai, again); out.Code != code.AmountExceedsSelfBorne {
			t.Errorf("%q: the second payment got %q", ids, out.Code)
		}
	}
}

// TestHighestBillOfEarlierFormat: format 9 keeps the spaces of the highest archived ID. It still covers
// all archived bills after later archives, whose IDs are trimmed.
func TestHighestBillOfEarlierFormat(t *testing.T) {
	t.Parallel()
	f := &ledgertest.AgingFederation{
		Federation: ledgertest.New(ledgertest.AtFormat(t, ledger.FormatHistory), beijing, shanghai),
		Files:      map[federation.Region][][]ledger.Bundle{},
	}
	f.Son = f.Live("Son", beijing, ledgertest.Employee(1_000_000, 1_000_000))
	f.Mother = f.Live("Mother", shanghai, ledgertest.Resident())
	f.Grants(f.Son, f.Mother)
	archive := func(bills []string, want map[string]bool) {
		var c *ledger.CreatePayment
		for _, id := range bills {
			c = f.NewOrder(f.Mother, "1.00")
			c.Bill.ID = id
			f.Pay(c)
		}
		f.Age(440)
		for id, may := range want {
			if f.View(shanghai).MayBeArchivedBill(c.Institution, id) != may {
				t.Errorf("after %q, bill %q may be archived: %t", bills, id, !may)
			}
		}
	}
	archive([]string{"99", "7  "}, map[string]bool{"99   ": true, "700": false, "699": true})
	f.Upgrade()
	archive([]string{"8     "}, map[string]bool{" 99 ": true, "8": true, "700   ": false})
}
