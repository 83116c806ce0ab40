package closing

// This file records how operators have ended an irregular item.

import (
	"math"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// SettleIrregular ends an irregular item, unless it has changed since the operators saw it.
func SettleIrregular(x *journal.Tx, now time.Time, c *ledger.SettleIrregular) state.Outcome {
	i := state.Load[ledger.Irregular](x.State, state.KeyClearing, ledger.PartIrregular+c.Item.Day.String()+c.Item.ID)
	isDebt := slices.Contains(ledger.DebtAlarms, c.Item.Kind) && !x.ReplaysBefore(ledger.FormatResults)
	if isDebt {
		var err error
		i, err = x.View().OpenDebt(c.Item.ID, x.Self)
		x.Fail(err)
	}
	if i == nil || *i != c.Item || c.End == "" {
		return state.Outcome{
			Code: code.WrongState, Detail: "The item has ended or changed. See gateway clearing show.",
			DetailZH: "该异常项已了结或已有变动，请查看 gateway clearing show。",
		}
	}
	if isDebt {
		return visit.SettleDebt(x, c)
	}
	if i.Kind == ledger.IrregularSuspense {
		return payer.SettleSuspense(x, now, i, c)
	}
	if i.Kind == ledger.IrregularCoreLoss {
		return payer.SettleLack(x, i, c)
	}
	i.End, i.Ended, i.Reference = c.End, now, c.Reference
	x.StoreIrregular(i)
	ids := []string{i.ID}
	legs := state.Key(state.KeyClearing, ledger.PartUnsettled+i.ID[:strings.LastIndexByte(i.ID, '-')+1])
	open := x.ListKeys(legs, math.MaxInt) // at most one for each leg and for each of its refunds
	isLeg := func(key string) bool { return !(&ledger.PairMovement{ID: key}).IsRefund() }
	if id, ok := payment.OfHold(i.ID); ok && !slices.ContainsFunc(open, isLeg) {
		ids = append(ids, id)
	}
	for _, id := range ids {
		for _, what := range []string{
			ledger.AlarmShortfall, ledger.AlarmCaptureFailed, ledger.AlarmClaim, ledger.AlarmCoreWon,
			ledger.AlarmSettlementDiffers,
		} {
			payer.ResolveAlarm(x, now, &ledger.ResolveAlarm{
				What: what, ID: id, Reason: c.End + ": " + c.Reference, By: c.Operator,
			})
		}
	}
	return state.Accept(i.ID)
}
