package ledger_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

// TestPaddedBillIsOneBill: spaces around an ID make no new bill and no new visit.
func TestPaddedBillIsOneBill(t *testing.T) {
	t.Parallel()
	for _, ids := range [][2]string{{"7", "7 "}, {"7  ", "7"}, {" 7", "7  "}} {
		f := newAgingFed(t)
		order := func(id string) *ledger.CreatePayment {
			c := f.newOrder(f.mother, "100.00")
			c.Bill.ID, c.VisitID = id, id
			return c
		}
		p := f.pay(order(ids[0]))
		if out := f.apply(shanghai, order(ids[1])); out.Code != code.AmountExceedsSelfBorne {
			t.Errorf("%q: the second payment got %q", ids, out.Code)
		}
		if visit := f.hold(&p.Legs[0]).VisitID; p.Bill.ID != ids[0] || visit != "7" {
			t.Errorf("%q: the bill is %q, and the payer's region counts visit %q", ids, p.Bill.ID, visit)
		}
		f.refunds(p, "100.00")
		f.pay(order(ids[1]))
		f.wantAccount(f.son, "9900.00", "0.00")
	}
}

// TestArchivedBillIsFoundWithAnotherPadding: the bill comes again with a new visit date.
func TestArchivedBillIsFoundWithAnotherPadding(t *testing.T) {
	t.Parallel()
	for _, ids := range [][2]string{{"7", "7 "}, {"7        ", "7"}, {"       7", "7 "}, {" 7 ", "7  "}, {"7 ", "7   "}} {
		f := newAgingFed(t)
		first := f.newOrder(f.mother, "100.00")
		first.Bill.ID = ids[0]
		p := f.pay(first)
		f.pass(oneDay)
		f.clearDays()
		f.pass(440 * oneDay)
		no := f.cutPayments(shanghai)
		again := f.newOrder(f.mother, "100.00")
		shares, err := f.view(shanghai).ArchivedBillShares(f.regions[shanghai].nodes[0].l.InForce(), p.Institution, ids[1])
		noError(t, err)
		again.Bill.ID, again.ArchivedShares = ids[1], shares
		f.dropPayments(shanghai, no)
		if out := f.apply(shanghai, again); out.Code != code.AmountExceedsSelfBorne {
			t.Errorf("%q: the second payment got %q", ids, out.Code)
		}
	}
}

// TestHighestBillOfEarlierFormat: format 9 keeps the spaces of the highest archived ID. It still covers
// all archived bills after later archives, whose IDs are trimmed.
func TestHighestBillOfEarlierFormat(t *testing.T) {
	t.Parallel()
	f := &agingFed{federationOf(t, beijing, shanghai), map[federation.Region][][]ledger.Bundle{}}
	f.upgradeTo(ledger.FormatHistory)
	f.son = f.live("Son", beijing, employee(1_000_000, 1_000_000))
	f.mother = f.live("Mother", shanghai, resident())
	f.grants(f.son, f.mother)
	archive := func(bills []string, want map[string]bool) {
		var c *ledger.CreatePayment
		for _, id := range bills {
			c = f.newOrder(f.mother, "1.00")
			c.Bill.ID = id
			f.pay(c)
		}
		f.age(440)
		for id, may := range want {
			if f.view(shanghai).MayBeArchivedBill(c.Institution, id) != may {
				t.Errorf("after %q, bill %q may be archived: %t", bills, id, !may)
			}
		}
	}
	archive([]string{"99", "7  "}, map[string]bool{"99   ": true, "700": false, "699": true})
	f.upgrade()
	archive([]string{"8     "}, map[string]bool{" 99 ": true, "8": true, "700   ": false})
}
