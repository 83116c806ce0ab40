package simtest_test

// This file lets five regions clear through a center for months, while regions are absent, merge and are restored.

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/testnet/check"
)

// The working days of each month, in their order.
const (
	midMonth = iota
	monthEnd
	cutOffDay
	deadlineDay
	daysEachMonth
)

// centerDrill is one run of the drill. Its months.codes lists the regions that have not left.
type centerDrill struct {
	*months

	bank    *simBank
	center  federation.Region
	epoch   int
	lagging federation.Region // lacks the newest directory
	left    map[federation.Region]federation.Region
	absent  []federation.Region
	idle    bool // the center had no day of last month when the absence began
	backups map[federation.Region]regionBackup
	proofs  []wantedProof
}

// regionBackup is a region's log, and the serials of the payments that it had matched by then.
type regionBackup struct {
	log     consensustest.Backup
	matched map[string]bool
}

// centerDay is a working day with what happens before the leaders' loops, after them, and after the finance offices.
type centerDay struct {
	at                  time.Time
	before, after, late []func()
}

// playCenter checks the money and the bank from outside on every working day of five months.
func playCenter(t *testing.T, p plan) *eventLog {
	t.Helper()
	hubs := []federation.Region{regiontest.Beijing, regiontest.Shanghai, regiontest.Fuzhou, xiamen}
	c := &centerDrill{
		months: newMonths(t, p.seed, append(slices.Clone(hubs), guangzhou)...),
		left:   map[federation.Region]federation.Region{}, backups: map[federation.Region]regionBackup{},
	}
	c.rng.Shuffle(len(hubs), func(i, j int) { hubs[i], hubs[j] = hubs[j], hubs[i] })
	if p.seed%2 == 0 {
		c.liar = hubs[1]
	}
	c.start(p.seed, regiontest.Config{Directory: addBanksAndAgent})
	c.bank = newSimBank(c)
	c.outside.federation.Bank = c.bank.listPayments
	c.makeFamilies()
	days, kinds := c.planDays(), []string{
		"settlement", "absent", "confirmed by hand", "reversed", "batch", "kept", "funding", "decided payment",
		"decided return", "decided other", "decided cancel", "cancellation undone", "second download",
	}
	if p.seed%4 < 2 {
		c.nameCenter(hubs[0])
	} else {
		kinds = append(kinds, "round")
		c.playPlatforms() // the first working day closes this one for a round
		days[midMonth].after = append(days[midMonth].after, func() { c.changeOver(hubs[0]) })
	}
	if c.liar == "" {
		kinds = append(kinds, c.planAccidents(days, hubs)...)
	} else {
		kinds = append(kinds, c.planForgeries(days, hubs[2])...)
	}
	if !slices.ContainsFunc(days, func(day centerDay) bool { return !c.playDay(day) }) {
		c.finish()
	}
	for _, kind := range append(kinds, listMishaps()...) {
		if c.seen[kind] == 0 && len(c.events.listFailures()) == 0 {
			c.outside.expectNoError(p.reportGap("the run has no " + kind))
		}
	}
	t.Log(c.seen)
	return c.events
}

func addBanksAndAgent(d *federation.DirectoryData) {
	for i := range d.Members {
		m := &d.Members[i]
		p := federation.BankAliasPrefixes(m.Code)
		m.Aliases = append(m.Aliases, p[0]+findAccount(string(m.Code)), p[1]+"测试医保基金", p[2]+"测试银行")
		if m.Code == regiontest.Fuzhou {
			m.Aliases = append(m.Aliases, "clearing:35")
		}
	}
}

func (c *centerDrill) planDays() []centerDay {
	var days []centerDay
	for i := range time.Month(simulatedMonths) {
		on := func(day, hour int) time.Time {
			return time.Date(2000, time.October+i, day, hour, 0, 0, 0, date.Beijing())
		}
		days = append(days,
			centerDay{at: on(16+c.rng.IntN(12), 10)},
			centerDay{at: on(1, 0).AddDate(0, 1, 0).Add(-time.Duration(1+c.rng.IntN(8)) * time.Second)},
			centerDay{at: on(2, 13).AddDate(0, 1, 0)},
			centerDay{at: on(check.ClearedByDay, 9).AddDate(0, 1, 0)},
		)
		if i == 0 || c.liar == "" && c.rng.IntN(2) == 0 {
			d := &days[len(days)-daysEachMonth+cutOffDay]
			d.before, d.after = append(d.before, c.cutOffMinority), append(d.after, c.checkNotDelayed)
		}
	}
	return days
}

