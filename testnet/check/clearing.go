package check

// This file follows the money between regions from the payer's account into days, rounds and settlements (I-10).

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
)

const (
	// ClearedByDay is the day of the next month on which money must be cleared or have an alarm. The gateway
	// raises the alarm a day earlier.
	ClearedByDay = 12
	// CatchUpTime is how long the leaders may need after a start to close days, clear them and raise alarms.
	CatchUpTime = time.Hour

	// stallTime is how long a round may lack confirmations without an alarm. The gateway raises it after two hours.
	stallTime = 2*time.Hour + CatchUpTime

	beijingOffset = 8 * time.Hour
)

// pairDay names a day, or a month, with a peer.
type pairDay struct{ peer, day string }

// dayBooks is what one region has about a day with a peer.
type dayBooks struct {
	client.AuditDay

	entries int
	totals  client.AuditTotals // of its entries
	chain   [32]byte           // of its entries
	round   string             // the payable round that has it
	dispute string             // the disputed round that has it

	corrected         string // the payable settlement that has its correction
	correctionStopped bool   // a disputed settlement has its correction
}

// regionClearing has a region's days, rounds and alarms. They are few, so they stay in memory.
type regionClearing struct {
	Region

	complete  bool
	days      map[pairDay]*dayBooks
	rounds    []*client.AuditRound
	uncleared map[string]client.AuditUncleared // by peer
	alarmed   map[string]bool                  // what has an alarm, open or resolved: payments, holds, rounds
	warned    map[string]bool                  // peer/month, peer/day or a round, if it has an open alarm
	// raised has each alarm that is open or that an operator has resolved, by its kind and ID.
	raised map[[2]string]bool

	bank regionBank

	lost      []client.AuditRecovery
	recovered map[string]bool // the payments and holds that a recovery has handed to operators with an alarm
	grants    map[string]bool // the IDs of its grants, to tell which ones a restore has lost
}

func newRegionClearing(r Region) *regionClearing {
	return &regionClearing{
		Region: r, grants: map[string]bool{}, raised: map[[2]string]bool{},
		days: map[pairDay]*dayBooks{}, uncleared: map[string]client.AuditUncleared{},
		alarmed: map[string]bool{}, warned: map[string]bool{}, recovered: map[string]bool{},
	}
}

func (c *regionClearing) findDay(peer, day string) *dayBooks {
	if c.days[pairDay{peer, day}] == nil {
		c.days[pairDay{peer, day}] = &dayBooks{}
	}
	return c.days[pairDay{peer, day}]
}

func (c *regionClearing) addLine(l client.AuditLine) {
	switch {
	case l.Day != nil:
		c.findDay(l.Day.Peer, l.Day.Day).AuditDay = *l.Day
	case l.Round != nil:
		c.rounds = append(c.rounds, l.Round)
	case l.Uncleared != nil:
		c.uncleared[l.Uncleared.Peer] = *l.Uncleared
	case l.Transfer != nil:
		c.bank.transfers = append(c.bank.transfers, l.Transfer)
	case l.Unidentified != nil:
		c.bank.unidentified = append(c.bank.unidentified, *l.Unidentified)
	case l.Balance != nil:
		c.bank.balances = append(c.bank.balances, *l.Balance)
	case l.Recovery != nil:
		c.lost = append(c.lost, *l.Recovery)
	case l.Alarm != nil && slices.Contains([]string{"hold_unattributed", "recovery_incomplete", "possible_duplicate"},
		l.Alarm.What):
		c.recovered[l.Alarm.ID] = true
	case l.Alarm != nil:
		c.alarmed[l.Alarm.ID] = true
		c.raised[[2]string{l.Alarm.What, l.Alarm.ID}] = !l.Alarm.Cleared
		if l.Alarm.Open && slices.Contains(
			[]string{"clearing_late", "day_disputed", "round_disputed", "round_stalled", "extract_wrong"}, l.Alarm.What) {
			c.warned[l.Alarm.ID] = true
		}
	}
}

// findJudged returns a region whose days and rounds are checked, or nil.
func (p *checkRun) findJudged(region string) *regionClearing {
	if c := p.regions[region]; c != nil && c.complete && !c.Dishonest {
		return c
	}
	return nil
}

