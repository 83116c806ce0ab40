package grantimport_test

// This file checks a corrected wallet's quota after refunds, top-ups and further corrections.

import (
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestQuotaFollowsTheLastCorrection: each wallet is imported with 500.00 inside the quota, and pays 400.00.
// A correction states the remainder and quota_used.
func TestQuotaFollowsTheLastCorrection(t *testing.T) {
	inBothStores(t, func(w *world) {
		for i, c := range []struct{ steps, quota string }{
			{"correct 500.00 0.00, refund 400.00", "0.00"},
			{"correct 100.00 0.00, correct 500.00 0.00", "0.00"},
			{"correct 100.00 0.00, correct 200.00 0.00", "200.00"},
			{"correct 100.00 0.00, correct 500.00 200.00", "200.00"},
			{"correct 100.00 0.00, correct 500.00 500.00", "500.00"},
			{"correct 100.00 0.00, refund 300.00", "0.00"},
			{"correct 500.00 0.00, correct 500.00 500.00, refund 400.00, revoke", "0.00"},
			{"revoke, correct 100.00 0.00, refund 300.00, correct 500.00 500.00", "100.00"},
			{"correct 100.00 0.00, end", "300.00"},
			{"correct 100.00 0.00, refund 400.00", "0.00"},
			{"correct 100.00 0.00, top-up 300.00, refund 400.00", "300.00"},
			{"correct 100.00 100.00, top-up 300.00, refund 400.00", "400.00"},
			{"correct 100.00 0.00, top-up 100.00, refund 300.00", "100.00"},
			{"pay 100.00, correct 400.00 400.00, refund 400.00, refund-last 100.00", "400.00"},
			{"pay 100.00, correct 400.00 0.00, refund 400.00", "0.00"},
			{"pay 100.00, correct 400.00 0.00, refund 30.00", "70.00"},
			{"pay 100.00, correct 300.00 0.00, refund 150.00", "50.00"},
			{"pay 100.00, correct 400.00 0.00, refund 400.00, refund-last 100.00", "0.00"},
			{"correct 100.00 0.00, refund 400.00, correct 500.00 500.00", "500.00"},
			{"correct 100.00 0.00, top-up 300.00, correct 500.00 500.00", "800.00"},
			{"correct 100.00 0.00, top-up 300.00, correct 500.00 0.00", "300.00"},
			{"correct 100.00 0.00, revoke, correct 500.00 0.00", "0.00"},
			{"revoke, correct 100.00 0.00, correct 500.00 0.00", "0.00"},
			{"top-up 300.00, correct 500.00 0.00", "300.00"},
			{"top-up 300.00, correct 500.00 0.00, revoke", "0.00"},
			{"top-up 300.00, pay 100.00, correct 500.00 0.00, revoke", "100.00"},
			{"top-up 300.00, revoke, correct 500.00 0.00", "0.00"},
			{"top-up 300.00, correct 500.00 200.00, revoke", "200.00"},
			{"top-up 300.00, correct 500.00 0.00, correct 500.00 500.00", "800.00"},
			{"top-up 300.00, correct 500.00 0.00, refund 400.00", "300.00"},
			{"top-up 300.00, correct 500.00 0.00, revoke, correct 500.00 500.00", "400.00"},
		} {
			if got := w.runWalletSteps(i, c.steps); !strings.HasSuffix(got, "quota "+c.quota) {
				w.t.Errorf("%s: %s, want %s", c.steps, got, c.quota)
			}
		}
	})
}

// runWalletSteps describes the account of a new payer after the steps.
func (w *world) runWalletSteps(family int, steps string) string {
	payer := w.addPerson(regiontest.NewEmployee("110000", "张建民", 100+family, 10_000_00))
	kin := w.addPerson(regiontest.NewResident("310000", "王秀兰", 300+family))
	row := newRow(payer, kin, wallet("500.00"), quotaUsed("500.00"))
	id := w.wantImport("imported", row)
	paid := w.wantPaid(kin, "400.00", "400.00")
	payments := map[string]string{"refund": paid.PaymentID}
	for step := range strings.SplitSeq(steps, ", ") {
		w.wait(time.Second)
		words := append(strings.Fields(step), "0.00")
		amount, err := money.Parse(words[1])
		switch w.must(err); words[0] {
		case "correct":
			row = newRow(payer, kin, wallet(words[1]), quotaUsed(words[2]))
			w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		case "end":
			revoked(&row)
			w.wantResults("corrected", w.sendCorrection(w.approveCorrection(row), row))
		case "pay":
			payments["refund-last"] = w.wantPaid(kin, words[1], words[1]).PaymentID
		case "refund", "refund-last":
			_, _, err = w.Regions[shanghai].Service.CreateRefund(
				w.t.Context(), w.newKey(), payments[words[0]], client.RefundRequest{}, amount)
		case "top-up":
			_, _, err = w.home.Service.CreateTopUp(w.t.Context(), w.newKey(), id, amount)
		case "revoke":
			w.revoke(id)
		}
		w.must(err)
	}
	w.wait(time.Second)
	return w.describeAccount(payer)
}
