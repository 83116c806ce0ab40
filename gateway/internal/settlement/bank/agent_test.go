package bank_test

// This file plays the work of an agent, which passes a transfer on in parts, in random orders.

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/simtest/countrytest"
)

// randomAgents is how many agents a test plays without restores, and again with them.
const randomAgents = 300

// agentOffice is Beijing's finance office in withAgent. It pays a copy only if nothing has arrived.
type agentOffice struct {
	payingOffice

	received money.Amount
	excused  money.Amount // what counted as listed after operators took out a payment's entry after a restore
}

func (o *agentOffice) readListed() money.Amount {
	return o.ParseAmount(o.FindTransfer(o.payer, o.payee).InstructedAmount)
}

func (o *agentOffice) payList() {
	list := o.writeList()
	for _, p := range list.Payments {
		amount, limit := o.ParseAmount(p.Amount), o.received
		if o.tell("list of %s, copy %t", amount, list.Copy); list.Copy {
			limit = max(limit, o.excused)
		}
		if listed := max(amount, o.readListed()); listed > limit {
			o.T.Fatalf("the agent has received %s and listed %s:\n%s", o.received, listed, strings.Join(o.story, "\n"))
		}
		if o.rng.IntN(8) > 0 && (!list.Copy || o.sumArrived() == 0) {
			o.pay(amount)
		}
	}
}

// excuseTakenOut allows for a known limitation (docs/limitations.md): if operators take out a real payment's entry
// after a restore, a copy can have more than the agent has received.
func (o *agentOffice) excuseTakenOut() {
	c, booked := o.applied.(*ledger.BookBank)
	if o.applied = nil; booked && o.restored && slices.ContainsFunc(c.Entries, func(e ledger.BankEntry) bool {
		return !e.Incoming && e.Why == bank.WhyReversed
	}) {
		o.excused = max(o.excused, o.readListed())
	}
}

// requestMatch is like matchSome, but the request may wait, and an incomplete statement ends no doubt.
func (o *agentOffice) requestMatch() {
	today, from, until := date.Of(time.Now()), 0, len(o.rows)
	if o.rng.IntN(3) == 0 {
		until = o.rng.IntN(until + 1)
		from = o.rng.IntN(until + 1)
	}
	s := &bankfile.Statement{Account: countrytest.AccountOf(o.payer), From: today - 9, Until: today}
	if s.Entries = slices.Clone(o.rows[from:until]); len(s.Entries) < len(o.rows) {
		s.From = today + 1
	}
	for i := range s.Entries {
		s.Entries[i].Row = i + 2
	}
	o.tell("match entries %d to %d", from, until-1)
	o.submit(o.Regions[o.payer].Bank().PlanMatch(o.T.Context(), s))
}

func (o *agentOffice) receiveRest() {
	if x := o.FindTransfer(o.payer, xiamen); x.Settled == "0.00" {
		o.tell("the rest arrives")
		o.Confirm(string(o.payer), string(xiamen), x)
		o.received = debt
	}
}

func (o *agentOffice) assignPayment() {
	for _, e := range o.ReadStatement(o.payer).Unidentified {
		if !e.Incoming {
			o.confirmWith(e.Serial)
			return
		}
	}
}

func (o *agentOffice) reversePayment() {
	if all := o.FindTransfer(o.payer, o.payee).Entries; len(all) > 0 {
		if e := all[o.rng.IntN(len(all))]; !e.Incoming {
			o.tell("reverse entry %s", e.Serial)
			o.submit(o.Regions[o.payer].Bank().PlanReversal(o.T.Context(), e.ID))
		}
	}
}

func (o *agentOffice) play(restores bool) {
	steps := []func(){
		o.payList, o.payList, o.payList, o.requestMatch, o.requestMatch, o.requestMatch, o.reverseTransfer,
		o.reverseTransfer, o.approveLate, o.approveLate, o.returnPayment, o.returnPayment, o.receiveRest,
		o.assignPayment, o.reversePayment,
	}
	if restores {
		steps = append(steps, o.saveOrRestore, o.saveOrRestore, o.saveOrRestore)
	}
	for range 5 + o.rng.IntN(45) {
		countrytest.PassTime(time.Second)
		steps[o.rng.IntN(len(steps))]()
		o.excuseTakenOut()
	}
	o.checkEnd()
}

// TestRandomAgentPassesOnOnce: no order of receipts, lists, returns, statements, reversals, late approvals and
// restores makes an agent pay more than the debt, hide that it has paid less, or list more than it has received.
func TestRandomAgentPassesOnOnce(t *testing.T) {
	t.Parallel()
	for _, restores := range []bool{false, true} {
		t.Run(fmt.Sprint("restores=", restores), func(t *testing.T) {
			t.Parallel()
			withAgent(t, func(w *countrytest.Country, reference string) {
				backup, round := w.Regions[beijing].Group.Backup(), w.FindTransfer(beijing, chengdu).Round
				paidAgain := 0
				for seed := range uint64(randomAgents) {
					w.Start(beijing, backup)
					o := &agentOffice{received: 100_00, payingOffice: payingOffice{
						Country: w, payer: beijing, payee: chengdu, rng: rand.New(rand.NewPCG(seed, 1)),
						reference: reference, round: round, backup: backup, mayWait: true,
					}}
					if o.play(restores); len(o.rows) > 3 && o.sumArrived() == debt {
						paidAgain++
					}
				}
				if paidAgain < randomAgents/50 {
					w.T.Errorf("only %d agents have paid a returned part again", paidAgain)
				}
			})
		})
	}
}
