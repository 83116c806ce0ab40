package check

// This file checks accounts and grants: balances (I-1), open holds (I-2) and limits (I-7).

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
)

// Kinds of movements, and states of holds in the core system, as the audit has them.
const (
	kindHold    = "hold"
	kindCapture = "capture"
	kindRelease = "release"
	kindRefund  = "refund"
	kindCredit  = "credit"

	// Entries by the staff of the region.
	kindSpend       = "spend"
	kindCorrectUp   = "correct_up"
	kindCorrectDown = "correct_down"
	kindPayout      = "payout"

	refOpening = "opening" // the credit that an account is opened with
	refOwn     = "(own)"   // what an outside core system has credited or paid without the gateway

	coreOpen = "open"
	coreNone = "none"
)

// account is everything that the audit has about one account.
type account struct {
	client.AuditAccount
	movements []*client.AuditMovement
	holds     []*client.AuditHold
	reserves  []*client.AuditGrant
}

func (a *account) isWallet(grantID string) bool {
	return slices.ContainsFunc(a.reserves, func(g *client.AuditGrant) bool { return g.ID == grantID })
}

// checkAccount runs all checks of one account.
func (b *regionBooks) checkAccount(id string, items []accountItem) error {
	var a account
	found := false
	for _, item := range items {
		switch {
		case item.Account != nil:
			if found {
				b.report.addFailure(Balances, "account %s of %s is listed twice", id, b.region)
			}
			a.AuditAccount, found = *item.Account, true
		case item.Movement != nil:
			a.movements = append(a.movements, item.Movement)
		case item.Hold != nil:
			a.holds = append(a.holds, item.Hold)
		case item.Reserve != nil:
			a.reserves = append(a.reserves, item.Reserve)
		}
	}
	b.checkCoreTables(id, &a)
	if !found {
		b.checkNoAccount(id, &a)
		return nil
	}
	b.checkBalance(&a)
	b.checkOpenHolds(&a)
	b.checkAccountLimits(&a)
	return nil
}

// checkNoAccount checks a person without an account: only a declined hold may name one.
func (b *regionBooks) checkNoAccount(id string, a *account) {
	if len(a.movements) > 0 {
		b.report.addFailure(Balances, "account %s in %s has movements but does not exist", id, b.region)
	}
	for _, h := range a.holds {
		// A hold that was given up may never have reached the core system.
		if h.Captured > 0 || h.Amount > 0 && (h.State != released || h.CoreState != coreNone) {
			b.report.addFailure(OpenHolds, "hold %s is on an account that does not exist", h.ID)
		}
	}
}

// checkBalance checks I-1: the account's sums follow from its movements, and each movement from the one before.
func (b *regionBooks) checkBalance(a *account) {
	want := a.Opening + a.Credits - a.Captured + a.Refunded
	if a.Balance != want {
		b.report.addFailure(Balances, "account %s of %s has %d fen, but its movements add up to %d",
			a.Account, b.region, a.Balance,
			want)
	}
	slices.SortFunc(a.movements, func(x, y *client.AuditMovement) int { return cmp.Compare(x.Seq, y.Seq) })
	var balance, held int64
	sums := map[string]int64{}
	opening := int64(0)
	for i, m := range a.movements {
		switch m.Kind {
		case kindHold:
			held += m.Amount
		case kindRelease:
			held -= m.Amount
		case kindCapture:
			balance, held = balance-m.Amount, held-m.Amount
		case kindRefund, kindCredit, kindCorrectUp:
			balance += m.Amount
		case kindSpend, kindCorrectDown, kindPayout:
			balance -= m.Amount
		}
		if m.Kind == kindCredit && m.Ref == refOpening {
			opening += m.Amount
		} else {
			sums[m.Kind] += m.Amount
		}
		if m.Seq != uint64(i)+1 || m.Amount <= 0 || m.Balance != balance || m.Held != held || balance < 0 || held < 0 {
			b.report.addFailure(Balances, "movement %d of account %s in %s does not follow from the previous movement", m.Seq,
				a.Account, b.region)
			return
		}
	}
	entries := sums[kindCredit] + sums[kindCorrectUp] - sums[kindSpend] - sums[kindCorrectDown] - sums[kindPayout]
	if opening != a.Opening || entries != a.Credits || sums[kindCapture] != a.Captured ||
		sums[kindRefund] != a.Refunded || balance != a.Balance {
		b.report.addFailure(Balances, "the totals of account %s of %s differ from its movements", a.Account, b.region)
	}
	var captured, refunded int64
	for _, h := range a.holds {
		captured, refunded = captured+h.Captured, refunded+h.CoreRefunded
	}
	if captured != a.Captured || refunded != a.Refunded {
		b.report.addFailure(Balances, "account %s of %s was debited %d fen, but its holds took %d", a.Account, b.region,
			a.Captured-a.Refunded, captured-refunded)
	}
}

