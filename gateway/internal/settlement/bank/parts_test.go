package bank_test

// This file plays the work of a center that passes one transfer on in several parts, with a bank that takes its time.

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// randomCenters is how many centers a test plays for each set of parts.
const randomCenters = 100

var entryIDPattern = regexp.MustCompile(`b-[0-9a-f]{16}`)

// bankOrder is money on its way to the payee, or a payment that has arrived.
type bankOrder struct {
	amount  money.Amount
	row     int  // the index of its debit, once it has one
	resent  bool // the bank has resent it automatically
	inBatch bool
}

// partsOffice is the center's finance office with its bank. It follows the manual and the advice of errors.
type partsOffice struct {
	payingOffice

	debtors       []federation.Region // that have not paid yet
	received      money.Amount
	pending, paid []bankOrder
	cameBack      map[string]bankOrder // the payments by the serials of their returns
	matched       int                  // how many rows the gateway has seen
	amounts       []money.Amount       // of all orders and payments
	hasBatch      bool                 // a part was paid without a row of its own
	ended         bool                 // by a failure or a known limitation
}

func sumOrders(orders []bankOrder) money.Amount {
	var sum money.Amount
	for _, order := range orders {
		sum += order.amount
	}
	return sum
}

func (o *partsOffice) sumSent() money.Amount { return sumOrders(o.pending) + sumOrders(o.paid) }

// sumUnseenResent returns what the bank resends automatically, and no matched statement shows yet.
func (o *partsOffice) sumUnseenResent() money.Amount {
	return sumOrders(slices.DeleteFunc(slices.Concat(o.pending, o.paid), func(order bankOrder) bool {
		return !order.resent || order.row >= 0 && order.row < o.matched
	}))
}

// sumHiddenFees allows for a known limitation (docs/limitations.md): a return less a fee that has exactly the amount of
// another payment or order looks like the full return of that one.
func (o *partsOffice) sumHiddenFees() money.Amount {
	var sum money.Amount
	for _, row := range o.rows {
		if row.Incoming && slices.Contains(o.amounts, row.Amount) {
			sum += o.cameBack[row.Serial].amount - row.Amount
		}
	}
	return sum
}

func (o *partsOffice) fail(format string, args ...any) {
	o.T.Errorf("%s:\n%s", fmt.Sprintf(format, args...), strings.Join(o.story, "\n"))
	o.ended = true
}

func (o *partsOffice) addRow(other federation.Region, amount money.Amount, remark string) int {
	o.tell("entry %d has %s with %q", len(o.rows), amount, remark)
	o.rows = append(o.rows, entry(strconv.Itoa(len(o.rows)), other, amount, remark))
	return len(o.rows) - 1
}

func (o *partsOffice) receivePart() {
	if len(o.debtors) > 0 {
		x := o.FindTransfer(o.payer, o.debtors[0])
		o.tell("receive %s", x.Amount)
		o.Confirm(string(o.payer), x.Peer, x)
		o.debtors, o.received = o.debtors[1:], o.received+o.ParseAmount(x.Amount)
	}
	if o.rng.IntN(5) > 0 {
		o.payList()
	}
}

// payList pays a new row without asking, and a copy only if the bank lacks all of its amount. If a copy is too large
// and no match can correct it, it pays what the bank lacks.
func (o *partsOffice) payList() {
	list := o.writeList()
	for _, p := range list.Payments {
		amount := o.ParseAmount(p.Amount)
		o.tell("list of %s, copy %t", amount, list.Copy)
		if missing := o.ParseAmount(o.FindTransfer(o.payer, o.payee).InstructedAmount) - o.sumSent(); list.Copy &&
			amount > missing {
			if missing <= 0 || !o.hasBatch && o.matched < len(o.rows) {
				continue
			}
			amount = missing
		}
		o.tell("  ordered")
		o.pending, o.amounts = append(o.pending, bankOrder{amount: amount, row: -1}), append(o.amounts, amount)
		if o.sumSent()-o.sumUnseenResent() > o.received {
			o.fail("the center has received %s and sent %s", o.received, o.sumSent())
		}
		// A known limitation (docs/limitations.md): no statement shows that the bank is going to send a payment again.
		o.ended = o.ended || !list.Copy && o.sumUnseenResent() > 0 &&
			o.sumSent() > o.ParseAmount(o.FindTransfer(o.payer, o.payee).InstructedAmount)
	}
}

