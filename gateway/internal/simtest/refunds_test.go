package simtest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"gongji/gateway/client"
)

// Refunds of captured payments: once or several times, sometimes more than was captured.

const refundsMax = 3 // of one payment

// requestRefunds asks for refunds of a captured payment, and remembers those that were accepted.
func (v *visit) requestRefunds() {
	if v.confirmed == 0 && v.decision != autoConfirm || v.rng.IntN(5) > 1 {
		return
	}
	time.Sleep(time.Duration(v.rng.IntN(v.w.patience)) * time.Second)
	if !v.readPayment() || v.last.Status != client.PaymentCaptured {
		return
	}
	captured := parseFen(v.last.Captured)
	for n := range 1 + v.rng.IntN(refundsMax) {
		amount := captured // everything: after another refund that is too much
		if v.rng.IntN(3) > 0 {
			amount = 1 + v.rng.Int64N(captured)
		}
		v.requestRefund(n, amount)
		time.Sleep(time.Duration(v.rng.IntN(10)) * time.Second)
	}
}

// requestRefund asks for one refund.
func (v *visit) requestRefund(n int, amount int64) {
	form := client.RefundRequest{
		RequestID: fmt.Sprintf("%s.r%d", v.form.RequestID, n), Amount: formatYuan(amount), Reason: "simulated",
	}
	v.refundForms = append(v.refundForms, form)
	v.sendRefund(form)
}

func (v *visit) sendRefund(form client.RefundRequest) {
	amount := parseFen(form.Amount)
	got, err := v.w.requestUntilAnswered(v.rng, v.region, v.id, http.MethodPost, "/v1/payments/"+v.id+"/refunds", form)
	switch {
	case err != nil:
		return // the outcome is unknown: verifyRefunds reads the list in the end
	case got.problem.Code == "refund_exceeds_captured":
		return
	case v.atRisk && slices.Contains([]string{"possible_duplicate", "not_found", "wrong_state"}, got.problem.Code):
		return
	case got.problem.Code != "":
		v.w.events.reportFailure("refund %s of payment %s was refused as %s", form.RequestID, v.id, got.problem.Code)
		return
	}
	var r client.Refund
	if err := json.Unmarshal([]byte(got.body), &r); err != nil || parseFen(r.Amount) != amount || r.PaymentID != v.id {
		v.w.events.reportFailure("refund %s of payment %s over %d fen was answered with %s, %v", form.RequestID, v.id, amount,
			got.body,
			err)
		return
	}
	v.w.events.addEvent("platform", v.id, "%s is refund %s: %s of %s %s", form.RequestID, r.RefundID, r.Amount, r.Status,
		r.Code)
	v.w.outside.expectNoError(v.w.outside.addRefund(v.region.code, &r))
	v.refunds = append(v.refunds, r)
}

// verifyRefunds compares the refunds in the books with those that were accepted: each is there once and done, and
// their sum is the payment's.
func (v *visit) verifyRefunds(p client.Payment) {
	got, err := v.w.requestUntilAnswered(v.rng, v.region, p.PaymentID, http.MethodGet,
		"/v1/payments/"+p.PaymentID+"/refunds", nil)
	var list client.RefundList
	if err != nil || got.problem.Code != "" || json.Unmarshal([]byte(got.body), &list) != nil {
		v.w.events.reportFailure("the refunds of payment %s cannot be read: %v %s", p.PaymentID, err, got.body)
		return
	}
	var sum int64
	amounts := map[string]string{}
	for _, r := range list.Refunds {
		sum += parseFen(r.Amount)
		amounts[r.RefundID] = r.Amount
		if r.Status != client.RefundDone {
			v.w.events.reportFailure("refund %s is %s %s at the end", r.RefundID, r.Status, r.Code)
		}
	}
	for _, r := range v.refunds {
		if amounts[r.RefundID] != r.Amount {
			v.w.events.reportFailure("refund %s of %s was answered, and the list has %q", r.RefundID, r.Amount,
				amounts[r.RefundID])
		}
	}
	if sum != parseFen(p.Refunded) || sum > parseFen(p.Captured) || len(list.Refunds) > refundsMax {
		v.w.events.reportFailure("payment %s: captured %s, refunded %s, its %d refunds are %d fen", p.PaymentID, p.Captured,
			p.Refunded,
			len(list.Refunds), sum)
	}
}
