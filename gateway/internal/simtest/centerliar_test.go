package simtest_test

// This file plays the dishonest center of the center drill. It uses only its own log, its key and ordinary queries.

import (
	"context"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// wantedProof is a fault for which one of some honest regions must have an alarm after the leaders' next run.
type wantedProof struct {
	fault   string
	victims []federation.Region
}

// planForgeries lets the dishonest region take over after the first settlement. An honest one replaces it in the end.
func (c *centerDrill) planForgeries(days []centerDay, honest federation.Region) []string {
	forgeries := []func(){c.omitDay, c.inventDay}
	c.rng.Shuffle(len(forgeries), func(i, j int) { forgeries[i], forgeries[j] = forgeries[j], forgeries[i] })
	for i, forge := range slices.Concat([]func(){c.repeatDay}, forgeries, []func(){c.forkHistory}) {
		d := &days[(i+1)*daysEachMonth+cutOffDay]
		d.before = append(d.before, c.closeDays, forge)
	}
	last := &days[len(days)-1]
	last.late = append(last.late, func() { c.nameCenter(honest) })
	return []string{ledger.FaultRepeated, ledger.FaultOmitted, ledger.FaultDays, ledger.FaultForked}
}

// closeDays does what the leaders would have done on the days that the clock has skipped.
func (c *centerDrill) closeDays() {
	time.Sleep(time.Minute) // the payments that have expired since the last working day end first
	for _, code := range c.codes {
		if err := c.Regions[code].Exchange.Reconciler().CloseDays(c.t.Context()); err != nil {
			c.note("open days", "", "at %s: %v", code, err)
		}
	}
}

// pickDeposit returns a matching deposit between two regions other than the dishonest one, or nil.
func (c *centerDrill) pickDeposit(matches func(*ledger.OwnDeposit) bool) *ledger.Deposit {
	var all []*ledger.Deposit
	for _, code := range c.codes {
		c.must(c.Regions[code].ReadState(func(v ledger.View) error {
			for _, peer := range c.codes {
				for day := date.Of(c.now()).AddDays(-100); day < date.Of(c.now()) && code < peer; day++ {
					own, err := v.OwnDeposit(peer, ledger.DepositID{Day: day})
					if err != nil {
						return err
					}
					if own != nil && code != c.liar && peer != c.liar && matches(own) {
						all = append(all, &own.Deposit)
					}
				}
			}
			return nil
		}))
	}
	if len(all) == 0 {
		return nil
	}
	return pickOne(c.rng, all)
}

func (c *centerDrill) expectProof(fault string, d *ledger.Deposit) {
	c.note(fault, "", "day %s of %s and %s", d.Day.Day, d.Day.A, d.Day.B)
	c.proofs = append(c.proofs, wantedProof{fault, []federation.Region{d.Day.A, d.Day.B}})
}

// leadWithout does the center's work, and leaves out some of its queries.
func (c *centerDrill) leadWithout(isLeftOut func(to federation.Region, kind string) bool) {
	member := c.Regions[c.liar].Exchange.Clearer().Center()
	ask := member.Ask
	member.Ask = func(ctx context.Context, to federation.Region, query *ledger.CenterAsk) (*ledger.CenterTell, error) {
		if isLeftOut(to, query.Kind) {
			return nil, errDown
		}
		return ask(ctx, to, query)
	}
	if err := member.Lead(c.t.Context()); err != nil {
		c.note("unfinished work", "", "at the dishonest center: %v", err)
	}
}

func (c *centerDrill) findLastMonth() date.Date { return ledger.FindMonth(date.Of(c.now())) - 1 }

// repeatDay begins the dishonest center's epoch. It claims that a region had no lines in an earlier settlement.
func (c *centerDrill) repeatDay() {
	month := ledger.FindMonth(c.findLastMonth())
	d := c.pickDeposit(func(own *ledger.OwnDeposit) bool {
		return own.Receipt.Settlement != 0 && own.Receipt.Settlement < month
	})
	c.nameCenter(c.liar)
	if d == nil {
		return
	}
	c.leadWithout(func(_ federation.Region, kind string) bool { return kind == "own-lines" || kind == "collect" })
	c.put(c.liar, &ledger.RestoreLines{Epoch: c.epoch, Settlement: ledger.FindMonth(d.Day.Day), Party: d.Day.A})
	c.put(c.liar, &ledger.AddDeposits{Epoch: c.epoch, Deposits: []ledger.Deposit{*d}})
	c.expectProof(ledger.FaultRepeated, d)
}

// inventDay copies a signed day to the 14th, which is never a working day.
func (c *centerDrill) inventDay() {
	if d := c.pickDeposit(func(*ledger.OwnDeposit) bool { return true }); d != nil {
		d.Day.Day = ledger.FindMonth(c.findLastMonth()).AddDays(13)
		c.put(c.liar, &ledger.AddDeposits{Epoch: c.epoch, Deposits: []ledger.Deposit{*d}})
		c.expectProof(ledger.FaultDays, d)
	}
}

// forget does something, and then takes it out of the center's log without telling anybody.
func (c *centerDrill) forget(act func()) {
	backup := c.Regions[c.liar].Group.Backup()
	act()
	time.Sleep(federation.ClockSkewMax + time.Minute) // or the center would read the queries again, and execute them
	c.must(c.Restore(c.t.Context(), c.liar, backup))
	time.Sleep(5 * time.Second)
}

// omitDay signs receipts for two regions, and forgets their deposits.
func (c *centerDrill) omitDay() {
	d := c.pickDeposit(func(own *ledger.OwnDeposit) bool {
		return own.Receipt.Settlement == 0 && own.Deposit.Day.Day <= c.findLastMonth() &&
			own.Deposit.Day.Day >= ledger.FindMonth(c.findLastMonth())
	})
	if d != nil {
		c.forget(func() { c.work(d.Day.A, d.Day.B) })
		c.expectProof(ledger.FaultOmitted, d)
	}
}

// forkHistory makes a settlement final without one region, and then gives that region another version.
func (c *centerDrill) forkHistory() {
	if slices.ContainsFunc(c.readStatement(c.liar).DoNotPay, func(r admin.ClearingRound) bool {
		return r.Why == ledger.RoundPending
	}) {
		c.note("not final", "", "a majority objects to the earlier forgeries, so the center cannot close another month")
		return
	}
	members := c.listMembers()
	deceived := pickOne(c.rng, members)
	c.forget(func() {
		c.leadWithout(func(to federation.Region, kind string) bool { return kind == "vote" && to == deceived })
		c.work(slices.DeleteFunc(slices.Clone(members), func(code federation.Region) bool { return code == deceived })...)
	})
	c.leadWithout(func(to federation.Region, kind string) bool { return kind == "vote" && to != deceived })
	c.note(ledger.FaultForked, "", "for %s", deceived)
	c.proofs = append(c.proofs, wantedProof{ledger.FaultForked, members})
}

// checkProofs checks that each forgery has been noticed. Operators accept a settlement that only lacks a day, because
// all its debts are true.
func (c *centerDrill) checkProofs() {
	for _, want := range c.proofs {
		found := false
		for _, code := range want.victims {
			clearer := c.Regions[code].Exchange.Clearer()
			s, err := clearer.MakeStatement(c.t.Context(), clearer.FindLastMonth(), true)
			c.must(err)
			for _, r := range s.DoNotPay {
				c.note("not payable", "", "%s at %s: %s", r.ID, code, r.Why)
			}
			for _, d := range s.Disputes {
				c.note("dispute", "", "%s at %s: %s, day %s with %s", d.ID, code, d.Fault, d.Day, d.Peer)
			}
			at := slices.IndexFunc(s.Disputes, func(d admin.ClearingDispute) bool {
				return d.Open && d.Fault == want.fault && slices.ContainsFunc(d.Proofs, func(p admin.ClearingProof) bool {
					return len(p.Signatures) == 1 && p.Signatures[0].Region == string(c.liar)
				})
			})
			if found = found || at >= 0; at >= 0 && want.fault == ledger.FaultOmitted {
				acceptance, failed := clearer.Center().PlanAcceptance(c.t.Context(), s.Disputes[at].ID)
				c.must(failed)
				acceptance.Operator = "operator"
				c.put(code, acceptance)
			}
		}
		if !found {
			c.events.reportFailure("I-10 none of %v has an alarm with the center's signature for the fault %q", want.victims,
				want.fault)
		}
	}
	c.proofs = nil
}
