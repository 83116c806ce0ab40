package check

// This file checks the limits of a grant that span several payments: its wallet, and its calendar periods.

import (
	"time"

	"gongji/gateway/client"
)

// calendarMonth returns the year and month of a time in Beijing, as year*100 + month.
func calendarMonth(at time.Time) int {
	const beijing = 8 * time.Hour
	year, month, _ := at.UTC().Add(beijing).Date()
	return year*100 + int(month)
}

// checkWallet checks I-7 for a wallet: what it has given and what it has left are together at most what its top-ups
// have added. The sum is lower if money was returned while the wallet could not take it.
func (b *regionBooks) checkWallet(g *client.AuditGrant, holds []*client.AuditHold) {
	if !g.Wallet {
		return
	}
	var given int64
	for _, e := range limitEvents(holds) {
		if b.isCheckLost(e.hold) && (g.Status == client.GrantRevoked || g.Status == client.GrantEnded) {
			return // a restore may have lost the top-up that paid for this hold
		}
		given += e.gain
	}
	if given+g.Reserve > g.ToppedUp+g.Overdrawn {
		b.report.addFailure(Limits, "wallet %s has given %d fen and has %d left, but its top-ups add up to %d", g.ID,
			given, g.Reserve, g.ToppedUp+g.Overdrawn)
	}
}
