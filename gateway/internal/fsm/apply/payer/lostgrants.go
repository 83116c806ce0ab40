package payer

// This file handles the grants that a restore has lost, and the later grants that may replace them.
//
// A lost grant's request creates it again with the same tag and other random letters. IDs of release 0.3.0 or earlier
// have no tag, so any later grant of a possible payer may be the one that their request has created again. A wallet
// that may replace a lost one cannot pay what the lost wallet has spent.

import (
	"cmp"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// keepGrantTag lets CurrentGrantID find a new grant, which may repeat a lost one.
func keepGrantTag(x *journal.Tx, id string) {
	if x.MayHaveLostGrant(x.Now, x.Self, id) {
		x.Set(ledger.GrantByTagKey(id), []byte(id))
	}
}

// CurrentGrantID returns the ID that a grant has now, which differs if it was made again after a restore.
func CurrentGrantID(x *journal.Tx, id string) string {
	if !x.TracksDoubts() {
		return id
	}
	current, err := x.View().CurrentGrantID(id)
	x.Fail(err)
	return current
}

func isLostWithoutTag(x *journal.Tx, grantID string) bool {
	return grantID != "" && !x.History.HasGrantTag(grantID) && x.Grants.Get(grantID) == nil
}

// isLostWallet reports whether the core system has shown a wallet that has not been created again.
func isLostWallet(x *journal.Tx, grantID string) bool {
	d := FindWalletDoubt(x, grantID)
	return d != nil && x.Grants.Get(d.Cover.GrantID) == nil
}

// sumLostWalletUse returns what unattributed holds may have taken from a lost wallet without a tag, which a wallet that
// a payer has created at a time may repeat.
func sumLostWalletUse(x *journal.Tx, payer string, created time.Time) money.Amount {
	if !x.TracksDoubts() {
		return 0
	}
	holds, err := x.View().ListDoubtfulHolds(payer, created)
	x.Fail(err)
	if len(holds) == 0 {
		return 0
	}
	anyLost := slices.ContainsFunc(ListWalletDoubts(x), func(d *ledger.WalletDoubt) bool {
		return isLostWithoutTag(x, d.Cover.GrantID)
	})
	var sum money.Amount
	for _, h := range holds {
		// A hold has no balances if an older format has recovered it. That format has not recorded lost wallets.
		d := state.Load[ledger.HoldDoubt](x.State, state.KeyRecovery, ledger.PartDoubt+h.ID)
		if d != nil && created.After(h.Placed) && (anyLost || len(d.Balances) == 0) {
			sum += d.Counted.Used
		}
	}
	return sum
}

// DoubtLaterWallet withholds what a wallet may have spent under a lost ID.
func DoubtLaterWallet(x *journal.Tx, g *ledger.GrantRecord) {
	if g == nil || !g.HasReserve() || g.Status.Final() {
		return
	}
	used := sumLostWalletUse(x, string(g.Payer), g.CreatedAt)
	if used == 0 {
		return
	}
	d := cmp.Or(FindWalletDoubt(x, g.ID), &ledger.WalletDoubt{Cover: ledger.CoverFacts{GrantID: g.ID}})
	d.Gap = max(d.Gap, used)
	if x.History.IsPending(x.Self) { // measureGaps withholds the money
		KeepWalletDoubt(x, d)
	} else {
		Withhold(x, g, d)
	}
}

// reportShortRetry is called when unattributed holds limit a wallet's hold. The Book has lost its own region's
// payments, so the hold may repeat one that had received more.
func reportShortRetry(x *journal.Tx, h *ledger.HoldRecord, missing money.Amount) {
	if p := x.Payments.Get(h.PaymentID); p != nil && !h.InCore && x.History.MayBeRetry(p.VisitDate) {
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, p.ID, "", missing)
	}
}

// IsGrantPending reports whether the beneficiary's home may still return a newer revision of a grant.
func IsGrantPending(x *journal.Tx, id string) bool {
	g := x.Grants.Get(id)
	return g != nil && x.History.IsPending(federation.Region(g.BeneficiaryRegion))
}

// LostTime limits a time that a source has reported to the lost interval and what has followed it.
func LostTime(x *journal.Tx, at time.Time) time.Time {
	switch at = at.Truncate(time.Microsecond).UTC(); {
	case at.Before(x.History.LostFrom):
		return x.History.LostFrom
	case at.After(x.Now):
		return x.Now
	}
	return at
}

// catchUpGrant books what a grant is known to have paid before a restore, and reports whether it can take new holds.
func catchUpGrant(x *journal.Tx, g *ledger.GrantRecord) bool {
	if x.History.InRecovery() || x.View().AwaitsPeer(&x.History, g) {
		return false
	}
	return x.Config.Book == nil || BookNamedHolds(x, g)
}