// planAccidents adds what happens to an honest federation, and returns what the run must then contain.
func (c *centerDrill) planAccidents(days []centerDay, hubs []federation.Region) []string {
	pickDay := func(month int, kinds ...int) *centerDay { return &days[month*daysEachMonth+pickOne(c.rng, kinds)] }
	months := c.rng.Perm(simulatedMonths - 1)
	var victim federation.Region
	d := pickDay(1+months[0], cutOffDay, deadlineDay)
	d.before, d.late = append(d.before, func() { c.takeBackup(c.center) }), append(d.late, c.restoreCenter)
	d = pickDay(1+months[1], monthEnd, cutOffDay, deadlineDay)
	d.before = append(d.before, func() {
		victim = pickOne(c.rng, c.listMembers())
		c.takeBackup(victim)
	})
	d.late = append(d.late, func() { c.restoreCreditor(victim) })
	d = pickDay(1+months[2], midMonth, monthEnd, cutOffDay)
	d.late = append(d.late, func() { c.nameCenter(hubs[1]) })
	d = pickDay(2+c.rng.IntN(2), midMonth) // the rounds from before a changeover are over
	d.late = append(d.late, func() { c.merge(pickOne(c.rng, hubs)) })
	return []string{"restored center", "restored creditor", "merger", "refund to the departed", "agent", "successor"}
}

// playDay reports whether all checks have passed.
func (c *centerDrill) playDay(day centerDay) bool {
	c.ahead.Add(int64(day.at.Add(-leadersWait).Sub(c.now())))
	playAll(day.before)
	c.runLeaders()
	playAll(day.after)
	c.checkProofs()
	if c.outside.checkFrom(check.Balances); len(c.events.listFailures()) > 0 {
		return false
	}
	c.bank.playOffices(true)
	playAll(day.late)
	c.playPlatforms()
	time.Sleep(30 * time.Second) // calls to the core systems are repeated until they succeed
	return len(c.events.listFailures()) == 0
}

func playAll(events []func()) {
	for _, event := range events {
		event()
	}
}

func (c *centerDrill) put(at federation.Region, command state.Command) {
	c.t.Helper()
	_, err := c.Regions[at].Put(c.t.Context(), command)
	c.must(err)
}

// work lets regions do their work with the center once. The checks show whether it has succeeded.
func (c *centerDrill) work(codes ...federation.Region) {
	for _, code := range codes {
		if err := c.Regions[code].Exchange.Clearer().Center().Work(c.t.Context(), true); err != nil {
			c.note("unfinished work", "", "at %s: %v", code, err)
		}
	}
}

// listMembers lists the regions other than the center.
func (c *centerDrill) listMembers() []federation.Region {
	return slices.DeleteFunc(slices.Clone(c.codes), func(code federation.Region) bool { return code == c.center })
}

func (c *centerDrill) findMember(code federation.Region) *federation.Member {
	return &c.Data.Members[slices.IndexFunc(c.Data.Members, func(m federation.Member) bool { return m.Code == code })]
}

func (c *centerDrill) addEpoch(center federation.Region) {
	c.updateLagging()
	c.center, c.epoch = center, c.epoch+1
	m := c.findMember(center)
	m.Aliases = append(m.Aliases, federation.CenterAlias(c.epoch))
}

func (c *centerDrill) nameCenter(center federation.Region) {
	c.addEpoch(center)
	c.publishDirectory("new epoch", "%d at %s", c.epoch, center)
	if c.epoch == 1 { // otherwise the days that are closed before the next loops go to rounds
		c.work(append([]federation.Region{center}, c.listMembers()...)...)
	}
}

