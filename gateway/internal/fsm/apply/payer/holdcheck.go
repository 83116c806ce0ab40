package payer

// This file decides how much a payer's account gives to a hold, and counts what limits are used: by holds and captures,
// and by what owners spend alone.

import (
	"fmt"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// checkHold checks a hold against the rules: who may pay, and how much.
func checkHold(x *journal.Tx, now time.Time, h *ledger.HoldRecord, f *ledger.Facts) []hold.Action {
	if h.State != hold.Requested || h.Checked {
		return nil
	}
	h.CheckedAt = now
	x.SetPeriod(h, now)
	g := x.Grants.Get(h.GrantID)
	if g == nil || !f.Known {
		endIfPayerUninsured(x, now, h.GrantID, f.Standing())
		return h.Check(now, 0, "", code.NotFound)
	}
	if awaitsNewNumber(x, g) {
		return h.Check(now, 0, "", code.PayerNumberChanged)
	}
	g, f = limitByMandate(x, g, h.Purpose), new(x.Departure(h.Account).Correct(*f))
	var failed error
	rest, f := x.View().DeductLostUse(now, x.InForce, g, f, &failed)
	x.Fail(failed)
	used := usesWithDoubts(x, h, f)
	verdict, refused := ledger.JudgeHold(now, h, rest, f, x.InForce, used)
	h.Verdict = verdict
	if verdict != nil && rest.Reserve.Left < g.Reserve.Left {
		if full, _ := ledger.JudgeHold(now, h, g, f, x.InForce, used); full.Given > verdict.Given {
			reportShortRetry(x, h, full.Given-verdict.Given)
		}
	}
	endIfPayerUninsured(x, now, h.GrantID, f.Standing())
	if refused != "" {
		return h.Check(now, 0, "", refused)
	}
	return h.Check(now, verdict.Given, verdict.LimitedBy, "")
}

// MayDecline reports whether the data format in force knows a decline code that a peer has sent.
func MayDecline(x *journal.Tx, c code.Code) bool {
	return c.MayDecline() && (!x.ReplaysBefore(ledger.FormatWallet) || c == c.ForOlderPeer())
}

// SpendUseKey is the key of what an account's owner has spent alone in a year.
func SpendUseKey(account string, year int) string {
	return state.JoinKey(ledger.UseSpend, account, strconv.Itoa(year))
}

// AmountUsed returns how much of a limit is used.
func AmountUsed(x *journal.Tx, key string) money.Amount {
	if u := x.Uses.Get(key); u != nil {
		return u.Used
	}
	return 0
}

// AddUse changes how much of a limit is used. A negative result stops the node, unless the limit may have expired.
func AddUse(x *journal.Tx, key string, by money.Amount) {
	u := x.Uses.Get(key)
	if u == nil {
		u = new(ledger.UseRecord)
	}
	u.Used += by
	if u.Used < 0 && mayBeExpired(x, key) {
		x.Uses.Put(key, nil)
		return
	}
	if u.Used < 0 {
		x.Fail(fmt.Errorf("ledger: the used amount of a limit became negative"))
		return
	}
	x.Uses.Put(key, u)
}

// updateHoldUse updates the records of use to what the hold counts now.
func updateHoldUse(x *journal.Tx, h *ledger.HoldRecord) {
	if h.Account == "" {
		TrackDoubt(x, h, nil)
		return
	}
	if by := h.UsedAmount() - h.Counted; by != 0 {
		countInQuota(x, h, h.Counted, h.UsedAmount())
		AddUse(x, ledger.VisitUseKey(h.Account, h.Origin, h.VisitID), by)
		AddUse(x, ledger.GrantUseKey(h.GrantID, h.CalendarYear()), by)
		if h.Month != 0 {
			AddUse(x, ledger.MonthUseKey(h.GrantID, h.Month), by)
		}
		h.Counted = h.UsedAmount()
		correctWalletReturn(x, h, by)
		if h.InCore && h.IsDrawn() {
			excess := drawFromCover(x, h, by)
			recordExcess(x, h, h.Counted, excess)
		}
	}
	if !h.InCore {
		return // the Book keeps the open holds of its accounts itself
	}
	open := h.UsedAmount()
	if h.State.Final() {
		open = 0
	}
	if by := open - h.Open; by != 0 {
		AddUse(x, ledger.OpenUseKey(h.Account), by)
		h.Open = open
	}
}

// IsUseBefore reports whether the period of a UseRecord has ended before a time, which is in the given benefit year.
func IsUseBefore(key string, at time.Time, benefitYear int) bool {
	parts, day := state.SplitKey([]byte(key)), date.Of(at)
	period := ledger.ParsePeriod(parts[len(parts)-1])
	switch parts[0] {
	case ledger.UseYear, ledger.UseSpend:
		return period < benefitYear
	case ledger.UseGrant:
		return period < day.Year()
	case ledger.UseMonth:
		return period < ledger.MonthOf(day)
	}
	return false
}

// mayBeExpired reports whether a pass can have deleted a UseRecord. No benefit year is later than the calendar year.
func mayBeExpired(x *journal.Tx, useKey string) bool {
	return !x.ArchivedBefore.IsZero() && IsUseBefore(useKey, x.ArchivedBefore, date.Of(x.ArchivedBefore).Year())
}

// mayBeDeleted reports whether an id is from the period whose payments retention has deleted.
func mayBeDeleted(x *journal.Tx, id string) bool {
	if x.ReplaysBefore(ledger.FormatRoutine) {
		return false
	}
	d := x.Deletion()
	return d.Through.Payments > 0 && ledger.IsMadeBefore(id, d.Before)
}
