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
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// checkReserve checks whether a virtual limit can be held from a payer in full. What the account may still give in this
// year is checked as for a payment without a purpose. The refusal names the limit that stands against it.
// newGrant is the grant's ID if the limit is its first amount, and empty for a top-up.
func checkReserve(
	x *journal.Tx, payer string, told *ledger.Facts, limit money.Amount, rules *policy.Rules, newGrant string,
) error {
	field := topUpField
	if newGrant != "" {
		field = "/limit"
	}
	facts, err := gatherReserveFacts(x, payer, told, rules, newGrant)
	if err != nil {
		return err
	}
	if limit > 0 && x.Config.Book == nil && !x.ReplaysBefore(ledger.FormatResults) && rules.RequiresOpening(x.Today()) &&
		told.Account().InYear(x.BenefitYear(x.Now)).Provisional {
		return code.RefuseWith(code.CoreUnavailable, "",
			"The region's core system has not published this year's opening balance of the account. Try again later.",
			"参保地核心业务系统尚未提供该账户本年度的年初余额，请稍后再试。")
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
func gatherReserveFacts(
	x *journal.Tx, payer string, told *ledger.Facts, rules *policy.Rules, newGrant string,
) (policy.LimitFacts, error) {
	var account adapters.Account
	var known bool
	used := func(key string) money.Amount { return AmountUsed(x, key) }
	switch {
	case x.Config.Book != nil:
		account, known = x.BookAccount(payer)
		used = reserveDebts(x, &account, payer, newGrant)
	case x.ReplaysBefore(ledger.FormatCovers):
		return policy.LimitFacts{}, code.Refuse(code.NotSupported, "/funding")
	case told != nil:
		account, known = told.Account(), told.Known
		account.Held = max(account.Held, AmountUsed(x, ledger.OpenUseKey(payer)).Fen())
		used = usesWithDoubts(x, &ledger.HoldRecord{Account: payer}, told)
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
func checkFirstAmount(x *journal.Tx, payer string, c *ledger.MakeGrant, rules *policy.Rules) error {
	rememberBalance(x, payer, c.PayerFacts)
	switch {
	case x.ReplaysBefore(ledger.FormatWallet) && (c.Terms.IsEmptyWallet() || c.Terms.MonthlyLimit != 0):
		return code.Refuse(code.InvalidRequest, "/limit")
	case c.Terms.Limit == 0:
		return nil
	}
	if err := checkTopUpRules(x, payer, c.Terms.Limit, rules.TopUps, "/limit"); err != nil {
		return err
	}
	return checkReserve(x, payer, c.PayerFacts, c.Terms.Limit.Less(spentBeforeRestore(x, payer, c)), rules, c.GrantID)
}

// createReserve holds a new grant's virtual limit from the payer.
func createReserve(x *journal.Tx, now time.Time, g *ledger.GrantRecord, rules *policy.Rules) {
	if !g.HasReserve() {
		return
	}
	g.Reserve.Year = x.BenefitYear(now)
	if x.Config.Book == nil {
		x.Covers.Put(g.ID, &ledger.Cover{GrantID: g.ID})
		if !x.ReplaysBefore(ledger.FormatRoutine) && g.Terms.Limit > 0 && !repeatsLostWallet(x, g) {
			requestFirstAmount(x, g, rules.RetainedFloor)
			return
		}
	}
	resizeReserve(x, now, g, g.Terms.Limit)
	if !x.ReplaysBefore(ledger.FormatWallet) && g.Terms.Limit > 0 {
		CountTopUp(x, g, date.Of(now), 1)
		announceTopUp(x, g, g.FirstTopUp(g.Terms.Limit))
	}
}

// repeatsLostWallet reports whether the grant's request may have already made a wallet, which a restore has lost.
func repeatsLostWallet(x *journal.Tx, g *ledger.GrantRecord) bool {
	return FindWalletDoubt(x, g.ID) != nil || sumLostWalletUse(x, string(g.Payer), g.CreatedAt) > 0 ||
		x.TracksDoubts() && len(ListHoldsByClue(x, ledger.ClueGrant, ledger.GrantTagOf(g.ID))) > 0
}

// reserveWait is how long the reserve of a grant that is over waits until it is released again, if the region has no
// Book any more.
const reserveWait = time.Hour

// resizeReserve changes the reserve to what is to be left; with 0 everything goes back to the account. Floor and year's
// quota are not checked again: they were when the limit was set.
func resizeReserve(x *journal.Tx, now time.Time, g *ledger.GrantRecord, left money.Amount) {
	if x.Config.Book == nil {
		resizeCover(x, g, left)
		return
	}
	r, account := &g.Reserve, string(g.Payer)
	before := r.Left
	if r.Left > 0 {
		BookRefusal(x, x.Config.Book.Release(x, now, g.ReserveRef()))
		r.Left = 0
	}
	if left > 0 {
		restore := allowBackingHold(x, account)
		defer restore()
		r.Number++
		held, err := x.Config.Book.Hold(x, now, g.ReserveRef(), account, left.Fen(), 0)
		if BookRefusal(x, err) == "" {
			r.Left = money.Amount(held)
		}
	}
	countReserve(x, g, r.Left-before)
}

// allowBackingHold lets the Book hold a wallet's money whatever the payer's insurance status is, until the returned
// function is called. That money was shared while the payer was insured.
func allowBackingHold(x *journal.Tx, account string) func() {
	a, known := x.BookAccount(account)
	if x.ReplaysBefore(ledger.FormatRoutine) || !known || mayGiveMoney(a) {
		return func() {}
	}
	set := func(scheme, status int) {
		BookRefusal(x, x.Config.Book.Open(x, x.Now, account, adapters.Account{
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
func holdInBook(x *journal.Tx, now time.Time, h *ledger.HoldRecord) []hold.Action {
	g := x.Grants.Get(h.GrantID)
	amount, floor := h.Amount, h.Floor()
	drawn := g != nil && g.HasReserve()
	if drawn {
		amount, floor = min(amount, g.Reserve.Left), 0
		drawReserve(x, g, h, amount)
	}
	held, err := x.Config.Book.Hold(x, now, h.ID, h.Account, amount.Fen(), floor.Fen())
	reason := BookRefusal(x, err)
	if drawn {
		if lost := amount - money.Amount(held); lost > 0 || reason != "" {
			returnToReserve(x, g, h, lost)
		}
		x.Grants.Put(g.ID, g)
	}
	if reason != "" {
		return h.OnCoreRefusedHold(now, holdRefusalCode(reason))
	}
	return h.OnCoreHeld(now, money.Amount(held))
}

// refillReserve puts what a leg has released back into the reserve. It stays in the account when the grant is over.
func refillReserve(x *journal.Tx, now time.Time, h *ledger.HoldRecord, amount money.Amount) {
	g := x.Grants.Get(h.GrantID)
	if amount <= 0 || g == nil || !g.HasReserve() || isWalletClosed(x, now, g) || x.Err != nil {
		return
	}
	account, ok := x.BookAccount(h.Account)
	if !ok || x.ReplaysBefore(ledger.FormatRoutine) && !mayGiveMoney(account) {
		return
	}
	returnToReserve(x, g, h, amount)
	x.Grants.Put(g.ID, g)
}

// keepGrant stores a grant. A virtual limit has a deadline at the end of the grant's last day, and what is left of it
// is released when the grant is over.
func keepGrant(x *journal.Tx, now time.Time, g *ledger.GrantRecord) {
	if g.HasReserve() {
		due := time.Time{}
		if g.Status.Final() {
			due = closeWallet(x, now, g)
		} else if g.Terms.ValidUntil != 0 {
			due = g.Terms.ValidUntil.AddDays(1).Start()
		}
		x.SetDeadline(state.DueGrant, g.ID, &g.Reserve.Due, due)
	}
	x.Grants.Put(g.ID, g)
}

// closeWallet fails the requested top-ups of a grant that is over, and returns what is left to the account. The result
// is when it has to be called again, or the zero time.
func closeWallet(x *journal.Tx, now time.Time, g *ledger.GrantRecord) time.Time {
	if c := x.Covers.Get(g.ID); c != nil {
		failTopUps(x, c, g, len(c.TopUps), code.GrantNotActive)
		beginLastReturns(x, g.ID)
	}
	left := g.Reserve.Left
	resizeReserve(x, now, g, 0)
	switch {
	case !reportWalletEnd(x, g, left-g.Reserve.Left):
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
func ExpireGrant(x *journal.Tx, now time.Time, item state.Deadline) bool {
	g := x.Grants.Get(item.ID)
	if g == nil || !g.Reserve.Due.Equal(item.At) {
		return false
	}
	if g.Status.Final() {
		keepGrant(x, now, g)
		return true
	}
	TransitionGrant(x, now, ledger.Request{}, item.ID, func(g grant.Grant) (grant.Grant, error) { return g.Expire(now) })
	return true
}

// EndWallets makes the deadlines of wallets pass. Until then, an expired wallet keeps its money, but cannot pay.
func EndWallets(x *journal.Tx, now time.Time, c *ledger.EndWallets) state.Outcome {
	for _, id := range c.Grants[:min(len(c.Grants), ledger.PageMax)] {
		if g := x.Grants.Get(id); g != nil && g.IsDue(now) && x.MayEndWallets() {
			ExpireGrant(x, now, state.Deadline{At: g.Reserve.Due, ID: id})
		}
	}
	return state.Outcome{}
}

// EndWalletsOf ends a payer's due wallets before their turn, because the account needs the money.
func EndWalletsOf(x *journal.Tx, payer string) {
	held := x.Config.Book == nil && AmountUsed(x, ledger.OpenUseKey(payer)) > 0
	if x.Config.Book != nil {
		account, _ := x.BookAccount(payer)
		held = account.Held > 0
	}
	if held {
		EndWallets(x, x.Now, &ledger.EndWallets{Grants: OpenGrantsOfPayer(x, payer)})
	}
}