// changeOver names the first center. One region gets that directory only with the next one, or on a later day.
func (c *centerDrill) changeOver(center federation.Region) {
	c.addEpoch(center)
	c.must(c.SignNextDirectory())
	c.lagging = pickOne(c.rng, c.listMembers())
	c.note("changeover", "", "to %s, without %s", center, c.lagging)
	for _, code := range c.codes {
		if code != c.lagging {
			c.put(code, &ledger.SetDirectory{Signed: c.Directory.Signed()})
		}
	}
	c.work(append([]federation.Region{center}, c.listMembers()...)...)
}

func (c *centerDrill) updateLagging() {
	if c.lagging != "" {
		c.put(c.lagging, &ledger.SetDirectory{Signed: c.Directory.Signed()})
		c.lagging = ""
	}
}

// changeLanes cuts or mends a region's lanes with some peers.
func (c *centerDrill) changeLanes(code federation.Region, peers []federation.Region, change func(federation.Lane)) {
	for _, peer := range peers {
		change(federation.Lane{From: code, To: peer})
		change(federation.Lane{From: peer, To: code})
	}
}

// cutOffMinority disconnects as many regions as leave a majority, or one.
func (c *centerDrill) cutOffMinority() {
	time.Sleep(time.Minute) // the payments that have expired since the last working day end first
	members := c.listMembers()
	c.rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	if c.absent = members[:1+c.rng.IntN((len(c.codes)-1)/2)]; c.lagging != "" && !slices.Contains(c.absent, c.lagging) {
		c.absent = c.absent[:1]
	}
	for _, code := range c.absent {
		c.changeLanes(code, c.codes, c.Bus.Cut)
	}
	c.note("absent", "", "%v", c.absent)
	c.idle = !slices.ContainsFunc(c.codes, c.hasDepositOfLastMonth)
}

func (c *centerDrill) hasDepositOfLastMonth(code federation.Region) bool {
	month := ledger.FormatMonth(c.Regions[code].Exchange.Clearer().FindLastMonth())
	return slices.ContainsFunc(c.readAll(code), func(l client.AuditLine) bool {
		return l.Day != nil && l.Day.Deposit != nil && l.Day.Deposit.Settlement == month
	})
}

// checkNotDelayed checks that the other regions may pay last month's settlement, and reconnects the absent ones.
func (c *centerDrill) checkNotDelayed() {
	// A new center rebuilds the earlier extracts of a region that has left from the lines of all its peers. Without them,
	// the successor cannot rule out that a late day is settled twice, so it waits until the absent regions return.
	isWaiting := c.epoch > 1 && slices.ContainsFunc(c.codes, c.disputesPredecessor)
	if !isWaiting {
		c.checkSettled(c.absent)
	}
	for _, code := range c.absent {
		c.changeLanes(code, c.codes, c.Bus.Mend)
	}
	c.updateLagging()
	time.Sleep(greetingTime)
	if isWaiting {
		for range 3 {
			c.work(c.codes...)
		}
		c.checkSettled(nil)
	}
}

func (c *centerDrill) disputesPredecessor(code federation.Region) bool {
	return slices.ContainsFunc(c.readStatement(code).Disputes, func(d admin.ClearingDispute) bool {
		return d.Open && d.Fault == ledger.FaultSuccessor
	})
}

func (c *centerDrill) checkSettled(absent []federation.Region) {
	// The clock has jumped over the days in which members deposit. The center closes only a month of which it has a day,
	// so it needs one more turn if the first one has arrived after its last.
	if c.idle {
		c.work(c.center)
	}
	for _, code := range c.codes {
		if slices.Contains(absent, code) || code == c.lagging {
			continue
		}
		s := c.readStatement(code)
		// A member asks the center every ten minutes, so it can lack the votes for a month that has only just been closed.
		if slices.ContainsFunc(s.DoNotPay, func(r admin.ClearingRound) bool { return c.now().Sub(r.At) < 10*time.Minute }) {
			c.work(code)
			s = c.readStatement(code)
		}
		isSettled := slices.ContainsFunc(s.Rounds, func(r admin.ClearingRound) bool { return r.Settlement > 0 })
		if c.hasDepositOfLastMonth(code) && !isSettled {
			c.events.reportFailure("R-39 the absence of %v delays the settlement at %s: %+v", c.absent, code, s.DoNotPay)
		}
	}
}

