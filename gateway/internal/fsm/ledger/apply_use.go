package ledger

// This file counts what limits are used: by holds and captures, and by what owners spend alone.

import (
	"fmt"
	"strconv"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// The kinds of useRecords.
const useOpen, useYear, useSpend, useVisit, useGrant, useMonth = "o", "y", "s", "v", "g", "m"

// Keys of useRecords, one for each limit: what is held or captured under it, or what the owner has spent alone.
func openUseKey(account string) string { return state.JoinKey(useOpen, account) }

func yearUseKey(account string, year int) string {
	return state.JoinKey(useYear, account, strconv.Itoa(year))
}

func spendUseKey(account string, year int) string {
	return state.JoinKey(useSpend, account, strconv.Itoa(year))
}

func visitUseKey(account, origin, visit string) string {
	return state.JoinKey(useVisit, account, origin, visit)
}

func grantUseKey(grantID string, year int) string {
	return state.JoinKey(useGrant, grantID, strconv.Itoa(year))
}

func monthUseKey(grantID string, month int) string {
	return state.JoinKey(useMonth, grantID, strconv.Itoa(month))
}

func (x *tx) amountUsed(key string) money.Amount {
	if u := x.uses.Get(key); u != nil {
		return u.Used
	}
	return 0
}

func (x *tx) addUse(key string, by money.Amount) {
	u := x.uses.Get(key)
	if u == nil {
		u = new(useRecord)
	}
	u.Used += by
	if u.Used < 0 && x.mayBeExpired(key) {
		x.uses.Put(key, nil)
		return
	}
	if u.Used < 0 {
		x.Fail(fmt.Errorf("ledger: the used amount of a limit became negative"))
		return
	}
	x.uses.Put(key, u)
}

// updateHoldUse updates the records of use to what the hold counts now.
func (x *tx) updateHoldUse(h *HoldRecord) {
	if h.Account == "" {
		x.trackDoubt(h, nil)
		return
	}
	if by := h.UsedAmount() - h.Counted; by != 0 {
		x.countInQuota(h, h.Counted, h.UsedAmount())
		x.addUse(visitUseKey(h.Account, h.Origin, h.VisitID), by)
		x.addUse(grantUseKey(h.GrantID, h.CalendarYear()), by)
		if h.Month != 0 {
			x.addUse(monthUseKey(h.GrantID, h.Month), by)
		}
		h.Counted = h.UsedAmount()
		x.correctWalletReturn(h, by)
		if h.InCore && h.IsDrawn() {
			x.drawFromCover(h, by)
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
		x.addUse(openUseKey(h.Account), by)
		h.Open = open
	}
}
