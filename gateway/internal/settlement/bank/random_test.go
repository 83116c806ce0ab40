package bank_test

// This file plays the work on one transfer in random orders, and judges it by the bank's own accounts.

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

const debt money.Amount = 400_00

var offices = flag.Uint64("offices", 150, "how many random offices to play for each route")

// payment is an order that the bank has, or a part into which the bank has split it.
type payment struct {
	order, list   string
	amount        money.Amount
	fee           money.Amount // what the bank has deducted on the way, besides the amount
	debit, credit string       // the serials at the payer; the credit is its return
	arrived       bool
	repaid        bool // from a copy, after its return
}

// office is a finance office with its bank. It pays every new row without asking, and a copy if the bank lacks that
// order or has returned it. Its cancellations are right, and all its other decisions may be wrong.
type office struct {
	*countrytest.Country

	payer, payee federation.Region
	reference    string
	funds        money.Amount // what the payer owes or has received
	source       string       // the reference of the transfer that an agent collects

	rng            *rand.Rand
	rows           map[federation.Region][]bankfile.Entry
	payments       []*payment
	withdrawn      map[string]bool // the lists whose order the office will never submit
	waiting, saved []state.Command
	backup         consensustest.Backup
	story          []string
	confirmed      bool            // it has said that no copy was paid, and pays none afterward
	copies         map[string]bool // the lists of which the office has a copy
}

func (o *office) tell(format string, args ...any) {
	o.story = append(o.story, fmt.Sprintf(format, args...))
}

func (o *office) oneIn(n int) bool { return o.rng.IntN(n) == 0 }

func pick[T any](o *office, all ...T) T {
	var one T
	if len(all) > 0 {
		one = all[o.rng.IntN(len(all))]
	}
	return one
}

func (o *office) filter(test func(*payment) bool) []*payment {
	return slices.DeleteFunc(slices.Clone(o.payments), func(p *payment) bool { return !test(p) })
}

func (o *office) sum(test func(*payment) bool) money.Amount {
	var sum money.Amount
	for _, p := range o.filter(test) {
		sum += p.amount
	}
	return sum
}

func isPending(p *payment) bool { return p.debit == "" }

func (o *office) book(at, other federation.Region, amount money.Amount, remark string) string {
	serial := strconv.Itoa(len(o.rows[at]))
	o.tell("%s: row %s has %s with %s, %q", at, serial, amount, other, remark)
	o.rows[at] = append(o.rows[at], entry(serial, other, amount, remark))
	return serial
}

// submit applies a request now or later. The gateway may reject what does not fit its state.
func (o *office) submit(c state.Command, err error) {
	if _, rejected := errors.AsType[*bank.Error](err); rejected || errors.Is(err, clearing.ErrMarked) {
		o.tell("  %v", err)
	} else if o.Must(err); o.oneIn(8) {
		o.tell("  waits")
		o.waiting = append(o.waiting, c)
	} else {
		o.Put(o.payer, c)
	}
}

func (o *office) approveLate() {
	if len(o.waiting) > 0 {
		o.tell("approve the oldest request: %v", o.Try(o.payer, o.waiting[0]))
		o.waiting = o.waiting[1:]
	}
}

func (o *office) saveOrRestore() {
	if o.oneIn(4) {
		o.tell("restore")
		o.Restore(o.payer, o.backup)
		o.waiting = slices.Clone(o.saved)
	} else if o.oneIn(3) {
		o.tell("backup")
		o.backup, o.saved = o.Regions[o.payer].Group.Backup(), slices.Clone(o.waiting)
	}
}

func (o *office) collect() {
	if part := min(pick[money.Amount](o, 100_00, 190_00, 200_00), debt-o.funds); part > 0 {
		o.funds += part
		o.book(o.payer, fuzhou, part, o.source)
	}
}

