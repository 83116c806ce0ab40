package ledger

// This file keeps a new leader from blaming other regions for the time in which its own had no leader.

import (
	"time"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
)

// resumeMax bounds the deadlines that one ResumePayments looks at, so that no log entry does too much.
const resumeMax = 8192

// ChooseFirstCommand returns what a new leader has to put into the log before anything else; nil if no leg can be
// waiting, or not every node may know the command. Safe to call from anywhere.
func (l *Ledger) ChooseFirstCommand(now time.Time) []byte {
	due := l.NextDue()
	if due.IsZero() || due.After(now.Add(payment.LegWait)) || l.InForce().Format < FormatNotices {
		return nil
	}
	return EncodeCommand(&ResumePayments{})
}

// IsLogin reports whether a command is an operator's login, which a new leader accepts before its clock is confirmed.
func IsLogin(command []byte) bool {
	kind, err := commands.ReadKind(command)
	if err != nil {
		return false
	}
	_, ok := kind.Empty().(*access.Login)
	return ok
}

func (x *tx) resumePayments(now time.Time, _ *ResumePayments) state.Outcome {
	var near []state.Deadline
	err := state.EachDeadline(x.Txn, func(d state.Deadline) bool {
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
		if p := x.payments.Get(d.ID); p != nil && p.Resume(now) {
			x.actOnPayment(p, nil)
		}
	}
	return state.Outcome{}
}
