package ledger

// This file adds money to wallets. With the Book, a top-up is done in its own log entry. With an external core
// system it counts against all limits immediately, but it joins the wallet only when the core system holds all of it.

import (
	"fmt"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
)

const (
	// TopUpsMax is how many top-ups one wallet can have. Their list then still fits into one response.
	TopUpsMax = 2500
	// topUpsRequestedMax is how many top-ups of one wallet can wait for the core system. They are stored in its Cover.
	topUpsRequestedMax = 64
	// topUpField is where a top-up's request has the amount.
	topUpField = "/amount"
)

func (x *tx) makeTopUp(now time.Time, c *MakeTopUp) state.Outcome {
	if out, done := x.checkRequest(c.Request); done {
		return out
	}
	g := x.grants.Get(c.GrantID)
	if g == nil {
		return state.Refuse(code.NotFound)
	}
	if x.mayHaveSpentTopUp(g) {
		return state.Refuse(code.RegionRecovering)
	}
	rules, err := x.Rules.At(date.Of(now))
	if err != nil {
		return state.Refuse(code.RegionPairClosed)
	}
	t := &TopUp{
		ID: c.TopUpID, GrantID: g.ID, Request: c.Request.ID, Amount: c.Amount, Status: TopUpRequested,
		Year: x.BenefitYear(now), Created: now, Settled: min(c.Amount, g.Reserve.Overdrawn), Floor: rules.RetainedFloor,
	}
	if err = x.checkTopUp(g, t, c.PayerFacts, rules); err != nil {
		return refusalOf(err)
	}
	if g.Terms.Limit == 0 && g.Reserve.TopUps == 0 {
		g.Reserve.Year = t.Year
	}
	x.addTopUp(g, t)
	x.rememberRequest(now, c.Request, RequestResultTopUp, t.ID)
	x.grants.Put(g.ID, g)
	return state.Outcome{ID: t.ID}
}

func (x *tx) addTopUp(g *GrantRecord, t *TopUp) {
	g.Reserve.TopUps++
	g.Reserve.Overdrawn -= t.Settled
	x.Set(state.Key(state.KeyTopUp, topUpListKey(g.ID)+fmt.Sprintf("%04d", g.Reserve.TopUps)), []byte(t.ID))
	x.countTopUp(g, date.Of(t.Created), 1)
	x.holdTopUp(g, t)
}

// requestFirstAmount turns the limit of a new grant into a top-up that waits for the core system.
func (x *tx) requestFirstAmount(g *GrantRecord, floor money.Amount) {
	t := g.firstTopUp(g.Terms.Limit)
	t.Status, t.Ended, t.Floor, g.Terms.Limit = TopUpRequested, time.Time{}, floor, 0
	x.addTopUp(g, t)
}

// findTopUp returns the top-up that a request has made, or nil if the request has made something else.
func (x *tx) findTopUp(result, id string) *TopUp {
	if result != RequestResultTopUp {
		return nil
	}
	return state.Load[TopUp](x.Tx, state.KeyTopUp, topUpKey(id))
}

