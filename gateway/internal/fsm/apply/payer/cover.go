package payer

// This file keeps virtual limits where a core system outside has the accounts. The log says what is left of a
// limit, and holds in the core follow it, one call at a time. A core cannot change a hold: to hold less, the rest of
// the newest holds is held again and they are released; to hold more, another hold is added.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// coverRetry is the longest wait before a core is asked again for what the account did not have.
const coverRetry = time.Hour

// drawFromCover takes an amount from what is left of a virtual limit, or with a negative one gives it back. It returns
// the part that the wallet does not have.
func drawFromCover(x *journal.Tx, h *ledger.HoldRecord, amount money.Amount) money.Amount {
	g := x.Grants.Get(h.GrantID)
	if g == nil {
		return 0
	}
	if isWalletClosed(x, x.Now, g) {
		if h.Placed.IsZero() { // it will have no release, with which publishHoldEnd would report the money
			x.PublishWalletReturn(g, h.ID, -amount)
		}
		return 0
	}
	excess := amount.Less(g.Reserve.Left)
	if amount < 0 {
		returnToReserve(x, g, h, -amount)
	} else {
		if !x.ReplaysBefore(ledger.FormatWallet) {
			g.Reserve.Overdrawn += excess
		}
		drawReserve(x, g, h, amount-excess)
	}
	x.Grants.Put(g.ID, g)
	return excess
}

// resizeCover counts what is to be left among the account's open holds, so that no other payment takes it while the
// core does not hold it.
func resizeCover(x *journal.Tx, g *ledger.GrantRecord, left money.Amount) {
	c, by := x.Covers.Get(g.ID), left-g.Reserve.Left
	if c == nil || by == 0 {
		return
	}
	g.Reserve.Left = left
	c.Drawn += max(0, -by)
	countReserve(x, g, by)
	AddUse(x, ledger.OpenUseKey(string(g.Payer)), by)
	if c.Call == 0 {
		planCoverCall(x, c, left)
	}
	x.Covers.Put(g.ID, c)
}

// planCoverCall begins the call that brings a cover nearer to what is left, if it needs one.
func planCoverCall(x *journal.Tx, c *ledger.Cover, left money.Amount) {
	held := c.SumHolds()
	c.Drawn = min(c.Drawn, held)
	switch {
	case c.Replaced > 0:
		keepCover(x, c, hold.CallRelease, hold.CallWait)
	case !x.ReplaysBefore(ledger.FormatRoutine) &&
		(c.Drawn > 0 || len(c.Holds) >= ledger.CoverHoldsMax && (held < left || len(c.TopUps) > 0)):
		replaceHolds(x, c, left)
	case c.Drawn > 0 || held < left && len(c.Holds) == ledger.CoverHoldsMax:
		keepCover(x, c, hold.CallRelease, hold.CallWait)
	case held >= left && len(c.TopUps) > 0:
		markCovered(x, c)
		askForTopUp(x, c)
	case held >= left:
		markCovered(x, c)
		keepCover(x, c, 0, 0)
	default:
		if !x.ReplaysBefore(ledger.FormatRoutine) && x.History.InRecovery() {
			protectFloor(x, c) // The core system may still hold this money for a lost top-up of another wallet.
		}
		c.Number++
		c.Holds = append(c.Holds, ledger.CoverHold{Number: c.Number, Amount: left - held})
		keepCover(x, c, hold.CallHold, hold.CallWait)
	}
}

// replaceHolds begins to release the newest holds: as many as free what is drawn, or else two, to make room. Their
// rest is held first, so that the owner cannot spend it between two calls.
func replaceHolds(x *journal.Tx, c *ledger.Cover, left money.Amount) {
	var freed money.Amount
	for freed < c.Drawn || c.Drawn == 0 && c.Replaced < 2 {
		c.Replaced++
		freed += c.Holds[len(c.Holds)-c.Replaced].Amount
	}
	rest := min(freed-c.Drawn, left-(c.SumHolds()-freed))
	if rest <= 0 {
		keepCover(x, c, hold.CallRelease, hold.CallWait)
		return
	}
	protectFloor(x, c) // The rest is briefly held twice.
	c.Number++
	c.Holds = append(c.Holds, ledger.CoverHold{Number: c.Number, Amount: rest})
	keepCover(x, c, hold.CallHold, hold.CallWait)
}