func (o *office) payList() {
	list := o.TakeList(o.payer)
	wantPageWords(o.Country, list.LeftOut, list.Warnings)
	for _, row := range list.Payments {
		o.tell("list %s has %s over %s, copy %t", row.List, row.Order, row.Amount, list.Copy)
		o.copies[row.List] = o.copies[row.List] || list.Copy
		known := o.withdrawn[row.List] || o.sum(func(p *payment) bool { return p.list == row.List }) > 0
		if (!list.Copy || !known) && !o.oneIn(8) {
			o.payments = append(o.payments, &payment{order: row.Order, list: row.List, amount: o.ParseAmount(row.Amount)})
		}
	}
	if paid := o.sum(func(p *payment) bool { return p.credit == "" }); paid > o.funds {
		o.T.Fatalf("the lists pay %s of %s:\n%s", paid, o.funds, strings.Join(o.story, "\n"))
	}
}

// repayFromCopy ignores the copy's warning, as long as the gateway has not ordered the returned amount again.
func (o *office) repayFromCopy() {
	p := pick(o, o.filter(func(p *payment) bool { return p.credit != "" && !p.repaid && o.copies[p.list] })...)
	if p != nil && o.findAllocation(p.credit).Amount == 0 && !o.confirmed {
		o.tell("repay row %s from a copy", p.credit)
		p.repaid = true
		o.payments = append(o.payments, &payment{order: o.reference, amount: p.amount})
	}
}

func (o *office) execute() {
	p := pick(o, o.filter(isPending)...)
	if p == nil {
		return
	}
	if p.amount > 100_00 && o.oneIn(6) {
		o.payments, p.amount = append(o.payments, &payment{order: p.order, list: p.list, amount: p.amount - 100_00}), 100_00
	}
	remark := pick(o, o.reference, o.reference, o.reference, o.reference[:12], "清算款")
	if o.oneIn(6) {
		p.debit = o.book(o.payer, stranger, -p.amount-777_00, "批量代付")
	} else {
		p.debit = o.book(o.payer, o.payee, -p.amount, remark)
	}
	if p.arrived = o.oneIn(2); p.arrived {
		o.book(o.payee, o.payer, p.amount, remark)
	}
}

func (o *office) sendBack() {
	p := pick(o, o.filter(func(p *payment) bool { return p.debit != "" && !p.arrived && p.credit == "" })...)
	if p != nil {
		p.credit = o.book(o.payer, pick(o, o.payee, stranger), p.amount-pick[money.Amount](o, 0, 0, 5_00),
			pick(o, "退汇", "退汇"+o.reference))
	}
}

func (o *office) deliverLessFee() {
	p := pick(o, o.filter(func(p *payment) bool {
		return p.debit != "" && !p.arrived && p.credit == "" && p.amount >= 20_00
	})...)
	if p != nil {
		p.amount, p.fee, p.arrived = p.amount-2_00, 2_00, true
		o.book(o.payee, o.payer, p.amount, o.reference)
	}
}

// recordFee does so whenever the whole debit counts, even if the office has done it before a restore.
func (o *office) recordFee() {
	if p := pick(o, o.filter(func(p *payment) bool { return p.fee > 0 })...); p != nil {
		if a := o.findAllocation(p.debit); a.Amount-a.Fee > p.amount {
			order := bank.NameOrder(o.reference, a.Order)
			arrived := o.sum(func(q *payment) bool { return q.arrived && o.findAllocation(q.debit).Order == a.Order })
			if o.sum(func(q *payment) bool { return !q.arrived && o.findAllocation(q.debit).Order == a.Order }) == 0 {
				o.decide(admin.BankDecision{ID: order, As: admin.AsArrived, Amount: arrived.String()})
			}
		}
	}
}

func (o *office) addOtherBusiness() {
	pick(o,
		func() { o.book(o.payer, stranger, debt, "财政拨款"+o.reference) },
		func() { o.book(o.payer, o.payee, -5_00, "手续费"+o.reference) },
		func() { o.book(o.payer, o.payee, -987_654_32, "异地就医") },
		func() { o.book(o.payee, o.payer, debt, "异地就医") },
	)()
}

