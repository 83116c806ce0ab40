package overapi_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/wire/wirepb"
)

func (c *cashier) listShown(word string) []admin.Result {
	found := c.search(c.at, &wirepb.Search{Word: word})
	var all []admin.Result
	for _, p := range found.Payments {
		all = append(all, p.Result)
	}
	for _, r := range found.Requests {
		all = append(all, r.Result)
	}
	return all
}

// TestShownReversalNamesAnotherPayment: operators must not advise cash on top of it.
func TestShownReversalNamesAnotherPayment(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		other := c.newBill()
		own := c.again(other)
		c.wantPayment(releasedPayment, other, "held")
		told := c.want("reverse", own, awaitsAnother)
		for _, r := range c.listShown(told.RequestID) {
			if r.Final {
				t.Errorf("platform: %s / %s\noperator: final, %s / %s", told.Result, told.Message, r.Title.EN, r.Message.EN)
			}
		}
		c.want("settle?wait=5", other, paidInFull)
		told = c.want("reverse", own, reversedBesideAnother)
		if all := c.listShown(told.RequestID); len(all) == 1 && !strings.Contains(all[0].Message.EN, "nother request") {
			t.Errorf("platform: %s\noperator: %s / %s", told.Message, all[0].Title.EN, all[0].Message.EN)
		}
	})
}

// TestShownEmergencyNamesItsCompletion: the first result is not the end.
func TestShownEmergencyNamesItsCompletion(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := changed(changed(c.newBill(), "purpose", "emergency"), "grants", []string{"g-110000-unknown"})
		told := c.want("settle", bill, "not_paid 200.00 0.00 0.00 no_active_grant")
		path := "/v1/payments/" + told.Payment.PaymentID
		c.wantPayment(path+"/complete", c.newAct(), "held")
		if r := c.listShown(told.BillID)[0]; !strings.Contains(r.Title.EN, "Check the other requests") {
			t.Errorf("the completion is held, and the title is %q", r.Title.EN)
		}
		c.wantPayment(path+"/confirm", c.newAct(), "captured")
		c.wantSpent(200_00)
		if r := c.listShown(told.BillID)[0]; strings.Contains(r.Title.EN, "Cash due ¥200") {
			t.Errorf("200.00 are debited, and the title is %q (%s)", r.Title.EN, r.Message.EN)
		}
	})
}

// TestRequestIDLikeADocumentNumber: such a match is certain.
func TestRequestIDLikeADocumentNumber(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		for _, id := range []string{"R20270110001", "20270110", "JS202701100001"} {
			c.want("settle", changed(c.newBill(), "request_id", id), paidInFull)
			found := c.search(c.at, &wirepb.Search{Word: id})
			if len(found.Payments) != 1 || len(found.Payments[0].Missing) > 0 {
				t.Errorf("%s: %d payments", id, len(found.Payments))
				for _, p := range found.Payments {
					t.Logf("%+v", p.Missing)
				}
			}
		}
	})
}

// TestShownReversalNamesALaterPayment: the bill was settled again.
func TestShownReversalNamesALaterPayment(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		first := c.newBill()
		c.want("settle", first, paidInFull)
		c.want("reverse", first, reversedWhole)
		c.want("settle", c.again(first), paidInFull)
		told := c.want("reverse", first, reversedBesideAnother)
		if all := c.listShown(told.RequestID); len(all) == 1 && all[0].Reason != told.Reason {
			t.Errorf("platform: %s\noperator: %s / %s", told.Message, all[0].Title.EN, all[0].Message.EN)
		}
	})
}

// TestShownResultOfAReusedBillID: an earlier visit's payment pays nothing of this bill.
func TestShownResultOfAReusedBillID(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		old := changed(c.newBill(), "visit_id", "visit-old")
		c.want("settle?wait=5", old, paidInFull)
		passTime(24 * time.Hour)
		next := changed(changed(c.again(old), "visit_id", "visit-new"), "visit_date", date.Of(time.Now()).String())
		told := c.want("settle", next, "not_paid 200.00 0.00 0.00 bill_id_reused")
		if r := c.listShown(told.RequestID)[0]; !strings.Contains(r.Title.EN, "Cash due ¥200") {
			t.Errorf("platform: %s\noperator: %s / %s", told.Message, r.Title.EN, r.Message.EN)
		}
		told = c.want("reverse", c.again(next), reversedWhole)
		if r := c.listShown(told.RequestID)[0]; r.Reason != told.Reason {
			t.Errorf("platform: %s\noperator: %s / %s", told.Message, r.Title.EN, r.Reason)
		}
	})
}

