package api

// This file handles the HTTP requests about refunds in the visit region. Retries and the caller's rights work as
// in payments.go. The refund continues in serving/service/refunds.go.

import (
	"context"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// numberLength is the number of characters in a resident identity number.
const numberLength = 18

// namesNumber reports whether a text contains a valid identity number at any position.
func namesNumber(s string) bool {
	for i := 0; i+numberLength <= len(s); i++ {
		if _, err := person.ParseNumber(s[i : i+numberLength]); err == nil {
			return true
		}
	}
	return false
}

// createRefund refunds all or part of a captured payment. The reason is stored unencrypted, so it is rejected if it
// contains an identity number.
func createRefund(ctx context.Context, c *call) (answer, error) {
	var amount money.Amount
	var reason string
	return c.answerWrite(ctx, writeSteps{
		read: func(o *object) {
			amount = o.positiveAmount("amount", required)
			reason = o.printable("reason", required, client.RefundReasonMax)
			if namesNumber(reason) {
				o.refuseMember("reason",
					"The reason must not contain an identity number.", "退费原因中不得包含公民身份号码。")
			}
		},
		check: c.checkPayment,
		run: func(key ledger.Request, id string) (any, bool, error) {
			return c.Service.CreateRefund(ctx, key, id, amount, reason)
		},
		creates: true,
	})
}

// readRefund fails with not_found unless the caller may see the refund's payment.
func (c *call) readRefund(ctx context.Context, id string) (client.Refund, error) {
	r, err := c.Service.Refund(ctx, id)
	if err != nil {
		return r, err
	}
	_, err = c.checkMaker(ctx, r.PaymentID, reachPayments)
	return r, err
}

// getRefund serves a path that names a payment and ends with a refund's ID. It does not find a refund of another
// payment.
func getRefund(ctx context.Context, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, paymentID string) (client.Refund, error) {
		refundID := c.r.URL.Path[strings.LastIndexByte(c.r.URL.Path, '/')+1:]
		if !validID(refundID) {
			return client.Refund{}, &Error{Code: code.NotFound}
		}
		r, err := c.readRefund(ctx, refundID)
		if err != nil {
			return r, err
		}
		if r.PaymentID != paymentID {
			return r, &Error{Code: code.NotFound}
		}
		return r, nil
	})
}

func listRefunds(ctx context.Context, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (client.RefundList, error) {
		if _, err := c.checkMaker(ctx, id, reachPayments); err != nil {
			return client.RefundList{}, err
		}
		list, err := c.Service.Refunds(ctx, id)
		return client.RefundList{Refunds: list}, err
	})
}
