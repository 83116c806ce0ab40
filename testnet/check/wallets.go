package check

// This file checks that the money of each wallet is accounted for (I-11). Each term has its own source: top-ups come
// from their records and the journal, spending from the core system, and returns from the payer's statement.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/client"
)

// toldWallets is what the journal says about wallets.
type toldWallets struct {
	requests map[string]string      // the region and request that created each wallet
	newest   map[string]string      // the last wallet that each request has created
	topUps   map[string][]*response // by wallet
	holds    map[string]string      // the wallet of each hold
}

func newToldWallets() toldWallets {
	return toldWallets{map[string]string{}, map[string]string{}, map[string][]*response{}, map[string]string{}}
}

func (t toldWallets) addResponse(r *response) {
	if r.Wallet {
		request := r.Region + " " + r.RequestID
		t.requests[r.GrantID], t.newest[request] = request, r.GrantID
	}
	if r.GrantID != "" && r.Amount > 0 {
		t.topUps[r.GrantID] = append(t.topUps[r.GrantID], r)
	}
	for _, l := range r.Legs {
		if t.requests[l.GrantID] != "" {
			t.holds[l.HoldID] = l.GrantID
		}
	}
}

// sumTopUps adds up the top-ups that were reported as done outside some intervals. Each request counts once.
func (t toldWallets) sumTopUps(wallet string, except []client.AuditRecovery) int64 {
	var told int64
	counted := map[string]bool{}
	for _, r := range t.topUps[wallet] {
		if !counted[r.RequestID] && !isLost(except, r.At) {
			told, counted[r.RequestID] = told+r.Amount, true
		}
	}
	return told
}

// addStrayHold counts a hold for the wallet that paid it, if a restore has separated the two. A wallet that a retried
// request has created again also gets the holds of the lost one.
func (b *regionBooks) addStrayHold(h *client.AuditHold) error {
	id := cmp.Or(b.wallets.holds[h.ID], h.GrantID)
	id = cmp.Or(b.wallets.newest[b.wallets.requests[id]], id)
	if id == "" || id == h.GrantID && !h.Unattributed {
		return nil
	}
	return b.grants.addItem(id, grantItem{Stray: h})
}

// walletUse returns what a hold has taken from its wallet: the amount that is still held, and the amount that is spent.
// A refund into suspense never reaches the wallet, so it stays spent.
func walletUse(h *client.AuditHold) (int64, int64) {
	if h.Checked && !slices.Contains([]string{captured, released, declined, captureFailed}, h.State) {
		return h.Amount, 0
	}
	return 0, h.CoreCaptured - h.CoreRefunded + h.ReturnedSuspense()
}

func (b *regionBooks) checkWallet(g *client.AuditGrant, holds, strays []*client.AuditHold) {
	if g.Wallet {
		b.checkWalletLimit(g, holds)
		b.checkTopUps(g)
		b.checkWalletSum(g, holds)
		b.checkSpentOnce(g, holds, strays)
	}
}

// checkWalletLimit checks I-7: what a wallet has given and what it has left are together at most its top-ups.
func (b *regionBooks) checkWalletLimit(g *client.AuditGrant, holds []*client.AuditHold) {
	var given int64
	for _, e := range limitEvents(holds) {
		if isLost(b.clearing.lost, e.hold.CheckedAt) && (g.Status == client.GrantRevoked || g.Status == client.GrantEnded) {
			continue // A lost top-up may have paid for this hold, and a wallet that has ended records no overdraft.
		}
		given += e.gain
	}
	if given+g.Reserve > g.ToppedUp+g.Overdrawn {
		b.report.addFailure(Limits, "wallet %s has given %d fen and has %d left, but its top-ups add up to %d", g.ID,
			given, g.Reserve, g.ToppedUp+g.Overdrawn)
	}
}

// checkTopUps checks that a wallet has the top-ups that were reported as done, except those of a lost interval.
func (b *regionBooks) checkTopUps(g *client.AuditGrant) {
	if told := b.wallets.sumTopUps(g.ID, b.clearing.lost); told > g.ToppedUp {
		b.report.addFailure(Wallets, "wallet %s: top-ups of %d fen were reported as done, but it has received %d", g.ID,
			told, g.ToppedUp)
	}
}