// executeOrder pays any pending order in one row, in two rows, or in a batch. The bank resends nothing in a batch.
func (o *partsOffice) executeOrder() {
	if len(o.pending) == 0 {
		return
	}
	at := o.rng.IntN(len(o.pending))
	order := o.pending[at]
	o.pending = slices.Delete(o.pending, at, at+1)
	o.tell("the bank pays %s, resent %t", order.amount, order.resent)
	switch choice := o.rng.IntN(8); {
	case choice == 0 && !order.resent:
		order.inBatch, order.row = true, o.addRow("999998", -7000_00, "批量转账")
		o.paid, o.hasBatch = append(o.paid, order), true
	case choice == 1 && order.amount >= 100_00:
		first := []money.Amount{order.amount / 2, 60_00}[o.rng.IntN(2)]
		o.bookPayment(first, order.resent)
		o.bookPayment(order.amount-first, order.resent)
	default:
		o.bookPayment(order.amount, order.resent)
	}
}

func (o *partsOffice) bookPayment(amount money.Amount, resent bool) {
	remark := o.reference
	if o.rng.IntN(6) == 0 {
		remark = "清算款"
	}
	o.amounts = append(o.amounts, amount)
	o.paid = append(o.paid, bankOrder{amount: amount, row: o.addRow(o.payee, -amount, remark), resent: resent})
}

func (o *partsOffice) returnPayment() {
	if len(o.paid) == 0 {
		return
	}
	at := o.rng.IntN(len(o.paid))
	order, remark := o.paid[at], "退汇"
	o.paid = slices.Delete(o.paid, at, at+1)
	back := order.amount
	if o.rng.IntN(3) == 0 {
		back -= min(5_00, back/10)
	}
	if o.rng.IntN(3) > 0 {
		remark += o.reference
	}
	o.tell("the bank returns entry %d", order.row)
	o.cameBack[strconv.Itoa(o.addRow("999999", back, remark))] = order
	// A known limitation (docs/limitations.md): a whole transfer from a batch must not be sent again on the same day.
	if o.rng.IntN(3) == 0 && (!order.inBatch || order.amount < debt) {
		o.tell("  and will send it again")
		o.pending = append(o.pending, bankOrder{amount: order.amount, row: -1, resent: true})
	}
}

func (o *partsOffice) matchUntil(until int) {
	if until > o.matched {
		o.matchRows(0, until)
		o.matched = until
	}
}

func (o *partsOffice) matchLate() { o.matchUntil(len(o.rows) - o.rng.IntN(2)*o.rng.IntN(3)) }

func (o *partsOffice) reverseID(e admin.BankEntry) {
	o.tell("reverse entry %s", e.Serial)
	o.submit(o.Regions[o.payer].Bank().PlanReversal(o.T.Context(), e.ID))
}

// assignPayments assigns the unidentified payments, and reports whether that has changed anything.
func (o *partsOffice) assignPayments() bool {
	changed := false
	for _, e := range o.ReadStatement(o.payer).Unidentified {
		changed = !e.Incoming && o.confirmWith(e.Serial) || changed
	}
	return changed
}

// workOnReturns deals with a return or an unidentified credit.
func (o *partsOffice) workOnReturns() {
	o.assignPayments()
	x, loose := o.FindTransfer(o.payer, o.payee), o.ReadStatement(o.payer).Unidentified
	at := slices.IndexFunc(loose, func(e admin.BankEntry) bool { return e.Incoming })
	switch {
	case x.Issue == ledger.IssueReturned:
	case at >= 0 && o.cameBack[loose[at].Serial].inBatch && x.State != admin.TransferPaid:
		o.reverseID(loose[at])
		return
	case at < 0 && (x.Issue == "" || x.State != admin.TransferPaid || sumOrders(o.paid) >= debt):
		return
	}
	o.tell("reverse the transfer")
	if rejected := tryReversal(o.Country, o.payer, o.reference); rejected != nil {
		o.tell("  %.90s", rejected)
		o.followAdvice(rejected.Error(), x.Entries)
	}
}

// followAdvice first matches and assigns what is missing. Then it asks the bank which payment has come back.
func (o *partsOffice) followAdvice(advice string, entries []admin.BankEntry) {
	if o.matched < len(o.rows) {
		o.matchUntil(len(o.rows))
		return
	}
	named := entryIDPattern.FindString(advice)
	at := slices.IndexFunc(entries, func(e admin.BankEntry) bool {
		return e.Incoming && !e.Void && (e.ID == named ||
			strings.Contains(advice, "The return of "+e.Amount+" fits several") && !o.cameBack[e.Serial].inBatch)
	})
	if at < 0 {
		return
	}
	order := o.cameBack[entries[at].Serial]
	payment := slices.IndexFunc(entries, func(e admin.BankEntry) bool {
		return !e.Incoming && !e.Void && e.Amount == order.amount.String()
	})
	switch {
	case order.inBatch, o.hasBatch && strings.Contains(advice, "has returned more than"):
		o.reverseID(entries[at])
	case payment >= 0 && strings.Contains(advice, "reverse that entry's ID"):
		o.reverseID(entries[payment])
	}
}

