package visit

// This file keeps a new leader from blaming other regions for the time in which its own had no leader.

import (
	"time"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// resumeMax bounds the deadlines that one ResumePayments looks at, so that no log entry does too much.
const resumeMax = 8192

// ResumePayments gives more time to the payments whose deadlines came close while the region had no leader.
func ResumePayments(x *journal.Tx, now time.Time, _ *ledger.ResumePayments) state.Outcome {
	var near []state.Deadline
	err := state.EachDeadline(x.Txn, !x.PacesEnds, func(d state.Deadline) bool {
		near = append(near, d)
		return len(near) < resumeMax && d.At.Before(now.Add(payment.LegWait))
	})
	if err != nil {
		x.Fail(err)
	}
	for _, d := range near {
		if d.Kind != state.DuePayment {
			continue
		}
		if p := x.Payments.Get(d.ID); p != nil && p.Resume(now) {
			ActOnPayment(x, p, nil)
		}
	}
	return state.Outcome{}
}