// protectFloor keeps a cover's next hold from taking the account's minimum balance.
func protectFloor(x *journal.Tx, c *ledger.Cover) {
	if rules, err := x.Rules.At(x.Today()); err == nil {
		c.Floor = rules.RetainedFloor
	}
}

// markCovered is called when the core system holds exactly what is left.
func markCovered(x *journal.Tx, c *ledger.Cover) {
	if c.Short && !x.ReplaysBefore(ledger.FormatRoutine) {
		closeAlarm(x, ledger.AlarmLimitUncovered, c.GrantID, "the core system holds all that is left")
	}
	if c.Returning > 0 {
		x.PostWalletReturn(x.Grants.Get(c.GrantID), c.GrantID, c.Returning)
	}
	c.Short, c.Uninsured, c.Retry, c.Returning = false, false, 0, 0
}

// markShort is called when the core system has held too little. The first retries come soon, because the core system
// may have lost sight of the payer only briefly. The wallet of an uninsured payer cannot pay, so it needs no alarm.
func markShort(x *journal.Tx, c *ledger.Cover, r *ledger.CoverResult) {
	wasReported := c.Short && !c.Uninsured
	c.Uninsured = !x.ReplaysBefore(ledger.FormatCorrections) && r.Uninsured && !r.Unknown
	if c.Uninsured {
		closeAlarm(x, ledger.AlarmLimitUncovered, c.GrantID, "the payer is not insured, so the wallet cannot pay")
	} else if !wasReported {
		x.RaiseAlarm(ledger.AlarmLimitUncovered, c.GrantID)
	}
	c.Short = true
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		c.Retry = min(max(2*c.Retry, time.Minute), coverRetry)
	}
}

// keepCover stores a cover with its call, and wakes it after a wait; with none, never.
func keepCover(x *journal.Tx, c *ledger.Cover, call hold.Action, wait time.Duration) {
	var due time.Time
	c.Call, c.Wait = call, wait
	if wait > 0 {
		due = x.Now.Add(wait)
	}
	if call == 0 {
		c.Asked = 0
	} else if !x.ReplaysBefore(ledger.FormatRoutine) {
		c.Asked = cmp.Or(c.Asked, x.Now.Unix())
	}
	keepCall(x, c.GrantID, call != 0)
	x.SetDeadline(state.DueCover, c.GrantID, &c.Due, due)
	x.Covers.Put(c.GrantID, c)
	x.Effects.Grants = ledger.AppendOnce(x.Effects.Grants, c.GrantID)
}

