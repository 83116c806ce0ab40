package service

// This file keeps the checks before the log from refusing a request that was paid before a restore. A platform
// would take such a refusal as proof that nothing was paid, and collect the money in another way.

import (
	"context"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
)

// isLostRequest reports whether a recovered payment has the tag of a new id. It refuses the request during a
// recovery, and if a peer that has not been compared may have paid it.
func (s *Service) isLostRequest(ctx context.Context, key ledger.Request, id string, o *payment.Order) (bool, error) {
	history := s.Ledger.InForce().History
	if history.InRecovery() {
		return false, s.newRefusal(code.RegionRecovering)
	}
	if !history.MayBeRetry(o.VisitDate) || key.Platform == ledger.PremiumPlatform {
		return false, nil
	}
	return read(ctx, s, func(v ledger.View) (bool, error) {
		p, err := v.FindLostPayment(id)
		if p == nil && err == nil && v.IsSuspect(&history, id) {
			err = s.newRefusal(code.RegionRecovering)
		}
		return p != nil, err
	})
}

// retryCommand makes the command that gives a recovered payment its request. It has no offers, so it asks no payer.
func (s *Service) retryCommand(key ledger.Request, id string, o *payment.Order) (*ledger.CreatePayment, error) {
	c := newPaymentCommand(key, id, o)
	c.InsuredYear = o.InsuredYear
	var err error
	c.Beneficiary, err = s.Vault.Person(o.Beneficiary, s.Vault.NewPersonNumber())
	return c, err
}

// doubtRefusal replaces the error of a look-up if the beneficiary's home may have paid the request before a restore.
func (s *Service) doubtRefusal(o *payment.Order, err error) error {
	history := s.Ledger.InForce().History
	if history.MayBeRetry(o.VisitDate) && history.IsUnsettled(federation.Region(o.Beneficiary.Region)) {
		return s.newRefusal(code.RegionRecovering)
	}
	return err
}

// checkOwnPayers refuses a possible retry while one of its payers in this region's Book waits for a peer. The Book has
// lost the first attempt, so nothing else recognizes the retry, and a decline would be its permanent result.
func (s *Service) checkOwnPayers(
	ctx context.Context, key ledger.Request, visit date.Date, offers []ledger.Offer,
) error {
	history := s.Ledger.InForce().History
	if len(history.Unsettled) == 0 || s.Ledger.Book() == nil || !history.MayBeRetry(visit) ||
		key.Platform == ledger.PremiumPlatform {
		return nil
	}
	waits, err := read(ctx, s, func(v ledger.View) (bool, error) { return v.OffersAwaitPeer(&history, offers) })
	if waits {
		return s.newRefusal(code.RegionRecovering)
	}
	return err
}