func (c *centerDrill) readStatement(code federation.Region) *admin.Clearing {
	clearer := c.Regions[code].Exchange.Clearer()
	s, err := clearer.MakeStatement(c.t.Context(), clearer.FindLastMonth(), false)
	c.must(err)
	return s
}

func (c *centerDrill) readAll(code federation.Region) []client.AuditLine {
	var lines []client.AuditLine
	c.must(c.readAudit(c.t.Context(), string(code), func(l client.AuditLine) error {
		lines = append(lines, l)
		return nil
	}))
	return lines
}

func (c *centerDrill) hasOpenAlarm(code federation.Region, what string) bool {
	return slices.ContainsFunc(c.readAll(code), func(l client.AuditLine) bool {
		return l.Alarm != nil && l.Alarm.What == what && l.Alarm.Open
	})
}

// finishRoundsWithout follows the runbook of a merger: Guangzhou's transfers of rounds that the successor does not know
// are paid and confirmed first.
func (c *centerDrill) finishRoundsWithout(successor federation.Region) {
	var known []ledger.Clearing
	c.must(c.Regions[successor].ReadState(func(v ledger.View) error {
		var err error
		known, err = v.ListClearings(0)
		return err
	}))
	isUnknown := func(t admin.ClearingTransfer) bool {
		return t.State != admin.TransferConfirmed && strings.HasPrefix(t.Reference, ledger.RoundPrefix) &&
			!slices.ContainsFunc(known, func(r ledger.Clearing) bool { return r.ID == t.Round })
	}
	const passes = 3 // The payer learns of a withdrawal and pays, and then both sides match the payment.
	for i := 0; i < passes && slices.ContainsFunc(c.bank.listTransfers(guangzhou), isUnknown); i++ {
		c.work(c.codes...)
		c.bank.playOffices(false)
		c.work(c.codes...)
	}
}

// merge switches off Guangzhou, whose past days are closed. One of its payers then gets a refund.
func (c *centerDrill) merge(successor federation.Region) {
	c.bank.finishPending()
	c.finishRoundsWithout(successor)
	c.findMember(guangzhou).State = federation.MemberClosed
	m := c.findMember(successor)
	m.Aliases = append(m.Aliases, federation.SuccessorAlias(guangzhou))
	c.publishDirectory("merger", "%s into %s", guangzhou, successor)
	c.left[guangzhou] = successor
	c.codes = slices.DeleteFunc(slices.Clone(c.codes), func(code federation.Region) bool { return code == guangzhou })
	c.changeLanes(guangzhou, c.codes, c.Bus.Cut)
	for i := range c.outside.federation.Regions { // its days and settlements stop here, so they prove nothing any more
		if r := &c.outside.federation.Regions[i]; r.Code == string(guangzhou) {
			r.Dishonest = true
		}
	}
	c.paid = slices.DeleteFunc(c.paid, func(p client.Payment) bool {
		return p.PaymentID[len("p-"):][:len(guangzhou)] == string(guangzhou)
	})
	for _, p := range c.paid {
		if p.Legs[0].Region == string(guangzhou) {
			c.playRefund(p)
		}
	}
}

func (c *centerDrill) takeBackup(code federation.Region) {
	c.bank.finishPending()
	c.bank.careful = code
	c.backups[code] = regionBackup{c.Regions[code].Group.Backup(), maps.Clone(c.bank.matched[code])}
}

