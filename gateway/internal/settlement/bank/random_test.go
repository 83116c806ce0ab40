package bank_test

// This file plays the work on one transfer in random orders, and judges it by the bank's own account.

import (
	"errors"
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
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

const debt money.Amount = 400_00

// randomOffices is how many offices a test plays for each route.
const randomOffices = 400

// payingOffice is a finance office with its bank. It pays as the manual says: a new row without asking, and a
// copy only if the bank lacks that amount. It reverses and confirms at any time, and matches statements late.
type payingOffice struct {
	*countrytest.Country

	payer, payee federation.Region

	rng       *rand.Rand
	reference string
	round     string
	rows      []bankfile.Entry
	arrived   []money.Amount // the payments that the bank has not returned
	lied      bool           // operators have confirmed money that did not move, or have taken out a real return
	story     []string

	mayWait        bool
	waiting, saved []state.Command
	backup         consensustest.Backup
	restored       bool
	applied        state.Command // the last request that took effect
}

func (o *payingOffice) tell(format string, args ...any) {
	o.story = append(o.story, fmt.Sprintf(format, args...))
}

func (o *payingOffice) sumArrived() money.Amount {
	var sum money.Amount
	for _, a := range o.arrived {
		sum += a
	}
	return sum
}

// submit reports whether a command was planned and applied. The gateway may reject what does not fit its state.
func (o *payingOffice) submit(c state.Command, err error) bool {
	if _, rejected := errors.AsType[*bank.Error](err); rejected || errors.Is(err, clearing.ErrMarked) {
		o.tell("  rejected")
		return false
	}
	if o.Must(err); o.rng.IntN(5) == 0 && o.mayWait {
		o.tell("  waits as request %d", len(o.waiting))
		o.waiting = append(o.waiting, c)
		return true
	}
	o.Put(o.payer, c)
	o.applied = c
	return true
}

// approveLate applies a request whose state may have changed since it was planned.
func (o *payingOffice) approveLate() {
	if len(o.waiting) > 0 {
		at := o.rng.IntN(len(o.waiting))
		err := o.Try(o.payer, o.waiting[at])
		if o.tell("approve request %d: %v", at, err); err == nil {
			o.applied = o.waiting[at]
		}
		o.waiting = slices.Delete(o.waiting, at, at+1)
	}
}

// saveOrRestore takes a backup, or restores the last one with the requests that waited then.
func (o *payingOffice) saveOrRestore() {
	switch o.rng.IntN(6) {
	case 0:
		o.tell("restore")
		o.Restore(o.payer, o.backup)
		o.waiting, o.restored = slices.Clone(o.saved), true
	case 1, 2:
		o.tell("backup")
		o.backup, o.saved = o.Regions[o.payer].Group.Backup(), slices.Clone(o.waiting)
	}
}

func (o *payingOffice) pay(amount money.Amount) {
	remark := o.reference
	if o.rng.IntN(5) == 0 {
		remark = "清算款"
	}
	o.tell("  entry %d pays %s with %q", len(o.rows), amount, remark)
	o.rows = append(o.rows, entry(strconv.Itoa(len(o.rows)), o.payee, -amount, remark))
	if o.arrived = append(o.arrived, amount); o.sumArrived() > debt {
		o.T.Fatalf("the payee has %s:\n%s", o.sumArrived(), strings.Join(o.story, "\n"))
	}
}

func (o *payingOffice) writeList() *admin.PaymentList {
	list, c, err := o.Regions[o.payer].Bank().PlanList(o.T.Context())
	if o.Must(err); c != nil {
		o.Put(o.payer, c)
	}
	return list
}

func (o *payingOffice) payList() {
	list := o.writeList()
	for _, p := range list.Payments {
		amount := o.ParseAmount(p.Amount)
		o.tell("list of %s, copy %t", amount, list.Copy)
		switch choice := o.rng.IntN(8); {
		case choice == 0, list.Copy && o.sumArrived()+amount > debt:
		case choice == 1 && amount == debt:
			o.pay(100_00)
			o.pay(amount - 100_00)
		default:
			o.pay(amount)
		}
	}
}

func (o *payingOffice) returnPayment() {
	if len(o.arrived) == 0 {
		return
	}
	at := o.rng.IntN(len(o.arrived))
	back := entry(strconv.Itoa(len(o.rows)), "999999", o.arrived[at], "退汇")
	if o.rng.IntN(3) > 0 {
		back.Remark += o.reference
	}
	if o.rng.IntN(5) == 0 {
		back.Amount -= 5_00
	}
	o.tell("entry %d returns %s with %q", len(o.rows), back.Amount, back.Remark)
	o.rows, o.arrived = append(o.rows, back), slices.Delete(o.arrived, at, at+1)
}

func (o *payingOffice) matchRows(from, until int) {
	o.tell("match entries %d to %d", from, until-1)
	if err := o.Match(o.payer, o.payer, o.rows[from:until]...); err != nil {
		o.submit(nil, err)
	}
}

func (o *payingOffice) matchSome() {
	from, until := 0, len(o.rows)
	if o.rng.IntN(3) == 0 {
		until = o.rng.IntN(until + 1)
		from = o.rng.IntN(until + 1)
	}
	o.matchRows(from, until)
}

func (o *payingOffice) reverseTransfer() {
	o.tell("reverse the transfer")
	o.submit(o.Regions[o.payer].Bank().PlanReversal(o.T.Context(), o.reference))
}

func (o *payingOffice) reverseEntry() {
	if all := append(o.FindTransfer(o.payer, o.payee).Entries, o.ReadStatement(o.payer).Unidentified...); len(all) > 0 {
		e := all[o.rng.IntN(len(all))]
		o.tell("reverse entry %s", e.Serial)
		o.lied = o.submit(o.Regions[o.payer].Bank().PlanReversal(o.T.Context(), e.ID)) && e.Incoming || o.lied
	}
}

func (o *payingOffice) confirmWith(serial string) bool {
	o.tell("confirm with %s", serial)
	return o.submit(o.Regions[o.payer].PlanConfirmation(o.T.Context(), o.round, o.payee, debt, serial))
}

// confirmSome takes the serial of any entry, or one that does not exist.
func (o *payingOffice) confirmSome() {
	waiting := len(o.waiting)
	confirmed := o.confirmWith(strconv.Itoa(o.rng.IntN(len(o.rows) + 1)))
	o.lied = o.lied || confirmed && (o.sumArrived() < debt || len(o.waiting) > waiting)
}

// payWithoutList pays and confirms, as the office did before it had payment lists.
func (o *payingOffice) payWithoutList() {
	if o.mayWait = false; len(o.rows) == 0 && o.confirmWith("0") {
		o.pay(debt)
	}
	o.mayWait = true
}

// checkEnd checks that a transfer whose money is missing does not look finished after the whole statement was matched.
func (o *payingOffice) checkEnd() {
	o.matchRows(0, len(o.rows))
	x, loose := o.FindTransfer(o.payer, o.payee), o.ReadStatement(o.payer).Unidentified
	if o.sumArrived() < debt && x.State == admin.TransferPaid && x.Issue == "" && len(loose) == 0 && !o.lied {
		o.T.Fatalf("the payee has %s of a paid transfer:\n%s", o.sumArrived(), strings.Join(o.story, "\n"))
	}
}

// TestRandomBankWorkPaysOnce: no order of lists, returns, statements, confirmations, reversals, late
// approvals and restores makes an office pay more than the debt, or hides that it has paid less.
func TestRandomBankWorkPaysOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		backup, round := w.Regions[fuzhou].Group.Backup(), w.FindTransfer(fuzhou, beijing).Round
		paidAgain := 0
		for seed := range uint64(randomOffices) {
			w.Start(fuzhou, backup)
			rng := rand.New(rand.NewPCG(seed, uint64(reference[1])))
			o := &payingOffice{
				Country: w, payer: fuzhou, payee: beijing, rng: rng, reference: reference, round: round, backup: backup,
				mayWait: true,
			}
			steps := []func(){
				o.payList, o.payList, o.payList, o.returnPayment, o.returnPayment, o.matchSome, o.matchSome, o.matchSome,
				o.reverseTransfer, o.reverseTransfer, o.reverseEntry, o.confirmSome, o.payWithoutList, o.approveLate,
				o.saveOrRestore,
			}
			for range 1 + o.rng.IntN(30) {
				countrytest.PassTime(time.Second)
				steps[o.rng.IntN(len(steps))]()
			}
			if o.checkEnd(); len(o.rows) > 2 && o.sumArrived() == debt {
				paidAgain++
			}
		}
		if paidAgain < randomOffices/20 {
			w.T.Errorf("only %d offices have paid a returned transfer again", paidAgain)
		}
	})
}
