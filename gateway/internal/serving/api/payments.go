package api

// This file answers the calls about payments and quotes.

import (
	"context"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
)

// readPayment reads a payment that the caller may see.
func (s *Server) readPayment(ctx context.Context, c *call, id string) (client.Payment, error) {
	if _, err := s.checkMaker(ctx, c, id, reachPayments); err != nil {
		return client.Payment{}, err
	}
	return s.service.Payment(ctx, id)
}

// checkPayment returns the payment in the path, if the caller may see it.
func (s *Server) checkPayment(ctx context.Context, c *call) (string, error) {
	id, err := c.pathID()
	if err == nil {
		_, err = s.checkMaker(ctx, c, id, reachPayments)
	}
	return id, err
}

func getPayment(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (client.Payment, error) {
		return s.readPayment(ctx, c, id)
	})
}

// checkDecideWithin checks a time to decide against the region's longest, the last of the 400s.
func (s *Server) checkDecideWithin(ctx context.Context, within time.Duration) error {
	if within == 0 {
		return nil
	}
	rules, err := s.service.Rules(ctx)
	if err == nil && within > time.Duration(rules.DecideWithinSecondsMax)*time.Second {
		err = errOutOfRange("/decide_within_seconds", decideSecondsMin, rules.DecideWithinSecondsMax)
	}
	return err
}

// checkOrder checks what the service does not: the time to decide, and the key's institutions.
func (s *Server) checkOrder(ctx context.Context, c *call, p *payment.Order) error {
	if err := s.checkDecideWithin(ctx, p.DecideWithin); err != nil {
		return err
	}
	return s.checkInstitution(c, p.Institution)
}

func createPayment(ctx context.Context, s *Server, c *call) (answer, error) {
	var p payment.Order
	return s.answerWrite(ctx, c, writeSteps{
		read: func(o *object) { p = o.paymentOrder() },
		check: func(ctx context.Context, c *call) (string, error) {
			return "", s.checkOrder(ctx, c, &p)
		},
		run: func(key ledger.Request, _ string) (any, bool, error) {
			made, replay, err := s.service.CreatePayment(ctx, key, p)
			return made, replay, s.explainPaidBill(ctx, c, err, p.Institution, p.Bill.ID)
		},
		creates: true, findsRepeats: true,
	})
}

func answerQuote(ctx context.Context, s *Server, c *call) (answer, error) {
	var p payment.Order
	err := s.readQuestion(c, func(o *object) { p = o.paymentOrder() })
	if err == nil {
		err = s.checkOrder(ctx, c, &p)
	}
	if err != nil {
		return answer{}, err
	}
	quote, err := s.service.Quote(ctx, c.caller.Platform, p)
	return answerWith(quote, s.explainPaidBill(ctx, c, err, p.Institution, p.Bill.ID))
}

func confirmPayment(ctx context.Context, s *Server, c *call) (answer, error) {
	query := &form{}
	wait := waitForm(query, c.r.URL.Query()["wait"])
	if query.formError != nil {
		return answer{}, query.formError
	}
	var amount *money.Amount // nil: all that is held
	return s.answerWrite(ctx, c, writeSteps{
		read: func(o *object) {
			if a := o.positiveAmount("amount", optional); o.has("amount") {
				amount = &a
			}
		},
		check: s.checkPayment, findsRepeats: true,
		run: func(key ledger.Request, id string) (any, bool, error) {
			return s.service.Confirm(ctx, key, id, amount, wait)
		},
	})
}

func cancelPayment(ctx context.Context, s *Server, c *call) (answer, error) {
	return s.answerWrite(ctx, c, writeSteps{
		check: s.checkPayment,
		run:   func(key ledger.Request, id string) (any, bool, error) { return s.service.Cancel(ctx, key, id) },
	})
}

func completePayment(ctx context.Context, s *Server, c *call) (answer, error) {
	var change payment.OrderChange
	return s.answerWrite(ctx, c, writeSteps{
		read: func(o *object) { change = o.completion() },
		check: func(ctx context.Context, c *call) (string, error) {
			if err := s.checkDecideWithin(ctx, change.DecideWithin); err != nil {
				return "", err
			}
			id, err := s.checkPayment(ctx, c)
			if err != nil || !c.caller.isLimited() {
				return id, err
			}
			p, err := s.service.Payment(ctx, id)
			if err != nil {
				return "", err
			}
			return id, s.checkInstitution(c, p.Institution.Code)
		},
		run: func(key ledger.Request, id string) (any, bool, error) {
			made, replay, err := s.service.Complete(ctx, key, id, change)
			if !exceedsBill(err) {
				return made, replay, err
			}
			p, unread := s.service.Payment(ctx, id)
			if unread != nil {
				return nil, false, unread
			}
			return nil, false, s.explainPaidBill(ctx, c, err, p.Institution.Code, p.BillID)
		},
	})
}

func searchPayments(ctx context.Context, s *Server, c *call) (answer, error) {
	var search client.PaymentSearch
	if err := s.readQuestion(c, func(o *object) { search = o.paymentSearch() }); err != nil {
		return answer{}, err
	}
	if search.Institution != "" {
		if err := s.checkInstitution(c, search.Institution); err != nil {
			return answer{}, err
		}
	}
	who := Searcher{c.caller.Platform, func(maker string) bool { return s.mayReach(c.caller, maker, reachPayments) }}
	return answerPage(search.Limit, func(limit int) (any, error) {
		search.Limit = limit
		payments, next, err := s.service.SearchPayments(ctx, who, search)
		if err != nil {
			return nil, err
		}
		used, err := s.sumBill(ctx, &search) // The search has just checked that the sum can be trusted.
		return client.PaymentList{Payments: payments, NextCursor: next, BillUsed: used}, err
	})
}
