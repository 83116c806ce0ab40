package service

// This file makes and reads refunds at the visit region.

import (
	"context"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// refundWait is how long a new refund waits for its end: as long as a confirm by default.
const refundWait = 5 * time.Second

// CreateRefund gives money of a captured payment back, and waits a while for the homes.
func (s *Service) CreateRefund(
	ctx context.Context, key ledger.Request, paymentID string, amount money.Amount, reason string,
) (client.Refund, bool, error) {
	if err := s.recallPayment(ctx, paymentID); err != nil {
		return client.Refund{}, false, err
	}
	o, err := s.propose(ctx, &ledger.CreateRefund{Request: key, PaymentID: paymentID, Amount: amount, Reason: reason})
	if err != nil {
		return client.Refund{}, false, err
	}
	wait, cancel := context.WithTimeout(ctx, refundWait)
	defer cancel()
	var last *ledger.RefundRecord
	err = s.Exchange.WaitForChange(wait, paymentID, func() (bool, error) {
		r, failed := s.readRefund(ctx, o.ID)
		if failed != nil {
			return true, failed
		}
		last = r
		return r.State().Final(), nil
	})
	if err != nil {
		return client.Refund{}, false, err
	}
	return clientRefund(last), o.Replay, nil
}

// readRefund reads a refund, or returns not_found.
func (s *Service) readRefund(ctx context.Context, id string) (*ledger.RefundRecord, error) {
	return orNotFound(read(ctx, s, func(v ledger.View) (*ledger.RefundRecord, error) { return v.Refund(id) }))
}

// Refund reads a refund.
func (s *Service) Refund(ctx context.Context, id string) (client.Refund, error) {
	r, err := s.readRefund(ctx, id)
	if err != nil {
		return client.Refund{}, err
	}
	return clientRefund(r), nil
}

// Refunds lists the refunds of a payment, oldest first.
func (s *Service) Refunds(ctx context.Context, paymentID string) ([]client.Refund, error) {
	list, err := read(ctx, s, func(v ledger.View) ([]*ledger.RefundRecord, error) {
		p, err := orNotFound(v.Payment(paymentID))
		if err != nil {
			return nil, err
		}
		return v.RefundsOf(p)
	})
	out := make([]client.Refund, 0, len(list))
	for _, r := range list {
		out = append(out, clientRefund(r))
	}
	return out, err
}

// clientRefund is a refund as the API shows it.
func clientRefund(r *ledger.RefundRecord) client.Refund {
	out := client.Refund{
		RefundID: r.ID, PaymentID: r.PaymentID, Status: r.State().String(), Amount: r.Amount.String(), Reason: r.Reason,
		Created: client.FormatTime(r.Created), Legs: make([]client.RefundLeg, 0, len(r.Legs)), Code: string(r.Code()),
		RequestID: r.Request.ID,
	}
	for i := range r.Legs {
		l := &r.Legs[i]
		out.Legs = append(out.Legs, client.RefundLeg{
			HoldID: l.HoldID, GrantID: l.GrantID, Region: l.Region, Amount: l.Amount.String(), Status: l.State.String(),
			Code: string(l.Code),
		})
	}
	return out
}
