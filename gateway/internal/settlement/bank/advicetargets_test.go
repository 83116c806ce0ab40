package bank_test

// This file has a clerk who knows what the bank has done, and looks for that decision in the advice.

import (
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// confirmAtPayees lets each payee match its credit from the center.
func confirmAtPayees(w *countrytest.Country, list []admin.ListedPayment) {
	for _, p := range list {
		payee := federation.Region(p.Payee)
		w.Must(w.Match(payee, payee, entry("1", beijing, w.ParseAmount(p.Amount), p.Reference)))
	}
	w.Work(five...)
	w.Work(five...)
}

// TestRowThatIsPaidAgainWithoutRemarkIsAdvised: one row of a list goes out twice, once without its remark.
func TestRowThatIsPaidAgainWithoutRemarkIsAdvised(t *testing.T) {
	t.Parallel()
	for _, side := range []string{"payer", "payee"} {
		t.Run(side, func(t *testing.T) {
			t.Parallel()
			withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
				payRowByRow(w, beijing, list)
				confirmAtPayees(w, list)
				at, row := beijing, entry("X", chengdu, -400_00, "医保清算")
				if side == "payee" {
					at, row = chengdu, entry("X", beijing, 400_00, "医保清算")
				}
				w.Must(w.Match(at, at, row))
				if e := findOpenEntry(w, at, "X"); len(e.Help.Advice) == 1 {
					only := admin.BankDecision{ID: e.ID, As: e.Help.Advice[0].As}
					c, err := w.Regions[at].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{only})
					w.Must(err)
					w.Put(at, c)
					w.T.Errorf("the only advice is %s. The approver is warned of %q, and the alarms are %v", only.As,
						c.Steps[0].Transfer, w.ReadBook(at).ListAlarms(time.Now()))
				}
			})
		})
	}
}

// TestRepeatedBatchOfLastMonthIsAdvised: December's transfers are confirmed, and the page shows January.
func TestRepeatedBatchOfLastMonthIsAdvised(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		january := ledger.FindMonth(date.Of(time.Now()))
		payRowByRow(w, beijing, list)
		confirmAtPayees(w, list)
		settleJanuary(w, fuzhou, beijing, 250_00)
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -800_00, "批量代付")))
		var shown admin.Clearing
		w.ReadBook(beijing).DescribeEntries(january, &shown)
		wantText(w, shown.Unidentified[0].Help.Explanation, "perhaps for the second time")
		wantText(w, shown.Unidentified[0].Help.Advice, list[0].Reference, list[1].Reference)
	})
}

// TestRepeatedBatchDoesNotPayAnotherTransfer: January's only transfer has the total of December's list.
func TestRepeatedBatchDoesNotPayAnotherTransfer(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		payRowByRow(w, beijing, list)
		settleJanuary(w, beijing, fuzhou, 800_00)
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -800_00, "批量代付")))
		if a := findAdvice(w, beijing, "B", admin.AsPayment); a.Of != "TARGET" && !strings.Contains(a.Of, list[0].Reference) {
			takeAdvice(w, beijing, "B", admin.AsPayment)
			w.T.Errorf("the advice pays %s: %s The next list has %s", a.Of, a.Effect.EN, w.TakeList(beijing).Total)
		}
	})
}

// TestRepeatedShareFitsTheAccount: the debit goes to Xiamen, and has the amount of Chengdu's list.
func TestRepeatedShareFitsTheAccount(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 400_00)
		w.Settle(five...)
		list := w.WantList(beijing, "400.00").Payments
		payRowByRow(w, beijing, list)
		confirmAtPayees(w, list)
		w.Must(w.Match(beijing, beijing, entry("X", xiamen, -400_00, "异地就医清算资金")))
		for _, e := range w.ReadStatement(beijing).Unidentified {
			w.T.Errorf("a debit to Xiamen is open, with the advice %s %s", e.Help.Advice[0].As, e.Help.Advice[0].Of)
		}
	})
}