// findRow returns the bank's serial of an entry, in whichever form it was exported.
func findRow(serial string) string {
	return strings.TrimSuffix(serial[strings.Index(serial, "/")+1:], "x")
}

// planMatch takes any period. Some exports have other serial numbers, and some have only a balance.
func (o *office) planMatch(at federation.Region) (*ledger.BookBank, error) {
	rows, suffix := slices.Clone(o.rows[at]), pick(o, "", "", "", "", "", "x")
	if o.oneIn(4) {
		rows = rows[:o.rng.IntN(len(rows)+1)]
		rows = rows[o.rng.IntN(len(rows)+1):]
	}
	var keep []int
	isBare := suffix == "" && o.oneIn(4)
	for i := range rows {
		if isBare {
			rows[i] = dropSerial(rows[i], rows[i].Serial)
		}
		if rows[i].Serial += suffix; rows[i].Account == countrytest.AccountOf(stranger) && o.oneIn(2) {
			keep = append(keep, i+2)
		}
	}
	o.tell("%s matches %v", at, rows)
	return o.Regions[at].Bank().PlanMatch(o.T.Context(), countrytest.NewStatement(at, rows...), keep...)
}

func (o *office) match() { o.submit(o.planMatch(o.payer)) }

func (o *office) matchAtPayee() {
	c, err := o.planMatch(o.payee)
	o.Must(err)
	o.Put(o.payee, c)
	o.Work(o.payee)
}

func (o *office) decide(d admin.BankDecision) {
	o.tell("decide %+v", d)
	o.submit(o.Regions[o.payer].Bank().PlanDecisions(o.T.Context(), []admin.BankDecision{d}))
}

// findAllocation returns the allocation of a row, in whichever form it was exported.
func (o *office) findAllocation(serial string) ledger.Allocation {
	for _, t := range o.ReadBook(o.payer).Transfers {
		for _, a := range t.Book.Allocations {
			if slices.ContainsFunc(t.Entries, func(e ledger.BankEntry) bool {
				return e.ID == a.Entry && findRow(e.Serial) == serial
			}) {
				return a
			}
		}
	}
	return ledger.Allocation{}
}

// explainEntries says what the bank knows about each open entry.
func (o *office) explainEntries() {
	for _, e := range o.ReadStatement(o.payer).Unidentified {
		serial, d := findRow(e.Serial), admin.BankDecision{ID: e.ID, As: admin.AsOther}
		o.tell("%s is row %s", e.ID, e.Serial)
		switch p := cmp.Or(o.filter(func(p *payment) bool { return p.debit == serial || p.credit == serial })...); {
		case o.findAllocation(serial).Amount != 0:
		case p == nil && o.source != "" && e.Remark == o.source:
			d.As, d.Of = admin.AsPayment, []admin.BankShare{{ID: o.source}}
		case p == nil:
		case p.debit == serial:
			d.As, d.Of = admin.AsPayment, []admin.BankShare{{ID: pick(o, o.reference, p.order), Amount: p.amount.String()}}
		default:
			d.As, d.Fee = admin.AsReturn, (p.amount - o.ParseAmount(e.Amount)).String()
			d.Of = []admin.BankShare{{ID: bank.NameOrder(o.reference, o.findAllocation(p.debit).Order)}}
		}
		o.decide(d)
	}
}

// cancel follows the manual: all debits are matched, and the bank does not have the order.
func (o *office) cancel() {
	order := pick(o, o.FindTransfer(o.payer, o.payee).Orders...)
	if order.State == admin.OrderUnpaid && o.sum(func(p *payment) bool {
		if isPending(p) {
			return order.List == "" || p.list == order.List
		}
		return p.list == order.List || o.findAllocation(p.debit).Amount < p.amount
	}) == 0 {
		o.withdrawn[order.List] = true
		o.confirmed = o.confirmed || order.Assumed
		o.decide(admin.BankDecision{ID: order.ID, As: admin.AsCancel})
	}
}

