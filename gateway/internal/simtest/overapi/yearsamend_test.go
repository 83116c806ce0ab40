//go:build integration

package overapi_test

import (
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// checkAcceptedRefund gives only the visit region the movement of a late refund, as after a restore of the payer's
// region. The operators there can accept it although the hold is archived, so the day can close. Then both remove it.
func (y *years) checkAcceptedRefund() {
	const day = 50
	y.wantArchived(day)
	ctx, p, today := y.t.Context(), y.paid[day], y.dateOf(lastDay)
	amend := func(at *regiontest.Region, c *ledger.AmendDays) {
		out, err := at.Put(ctx, c)
		if y.must(err); out.Code != "" {
			y.t.Fatalf("%s rejects the amendment: %s", at.Code, out.Code)
		}
	}
	_, err := leader.Recall(ctx, y.visit.Log, y.visit.Ledger, ledger.PaymentKey(p.PaymentID))
	y.must(err)
	none := ledger.PairMovement{ID: p.Legs[0].HoldID + "/1"}
	refund := ledger.PairMovement{ID: none.ID, Day: today, Of: y.dateOf(day), Amount: 1_00}
	for _, a := range []ledger.Amendment{{Old: none, New: refund}, {Old: refund, New: none}} {
		amend(y.visit, &ledger.AmendDays{Peer: y.home.Code, Amendments: []ledger.Amendment{a}})
		accept, err := y.home.Exchange.Reconciler().PlanAcceptance(ctx, y.visit.Code, none.ID)
		y.must(err)
		amend(y.home, accept)
	}
}