// TestShownCashDueThatAnotherRequestPays: it is no longer due.
func TestShownCashDueThatAnotherRequestPays(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		path := c.wantPayment(releasedPayment, bill, "held")
		c.wantPayment(path+"/confirm", changed(c.newAct(), "amount", "120.00"), "captured")
		told := c.want("settle?wait=5", bill, "paid 80.00 120.00")
		c.want("settle?wait=5", changed(c.again(bill), "amount", "80.00"), "paid 0.00 80.00")
		c.wantSpent(200_00)
		if r := c.listShown(told.RequestID)[0]; strings.Contains(r.Title.EN, "Cash due ¥80") {
			t.Errorf("relatives pay all 200.00; operator: %s / %s", r.Title.EN, r.Message.EN)
		}
	})
}

// TestShownAlreadyPaidAfterAReversal: nobody pays any more.
func TestShownAlreadyPaidAfterAReversal(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := c.newBill()
		c.want("settle?wait=5", bill, paidInFull)
		told := c.want("settle", c.again(bill), paidByAnother)
		c.want("reverse", bill, reversedWhole)
		c.wantSpent(0)
		if r := c.listShown(told.RequestID)[0]; strings.Contains(r.Title.EN, "Cash due ¥0.00") {
			t.Errorf("nobody pays; operator: %s / %s", r.Title.EN, r.Message.EN)
		}
	})
}

// TestShownReversalOfASplitBill: the other half does not make it pending.
func TestShownReversalOfASplitBill(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		other := changed(c.newBill(), "amount", "100.00")
		own := c.again(other)
		c.want("settle?wait=5", own, "paid 0.00 100.00")
		c.wantPayment(releasedPayment, other, "held")
		passTime(time.Second)
		told := c.want("reverse", own, reversedWhole)
		if r := c.listShown(told.RequestID)[0]; r.Result != told.Result {
			t.Errorf("platform: %s; operator: %s / %s", told.Result, r.Title.EN, r.Message.EN)
		}
	})
}

// TestShownCashDueOfASplitBill: the other half does not pay it.
func TestShownCashDueOfASplitBill(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		other := changed(c.newBill(), "amount", "100.00")
		own := changed(changed(c.again(other), "purpose", "emergency"), "grants", []string{"g-110000-unknown"})
		told := c.want("settle", own, "not_paid 100.00 0.00 0.00 no_active_grant")
		c.want("settle?wait=5", other, "paid 0.00 100.00")
		if r := c.listShown(told.RequestID)[0]; !strings.Contains(r.Title.EN, "Cash due ¥100") {
			t.Errorf("100.00 are still due; operator: %s / %s", r.Title.EN, r.Message.EN)
		}
	})
}

// TestSearchWithLostArchive: today's payment needs no archive.
func TestSearchWithLostArchive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		y := startYears(t)
		y.beginDay(1)
		y.paid[1] = y.pay()
		y.beginDay(2)
		y.beginDay(3)
		y.jumpTo(33)
		y.clearMonth()
		y.jumpTo(440)
		y.pay()
		y.beginDay(441)
		y.wantArchived(1)
		fresh := y.pay()
		reversal := y.call(y.visit, http.MethodPost, "/v1/payments/reverse", fresh.request)
		y.wantResponse(reversal, http.StatusOK, `"reversed"`)
		find := func(when string) {
			found, err := y.visit.Service.FindPayments(t.Context(), &wirepb.Search{Payments: []string{fresh.PaymentID}}, "")
			if err != nil || len(found.Payments) != 1 {
				t.Errorf("%s: %v", when, err)
			}
		}
		find("control")
		dir := filepath.Dir(y.findArchive(y.visit, "p"+y.paid[1].PaymentID))
		names, _ := filepath.Glob(filepath.Join(dir, "*"))
		for _, name := range names {
			y.must(os.RemoveAll(name))
		}
		find("today's reversed payment, without last year's archives")
	})
}