func (o *office) makeMistake() {
	x, s := o.FindTransfer(o.payer, o.payee), o.ReadStatement(o.payer)
	e := pick(o, slices.Concat(x.Entries, s.Unidentified, s.OtherBusiness)...)
	switch id := pick(o, e.ID, e.ID, pick(o, x.Orders...).ID); o.rng.IntN(5) {
	case 0:
		o.tell("confirm with %q", e.Serial)
		o.submit(o.Regions[o.payer].PlanConfirmation(o.T.Context(), x.Round, o.payee, debt, cmp.Or(e.Serial, "none")))
	case 1:
		o.decide(admin.BankDecision{ID: e.ID, As: admin.AsPayment, Of: []admin.BankShare{{ID: o.reference}}})
	case 2:
		o.tell("reverse the transfer, unless the approver sees a cancellation")
		c, err := o.Regions[o.payer].Bank().PlanReversal(o.T.Context(), o.reference)
		if err != nil || !slices.ContainsFunc(c.Steps, func(s ledger.BankStep) bool { return s.Freed > 0 }) {
			o.submit(c, err)
		}
	default:
		o.tell("reverse %s", id)
		o.submit(o.Regions[o.payer].Bank().PlanReversal(o.T.Context(), id))
	}
}

// play reports whether the payee has got all its money after a return.
func (o *office) play() bool {
	steps := []func(){
		o.collect, o.payList, o.payList, o.execute, o.execute, o.sendBack, o.sendBack, o.addOtherBusiness, o.match, o.match,
		o.explainEntries, o.explainEntries, o.cancel, o.makeMistake, o.approveLate, o.saveOrRestore, o.repayFromCopy,
		o.cancel, o.cancel, o.execute, o.match, o.explainEntries, o.deliverLessFee, o.recordFee,
	}
	for range 20 + o.rng.IntN(160) {
		countrytest.PassTime(time.Second)
		if pick(o, steps...)(); o.oneIn(40) {
			o.matchAtPayee()
		}
	}
	o.payList()
	o.matchAtPayee()
	arrived := o.sum(func(p *payment) bool { return p.arrived })
	for at, peer := range map[federation.Region]federation.Region{o.payer: o.payee, o.payee: o.payer} {
		if arrived < debt && !slices.ContainsFunc(o.ReadBook(at).ListAlarms(time.Now().Add(bank.PayWithin)),
			func(a ledger.RaiseAlarm) bool { return a.What == ledger.AlarmTransferLate && a.Peer == peer }) {
			o.T.Fatalf("%s has arrived, and %s has no alarm:\n%s", arrived, at, strings.Join(o.story, "\n"))
		}
	}
	return arrived == debt && o.sum(func(p *payment) bool { return p.credit != "" }) > 0
}

func playOffices(model office) {
	model.backup = model.Regions[model.payer].Group.Backup()
	model.reference = model.FindTransfer(model.payer, model.payee).Reference
	payee, paidAgain := model.Regions[model.payee].Group.Backup(), uint64(0)
	for seed := range *offices {
		o := model
		o.Start(o.payer, o.backup)
		o.Start(o.payee, payee)
		o.rng = rand.New(rand.NewPCG(seed, uint64(o.reference[1])))
		o.rows, o.withdrawn = map[federation.Region][]bankfile.Entry{}, map[string]bool{}
		o.copies = map[string]bool{}
		if o.play() {
			paidAgain++
		}
	}
	if model.T.Logf("%d offices have paid a returned order again", paidAgain); paidAgain < *offices/100 {
		model.T.Error("that is too few")
	}
}

// TestRandomBankWorkPaysOnce: without a wrong cancellation, the lists never pay more than the debt, or than an
// agent has received. Money that has not arrived by the deadline raises an alarm in both regions.
func TestRandomBankWorkPaysOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, _ string) {
		playOffices(office{Country: w, payer: fuzhou, payee: beijing, funds: debt})
	})
	withDebt(t, func(w *countrytest.Country, reference string) {
		playOffices(office{Country: w, payer: beijing, payee: chengdu, source: reference})
	})
}
