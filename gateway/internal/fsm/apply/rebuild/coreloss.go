package rebuild

// This file repeats a recovery that has read an outdated copy of the core system.

import (
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// MarkCore is payer.MarkCore. If the missing movements are back without a repair, the recovery has read a copy. The
// right system may have further payments, whose retries would pay again. The recovery therefore opens again to read it.
func MarkCore(x *journal.Tx, now time.Time, c *ledger.MarkCore) state.Outcome {
	wasRecovering := x.CoreLoss.IsRecovering
	out := payer.MarkCore(x, now, c)
	if h := &x.History; wasRecovering && c.Lacks != nil && !x.CoreLoss.IsRecovering && !h.IsPending(x.Self) {
		h.Stage, h.Finished = ledger.StageComparing, time.Time{}
		h.Pending = slices.Concat([]federation.Region{x.Self}, h.Pending)
		visit.StoreHistory(x)
		storeSource(x, &ledger.Source{Region: x.Self})
	}
	return out
}