// ApplyCoverResult applies the core's answer, if the cover still waits for that call. A limit that the core does not
// hold in full stays granted: its payments get what the account has.
func ApplyCoverResult(x *journal.Tx, _ time.Time, r *ledger.CoverResult) state.Outcome {
	c, g := x.Covers.Get(r.GrantID), x.Grants.Get(r.GrantID)
	if c == nil || g == nil && !IsLostCover(x, c, g) || c.Call == 0 || c.Call != r.Call {
		return state.Outcome{}
	}
	asked, _ := c.FindCalledHold()
	if asked.Number != r.Number {
		return state.Outcome{}
	}
	if !x.ReplaysBefore(ledger.FormatBills) {
		c.Changed = x.Now.Unix()
	}
	c.Holds, c.Asked, c.Floor = c.Holds[:len(c.Holds)-1], 0, 0
	if r.Held == 0 { // A rejected hold has been released too.
		MarkWrite(x, ledger.CoreMark{Ended: ledger.FormatReserveRef(c.GrantID, asked.Number)})
	}
	if g == nil {
		ReleaseLostCover(x, c)
		return state.Outcome{}
	}
	if r.Call == hold.CallRelease {
		c.Drawn, c.Replaced = c.Drawn.Less(asked.Amount), max(c.Replaced-1, 0)
	} else if r.Held > 0 {
		markPlaced(x, ledger.FormatReserveRef(c.GrantID, asked.Number))
		c.Holds = append(c.Holds, ledger.CoverHold{Number: asked.Number, Amount: min(r.Held, asked.Amount)})
		if c.Replaced > 0 {
			c.KeepReplacement(asked.Amount)
		}
	}
	c.AbandonMerge(r)
	switch {
	case c.ForTopUp:
		applyTopUpResult(x, c, g, asked.Amount, r)
	case r.Call == hold.CallRelease || r.Held >= asked.Amount || c.Drawn > 0 || c.Replaced > 0:
		planCoverCall(x, c, g.Reserve.Left)
	case r.Stale:
		keepCover(x, c, 0, hold.CallWait)
	default:
		// An abandoned merge leaves everything held.
		if x.ReplaysBefore(ledger.FormatRoutine) || c.SumHolds() < g.Reserve.Left {
			markShort(x, c, r)
		}
		failTopUps(x, c, g, len(c.TopUps), topUpRefusalCode(r))
		keepCover(x, c, 0, cmp.Or(c.Retry, coverRetry))
	}
	return state.Outcome{}
}

// ExpireCover repeats a call or asks for what is missing, and reports whether the deadline was still the cover's own.
func ExpireCover(x *journal.Tx, _ time.Time, item state.Deadline) bool {
	c, g := x.Covers.Get(item.ID), x.Grants.Get(item.ID)
	switch {
	case c == nil || g == nil && !IsLostCover(x, c, g) || !c.Due.Equal(item.At):
		return false
	case c.Call == 0:
		planCoverCall(x, c, g.Reserve.Left)
	default:
		keepCover(x, c, c.Call, min(2*c.Wait, hold.CallMax))
	}
	return true
}

// ResetCover replaces a cover's holds by those that the core system has, and plans the next call.
func ResetCover(x *journal.Tx, c *ledger.Cover, g *ledger.GrantRecord, f *ledger.CoverFacts) {
	c.Number = max(c.Number, f.Number)
	if !x.ReplaysBefore(ledger.FormatResults) {
		c.Skipped = slices.DeleteFunc(c.Skipped, func(after ledger.CoverHold) bool { // A second reading has found more.
			return after.Number < f.Number && f.Number <= after.Number+ledger.CoverNumberSkip
		})
		c.Skipped = ledger.AppendOnce(c.Skipped, ledger.CoverHold{Number: c.Number})
	}
	c.Number += ledger.CoverNumberSkip
	replaceCover(x, c, g, f.Open)
}

// replaceCover is ResetCover for a log that knows every reference.
func replaceCover(x *journal.Tx, c *ledger.Cover, g *ledger.GrantRecord, open []ledger.CoverHold) {
	if !x.ReplaysBefore(ledger.FormatResults) && !slices.Equal(c.Holds, open) {
		c.Changed = x.Now.Unix()
	}
	c.Holds = slices.Clone(open)
	c.ForTopUp, c.Floor = false, 0 // what the core holds for a requested top-up is released and asked for again
	c.Replaced, c.Drawn = 0, max(c.Drawn, c.SumHolds().Less(g.Reserve.Left))
	planCoverCall(x, c, g.Reserve.Left)
}

// IsLostCover reports whether a cover belongs to a grant that a restore has lost.
func IsLostCover(x *journal.Tx, c *ledger.Cover, g *ledger.GrantRecord) bool {
	return c != nil && g == nil && !x.ReplaysBefore(ledger.FormatRoutine)
}

// ReleaseLostCover releases the next hold of a lost wallet, or deletes the cover if none is left.
func ReleaseLostCover(x *journal.Tx, c *ledger.Cover) {
	if len(c.Holds) > 0 {
		keepCover(x, c, hold.CallRelease, hold.CallWait)
		return
	}
	keepCover(x, c, 0, 0)
	x.Covers.Put(c.GrantID, nil)
}