// TestReturnWithoutReferenceIsAdvised: the whole amount of a listed order comes back.
func TestReturnWithoutReferenceIsAdvised(t *testing.T) {
	t.Parallel()
	for remark, account := range map[string]string{"退汇 退汇手续费另收": countrytest.AccountOf(stranger), "户名不符": ""} {
		t.Run(strings.Fields(remark)[0], func(t *testing.T) {
			t.Parallel()
			withDebt(t, func(w *countrytest.Country, reference string) {
				w.WantList(fuzhou, "400.00")
				back := entry("2", stranger, 400_00, remark)
				back.Account = account
				w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), back))
				wantText(w, findAdvice(w, fuzhou, "2", admin.AsReturn).Of, "ORDER")
				w.Must(w.Decide(fuzhou, "2", admin.AsReturn, reference+"-1"))
			})
		})
	}
}

// TestBatchWithoutAListThatIsPaidAgainIsOpen: the office has paid both transfers before it took a list.
func TestBatchWithoutAListThatIsPaidAgainIsOpen(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 400_00)
		w.Owe(w.Day, beijing, xiamen, 400_00)
		w.Settle(five...)
		c, err := w.Regions[beijing].Bank().PlanMatch(w.T.Context(),
			countrytest.NewStatement(beijing, entry("A", stranger, -800_00, "批量代付")), 2)
		w.Must(err)
		w.Put(beijing, c)
		w.Must(w.Decide(beijing, "A", admin.AsPayment, w.FindTransfer(beijing, chengdu).Reference,
			w.FindTransfer(beijing, xiamen).Reference))
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -800_00, "批量代付")))
		wantOpen(w, beijing, "B no_reference")
	})
}

// TestLateCopyThatIsPaidAgainIsOpen: the copy is one day old, but its list is three months old.
func TestLateCopyThatIsPaidAgainIsOpen(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		countrytest.PassTime(90 * 24 * time.Hour)
		w.WantList(beijing, "400.00 400.00 copy")
		payRowByRow(w, beijing, list)
		confirmAtPayees(w, list)
		countrytest.PassTime(24 * time.Hour)
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -800_00, "批量代付")))
		wantOpen(w, beijing, "B no_reference")
	})
}

// TestRepeatedCopyOfTwoPartsCanBeAssigned: the copy has two orders of one transfer.
func TestRepeatedCopyOfTwoPartsCanBeAssigned(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Owe(w.Day, xiamen, chengdu, 300_00)
		w.Settle(five...)
		w.Must(w.Match(beijing, beijing, entry("F", fuzhou, 400_00, w.FindTransfer(beijing, fuzhou).Reference)))
		w.WantList(beijing, "400.00")
		w.Must(w.Match(beijing, beijing, entry("X", xiamen, 300_00, w.FindTransfer(beijing, xiamen).Reference)))
		w.WantList(beijing, "300.00")
		payRowByRow(w, beijing, w.WantList(beijing, "400.00 300.00 copy").Payments)
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -700_00, "批量代付")))
		for range 2 {
			if len(w.ReadStatement(beijing).Unidentified) > 0 {
				takeAdvice(w, beijing, "B", admin.AsPayment)
			}
		}
		wantOpen(w, beijing)
	})
}

// TestFeeOfABatchIsNoRepetition: one debit has the list and a fee of 5.00. Nothing was paid twice.
func TestFeeOfABatchIsNoRepetition(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		c, err := w.Regions[beijing].Bank().PlanMatch(w.T.Context(),
			countrytest.NewStatement(beijing, entry("B", stranger, -805_00, "批量代付")), 2)
		w.Must(err)
		w.Put(beijing, c)
		w.Must(w.Decide(beijing, "B", admin.AsPayment, list[0].List))
		e := findOpenEntry(w, beijing, "B")
		c, err = w.Regions[beijing].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{{ID: e.ID, As: admin.AsOther}})
		if w.Must(err); e.Help.Advice[0].Of != "TARGET" || c.Steps[0].Transfer != "" {
			w.T.Errorf("the rest of %s has the advice %s %s, and its approver is warned of %q", e.Amount,
				e.Help.Advice[0].As, e.Help.Advice[0].Of, c.Steps[0].Transfer)
		}
	})
}
