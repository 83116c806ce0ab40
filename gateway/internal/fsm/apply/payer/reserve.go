package payer

// This file holds the virtual limits of grants in the region's Book; cover.go does it in a core outside.

import (
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// checkReserve checks whether a virtual limit can be held from a payer in full. What the account may still give in this
// year is checked as for a payment without a purpose. The refusal names the limit that stands against it.
// newGrant is the grant's ID if the limit is its first amount, and empty for a top-up.
func (x *Tx) checkReserve(
	payer string, told *ledger.Facts, limit money.Amount, rules *policy.Rules, newGrant string,
) error {
	field := topUpField
	if newGrant != "" {
		field = "/limit"
	}
	facts, err := x.gatherReserveFacts(payer, told, rules, newGrant)
	if err != nil {
		return err
	}
	facts.Amount = limit
	d := policy.Decide(facts)
	switch {
	case d.Given >= limit:
		return nil
	case field == topUpField:
		return code.RefuseWith(d.LimitedBy, field,
			"The account can add at most "+d.Given.String()+" now. Reduce the amount.",
			"个人账户目前最多可追加 "+d.Given.String()+" 元，请调低金额。")
	}
	return code.Refuse(d.LimitedBy, field)
}

// gatherReserveFacts collects the limits of an account that is to give money to a wallet.
func (x *Tx) gatherReserveFacts(
	payer string, told *ledger.Facts, rules *policy.Rules, newGrant string,
) (policy.LimitFacts, error) {
	var account adapters.Account
	var known bool
	used := x.AmountUsed
	switch {
	case x.Config.Book != nil:
		account, known = x.BookAccount(payer)
		used = x.reserveDebts(&account, payer, newGrant)
	case x.Format < ledger.FormatCovers:
		return policy.LimitFacts{}, code.Refuse(code.NotSupported, "/funding")
	case told != nil:
		account, known = told.Account(), told.Known
		account.Held = max(account.Held, x.AmountUsed(ledger.OpenUseKey(payer)).Fen())
		used = x.usesWithDoubts(&ledger.HoldRecord{Account: payer}, told)
	}
	if !known {
		return policy.LimitFacts{}, code.Refuse(code.IdentityMismatch, "/payer")
	}
	year := x.BenefitYear(x.Now)
	return policy.LimitFacts{
		Balance: money.Amount(account.Balance), OpenHolds: money.Amount(account.Held),
		Opening:  money.Amount(account.InYear(year).Opening),
		Credited: money.Amount(account.InYear(year).Credited),
		UsedYear: used(ledger.YearUseKey(payer, year)), Terms: rules.Terms(""),
	}, nil
}

// checkFirstAmount checks the limit of a new grant like a top-up. A wallet may also start empty.
func (x *Tx) checkFirstAmount(payer string, c *ledger.MakeGrant, rules *policy.Rules) error {
	x.rememberBalance(payer, c.PayerFacts)
	switch {
	case x.Format < ledger.FormatWallet && (c.Terms.IsEmptyWallet() || c.Terms.MonthlyLimit != 0):
		return code.Refuse(code.InvalidRequest, "/limit")
	case c.Terms.Limit == 0:
		return nil
	}
	if err := x.checkTopUpRules(payer, c.Terms.Limit, rules.TopUps, "/limit"); err != nil {
		return err
	}
	return x.checkReserve(payer, c.PayerFacts, c.Terms.Limit.Less(x.spentBeforeRestore(payer, c)), rules, c.GrantID)
}

// createReserve holds a new grant's virtual limit from the payer.
func (x *Tx) createReserve(now time.Time, g *ledger.GrantRecord, rules *policy.Rules) {
	if !g.HasReserve() {
		return
	}
	g.Reserve.Year = x.BenefitYear(now)
	if x.Config.Book == nil {
		x.Covers.Put(g.ID, &ledger.Cover{GrantID: g.ID})
		if x.Format >= ledger.FormatRoutine && g.Terms.Limit > 0 && !x.repeatsLostWallet(g) {
			x.requestFirstAmount(g, rules.RetainedFloor)
			return
		}
	}
	x.resizeReserve(now, g, g.Terms.Limit)
	if x.Format >= ledger.FormatWallet && g.Terms.Limit > 0 {
		x.CountTopUp(g, date.Of(now), 1)
		x.announceTopUp(g, g.FirstTopUp(g.Terms.Limit))
	}
}

// repeatsLostWallet reports whether the grant's request may have already made a wallet, which a restore has lost.
func (x *Tx) repeatsLostWallet(g *ledger.GrantRecord) bool {
	return x.FindWalletDoubt(g.ID) != nil || x.sumLostWalletUse(string(g.Payer), g.CreatedAt) > 0 ||
		x.TracksDoubts() && len(x.ListHoldsByClue(ledger.ClueGrant, ledger.GrantTagOf(g.ID))) > 0
}

// reserveWait is how long the reserve of a grant that is over waits until it is released again, if the region has no
// Book any more.
const reserveWait = time.Hour

// resizeReserve changes the reserve to what is to be left; with 0 everything goes back to the account. Floor and year's
// quota are not checked again: they were when the limit was set.
func (x *Tx) resizeReserve(now time.Time, g *ledger.GrantRecord, left money.Amount) {
	if x.Config.Book == nil {
		x.resizeCover(g, left)
		return
	}
	r, account := &g.Reserve, string(g.Payer)
	before := r.Left
	if r.Left > 0 {
		x.BookRefusal(x.Config.Book.Release(x, now, g.ReserveRef()))
		r.Left = 0
	}
	if left > 0 {
		restore := x.allowBackingHold(account)
		defer restore()
		r.Number++
		held, err := x.Config.Book.Hold(x, now, g.ReserveRef(), account, left.Fen(), 0)
		if x.BookRefusal(err) == "" {
			r.Left = money.Amount(held)
		}
	}
	x.countReserve(g, r.Left-before)
}

// allowBackingHold lets the Book hold a wallet's money whatever the payer's insurance status is, until the returned
// function is called. That money was shared while the payer was insured.
func (x *Tx) allowBackingHold(account string) func() {
	a, known := x.BookAccount(account)
	if x.Format < ledger.FormatRoutine || !known || mayGiveMoney(a) {
		return func() {}
	}
	set := func(scheme, status int) {
		x.BookRefusal(x.Config.Book.Open(x, x.Now, account, adapters.Account{
			Scheme: scheme, Status: status, Provisional: true,
		}))
	}
	set(adapters.SchemeEmployee, adapters.StatusNormal)
	return func() { set(a.Scheme, a.Status) }
}

func mayGiveMoney(a adapters.Account) bool {
	return a.Scheme == adapters.SchemeEmployee && a.Status == adapters.StatusNormal
}

// holdInBook places a leg's hold in the Book: from the account, or from the reserve of its grant.
func (x *Tx) holdInBook(now time.Time, h *ledger.HoldRecord) []hold.Action {
	g := x.Grants.Get(h.GrantID)
	amount, floor := h.Amount, h.Floor()
	drawn := g != nil && g.HasReserve()
	if drawn {
		amount, floor = min(amount, g.Reserve.Left), 0
		x.drawReserve(g, h, amount)
	}
	held, err := x.Config.Book.Hold(x, now, h.ID, h.Account, amount.Fen(), floor.Fen())
	reason := x.BookRefusal(err)
	if drawn {
		if lost := amount - money.Amount(held); lost > 0 || reason != "" {
			x.returnToReserve(g, h, lost)
		}
		x.Grants.Put(g.ID, g)
	}
	if reason != "" {
		return h.OnCoreRefusedHold(now, holdRefusalCode(reason))
	}
	return h.OnCoreHeld(now, money.Amount(held))
}

// refillReserve puts what a leg has released back into the reserve. It stays in the account when the grant is over.
func (x *Tx) refillReserve(now time.Time, h *ledger.HoldRecord, amount money.Amount) {
	g := x.Grants.Get(h.GrantID)
	if amount <= 0 || g == nil || !g.HasReserve() || x.isWalletClosed(now, g) || x.Err != nil {
		return
	}
	account, ok := x.BookAccount(h.Account)
	if !ok || x.Format < ledger.FormatRoutine && !mayGiveMoney(account) {
		return
	}
	x.returnToReserve(g, h, amount)
	x.Grants.Put(g.ID, g)
}

// keepGrant stores a grant. A virtual limit has a deadline at the end of the grant's last day, and what is left of it
// is released when the grant is over.
func (x *Tx) keepGrant(now time.Time, g *ledger.GrantRecord) {
	if g.HasReserve() {
		due := time.Time{}
		if g.Status.Final() {
			due = x.closeWallet(now, g)
		} else if g.Terms.ValidUntil != 0 {
			due = g.Terms.ValidUntil.AddDays(1).Start()
		}
		x.SetDeadline(state.DueGrant, g.ID, &g.Reserve.Due, due)
	}
	x.Grants.Put(g.ID, g)
}

// closeWallet fails the requested top-ups of a grant that is over, and returns what is left to the account. The result
// is when it has to be called again, or the zero time.
func (x *Tx) closeWallet(now time.Time, g *ledger.GrantRecord) time.Time {
	if c := x.Covers.Get(g.ID); c != nil {
		x.failTopUps(c, g, len(c.TopUps), code.GrantNotActive)
		x.beginLastReturns(g.ID)
	}
	left := g.Reserve.Left
	x.resizeReserve(now, g, 0)
	switch {
	case !x.reportWalletEnd(g, left-g.Reserve.Left):
		if x.PacesEnds && g.Cause == grant.CauseValidity { // All wallets of the region may be waiting.
			return now.Add(min(max(now.Sub(g.ChangedAt), returnWait), reserveWait))
		}
		return now.Add(returnWait)
	case g.Reserve.Left > 0:
		return now.Add(reserveWait)
	}
	return time.Time{}
}

// ExpireGrant ends a grant with a virtual limit on the day after its last one, and reports whether the deadline was
// still the grant's own. A grant that is over has one only while its reserve waits for the Book, or its report waits
// for a recovery.
func (x *Tx) ExpireGrant(now time.Time, item state.Deadline) bool {
	g := x.Grants.Get(item.ID)
	if g == nil || !g.Reserve.Due.Equal(item.At) {
		return false
	}
	if g.Status.Final() {
		x.keepGrant(now, g)
		return true
	}
	x.TransitionGrant(now, ledger.Request{}, item.ID, func(g grant.Grant) (grant.Grant, error) { return g.Expire(now) })
	return true
}

// EndWallets makes the deadlines of wallets pass. Until then, an expired wallet keeps its money, but cannot pay.
func (x *Tx) EndWallets(now time.Time, c *ledger.EndWallets) state.Outcome {
	for _, id := range c.Grants[:min(len(c.Grants), ledger.PageMax)] {
		if g := x.Grants.Get(id); g != nil && g.IsDue(now) && x.MayEndWallets() {
			x.ExpireGrant(now, state.Deadline{At: g.Reserve.Due, ID: id})
		}
	}
	return state.Outcome{}
}

// EndWalletsOf ends a payer's due wallets before their turn, because the account needs the money.
func (x *Tx) EndWalletsOf(payer string) {
	held := x.Config.Book == nil && x.AmountUsed(ledger.OpenUseKey(payer)) > 0
	if x.Config.Book != nil {
		account, _ := x.BookAccount(payer)
		held = account.Held > 0
	}
	if held {
		x.EndWallets(x.Now, &ledger.EndWallets{Grants: x.OpenGrantsOfPayer(payer)})
	}
}