func addTotals(a, b client.AuditTotals, sign int64) client.AuditTotals {
	return client.AuditTotals{Payable: a.Payable + sign*b.Payable, Receivable: a.Receivable + sign*b.Receivable}
}

func mirrorTotals(t client.AuditTotals) client.AuditTotals {
	return client.AuditTotals{Payable: t.Receivable, Receivable: t.Payable}
}

// debtItem is a capture or refund between two regions: as the payer's account has it, or as an entry in a day.
type debtItem struct {
	Home, Origin string
	Amount       int64     // negative for a refund
	At           time.Time `json:"at,omitzero"` // when the account changed
	Region       string    `json:"region,omitempty"`
	Day          string    `json:"day,omitempty"`       // whose entry, and in which day; empty for the account's side
	Inherited    bool      `json:"inherited,omitempty"` // a successor has taken it, so it counts there and not at the home
}

func (b *regionBooks) addDebts(h *client.AuditHold) error {
	if h.Origin == b.region || h.Captured == 0 {
		return nil
	}
	err := b.debts.addItem(h.ID, debtItem{Home: b.region, Origin: h.Origin, Amount: h.Captured, At: h.EndedAt})
	for _, r := range h.Returns {
		if r.State == refundDone && err == nil {
			id := h.ID + "/" + r.RefundID[strings.LastIndexByte(r.RefundID, '-')+1:]
			err = b.debts.addItem(id, debtItem{Home: b.region, Origin: h.Origin, Amount: -r.Amount, At: r.EndedAt})
		}
	}
	return err
}

func (b *regionBooks) addDayEntry(e *client.AuditDayEntry) error {
	d, home := b.clearing.findDay(e.Peer, e.Day), b.region
	d.chain = b.suite.Sum(d.chain[:], fmt.Appendf(nil, "%s %s %d\n", e.ID, e.Of, max(e.Amount, -e.Amount)))
	if d.entries++; e.Origin == b.region {
		d.totals.Receivable, home = d.totals.Receivable+e.Amount, e.Peer
	} else {
		d.totals.Payable += e.Amount
	}
	return b.debts.addItem(e.ID, debtItem{Home: home, Origin: e.Origin, Amount: e.Amount, Region: b.region, Day: e.Day})
}

// checkClearing checks each region's days and rounds, and that its statement lists exactly what they leave over.
func (p *checkRun) checkClearing() {
	for _, region := range p.f.Regions {
		if c := p.findJudged(region.Code); c != nil {
			p.checkRounds(c)
			p.checkUncleared(c)
			p.checkBank(c)
		}
	}
	for _, region := range p.f.Regions {
		if c := p.findJudged(region.Code); c != nil {
			for key, d := range c.days {
				p.checkDay(c, key, d)
				p.checkDeposit(c, key, d)
			}
		}
	}
}

func (p *checkRun) checkDay(c *regionClearing, key pairDay, d *dayBooks) {
	if !d.Signed {
		if d.entries > 0 && key.day < formatDay(p.now) && !slices.Contains(c.uncleared[key.peer].Days, key.day) {
			p.report.addFailure(Clearing, "%s: day %s with %s is not signed and is missing from the clearing report",
				c.Code, key.day, key.peer)
		}
		return
	}
	if d.entries != d.Entries || d.totals != d.Totals {
		p.report.addFailure(Clearing, "%s: day %s with %s was signed with %d entries of %+v, but has %d of %+v", c.Code,
			key.day, key.peer, d.Entries, d.Totals, d.entries, d.totals)
	}
	if d.Chain != "" && d.Chain != hex.EncodeToString(d.chain[:]) {
		p.report.addFailure(Clearing, "%s: day %s with %s was signed with different entries than it has now",
			c.Code, key.day,
			key.peer)
	}
	peer := p.findJudged(key.peer)
	if peer == nil {
		return
	}
	switch other := peer.days[pairDay{c.Code, key.day}]; {
	case other == nil || !other.Signed:
	case other.ViaCenter != d.ViaCenter:
		p.report.addFailure(Clearing, "%s and %s have signed day %s for different routes", c.Code, key.peer, key.day)
	case other.Digest != d.Digest || mirrorTotals(other.Totals) != d.Totals:
		p.report.addFailure(Clearing, "%s and %s have signed different versions of day %s", c.Code, key.peer, key.day)
	case d.round != "" && other.round != "" && d.round != other.round:
		p.report.addFailure(Clearing, "day %s is payable in round %s at %s and in round %s at %s", key.day, d.round, c.Code,
			other.round, key.peer)
	case d.round != "" && other.round == "" && other.dispute == "" && slices.ContainsFunc(peer.rounds,
		func(r *client.AuditRound) bool { return r.ID == d.round && r.Payable }):
		p.report.addFailure(Clearing, "round %s clears day %s at %s, but not at %s", d.round, key.day, c.Code, key.peer)
	}
}

