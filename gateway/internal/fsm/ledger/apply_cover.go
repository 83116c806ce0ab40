package ledger

// This file keeps virtual limits where a core system outside has the accounts. The log says what is left of a
// limit, and holds in the core follow it, one call at a time. A core cannot change a hold: to hold less, the rest of
// the newest holds is held again and they are released; to hold more, another hold is added.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

const (
	// CoverHoldsMax is how many holds a Cover has; then the newest is replaced by a larger one.
	CoverHoldsMax = 8
	// coverRetry is the longest wait before a core is asked again for what the account did not have.
	coverRetry = time.Hour
)

// FormatReserveRef is the reference of one hold of a virtual limit.
func FormatReserveRef(grantID string, number int) string {
	return grantID + "/v" + strconv.Itoa(number)
}

// ParseReserveRef reverses FormatReserveRef, and reports whether a reference has that form.
func ParseReserveRef(ref string) (string, int, bool) {
	grantID, text, _ := strings.Cut(ref, "/v")
	number, err := strconv.Atoi(text)
	return grantID, number, err == nil && strings.HasPrefix(grantID, "g-")
}

// FindCalledHold returns the hold that the call under way is about, and its reference.
func (c *Cover) FindCalledHold() (CoverHold, string) {
	last := c.Holds[len(c.Holds)-1]
	return last, FormatReserveRef(c.GrantID, last.Number)
}

// ListRefs returns the references of the holds that the core may be holding.
func (c *Cover) ListRefs() []string {
	refs := make([]string, len(c.Holds))
	for i, h := range c.Holds {
		refs[i] = FormatReserveRef(c.GrantID, h.Number)
	}
	return refs
}

// sumHolds returns the most that the core may be holding.
func (c *Cover) sumHolds() money.Amount {
	var sum money.Amount
	for _, h := range c.Holds {
		sum += h.Amount
	}
	return sum
}

// Cover reads the cover of a grant; nil if it has none.
func (v View) Cover(grantID string) (*Cover, error) {
	return state.Read[Cover](v.State, state.KeyCover, grantID)
}

// Covers visits all covers until visit returns false.
func (v View) Covers(visit func(*Cover) bool) error {
	return state.Each(v.State, []byte{state.KeyCover}, visit)
}

// IsDrawn reports whether the hold's money comes from a virtual limit.
func (h *HoldRecord) IsDrawn() bool { return h.Verdict != nil && h.Verdict.LimitFacts.Reserved }

// drawFromCover takes an amount from what is left of a virtual limit, or with a negative one gives it back.
func (x *tx) drawFromCover(h *HoldRecord, amount money.Amount) {
	g := x.grants.Get(h.GrantID)
	if g == nil {
		return
	}
	if x.isWalletClosed(x.Now, g) {
		if h.Placed.IsZero() { // it will have no release, with which publishHoldEnd would report the money
			x.publishWalletReturn(g, h.ID, -amount)
		}
		return
	}
	if amount < 0 {
		x.returnToReserve(g, h, -amount)
	} else {
		if x.Format >= FormatWallet {
			g.Reserve.Overdrawn += amount.Less(g.Reserve.Left)
		}
		x.drawReserve(g, h, min(amount, g.Reserve.Left))
	}
	x.grants.Put(g.ID, g)
}

// resizeCover counts what is to be left among the account's open holds, so that no other payment takes it while the
// core does not hold it.
func (x *tx) resizeCover(g *GrantRecord, left money.Amount) {
	c, by := x.covers.Get(g.ID), left-g.Reserve.Left
	if c == nil || by == 0 {
		return
	}
	g.Reserve.Left = left
	c.Drawn += max(0, -by)
	x.countReserve(g, by)
	x.addUse(openUseKey(string(g.Payer)), by)
	if c.Call == 0 {
		x.planCoverCall(c, left)
	}
	x.covers.Put(g.ID, c)
}

// planCoverCall begins the call that brings a cover nearer to what is left, if it needs one.
func (x *tx) planCoverCall(c *Cover, left money.Amount) {
	held := c.sumHolds()
	switch c.Drawn = min(c.Drawn, held); {
	case c.Replaced > 0:
		x.keepCover(c, hold.CallRelease, hold.CallWait)
	case x.Format >= FormatRoutine && (c.Drawn > 0 || len(c.Holds) >= CoverHoldsMax && (held < left || len(c.TopUps) > 0)):
		x.replaceHolds(c, left)
	case c.Drawn > 0 || held < left && len(c.Holds) == CoverHoldsMax:
		x.keepCover(c, hold.CallRelease, hold.CallWait)
	case held >= left && len(c.TopUps) > 0:
		x.markCovered(c)
		x.askForTopUp(c)
	case held >= left:
		x.markCovered(c)
		x.keepCover(c, 0, 0)
	default:
		if x.Format >= FormatRoutine && x.History.InRecovery() {
			x.protectFloor(c) // The core system may still hold this money for a lost top-up of another wallet.
		}
		c.Number++
		c.Holds = append(c.Holds, CoverHold{c.Number, left - held})
		x.keepCover(c, hold.CallHold, hold.CallWait)
	}
}

// replaceHolds begins to release the newest holds: as many as free what is drawn, or else two, to make room. Their
// rest is held first, so that the owner cannot spend it between two calls.
func (x *tx) replaceHolds(c *Cover, left money.Amount) {
	var freed money.Amount
	for freed < c.Drawn || c.Drawn == 0 && c.Replaced < 2 {
		c.Replaced++
		freed += c.Holds[len(c.Holds)-c.Replaced].Amount
	}
	rest := min(freed-c.Drawn, left-(c.sumHolds()-freed))
	if rest <= 0 {
		x.keepCover(c, hold.CallRelease, hold.CallWait)
		return
	}
	x.protectFloor(c) // The rest is briefly held twice.
	c.Number++
	c.Holds = append(c.Holds, CoverHold{c.Number, rest})
	x.keepCover(c, hold.CallHold, hold.CallWait)
}

