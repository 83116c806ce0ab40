package service

// This file prepares commands that depend on payments which have left the state.

import (
	"context"
	"log/slog"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// recallPayment brings an archived payment back into the state, so that a command can decide about it.
func (s *Service) recallPayment(ctx context.Context, id string) error {
	if !s.Ledger.InForce().MayBeArchived(id) {
		return nil
	}
	found, err := leader.Recall(ctx, s.Log, s.Ledger, ledger.PaymentKey(id))
	if err == nil && !found {
		return s.newRefusal(code.NotFound)
	}
	return err
}

// findArchivedShares lists what archived payments have taken of a bill. An unavailable archive must not stop new
// payments. The log then still rejects the bill with its true visit date, which is too old.
func (s *Service) findArchivedShares(institution, bill string) []ledger.BillShare {
	in := s.Ledger.InForce()
	if in.ArchivedBefore.IsZero() {
		return nil
	}
	var shares []ledger.BillShare
	err := s.Log.ReadStale(func(r consensus.Reader) error {
		if !s.Ledger.View(r).MayBeArchivedBill(institution, bill) {
			return nil
		}
		return s.Ledger.ReadWithArchives(r, func(v ledger.View) error {
			var failed error
			shares, failed = v.ArchivedBillShares(in, institution, bill)
			return failed
		})
	})
	if code.Of(err) == code.ArchiveUnavailable {
		s.Audit("bill_unchecked", slog.String("institution", institution), slog.Any("bill", telemetry.FreeText(bill)))
	}
	return shares
}