// checkOpenHolds checks I-2: the held amount is the sum of the open holds and of what virtual limits have left.
func (b *regionBooks) checkOpenHolds(a *account) {
	var open int64
	var subjects []string
	for _, g := range a.reserves {
		open, subjects = open+g.Reserved, append(subjects, g.ID)
		if g.Reserve != g.Reserved || g.Status == client.GrantRevoked && g.Reserve != 0 {
			b.report.addFailure(OpenHolds, "grant %s is %s with %d fen reserved, but the core system holds %d",
				g.ID, g.Status,
				g.Reserve, g.Reserved)
		}
	}
	for _, h := range a.holds {
		if h.CoreState == coreOpen {
			open, subjects = open+h.CoreHeld, append(subjects, h.ID)
		}
	}
	if open != a.Held {
		b.report.addFailure(OpenHolds, "account %s of %s has %d fen held, but its open holds add up to %d",
			a.Account, b.region, a.Held,
			open)
	}
	if most := max(0, a.Balance-b.findFloorSince(a, subjects, len(a.movements), b.end.Stamp)); a.Held > most {
		b.report.addFailure(OpenHolds, "account %s of %s has %d fen held, but only %d are above the minimum balance",
			a.Account, b.region,
			a.Held, most)
	}
}

// limitEvent is a time at which a hold changes what counts towards the limits.
type limitEvent struct {
	at    time.Time
	order int // order of events at the same time: ends, then beginnings, then ends of what began at that time
	hold  *client.AuditHold
	begin bool
	gain  int64 // by how much it changes what counts
}

// endEvent is the event of the end of a hold, or of a refund: what it frees counts no more from then on.
func endEvent(at time.Time, h *client.AuditHold, gain int64) limitEvent {
	order := 0
	if !at.After(h.CheckedAt) {
		order = 2
	}
	return limitEvent{at: at, order: order, hold: h, gain: gain}
}

// limitEvents are the changes of all holds that ever counted, in the order of the log. A hold that was requested and
// released in one entry is left out: nothing tells whether it still counted when the entry's other holds were checked.
func limitEvents(holds []*client.AuditHold) []limitEvent {
	var out []limitEvent
	for _, h := range holds {
		if !h.Checked || h.Amount == 0 || (h.EndedAt.Equal(h.CheckedAt) && h.Captured == 0) {
			continue
		}
		out = append(out, limitEvent{at: h.CheckedAt, order: 1, hold: h, begin: true, gain: h.Amount})
		if !h.EndedAt.IsZero() {
			out = append(out, endEvent(h.EndedAt, h, h.Captured-h.Amount))
		}
		for _, r := range h.Returns {
			if r.State == refundDone {
				out = append(out, endEvent(r.EndedAt, h, -r.Amount)) // counts for the year and visit of its hold
			}
		}
	}
	slices.SortStableFunc(out, func(x, y limitEvent) int {
		return cmp.Or(x.at.Compare(y.at),
			cmp.Compare(x.order, y.order))
	})
	return out
}

// sumHeldTwice returns what other wallets hold twice when a backing hold is placed. A wallet holds its rest again
// before it releases the holds that this replaces.
func sumHeldTwice(movements []*client.AuditMovement, at int) int64 {
	own, _, isBacking := strings.Cut(movements[at].Ref, "/v")
	if !isBacking {
		return 0
	}
	newest := map[string]*client.AuditMovement{} // by wallet
	var sum int64
	for i, m := range movements {
		wallet, _, ok := strings.Cut(m.Ref, "/v")
		switch last := newest[wallet]; {
		case !ok || wallet == own:
		case i < at && m.Kind == kindHold:
			newest[wallet] = m
		case i > at && last != nil:
			if m.Kind == kindRelease && m.Ref != last.Ref {
				sum += last.Amount
			}
			delete(newest, wallet)
		}
	}
	return sum
}

// countInYear returns how much of the amount that a hold uses counts in the quota of its year. A hold uses this year's
// top-ups first, then earlier ones, and then its excess.
func countInYear(h *client.AuditHold, used int64) int64 {
	ofYear := max(0, h.Amount-h.CarriedOver-h.Excess)
	return min(used, ofYear) + min(h.Excess, max(0, used-ofYear-h.CarriedOver))
}

