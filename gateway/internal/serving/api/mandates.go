package api

// This file answers the calls about mandates, by which a grant pays a relative's yearly premium
//

import (
	"cmp"
	"context"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
)

// createMandate answers POST /v1/grants/{grant_id}/mandates.
func createMandate(ctx context.Context, c *call) (answer, error) {
	var purpose policy.Purpose
	var most money.Amount // 0: no limit
	return c.answerWrite(ctx, writeSteps{
		read: func(o *object) {
			purpose = cmp.Or(readWord(o, "purpose", optional, policy.PremiumPurposes()), policy.PurposeResidentPremium)
			most = o.positiveAmount("max_amount", optional)
		},
		check: c.checkGrant,
		run: func(key ledger.Request, id string) (any, bool, error) {
			return c.Service.CreateMandate(ctx, key, id, purpose, most)
		},
	})
}

func deleteMandates(ctx context.Context, c *call) (answer, error) {
	mandateID := ""
	return c.answerWrite(ctx, writeSteps{
		query: []string{"request_id", "mandate_id"},
		read: func(o *object) {
			mandateID = o.text("mandate_id", optional)
			if o.has("mandate_id") && !validID(mandateID) {
				o.form.refuseValue(errNoID("/mandate_id"))
			}
		},
		check: c.checkGrant,
		run: func(key ledger.Request, id string) (any, bool, error) {
			return c.Service.EndMandates(ctx, key, id, mandateID)
		},
	})
}