// checkTopUp checks the wallet, the payer, the rules for top-ups and the account's limits, in this order.
func (x *tx) checkTopUp(g *GrantRecord, t *TopUp, told *Facts, rules *policy.Rules) error {
	if err := g.CheckTopUp(t.Amount, t.Created); err != nil {
		return err
	}
	payer := string(g.Payer)
	if x.cfg.Book != nil {
		told = new(FactsOf(x.bookAccount(payer)))
	}
	cover := x.covers.Get(g.ID)
	if told == nil || (x.cfg.Book == nil) != (cover != nil) {
		return code.RefuseWith(code.NotSupported, "",
			"The region has changed its core system since this wallet was made. Revoke the grant and create a new one.",
			"该钱包建立后统筹区已更换核心业务系统，请撤销共济关系后重新绑定。")
	}
	if err := grant.CheckPayer(told.Standing()); err != nil {
		return err
	}
	switch {
	case !x.PairOpen(t.Created, federation.Region(g.BeneficiaryRegion)):
		return code.Refuse(code.RegionPairClosed, "")
	case g.Reserve.TopUps >= TopUpsMax:
		return code.RefuseWith(code.TopUpLimit, "",
			fmt.Sprintf("A wallet can have at most %d top-ups. Revoke the grant and create a new one.", TopUpsMax),
			fmt.Sprintf("一个钱包最多追加 %d 次，请撤销共济关系后重新绑定。", TopUpsMax))
	case cover != nil && len(cover.TopUps) >= topUpsRequestedMax:
		return code.RefuseWith(code.RateLimited, "",
			"Too many top-ups of this wallet are waiting for the core system.", "该钱包等待核心业务系统处理的追加申请过多。")
	}
	if err := x.checkTopUpRules(payer, t.Amount, rules.TopUps, topUpField); err != nil {
		return err
	}
	return x.checkReserve(payer, told, t.amountToHold(), rules, "")
}

// checkTopUpRules applies the rule top_ups. field is where the request has the amount.
func (x *tx) checkTopUpRules(payer string, amount money.Amount, most policy.TopUpLimits, field string) error {
	if most.AmountMax > 0 && amount > most.AmountMax {
		return code.RefuseWith(code.TopUpLimit, field,
			fmt.Sprintf("One top-up can be at most %s in this region. Reduce the amount.", most.AmountMax),
			fmt.Sprintf("本统筹区单次追加额度最多 %s 元，请调低金额。", most.AmountMax))
	}
	if most.PerDayMax == 0 {
		return nil
	}
	made := state.Load[topUpDay](x.Tx, state.KeyTopUp, topUpDayKey(payer))
	if made != nil && made.Day == date.Of(x.Now) && made.Count >= most.PerDayMax {
		return code.RefuseWith(code.TopUpLimit, "",
			fmt.Sprintf("The payer has reached this region's limit of top-ups for one day (%d). Try again tomorrow.",
				most.PerDayMax),
			fmt.Sprintf("本统筹区每位共济人每日最多追加 %d 次，请明日再试。", most.PerDayMax))
	}
	return nil
}

// countTopUp changes the number of top-ups that the payer has made on a day, unless a later day has begun.
func (x *tx) countTopUp(g *GrantRecord, day date.Date, by int) {
	key := topUpDayKey(string(g.Payer))
	made := state.Load[topUpDay](x.Tx, state.KeyTopUp, key)
	if made == nil || made.Day < day {
		made = &topUpDay{Day: day}
	}
	if made.Day == day {
		made.Count = max(0, made.Count+by)
		x.Store(state.KeyTopUp, key, made)
	}
}

func (t *TopUp) amountToHold() money.Amount { return t.Amount - t.Settled }

// holdTopUp holds a checked top-up in the Book, or queues it for the core system.
func (x *tx) holdTopUp(g *GrantRecord, t *TopUp) {
	c, amount := x.covers.Get(g.ID), t.amountToHold()
	if c == nil || amount == 0 {
		x.growReserve(g, []YearAmount{{t.Year, amount}})
		x.withholdFromTopUp(g, t)
		x.finishTopUp(g, t)
		return
	}
	x.countRequested(g, t, amount)
	x.keepTopUp(g, t)
	c.TopUps = append(c.TopUps, *t)
	if c.Call == 0 {
		x.planCoverCall(c, g.Reserve.Left)
	}
	x.covers.Put(g.ID, c)
}

// countRequested counts a requested top-up in its year's quota and among the account's open holds.
func (x *tx) countRequested(g *GrantRecord, t *TopUp, by money.Amount) {
	x.addUse(yearUseKey(string(g.Payer), t.Year), by)
	x.addUse(openUseKey(string(g.Payer)), by)
}

