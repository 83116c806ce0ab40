package closing

// This file keeps a member's copy of the center's chain. As in Raft, a newer epoch may replace the settlements that no
// majority has stored, and nothing replaces the others.

import (
	"cmp"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func loadMembership(x *journal.Tx) *ledger.Membership {
	m, err := x.View().Membership()
	x.Fail(err)
	return &m
}

func loadHead(x *journal.Tx, number int) ledger.SignedHead {
	h, err := x.View().SignedHead(number)
	x.Fail(err)
	return h
}

// loadSettlement returns an empty settlement if there is none with that number.
func loadSettlement(x *journal.Tx, number int) *ledger.Settlement {
	s, err := x.View().Settlement(number)
	x.Fail(err)
	return cmp.Or(s, new(ledger.Settlement))
}

func storeSettlement(x *journal.Tx, s *ledger.Settlement) {
	x.Store(state.KeySettlement, ledger.PartSettlement+ledger.NumberKey(s.Head.Number), s)
}

// dropHeadsAfter makes a number the last one, and stores m.
func dropHeadsAfter(x *journal.Tx, m *ledger.Membership, number int) {
	for ; m.Last > number; m.Last-- {
		x.Remove(state.KeySettlement, ledger.PartHead+ledger.NumberKey(m.Last))
		x.Remove(state.KeySettlement, ledger.PartSettlement+ledger.NumberKey(m.Last))
	}
	m.Last = number
	x.Store(state.KeySettlement, ledger.PartMembership, m)
}

// JoinEpoch rejects a second start of the same epoch, which means that the center was restored.
func JoinEpoch(x *journal.Tx, _ time.Time, c *ledger.JoinEpoch) state.Outcome {
	m := loadMembership(x)
	if _, epoch := x.Center(); c.Epoch != epoch || c.Epoch < m.Epoch || c.Epoch == m.Epoch && c.Token != m.Token {
		return state.Refuse(code.WrongState)
	}
	m.Epoch, m.Token = c.Epoch, c.Token
	if c.Synced {
		m.Recovery, m.Ready, m.Agent = x.History.Began, c.Ready, c.Agent
	}
	x.Store(state.KeySettlement, ledger.PartMembership, m)
	return state.Outcome{}
}

// KeepHead stores one settlement of a chain. The caller sends them in their order.
func KeepHead(x *journal.Tx, _ time.Time, c *ledger.KeepHead) state.Outcome {
	m, number := loadMembership(x), c.Head.Number
	stored, newest := loadHead(x, number), loadHead(x, m.Last).Epoch
	same, prevails := stored.Digest == c.Signed.Digest, c.Forced || c.Epoch > newest
	switch {
	case number < 1 || number > m.Last+1 || loadHead(x, number-1).Digest != c.Head.Previous,
		!same && (number <= m.Certified || !prevails && (number <= m.Last || c.Epoch < newest)):
		return state.Refuse(code.WrongState)
	case !same:
		dropHeadsAfter(x, m, number)
		storeSettlement(x, &ledger.Settlement{Head: c.Head, Digest: c.Signed.Digest})
	case c.Last && c.Epoch > newest && number >= m.Certified:
		dropHeadsAfter(x, m, number)
	}
	if !same || c.Signed.Epoch > stored.Epoch {
		x.Store(state.KeySettlement, ledger.PartHead+ledger.NumberKey(number), &c.Signed)
	}
	return state.Outcome{Replay: same}
}

// Certify makes settlements final. Their days no longer wait.
func Certify(x *journal.Tx, _ time.Time, c *ledger.Certify) state.Outcome {
	m, number := loadMembership(x), c.Certificate.Number
	if number < max(m.Certified, 1) || number > m.Last || loadHead(x, number).Digest != c.Certificate.Digest {
		return state.Refuse(code.WrongState)
	}
	for m.Certified < number {
		m.Certified++
		settleDays(x, loadSettlement(x, m.Certified))
	}
	x.Store(state.KeySettlement, ledger.PartMembership, m)
	x.Store(state.KeySettlement, ledger.PartCertificate, &c.Certificate)
	return state.Outcome{}
}

// settleDays ends the wait of a final settlement's days. The other days of its months are deposited again, in case the
// center has left them out.
func settleDays(x *journal.Tx, s *ledger.Settlement) {
	if !s.Checked || !s.Matched && !s.Accepted {
		return
	}
	for _, l := range s.Lines {
		w, err := x.View().WaitingDays(l.FindPeer(x.Self), l.Month)
		x.Fail(err)
		w.Days &^= l.Days
		storeWaiting(x, &w)
	}
	rest, err := x.View().ListWaitingDays("")
	x.Fail(err)
	for i := range rest {
		if w := &rest[i]; w.Month <= s.Head.Month {
			w.Receipts = 0
			storeWaiting(x, w)
		}
	}
}

// CheckSettlement raises the alarm of a wrong extract, and resolves it if a later check passes.
func CheckSettlement(x *journal.Tx, now time.Time, c *ledger.CheckSettlement) state.Outcome {
	s := loadSettlement(x, c.Number)
	switch {
	case s.Head.Number == 0 || s.Digest != c.Digest:
		return state.Refuse(code.WrongState)
	case s.Matched && !c.Matched,
		c.Dispute != nil && s.Checked && s.Fault == "" && c.Dispute.Fault != ledger.FaultTakenOver:
		return state.Outcome{Replay: true} // a concurrent check has come further
	case s.Accepted:
		return state.Outcome{Replay: true}
	}
	s.Lines, s.Matched, s.Checked, s.Fault, s.Verified = c.Lines, c.Matched, true, "", c.Verified
	if d := c.Dispute; d != nil {
		s.Fault = d.Fault
		x.Store(state.KeySettlement, ledger.PartDispute+d.ID, d)
		x.RaiseMoneyAlarm(ledger.AlarmExtractWrong, d.ID, d.Center, s.AsRound().SumTransfers(x.Self))
	} else {
		x.Remove(state.KeySettlement, ledger.PartDispute+s.ID())
		payer.ResolveAlarm(x, now, ledger.NewResolveCleared(ledger.AlarmExtractWrong, s.ID()))
	}
	storeSettlement(x, s)
	if c.Number <= loadMembership(x).Certified {
		settleDays(x, s)
	}
	return state.Outcome{}
}

// AcceptSettlement keeps the proof against the center.
func AcceptSettlement(x *journal.Tx, now time.Time, c *ledger.AcceptSettlement) state.Outcome {
	s := loadSettlement(x, c.Number)
	if s.ID() != c.ID || s.Fault == "" || s.Fault != c.Fault || c.Number > loadMembership(x).Certified {
		return state.Outcome{
			Code: code.WrongState, Detail: "The settlement has changed in the meantime. See gateway clearing show.",
			DetailZH: "该结算单已有变动，请查看 gateway clearing show。",
		}
	}
	s.Accepted = true
	storeSettlement(x, s)
	settleDays(x, s)
	payer.ResolveAlarm(x, now, &ledger.ResolveAlarm{
		What: ledger.AlarmExtractWrong, ID: c.ID, Reason: ledger.RoundAccepted, By: c.Operator,
	})
	return state.Accept(c.ID)
}

// KeepDispute keeps the first proof for each ID.
func KeepDispute(x *journal.Tx, _ time.Time, c *ledger.KeepDispute) state.Outcome {
	key := ledger.PartDispute + c.Dispute.ID
	if state.Load[ledger.Dispute](x.State, state.KeySettlement, key) != nil {
		return state.Outcome{Replay: true}
	}
	x.Store(state.KeySettlement, key, &c.Dispute)
	x.RaiseMoneyAlarm(ledger.AlarmCenterForked, c.Dispute.ID, c.Dispute.Center, 0)
	return state.Outcome{}
}
