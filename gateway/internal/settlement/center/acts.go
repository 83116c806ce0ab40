package center

// This file prepares the commands about settlements that need two operators.

import (
	"cmp"
	"context"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// PlanAcceptance returns the command that makes this region's transfer of a disputed settlement payable.
func (m *Member) PlanAcceptance(ctx context.Context, id string) (*ledger.AcceptSettlement, error) {
	return read(ctx, m, func(v ledger.View) (*ledger.AcceptSettlement, error) {
		all, err := v.ListSettlements(0)
		membership, unread := v.Membership()
		at := slices.IndexFunc(all, func(s *ledger.Settlement) bool { return s.ID() == id && s.Fault != "" && !s.Accepted })
		switch {
		case err != nil || unread != nil || at < 0:
			return nil, cmp.Or(err, unread, error(ErrNotDisputed))
		case all[at].Head.Number > membership.Certified:
			return nil, ErrNotFinal
		}
		return &ledger.AcceptSettlement{ID: id, Number: all[at].Head.Number, Fault: all[at].Fault}, nil
	})
}

// PlanCorrection returns the command that deposits the difference between the version of a day that the center settles
// and the one that this region has closed since.
func (m *Member) PlanCorrection(
	ctx context.Context, peer federation.Region, day date.Date,
) (*ledger.KeepDeposits, error) {
	return read(ctx, m, func(v ledger.View) (*ledger.KeepDeposits, error) {
		closed, err := v.PairDay(peer, day)
		first, unread := v.OwnDeposit(peer, ledger.DepositID{Day: day})
		earlier, failed := v.OwnDeposit(peer, ledger.DepositID{Day: day, Correction: true})
		if err = cmp.Or(err, unread, failed); err != nil || closed.Closed == nil || first == nil || earlier != nil {
			return nil, cmp.Or(err, error(ErrCorrection))
		}
		d := trimDeposit(ledger.Deposit{
			Day: *closed.Closed, Correction: &ledger.Correction{Replaces: first.Deposit.Day, Approver: m.Self},
		})
		switch difference := d.Line(); {
		case difference.Gross() == 0 || !isDaySound(&d.Day):
			return nil, ErrCorrection
		case !mayApprove(m.Self, &d):
			return nil, ErrApprover
		}
		d.Correction.By, err = m.sign(d.Text())
		return &ledger.KeepDeposits{Deposits: []ledger.OwnDeposit{{Deposit: d}}}, err
	})
}