// checkRounds checks that the payable rounds have each day once, and ask for exactly what those days were signed with.
// Amounts are compared by month, because a later round may adjust an earlier one after a restore.
func (p *checkRun) checkRounds(c *regionClearing) {
	excess := map[pairDay]client.AuditTotals{}
	for _, r := range c.rounds {
		if !r.Payable {
			p.checkStoppedRound(c, r)
			continue
		}
		if r.Settlement != nil {
			p.checkSettlement(c, r)
			continue
		}
		rest := r.Transfers
		for _, l := range r.Lines {
			month := pairDay{l.Peer, l.Month}
			excess[month] = addTotals(addTotals(excess[month], l.Totals, 1), p.assignDays(c, r.ID, l), -1)
			rest = addTotals(rest, l.Totals, -1)
		}
		if rest.Payable != rest.Receivable {
			p.report.addFailure(Clearing, "%s: the transfers of round %s differ from its lines by %d fen", c.Code, r.ID,
				rest.Payable-rest.Receivable)
		}
	}
	for month, t := range excess {
		if t != (client.AuditTotals{}) {
			p.report.addFailure(Clearing, "%s: the rounds for %s with %s differ from their signed days by %+v", c.Code,
				month.day, month.peer, t)
		}
	}
}

func (p *checkRun) checkStoppedRound(c *regionClearing, r *client.AuditRound) {
	confirming := !r.UnconfirmedSince.IsZero() &&
		(p.now.Sub(r.UnconfirmedSince) < stallTime || p.now.Sub(p.f.Started) < CatchUpTime)
	switch {
	case confirming:
		c.warned[r.ID] = true // its days are being cleared
	case r.Settlement != nil && r.Settlement.Pending: // its days still wait, and have their own deadline
	case !c.alarmed[r.ID]:
		p.report.addFailure(Clearing, "%s: round %s must not be paid, but has no alarm event", c.Code, r.ID)
	}
	if !r.Disputed {
		return
	}
	for _, l := range r.Lines {
		for _, day := range l.Days {
			c.findDay(l.Peer, day).dispute = r.ID
		}
		for _, day := range l.Corrections {
			c.findDay(l.Peer, day).correctionStopped = true
		}
	}
}

// assignDays marks a line's days as cleared by a round, and returns their signed totals.
func (p *checkRun) assignDays(c *regionClearing, round string, l client.AuditRoundLine) client.AuditTotals {
	var signed client.AuditTotals
	for _, day := range l.Days {
		switch d := c.findDay(l.Peer, day); {
		case d.round != "":
			p.report.addFailure(Clearing, "%s: day %s with %s is payable twice, in rounds %s and %s", c.Code, day, l.Peer,
				d.round, round)
		case !d.Signed:
			p.report.addFailure(Clearing, "%s: round %s has day %s with %s, which is not signed", c.Code, round, day, l.Peer)
		case d.ViaCenter || d.Deposit != nil:
			p.report.addFailure(Clearing, "%s: round %s has day %s with %s, which belongs to the center", c.Code, round, day,
				l.Peer)
		default:
			d.round, signed = round, addTotals(signed, d.Totals, 1)
		}
	}
	return signed
}

// sumUncleared leaves out what a disputed round has, because the statement lists that as "do not pay" instead.
func (d *dayBooks) sumUncleared() client.AuditTotals {
	var sum client.AuditTotals
	switch {
	case d.round != "" || d.dispute != "":
	case d.Deposit != nil:
		sum = d.Deposit.Totals
	case d.Signed:
		sum = d.Totals
	}
	if d.Correction != nil && d.corrected == "" && !d.correctionStopped {
		sum = addTotals(sum, d.Correction.Totals, 1)
	}
	return sum
}

