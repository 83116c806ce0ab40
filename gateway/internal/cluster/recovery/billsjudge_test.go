//go:build integration

package recovery_test

// This file has the guarantees of the random test in bills_test.go. It judges from outside: by the responses, the
// platform's cash, the core systems' own tables, the daily bills and the alarms.

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
)

// endBackup takes the backup. The restored region must repeat the results that were given until now.
func (d *billsRun) endBackup() {
	d.note("the backup ends")
	nodes := d.nodes.Load()
	nodes.isDoomed.Store(true)
	d.store(func() { d.backedUp = maps.Clone(nodes.results) })
	d.Backup = d.Regions[beijing].Group.Backup()
}

// findRequest returns the stored request from which a request ID derives, or nil. The caller holds the lock.
func (d *billsRun) findRequest(id string) *tillRequest {
	for _, b := range d.bills {
		for _, r := range b.requests {
			if strings.HasPrefix(id+"-", r.form.RequestID+"-") {
				return r
			}
		}
	}
	return nil
}

// watchCall returns the function that checks the response to a call. A final result of settle may only change to
// reversed, and only if the platform has decided that. A call that begins after a reversal has ended gets nothing else.
func (d *billsRun) watchCall(nodes *regionNodes, path string, request []byte) func(response []byte) {
	var asked, got, before client.BillResult
	if json.Unmarshal(request, &asked) != nil {
		return func([]byte) {}
	}
	id := asked.RequestID
	d.store(func() { before = nodes.results[id] })
	return func(response []byte) {
		d.mu.Lock()
		defer d.mu.Unlock()
		r := d.findRequest(id)
		r.bill.isExposed = r.bill.isExposed || nodes.isDoomed.Load()
		if json.Unmarshal(response, &got) != nil || !got.Final {
			return
		}
		if strings.HasSuffix(path, "/reverse") {
			got = client.BillResult{Result: client.ResultReversed}
		}
		first := nodes.results[id]
		if first.Result == "" || got.Result == client.ResultReversed {
			nodes.results[id] = got
		}
		switch {
		case got.Result == client.ResultReversed && r.isReversing:
		case got.Result == client.ResultReversed, before.Result == client.ResultReversed,
			first.Result != "" && first.Result != client.ResultReversed && describe(&first) != describe(&got):
			d.faults = append(d.faults, "changed: "+id+" was "+describe(&first)+", and is "+describe(&got))
		}
	}
}

// hasResult reports whether a result is final. No request of this platform deserves an error that blames it.
func (d *billsRun) hasResult(r *tillRequest, s client.Settlement) bool {
	if s.Reason == "conflict" || s.Reason == "request_closed" {
		d.fail("blamed: the stored request %s gets %s", r.form.RequestID, s.Reason)
	}
	return s.Final
}

// checkReturned checks that the money is already back in the payers' accounts when a reversal says so.
func (d *billsRun) checkReturned(r *tillRequest, s client.Settlement) {
	if s.Result != client.ResultReversed || s.Payment == nil {
		return
	}
	for _, core := range d.cores {
		for _, h := range core.Holds() {
			if id, _ := payment.OfHold(h.Ref); id == s.Payment.PaymentID && h.Hold.Captured > h.Hold.Refunded {
				d.fail("early: %s is reversed, but the core system has %+v", r.form.RequestID, h)
			}
		}
	}
}

func describe(r *client.BillResult) string {
	return strings.Join([]string{r.Result, r.Reason, r.CashDue, r.RelativesPaid, r.OthersPaid}, "/")
}

// takenSums is what a payment has done to its payers' accounts.
type takenSums struct {
	kept money.Amount // captured and not refunded
	owed money.Amount // a shortfall: the capture was refused, so the payer's region owes it
	held money.Amount
}

// readAccounts returns what each payment has taken from a bill's payers.
func (d *billsRun) readAccounts(b *tillBill) map[string]takenSums {
	taken := map[string]takenSums{}
	for at, core := range d.cores {
		d.Must(core.Check())
		for _, h := range core.Holds() {
			if !slices.Contains(b.payers, h.Number) {
				continue
			}
			d.note("%s: core %+v", b.id, h)
			id, _ := payment.OfHold(h.Ref)
			sums := taken[id]
			sums.kept += money.Amount(h.Hold.Captured - h.Hold.Refunded)
			refused, _ := core.owed.Load(h.Ref)
			if owed, ok := refused.(money.Amount); ok && !d.hasLostShortfall(b, at, id) {
				sums.owed += owed
			} else if h.Hold.State == adapters.HoldOpen {
				sums.held += money.Amount(h.Hold.Held)
			}
			taken[id] = sums
		}
	}
	return taken
}

