package center_test

// This file tests returns and reversals that could lose or double money, in settlements and rounds alike.

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// cancelAssumed cancels Xiamen's assumed orders of December, as its operators do after they have asked the bank.
func cancelAssumed(w *countrytest.Country) {
	w.T.Helper()
	s := w.ReadStatement(xiamen)
	for _, r := range append(s.Rounds, s.DoNotPay...) {
		for _, x := range r.Transfers {
			if x.PossiblyPaid {
				w.Must(w.Decide(xiamen, x.Reference+"-0", admin.AsCancel))
			}
		}
	}
}

// payer is Fuzhou's finance office, which owes Beijing 400.00.
type payer struct {
	*countrytest.Country

	reference string
	rows      []bankfile.Entry // Their serials count from 1.
}

// book matches the statement with one more row. A bare row has no reference, and a bare credit comes from the bank.
func (p *payer) book(kind, text string) {
	amount, options, _ := strings.Cut(text, " ")
	row := countrytest.NewEntry(strconv.Itoa(len(p.rows)+1), beijing, p.ParseAmount(amount+".00"), p.reference)
	if row.Incoming = kind == "credit"; strings.Contains(options, "bare") {
		if row.Remark = ""; row.Incoming {
			row.Account = countrytest.AccountOf("999999")
		}
	}
	var keep []int
	if p.rows = append(p.rows, row); strings.Contains(options, "kept") {
		keep = append(keep, len(p.rows)+1)
	}
	c, err := p.Regions[fuzhou].Bank().PlanMatch(p.T.Context(), countrytest.NewStatement(fuzhou, p.rows...), keep...)
	p.Must(err)
	p.Put(fuzhou, c)
}

// play does one step, or checks what it says about the list, the state or the alarms.
func (p *payer) play(step string) {
	p.T.Log(step)
	switch verb, rest, _ := strings.Cut(step, " "); verb {
	case "debit", "credit":
		p.book(verb, rest)
	case "payment": // SERIAL
		p.Must(p.Decide(fuzhou, rest, admin.AsPayment, p.reference))
	case "return", "no-return": // SERIAL of ORDER[:FEE]
		serial, order, _ := strings.Cut(rest, " of ")
		if err := p.Decide(fuzhou, serial, admin.AsReturn, p.reference+"-"+order); (err == nil) != (verb == "return") {
			p.T.Fatal(err)
		}
	case "other":
		p.Must(p.Decide(fuzhou, rest, admin.AsOther))
	case "cancel": // No copy of the list was paid.
		p.Must(p.Decide(fuzhou, p.reference+"-0", admin.AsCancel))
	case "confirm":
		round := p.FindTransfer(fuzhou, beijing).Round
		c, err := p.Regions[fuzhou].PlanConfirmation(p.T.Context(), round, beijing, 400_00, rest)
		p.Must(err)
		p.Put(fuzhou, c)
	case "reverse":
		p.Reverse(fuzhou, p.reference)
	case "reopen":
		p.Reverse(fuzhou, p.FindTransfer(fuzhou, beijing).Entries[0].ID)
	case "wait":
		countrytest.PassTime(24 * time.Hour)
	case "list":
		p.WantList(fuzhou, strings.TrimPrefix(rest, "nothing"))
	case "alarm":
		p.WantAlarms(fuzhou, ledger.AlarmBankDiffers)
	default:
		p.WantState(fuzhou, beijing, step)
	}
}