// restore replaces a region by its backup, and runs the three steps of a recovery.
func (c *centerDrill) restore(code federation.Region) {
	c.bank.finishPending()
	backup := c.backups[code]
	c.must(c.Restore(c.t.Context(), code, backup.log.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	c.bank.matched[code], c.bank.careful = backup.matched, ""
	time.Sleep(5 * time.Second)
	generation := 1 + c.Regions[code].Ledger.InForce().History.Generation
	c.put(code, &ledger.BeginRecovery{Generation: generation, Epoch: c.Regions[code].Exchange.NewEpoch()})
	time.Sleep(greetingTime + time.Minute)
	c.put(code, &ledger.FinishRecovery{Generation: generation})
	time.Sleep(10 * time.Second)
}

func (c *centerDrill) restoreCenter() {
	c.note("restored center", "", "%s", c.center)
	c.restore(c.center)
	if c.work(c.center); !c.hasOpenAlarm(c.center, ledger.AlarmCenterHalted) {
		c.events.reportFailure("R-39 the restored center %s does not ask for a new epoch", c.center)
	}
	c.nameCenter(c.center)
}

// listDeposits returns the amounts of a region's deposits. With confirmed, it lists only those with a receipt.
func (c *centerDrill) listDeposits(code federation.Region, confirmed bool) map[string]client.AuditTotals {
	deposits := map[string]client.AuditTotals{}
	for _, l := range c.readAll(code) {
		if d := l.Day; d != nil && d.Deposit != nil && (!confirmed || d.Deposit.Settlement != "") {
			deposits[d.Peer+"/"+d.Day] = d.Deposit.Totals
		}
	}
	return deposits
}

// restoreCreditor checks that a restored region needs only the center to get its deposits back.
func (c *centerDrill) restoreCreditor(code federation.Region) {
	c.note("restored creditor", "", "%s", code)
	before := c.listDeposits(code, true)
	c.restore(code)
	c.changeLanes(code, c.listMembers(), c.Bus.Cut)
	c.work(code)
	c.changeLanes(code, c.listMembers(), c.Bus.Mend)
	after := c.listDeposits(code, false)
	for day, totals := range before {
		if after[day] != totals {
			c.events.reportFailure("I-10 the restored region %s has %+v for its deposit %s of %+v", code, after[day], day,
				totals)
		}
	}
	time.Sleep(greetingTime)
}

// finish clears the last days, lets the offices finish their work, and checks that nothing is left.
func (c *centerDrill) finish() {
	c.ahead.Add(int64(time.Date(2001, time.April, check.ClearedByDay, 9, 0, 0, 0, date.Beijing()).Sub(c.now())))
	c.closeDays()
	c.runLeaders()
	const passes = 7 // money goes through at most an agent and the center, and a returned payment goes again
	for range passes {
		c.bank.playOffices(false)
		c.work(c.codes...)
	}
	for _, code := range c.codes {
		c.must(c.Regions[code].Exchange.Clearer().RaiseAlarms(c.t.Context()))
	}
	c.outside.checkFrom(check.Balances)
	for _, code := range c.codes {
		for _, l := range c.readAll(code) {
			if code != c.liar {
				c.checkFinished(code, l)
			}
		}
	}
}

// checkFinished also counts what the run has contained.
func (c *centerDrill) checkFinished(code federation.Region, l client.AuditLine) {
	switch {
	case l.Inherited != nil:
		c.seen["refund to the departed"]++
	case l.Round != nil && l.Round.Settlement == nil:
		c.seen["round"]++
	case l.Round != nil:
		c.seen["settlement"]++
		for _, p := range l.Round.Settlement.Positions {
			if p.Left {
				c.seen["successor"]++
			} else if p.Via != l.Round.Settlement.Center {
				c.seen["agent"]++
			}
		}
	case l.Uncleared != nil && (l.Uncleared.Totals != client.AuditTotals{} || len(l.Uncleared.Days) > 0):
		c.events.reportFailure("I-10 %s has not cleared %+v in the end", code, *l.Uncleared)
	case l.Alarm != nil:
		c.seen["alarm "+l.Alarm.What]++
		kinds := []string{
			ledger.AlarmClearingLate, ledger.AlarmTransferLate, ledger.AlarmBankDiffers,
			ledger.AlarmReceiptUnpaid,
			ledger.AlarmExtractWrong, ledger.AlarmCenterForked, ledger.AlarmCenterHalted, ledger.AlarmDayDiffers,
		}
		if c.liar == "" && l.Alarm.Open && slices.Contains(kinds, l.Alarm.What) {
			c.events.reportFailure("I-10 %s has the alarm %+v in the end", code, *l.Alarm)
		}
	case l.Transfer != nil && c.liar == "" && l.Transfer.Payable && l.Transfer.Peer != string(code):
		if moved := c.bank.sumMoved(l.Transfer); moved != l.Transfer.Amount {
			c.events.reportFailure("I-10 the bank has moved %d fen in the end for %s's transfer %+v", moved, code, *l.Transfer)
		}
	}
}