// checkWalletSum checks that top-ups = left + held + spent + returned.
func (b *regionBooks) checkWalletSum(g *client.AuditGrant, holds []*client.AuditHold) {
	var onHold, spent, returned, recovered int64
	for _, h := range holds {
		open, taken := walletUse(h)
		onHold, spent = onHold+open, spent+taken
		if isLost(b.clearing.lost, h.CheckedAt) {
			recovered += h.Amount
		}
	}
	if g.Returned != nil {
		returned = *g.Returned
	}
	left := g.Reserve + g.Uncovered
	missing := g.ToppedUp + min(g.Overdrawn, recovered) - left - onHold - spent - returned
	var least, most int64
	if g.Status == client.GrantRevoked || g.Status == client.GrantEnded {
		least, most = b.sumLateRefunds(g, holds)
		least -= recovered // a wallet that has ended does not record what was paid from lost top-ups
		least -= b.sumSuspendedLater(holds, time.Time{})
		if g.Returned == nil {
			least, most = -recovered, missing
		}
	}
	if g.Imported != nil {
		most += g.Imported.Excess
	}
	if missing < least || missing > most {
		b.report.addFailure(Wallets, "wallet %s has top-ups of %d fen, but %d left, %d held, %d spent and %d returned",
			g.ID, g.ToppedUp, left, onHold, spent, returned+most)
	}
}

// sumLateRefunds returns the least and the most that refunds have returned directly to the account, because the wallet
// had ended. The two differ if the order is unknown: within one log entry, or if a recovery has rebuilt the end. A
// wallet that expires at midnight also takes refunds until the leader has closed it, and the audit lacks that time.
func (b *regionBooks) sumLateRefunds(g *client.AuditGrant, holds []*client.AuditHold) (int64, int64) {
	var least, most int64
	hasExpired := formatDay(g.EndedAt.Add(-time.Nanosecond)) != formatDay(g.EndedAt)
	for _, h := range holds {
		for _, r := range h.Returns {
			switch {
			case r.State != refundDone || r.Suspense:
			case r.EndedAt.Equal(g.EndedAt) || b.isAfterLoss(r.EndedAt) && b.isAfterLoss(g.EndedAt):
				most += r.Amount
			case r.EndedAt.After(g.EndedAt) && hasExpired:
				most += r.Amount
			case r.EndedAt.After(g.EndedAt):
				least, most = least+r.Amount, most+r.Amount
			}
		}
	}
	return least, most
}

// sumSuspendedLater returns the refunds that may have filled the wallet before they became suspense items. A repair
// opens such an item if it cannot repeat a lost refund, because the account has been closed since.
// Unless at is zero, only refunds count that the wallet can have had at that time.
func (b *regionBooks) sumSuspendedLater(holds []*client.AuditHold, at time.Time) int64 {
	if !at.Before(b.f.RepairedCores[b.region]) {
		return 0
	}
	var sum int64
	for _, h := range holds {
		for _, r := range h.Returns {
			if (r.Suspense || r.Returned) && (at.IsZero() || r.EndedAt.Before(at)) {
				sum += r.Amount
			}
		}
	}
	return sum
}

func (b *regionBooks) isAfterLoss(at time.Time) bool {
	return slices.ContainsFunc(b.clearing.lost, func(l client.AuditRecovery) bool { return at.After(l.LostFrom) })
}

// checkSpentOnce checks that no hold got money that earlier holds had already taken. It does not rely on the overdraft
// that the gateway reports. A lost top-up counts if the platform was told that it is done, because it may have paid an
// earlier hold. Otherwise only a hold from a lost interval can have been paid from it.
func (b *regionBooks) checkSpentOnce(g *client.AuditGrant, holds, strays []*client.AuditHold) {
	all := slices.Concat(strays, holds)
	slices.SortStableFunc(all, func(x, y *client.AuditHold) int { return x.CheckedAt.Compare(y.CheckedAt) })
	var given int64
	toppedUp := max(g.ToppedUp, b.wallets.sumTopUps(g.ID, nil))
	for _, h := range all {
		open, taken := walletUse(h)
		given += open + taken
		isExcess := given > toppedUp && given > toppedUp+b.sumSuspendedLater(holds, h.CheckedAt)
		if isExcess && open+taken > 0 && !isLost(b.clearing.lost, h.CheckedAt) && !slices.Contains(strays, h) {
			b.report.addFailure(Wallets, "with hold %s, wallet %s has paid %d fen from top-ups of %d", h.ID, g.ID, given,
				toppedUp)
			return
		}
	}
}
