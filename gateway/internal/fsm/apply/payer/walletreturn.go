package payer

// This file reports the money that returns to the account when a wallet ends. A recovery can rebuild the
// end of a wallet before its payments, so the report waits until every source has been read.

import (
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// returnWait is how often a report that waits for a recovery is tried again.
const returnWait = 10 * time.Second

// reportWalletEnd reports what a wallet has returned at its end. It returns false if the report has to wait.
func reportWalletEnd(x *journal.Tx, g *ledger.GrantRecord, amount money.Amount) bool {
	r := &g.Reserve
	if !x.ReplaysBefore(ledger.FormatRoutine) { // No top-up will settle the overdraft now.
		amount, r.Overdrawn = amount-r.Overdrawn, 0
	}
	if !x.ReplaysBefore(ledger.FormatWallet) && (x.History.InRecovery() || len(x.History.Pending) > 0) {
		r.ReportWaits, r.Unreported = true, r.Unreported+amount
		return false
	}
	amount, r.ReportWaits, r.Unreported = amount+r.Unreported, false, 0
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		r.Unreported = min(amount, 0)
	}
	x.PublishWalletReturn(g, g.ID, amount)
	return true
}

// correctWalletReturn lowers a waiting report by what a hold has used of the wallet. A negative amount raises it.
func correctWalletReturn(x *journal.Tx, h *ledger.HoldRecord, used money.Amount) {
	if x.History.Began.IsZero() {
		return
	}
	if g := x.Grants.Get(h.GrantID); g != nil && g.Reserve.ReportWaits {
		g.Reserve.Unreported -= used
		x.Grants.Put(g.ID, g)
	}
}

// ReportLateReturn adds to what an ended wallet has returned. The report waits, so that correctWalletReturn applies.
func ReportLateReturn(x *journal.Tx, g *ledger.GrantRecord, amount money.Amount) {
	g.Reserve.ReportWaits, g.Reserve.Unreported = true, g.Reserve.Unreported+amount
	x.SetDeadline(state.DueGrant, g.ID, &g.Reserve.Due, x.Now.Add(returnWait))
	x.Grants.Put(g.ID, g)
}

// isWalletClosed reports whether a wallet moves no more money. One whose last day has passed stays open until it
// has returned its money, so that it accounts for refunds and for the payments that a recovery rebuilds.
func isWalletClosed(x *journal.Tx, now time.Time, g *ledger.GrantRecord) bool {
	if x.PacesEnds || !x.ReplaysBefore(ledger.FormatRoutine) && x.History.InRecovery() {
		return g.Status.Final()
	}
	return g.EffectiveStatus(date.Of(now)).Final()
}