// hasLostShortfall reports whether the restore has lost a shortfall of Beijing's own payer. Only the log had it,
// because a refused capture leaves no trace in the core system. That money then no longer counts toward the bill.
func (d *billsRun) hasLostShortfall(b *tillBill, payerHome federation.Region, id string) bool {
	if payerHome != beijing || !b.isExposed {
		return false
	}
	p, err := d.cashier.Payment(d.T.Context(), id)
	isOwed := func(l client.Leg) bool { return l.Region == string(beijing) && l.Shortfall != "" }
	return codeOf(err) == "not_found" || err == nil && !slices.ContainsFunc(p.Legs, isOwed)
}

func (d *billsRun) judge(first date.Date) {
	billed := map[string]billedSums{}
	d.Must(addDailyBills(d.T.Context(), d.cashier, first, billed))
	d.note("alarms %q", d.OpenAlarms())
	for _, b := range d.bills {
		taken := d.readAccounts(b)
		if b.isOpen {
			d.judgeOpenBill(b, taken)
			continue
		}
		d.judgeMoney(b, taken, billed)
		for _, r := range b.requests { // watchCall compares this late retry with the earlier results.
			if s := d.cashier.Settle(d.T.Context(), r.form); !s.Final && !b.isExposed {
				d.fail("stuck: %s is pending again: %s", r.form.RequestID, s.Reason)
			}
		}
	}
}

// judgeOpenBill requires an alarm for a bill that has not ended.
func (d *billsRun) judgeOpenBill(b *tillBill, taken map[string]takenSums) {
	for id := range taken {
		// No other alarm about a payment tells operators how to end its bill.
		if slices.ContainsFunc(d.OpenAlarms(), func(alarm string) bool {
			what, subject, _ := strings.Cut(alarm, " ")
			return subject == id && (what == ledger.AlarmPossibleDuplicate || what == ledger.AlarmRecoveryIncomplete)
		}) {
			d.note("%s is left to the operators", b.id)
			return
		}
	}
	d.fail("stuck: %s has not ended, and has no alarm", b.id)
}

// judgeMoney checks that cash and relatives' money add up. Two amounts are left to the operators, and need an alarm:
// what a reversal has reported as refund_failed, and the shortfall of a reversed payment.
func (d *billsRun) judgeMoney(b *tillBill, taken map[string]takenSums, billed map[string]billedSums) {
	excess, isNamed := b.cash-b.due, false
	if b.isCanceled {
		excess = 0
	}
	own := map[string]money.Amount{}
	for _, r := range b.requests {
		if !r.isReversing {
			own[r.payment] += r.kept
		} else if p := r.reversal.Payment; p != nil {
			excess -= d.judgeReversal(r, taken[p.PaymentID])
			own[p.PaymentID] = parseYuan(r.reversal.RelativesPaid) + taken[p.PaymentID].owed
		}
	}
	for id, sums := range taken {
		excess += sums.kept + sums.owed
		isNamed = isNamed || own[id] != billed[id].paid-billed[id].refunded+sums.owed
		if sums.held > 0 {
			d.fail("held: %s still holds %s for %s", id, sums.held, b.id)
		}
	}
	switch {
	case excess == 0:
	case b.isExposed && isNamed:
		d.note("%s is off by %d fen, and the daily comparison names it", b.id, excess)
	case excess > 0:
		d.fail("overpaid: %s by %s, with %d fen in cash and %+v", b.id, excess, b.cash, taken)
	default:
		d.fail("underpaid: %s by %s, with %d fen in cash and %+v", b.id, -excess, b.cash, taken)
	}
}

// judgeReversal returns what a reversed request has left to the operators.
func (d *billsRun) judgeReversal(r *tillRequest, taken takenSums) money.Amount {
	id, alarms := r.reversal.Payment.PaymentID, d.OpenAlarms()
	if taken.owed > 0 && !slices.Contains(alarms, ledger.AlarmShortfallReversed+" "+id) {
		d.fail("silent: the shortfall of the reversed request %s has no alarm", r.form.RequestID)
	}
	if r.reversal.Result != client.ResultRefundFailed {
		return taken.owed
	}
	list, err := d.cashier.Refunds(d.T.Context(), id)
	d.Must(err)
	hasAlarm := func(f client.Refund) bool { return slices.Contains(alarms, ledger.AlarmRefundFailed+" "+f.RefundID) }
	if !slices.ContainsFunc(list.Refunds, hasAlarm) {
		d.fail("silent: the failed refund of %s has no alarm", r.form.RequestID)
	}
	if len(list.Refunds) > 2 && !r.bill.isExposed { // The cashier starts at most one, and so does the reversal.
		d.fail("repeated: %s has %d refunds", r.form.RequestID, len(list.Refunds))
	}
	return taken.owed + parseYuan(r.reversal.RelativesPaid)
}