// TestReturnsInAnyOrderMatchTheBank: no statement and no reversed match makes money payable. After the
// decisions, the transfer has the sum of the bank's entries, the list has exactly the rest, and no alarm is left.
func TestReturnsInAnyOrderMatchTheBank(t *testing.T) {
	t.Parallel()
	const (
		paid     = "list 400.00, debit 400, "
		reversed = paid + "reverse, list nothing, "
		inParts  = "list 400.00, debit 100, debit 300, payment 1, payment 2, reverse, list nothing, "
		unpaid   = ", due 0.00, list 400.00"
		complete = ", paid 400.00, list nothing"
	)
	for name, steps := range map[string]string{
		"reversed":       reversed + "credit 400, list nothing, payment 1, return 2 of 1" + unpaid,
		"reversed, bare": reversed + "credit 400 bare, list nothing, payment 1, reverse" + unpaid,
		"paid again": paid + "reopen, credit 400, debit 400, payment 1, return 2 of 1, list nothing, " +
			"payment 3" + complete,
		"after a fee":   reversed + "credit 398, debit 400, payment 1, return 2 of 1:2, payment 3" + complete,
		"a late return": reversed + "debit 400, credit 400 bare, payment 1, payment 2, return 3 of 1" + complete,
		"one of two":    inParts + "credit 300, payment 1, payment 2, return 3 of 1:0, due 100.00 partial, list 300.00",
		"two of two":    inParts + "credit 100, credit 300, payment 1, payment 2, return 3 of 1:0, return 4 of 1" + unpaid,
		"a second time": paid + "credit 400, reverse, " + paid + "payment 3, credit 400, list nothing, reverse" + unpaid,
		"bare":          paid + "credit 400 bare, alarm, list nothing, reverse" + unpaid,
		"bare and less a fee": paid + "credit 395 bare kept, credit 12 bare, alarm, no-return 2 of 1, " +
			"return 2 of 1:5.00" + unpaid,
		"before the payment": "list 400.00, credit 400 bare, debit 400, no-return 1 of 1, other 1" + complete,
		"the earlier return last": paid + "credit 400 bare, wait, debit 400, credit 400, payment 3, return 4 of 2, " +
			"list nothing, return 2 of 1" + unpaid,
		"a paid copy": "list 400.00, list 400.00 copy, debit 400, credit 400, debit 400, reverse, list nothing, payment 3" +
			complete,
		"after a confirmation": "debit 400, reverse, confirm typo, credit 400, alarm, reverse, list nothing, payment 1, " +
			"return 2 of 1" + unpaid,
		"a corrected confirmation": "list 400.00, confirm typo, reverse, list 400.00 copy, debit 400, credit 400, " +
			"reverse, list nothing, cancel" + unpaid,
		"a confirmation without a list": "confirm typo, reverse, list nothing, debit 400" + complete,
		"a payment without a list":      "debit 400, reverse, list nothing, other 1, list nothing",
		"an assigned payment": "debit 400 bare, confirm 1, reverse, list nothing, debit 400, credit 400, payment 2, " +
			"reverse, list nothing, payment 1" + complete,
		"a confirmed batch": "list 400.00, confirm typo, credit 395, no-return 1 of 1:5, alarm, reverse, other 1, " +
			"reverse" + unpaid,
		"confirmed, with two fees": "list 400.00, confirm typo, debit 210, debit 190, credit 185, credit 205, payment 1, " +
			"payment 2, return 3 of 1:5, due 210.00 partial, alarm, return 4 of 1:5" + unpaid,
		"confirmed, with an unlisted part": "confirm typo, debit 100, credit 100, payment 1, return 2 of 1, list nothing",
		"an assigned part":                 "debit 100 bare kept, confirm 1, due 100.00 partial, list 300.00",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
				p := &payer{Country: w, reference: reference}
				for step := range strings.SplitSeq(steps, ", ") {
					p.play(step)
				}
				w.WantAlarms(fuzhou)
			})
		})
	}
}

// TestUnnoticedReturnBecomesLate: the return has no label, no reference, no member's account and not the
// payment's amount.
func TestUnnoticedReturnBecomesLate(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference),
			countrytest.NewEntry("2", "999999", 394_50, "转账")))
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.Confirm(string(xiamen), string(beijing), w.FindTransfer(xiamen, beijing))
		w.ClearEverywhere()
		countrytest.PassTime(30 * 24 * time.Hour)
		w.WantAlarms(fuzhou, ledger.AlarmTransferLate)
		w.WantAlarms(beijing, ledger.AlarmTransferLate)
	})
}

// TestSuccessorSkipsItsOwnReturn: the payee has returned a payment, and then takes over the payer and its account.
func TestSuccessorSkipsItsOwnReturn(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Leave(beijing, fuzhou)
		w.Must(w.Match(beijing, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference),
			countrytest.NewEntry("2", beijing, 400_00, "退汇 "+reference)))
		if open := w.ReadStatement(beijing).Unidentified; len(open) > 0 {
			w.T.Errorf("the other side's rows are open work: %+v", open)
		}
	})
}
