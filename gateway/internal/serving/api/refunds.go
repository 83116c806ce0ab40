package api

// This file answers the calls about refunds.

import (
	"context"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// numberLength is that of an identity number.
const numberLength = 18

// namesNumber reports whether an identity number stands in a text.
func namesNumber(s string) bool {
	for i := 0; i+numberLength <= len(s); i++ {
		if _, err := person.ParseNumber(s[i : i+numberLength]); err == nil {
			return true
		}
	}
	return false
}

// createRefund answers POST …/refunds. The reason is stored unencrypted, so a text with an identity number is refused.
func createRefund(ctx context.Context, s *Server, c *call) (answer, error) {
	var amount money.Amount
	var reason string
	return s.answerWrite(ctx, c, writeSteps{
		read: func(o *object) {
			amount = o.positiveAmount("amount", required)
			reason = o.printable("reason", required, client.RefundReasonMax)
			if namesNumber(reason) {
				o.form.refuseValue(code.RefuseWith(code.InvalidRequest, "/reason",
					"The reason must not contain an identity number.", "退费原因中不得包含公民身份号码。"))
			}
		},
		check: s.checkPayment,
		run: func(key ledger.Request, id string) (any, bool, error) {
			return s.service.CreateRefund(ctx, key, id, amount, reason)
		},
		creates: true,
	})
}

// readRefund reads a refund of a payment that the caller may see.
func (s *Server) readRefund(ctx context.Context, c *call, id string) (client.Refund, error) {
	r, err := s.service.Refund(ctx, id)
	if err == nil {
		_, err = s.checkMaker(ctx, c, r.PaymentID, reachPayments)
	}
	return r, err
}

func getRefund(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (client.Refund, error) {
		refundID := c.r.URL.Path[strings.LastIndexByte(c.r.URL.Path, '/')+1:]
		if !validID(refundID) {
			return client.Refund{}, &Error{Code: code.NotFound}
		}
		r, err := s.readRefund(ctx, c, refundID)
		if err == nil && r.PaymentID != id {
			err = &Error{Code: code.NotFound}
		}
		return r, err
	})
}

func listRefunds(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (client.RefundList, error) {
		if _, err := s.checkMaker(ctx, c, id, reachPayments); err != nil {
			return client.RefundList{}, err
		}
		list, err := s.service.Refunds(ctx, id)
		return client.RefundList{Refunds: list}, err
	})
}