func (p *checkRun) checkUncleared(c *regionClearing) {
	missing := map[string]client.AuditTotals{}
	for peer, listed := range c.uncleared {
		missing[peer] = addTotals(client.AuditTotals{}, listed.Totals, -1)
	}
	for key, d := range c.days {
		missing[key.peer] = addTotals(missing[key.peer], d.sumUncleared(), 1)
	}
	for peer, t := range missing {
		if t != (client.AuditTotals{}) {
			p.report.addFailure(Clearing, "%s: the uncleared amount with %s in the clearing report is wrong by %+v",
				c.Code, peer, t)
		}
	}
}

// checkDebt checks that both regions count a capture or refund once, and have cleared it or raised an alarm in time.
func (p *checkRun) checkDebt(id string, items []debtItem) error {
	at := slices.IndexFunc(items, func(item debtItem) bool { return item.Region == "" })
	at = max(at, slices.IndexFunc(items, func(item debtItem) bool { return item.Inherited }))
	if at < 0 {
		for _, e := range items {
			if p.findJudged(e.Region) != nil && p.regions[e.Home] != nil {
				p.report.addFailure(Clearing, "%s: day %s counts %s, which no account in %s has", e.Region, e.Day, id, e.Home)
			}
		}
		return nil
	}
	debt := items[at]
	home := p.checkDebtAt(id, debt, debt.Home, debt.Origin, items)
	origin := p.checkDebtAt(id, debt, debt.Origin, debt.Home, items)
	if home != "" && origin != "" && home != origin {
		p.report.addFailure(Clearing, "%s is signed in day %s at %s and in day %s at %s", id, home, debt.Home, origin,
			debt.Origin)
	}
	return nil
}

// checkDebtAt checks one region's side of a debt. It returns the day that has the debt if that day is signed.
func (p *checkRun) checkDebtAt(id string, debt debtItem, region, peer string, items []debtItem) string {
	c := p.findJudged(region)
	if c == nil {
		return ""
	}
	entries := slices.DeleteFunc(slices.Clone(items), func(e debtItem) bool { return e.Region != region })
	if len(entries) != 1 || entries[0].Amount != debt.Amount || entries[0].Home != debt.Home ||
		entries[0].Origin != debt.Origin {
		p.report.addFailure(Clearing, "%s: %s of %d fen must be in exactly one day with %s, but the days have %+v", region,
			id, debt.Amount, peer, entries)
		return ""
	}
	d, moved := c.findDay(peer, entries[0].Day), formatDay(debt.At)
	warned := c.warned[d.dispute] || c.isWarned(peer, entries[0].Day) || c.isWarned(peer, moved)
	if d.round == "" && p.isOverdue(debt.At) && !warned && !p.isOnTime(d.Deposit) {
		p.report.addFailure(Clearing,
			"%s: %s of %d fen from %s is in day %s with %s, is not cleared, and has no alarm event",
			region, id, debt.Amount, moved, entries[0].Day, peer)
	}
	if !d.Signed {
		return ""
	}
	return entries[0].Day
}

func formatDay(t time.Time) string { return t.UTC().Add(beijingOffset).Format(time.DateOnly) }

// isWarned reports whether a day with a peer, or its month, has an open alarm.
func (c *regionClearing) isWarned(peer, day string) bool {
	return c.warned[peer+"/"+day] || c.warned[peer+"/"+day[:max(0, len(day)-len("-31"))]]
}

// isOverdue reports whether money that moved at a time should be cleared by now. The day in which a region counts it
// plays no part, since a dishonest peer may have changed that. Money of a month's last day may count in the next month.
func (p *checkRun) isOverdue(moved time.Time) bool {
	year, month, _ := moved.UTC().Add(beijingOffset).AddDate(0, 0, 1).Date()
	return p.hasPassed(findDeadline(year, month))
}

// findDeadline returns the time by which a month must be cleared.
func findDeadline(year int, month time.Month) time.Time {
	return time.Date(year, month+1, ClearedByDay, 0, 0, 0, 0, time.UTC).Add(-beijingOffset)
}

// hasPassed reports whether a deadline has passed, and the leaders have had time to notice that.
func (p *checkRun) hasPassed(deadline time.Time) bool {
	return p.now.After(deadline) && p.now.After(p.f.Started.Add(CatchUpTime))
}