// keepTopUp stores a top-up that has a new status.
func (x *tx) keepTopUp(g *GrantRecord, t *TopUp) {
	x.Store(state.KeyTopUp, topUpKey(t.ID), t)
	x.effects.Grants = appendOnce(x.effects.Grants, g.ID)
	x.announceTopUp(g, t)
}

// finishTopUp records a top-up whose money is in the wallet, and sends the new sum to the beneficiary's home.
func (x *tx) finishTopUp(g *GrantRecord, t *TopUp) {
	t.Status, t.Ended = TopUpDone, x.Now
	x.keepTopUp(g, t)
	g.Terms.Limit += t.Amount
	if !x.isGrantPending(g.ID) { // otherwise a new revision could hide one that a restore has lost
		g.Grant = g.NextVersion(x.Now)
		x.sendGrantNotice(g, nil)
	}
}

// askForTopUp begins the call that holds the oldest requested top-up. A full Cover first merges its two newest holds.
func (x *tx) askForTopUp(c *Cover) {
	if n := len(c.Holds); n >= CoverHoldsMax {
		c.Drawn = c.Holds[n-1].Amount + c.Holds[n-2].Amount
		x.keepCover(c, hold.CallRelease, hold.CallWait)
		return
	}
	t := &c.TopUps[0]
	c.Number++
	c.Holds = append(c.Holds, CoverHold{c.Number, t.amountToHold()})
	c.ForTopUp, c.Floor = true, t.Floor
	x.keepCover(c, hold.CallHold, hold.CallWait)
}

// applyTopUpResult applies the core system's response to askForTopUp. The Cover already lists what was held.
func (x *tx) applyTopUpResult(c *Cover, g *GrantRecord, asked money.Amount, r *CoverResult) {
	c.ForTopUp, c.Floor = false, 0
	held := max(0, min(r.Held, asked))
	switch {
	case len(c.TopUps) == 0: // the grant has ended during the call
		c.Drawn += held
	case r.Stale:
		x.keepCover(c, 0, hold.CallWait)
		return
	case held < asked:
		c.Drawn += held
		x.failTopUps(c, g, 1, topUpRefusalCode(r))
	default:
		t := c.TopUps[0]
		c.TopUps = slices.Delete(c.TopUps, 0, 1)
		x.countRequested(g, &t, -asked)
		x.growReserve(g, []YearAmount{{t.Year, asked}})
		x.settleOverdraft(g)
		x.withholdFromTopUp(g, &t)
		x.finishTopUp(g, &t)
		x.grants.Put(g.ID, g)
	}
	x.planCoverCall(c, g.Reserve.Left)
}

// failTopUps fails the n oldest requested top-ups of a wallet.
func (x *tx) failTopUps(c *Cover, g *GrantRecord, n int, why code.Code) {
	if n == 0 {
		return
	}
	for _, t := range c.TopUps[:n] {
		t.Status, t.Code, t.Ended = TopUpFailed, why, x.Now
		x.countRequested(g, &t, -t.amountToHold())
		x.countTopUp(g, date.Of(t.Created), -1)
		g.Reserve.Overdrawn += t.Settled
		x.keepTopUp(g, &t)
	}
	c.TopUps = slices.Delete(c.TopUps, 0, n)
	x.settleOverdraft(g) // money may have returned to the wallet while these top-ups stood for the overdraft
	x.covers.Put(g.ID, c)
	x.grants.Put(g.ID, g)
}

// topUpRefusalCode says why the core system has held less than it was asked for.
func topUpRefusalCode(r *CoverResult) code.Code {
	if r.Unknown {
		return code.IdentityMismatch
	}
	if r.Uninsured {
		return code.PayerNotInsured
	}
	return code.BalanceInsufficient
}

// announceTopUp is called once for each status that a top-up takes, including the limit of a new grant.
func (x *tx) announceTopUp(g *GrantRecord, t *TopUp) {
	x.publishTopUp(g, PlatformNotice{
		ID: t.ID, RequestID: t.Request, Status: t.Status, Code: string(t.Code), Amount: t.Amount,
	})
}