// protectFloor keeps a cover's next hold from taking the account's minimum balance.
func (x *tx) protectFloor(c *Cover) {
	if rules, err := x.Rules.At(date.Of(x.Now)); err == nil {
		c.Floor = rules.RetainedFloor
	}
}

// keepReplacement moves the hold that was just placed before those that it replaces. A partial one needs a second
// hold later, so a nearly full cover releases it instead.
func (c *Cover) keepReplacement(asked money.Amount) {
	last := len(c.Holds) - 1
	placed, kept := c.Holds[last], last-c.Replaced
	if c.Drawn += placed.Amount; placed.Amount < asked && kept+2 >= CoverHoldsMax {
		c.Replaced++
		return
	}
	c.Holds = slices.Insert(c.Holds[:last], kept, placed)
}

// abandonMerge keeps holds that were to be released only to make room, if the core system would not hold their money
// again.
func (c *Cover) abandonMerge(r *CoverResult) {
	if c.Drawn == 0 && (r.Unknown || r.Uninsured) {
		c.Replaced = 0
	}
}

// markCovered is called when the core system holds exactly what is left.
func (x *tx) markCovered(c *Cover) {
	if c.Short && x.Format >= FormatRoutine {
		x.closeAlarm(AlarmLimitUncovered, c.GrantID, "the core system holds all that is left")
	}
	if c.Returning > 0 {
		x.postWalletReturn(x.grants.Get(c.GrantID), c.GrantID, c.Returning)
	}
	c.Short, c.Retry, c.Returning = false, 0, 0
}

// markShort is called when the core system has held too little. The first retries come soon, because the core system
// may have lost sight of the payer only briefly.
func (x *tx) markShort(c *Cover) {
	if !c.Short {
		x.raiseAlarm(AlarmLimitUncovered, c.GrantID)
	}
	if c.Short = true; x.Format >= FormatRoutine {
		c.Retry = min(max(2*c.Retry, time.Minute), coverRetry)
	}
}

// keepCover stores a cover with its call, and wakes it after a wait; with none, never.
func (x *tx) keepCover(c *Cover, call hold.Action, wait time.Duration) {
	var due time.Time
	if c.Call, c.Wait = call, wait; wait > 0 {
		due = x.Now.Add(wait)
	}
	if call == 0 {
		c.Asked = 0
	} else if x.Format >= FormatRoutine {
		c.Asked = cmp.Or(c.Asked, x.Now.Unix())
	}
	x.keepCall(c.GrantID, call != 0)
	x.SetDeadline(state.DueCover, c.GrantID, &c.Due, due)
	x.covers.Put(c.GrantID, c)
	x.effects.Grants = appendOnce(x.effects.Grants, c.GrantID)
}

// applyCoverResult applies the core's answer, if the cover still waits for that call. A limit that the core does not
// hold in full stays granted: its payments get what the account has.
func (x *tx) applyCoverResult(_ time.Time, r *CoverResult) state.Outcome {
	c, g := x.covers.Get(r.GrantID), x.grants.Get(r.GrantID)
	if c == nil || g == nil && !x.isLostCover(c, g) || c.Call == 0 || c.Call != r.Call {
		return state.Outcome{}
	}
	asked, _ := c.FindCalledHold()
	if asked.Number != r.Number {
		return state.Outcome{}
	}
	c.Holds, c.Asked, c.Floor = c.Holds[:len(c.Holds)-1], 0, 0
	if g == nil {
		x.releaseLostCover(c)
		return state.Outcome{}
	}
	if r.Call == hold.CallRelease {
		c.Drawn, c.Replaced = c.Drawn.Less(asked.Amount), max(c.Replaced-1, 0)
	} else if r.Held > 0 {
		x.markPlaced(FormatReserveRef(c.GrantID, asked.Number))
		c.Holds = append(c.Holds, CoverHold{asked.Number, min(r.Held, asked.Amount)})
		if c.Replaced > 0 {
			c.keepReplacement(asked.Amount)
		}
	}
	c.abandonMerge(r)
	switch {
	case c.ForTopUp:
		x.applyTopUpResult(c, g, asked.Amount, r)
	case r.Call == hold.CallRelease || r.Held >= asked.Amount || c.Drawn > 0 || c.Replaced > 0:
		x.planCoverCall(c, g.Reserve.Left)
	case r.Stale:
		x.keepCover(c, 0, hold.CallWait)
	default:
		if x.Format < FormatRoutine || c.sumHolds() < g.Reserve.Left { // An abandoned merge leaves everything held.
			x.markShort(c)
		}
		x.failTopUps(c, g, len(c.TopUps), topUpRefusalCode(r))
		x.keepCover(c, 0, cmp.Or(c.Retry, coverRetry))
	}
	return state.Outcome{}
}

// expireCover repeats a call or asks for what is missing, and reports whether the deadline was still the cover's own.
func (x *tx) expireCover(_ time.Time, item state.Deadline) bool {
	c, g := x.covers.Get(item.ID), x.grants.Get(item.ID)
	switch {
	case c == nil || g == nil && !x.isLostCover(c, g) || !c.Due.Equal(item.At):
		return false
	case c.Call == 0:
		x.planCoverCall(c, g.Reserve.Left)
	default:
		x.keepCover(c, c.Call, min(2*c.Wait, hold.CallMax))
	}
	return true
}