// confirmBatch confirms the transfer by hand once all of it has arrived, if a part has no row of its own.
func (o *partsOffice) confirmBatch() {
	at := slices.IndexFunc(o.paid, func(order bankOrder) bool { return order.inBatch })
	if at >= 0 && sumOrders(o.paid) == debt && o.FindTransfer(o.payer, o.payee).State != admin.TransferPaid {
		o.confirmWith(strconv.Itoa(o.paid[at].row))
	}
}

// finish lets the bank pay all orders, and the office do its remaining work. The bank returns nothing more.
func (o *partsOffice) finish() {
	for told := -1; told < len(o.rows) && !o.ended; {
		told = len(o.rows)
		for len(o.pending) > 0 {
			o.executeOrder()
		}
		o.matchUntil(len(o.rows))
		for range 1 + len(o.cameBack) {
			o.workOnReturns()
		}
		x, loose := o.FindTransfer(o.payer, o.payee), o.ReadStatement(o.payer).Unidentified
		looksPaid := x.State == admin.TransferPaid && x.Issue == "" && len(loose) == 0
		if looksPaid && sumOrders(o.paid)+o.sumHiddenFees() < debt {
			o.fail("the payee has %s of a paid transfer", sumOrders(o.paid))
			return
		}
		if o.receivePart(); len(o.pending)+len(o.debtors) > 0 {
			told = -1
		}
	}
}

// checkPaid lets the office pay what is left, and checks that the manual has led it to pay the whole debt.
func (o *partsOffice) checkPaid() {
	for n := 0; n < 4 && !o.ended && sumOrders(o.paid) < debt; n++ {
		o.payList()
		o.finish()
	}
	x := o.FindTransfer(o.payer, o.payee)
	// A known limitation (docs/limitations.md): with many returns, the errors' advice may not resolve the issue.
	staysOpen := len(o.cameBack) >= 3 && x.Issue == ledger.IssueReturned
	if !o.ended && !staysOpen && sumOrders(o.paid)+o.sumHiddenFees() < debt {
		o.fail("the payee stays at %s of a transfer that is %s with the issue %q", sumOrders(o.paid), x.State, x.Issue)
	}
}

func (o *partsOffice) play() {
	steps := []func(){
		o.receivePart, o.receivePart, o.receivePart, o.payList, o.executeOrder, o.executeOrder, o.executeOrder,
		o.returnPayment, o.returnPayment, o.matchLate, o.matchLate, o.matchLate, o.workOnReturns, o.workOnReturns,
		o.confirmBatch,
	}
	o.rng.Shuffle(len(o.debtors), func(i, j int) { o.debtors[i], o.debtors[j] = o.debtors[j], o.debtors[i] })
	o.payList()
	for n := 10 + o.rng.IntN(40); n > 0 && !o.ended; n-- {
		countrytest.PassTime(time.Second)
		steps[o.rng.IntN(len(steps))]()
	}
	o.finish()
	o.checkPaid()
}

// TestRandomPartsArePaidOnce: whatever the bank delays, splits, batches, returns and sends again, no new row
// makes the center pass on more than it has received, and no transfer looks paid while money is missing.
func TestRandomPartsArePaidOnce(t *testing.T) {
	t.Parallel()
	debtors := []federation.Region{beijing, fujian, fuzhou, xiamen}
	for set, parts := range [][]money.Amount{
		{100_00, 100_00, 105_00, 95_00}, {0, 130_00, 130_00, 140_00}, {200_00, 100_00, 50_00, 50_00},
	} {
		t.Run(fmt.Sprint(parts), func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				for i, part := range parts {
					if part > 0 {
						w.Owe(w.Day, debtors[i], chengdu, part)
					}
				}
				w.Settle(five...)
				playCenters(w, uint64(set), parts[0], debtors[1:])
			})
		})
	}
}

func playCenters(w *countrytest.Country, set uint64, own money.Amount, debtors []federation.Region) {
	backup, x := w.Regions[beijing].Group.Backup(), w.FindTransfer(beijing, chengdu)
	paidAgain := 0
	for seed := range uint64(randomCenters) {
		w.Start(beijing, backup)
		o := &partsOffice{
			debtors: slices.Clone(debtors), received: own, cameBack: map[string]bankOrder{},
			payingOffice: payingOffice{
				Country: w, payer: beijing, payee: chengdu, rng: rand.New(rand.NewPCG(seed, set)),
				reference: x.Reference, round: x.Round,
			},
		}
		o.tell("seed %d", seed)
		if o.play(); !o.ended && len(o.cameBack) > 0 && sumOrders(o.paid) == debt {
			paidAgain++
		}
	}
	if paidAgain < randomCenters/5 {
		w.T.Errorf("only %d centers have paid a returned part again", paidAgain)
	}
}