// checkAccountLimits checks I-7 for the limits of an account: annual quota, visit limit and retained floor, at every
// moment.
func (b *regionBooks) checkAccountLimits(a *account) {
	years, visits, used := map[int]int64{}, map[string]int64{}, map[string]int64{}
	imported := b.imported.listOf(a)
	for _, e := range limitEvents(a.holds) {
		h := e.hold
		visit := h.VisitRegion + " " + h.VisitID
		// A later correction may have replaced the years with which the hold was checked.
		if !h.CheckedAt.Before(b.imported.wallets[h.GrantID]) {
			years[h.Year] += countInYear(h, used[h.ID]+e.gain) - countInYear(h, used[h.ID])
		}
		used[h.ID] += e.gain
		visits[visit] += e.gain
		if !e.begin || b.isCheckLost(h) {
			continue
		}
		paid := years[h.Year] + a.sumImported(imported, h)
		if quota, ok := b.quotaFor(a, h); h.Year == a.Year && (!ok || paid > quota) {
			b.report.addFailure(Limits, "hold %s: account %s paid %d fen in year %d, but its quota is %d", h.ID, a.Account,
				paid, h.Year, quota)
		}
		if limit, ok := b.findVisitLimit(h); ok && visits[visit] > limit {
			b.report.addFailure(Limits, "hold %s: account %s paid %d fen for one visit, but the limit is %d", h.ID, a.Account,
				visits[visit], limit)
		}
	}
	b.checkFloor(a)
	for _, h := range a.holds {
		if h.Amount > 0 && (!h.Checked || h.CheckedAt.IsZero()) {
			b.report.addFailure(Limits, "hold %s was placed, but its limits were never checked", h.ID)
		}
	}
}

// checkFloor checks each placed hold. A wallet's payment moves money that the wallet already holds. A repair
// repeats holds without the minimum balance, and until then a lost release can keep a wallet's money held twice.
func (b *regionBooks) checkFloor(a *account) {
	if !b.f.RepairedCores[b.region].IsZero() {
		return
	}
	for i, m := range a.movements {
		if m.Kind != kindHold || m.Held <= m.Balance-b.findFloor(m.At, m.At) {
			continue
		}
		subjects := []string{subjectOf(m.Ref)}
		if at := slices.IndexFunc(a.holds, func(h *client.AuditHold) bool { return h.ID == subjects[0] }); at >= 0 {
			subjects = append(subjects, a.holds[at].GrantID)
		}
		floor := b.findFloorSince(a, subjects, i+1, m.At)
		if m.Held-sumHeldTwice(a.movements, i) > max(0, m.Balance-floor) {
			b.report.addFailure(Limits, "movement %d of account %s went below the minimum balance of %d fen with hold %s",
				m.Seq, a.Account, floor, m.Ref)
		}
	}
}

// quotaOf is ⌊share × opening⌋ in fen, computed with whole numbers; false if share is no decimal number.
func quotaOf(share string, opening int64) (int64, bool) {
	if share == "" { // The rules set none.
		return math.MaxInt64, true
	}
	r, ok := new(big.Rat).SetString(share)
	if !ok {
		return 0, false
	}
	r.Mul(r, new(big.Rat).SetInt64(opening))
	q := new(big.Int).Quo(r.Num(), r.Denom())
	return q.Int64(), q.IsInt64()
}

// calendarMonth returns the year and month of a time in Beijing, as year*100 + month.
func calendarMonth(at time.Time) int {
	const beijing = 8 * time.Hour
	year, month, _ := at.UTC().Add(beijing).Date()
	return year*100 + int(month)
}

// checkGrant checks I-7 for the limits of a grant: for one payment, a month and a year, and its wallet.
func (b *regionBooks) checkGrant(id string, items []grantItem) error {
	var grant client.AuditGrant
	var holds, strays []*client.AuditHold
	for _, item := range items {
		switch {
		case item.Grant != nil:
			grant = *item.Grant
		case item.Hold != nil:
			holds = append(holds, item.Hold)
		case item.Stray != nil:
			strays = append(strays, item.Stray)
		}
	}
	b.checkPayer(&grant, holds)
	b.checkWallet(&grant, holds, strays)
	years, months := map[int]int64{}, map[int]int64{}
	if old := grant.Imported; old != nil {
		years[old.Month/100], months[old.Month] = old.UsedYear, old.UsedMonth
	}
	for _, e := range limitEvents(holds) {
		h, month := e.hold, calendarMonth(e.hold.CheckedAt)
		year := month / 100
		years[year] += e.gain
		months[month] += e.gain
		if !e.begin || h.CheckedAt.Before(grant.Since) || b.isCheckLost(h) {
			continue
		}
		switch {
		case grant.ID == "":
			b.report.addFailure(Limits, "hold %s is on a grant that does not exist", h.ID)
		case grant.PerPayment > 0 && h.Amount > grant.PerPayment:
			b.report.addFailure(Limits, "hold %s has %d fen, but its grant %s allows %d",
				h.ID, h.Amount, id, grant.PerPayment)
		case grant.Monthly > 0 && months[month] > grant.Monthly:
			b.report.addFailure(Limits, "hold %s: grant %s paid %d fen in month %d, but allows %d", h.ID, id, months[month],
				month, grant.Monthly)
		case grant.Annual > 0 && years[year] > grant.Annual:
			b.report.addFailure(Limits, "hold %s: grant %s paid %d fen in year %d, but allows %d", h.ID, id, years[year],
				year, grant.Annual)
		}
	}
	return nil
}
