package bank_test

// This file has a clerk who follows the advice after returns, batches and second downloads.

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/simtest/countrytest"
)

func payRowByRow(w *countrytest.Country, at federation.Region, list []admin.ListedPayment) {
	for i, p := range list {
		w.Must(w.Match(at, at, entry(strconv.Itoa(i), federation.Region(p.Payee), -w.ParseAmount(p.Amount), p.Reference)))
	}
}

// TestAdviceForABatchThatIsPaidAgain: the bank has paid 1,600.00 for a list of 800.00.
func TestAdviceForABatchThatIsPaidAgain(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		w.WantList(beijing, "400.00 400.00 copy")
		payRowByRow(w, beijing, list)
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -800_00, "批量代付")))
		e := findOpenEntry(w, beijing, "B")
		c, err := w.Regions[beijing].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{{ID: e.ID, As: admin.AsOther}})
		w.Must(err)
		if c.Steps[0].Transfer == "" {
			w.T.Error("the approver of other business is not warned of the transfers")
		}
		wantText(w, e.Help.Explanation, "perhaps for the second time")
		takeAdvice(w, beijing, "B", admin.AsPayment)
		if alarms := w.ReadBook(beijing).ListAlarms(time.Now()); len(alarms) != len(list) {
			w.T.Errorf("each transfer must be overpaid: %v", alarms)
		}
	})
}

// TestOpenBatchHoldsBackAReturn: the clerk has repaid a return with the whole copy, as one batch.
func TestOpenBatchHoldsBackAReturn(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		w.WantList(beijing, "400.00 400.00 copy")
		payRowByRow(w, beijing, list)
		back := list[0]
		w.Must(w.Match(beijing, beijing, entry("R", federation.Region(back.Payee), 400_00, "退汇"+back.Reference)))
		w.Must(w.Decide(beijing, "R", admin.AsReturn, back.Order))
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -800_00, "批量代付")))
		wantOpen(w, beijing, "B no_reference")
		_ = w.Decide(beijing, back.Reference+"-0", admin.AsCancel) // a refusal would be right
		w.WantList(beijing, "")
	})
}

// TestListOfOneOrderThatIsPaidAgainIsOpen: a region that pays only the center has such a list in every month.
func TestListOfOneOrderThatIsPaidAgainIsOpen(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		list := w.WantList(fuzhou, "400.00").Payments
		w.WantList(fuzhou, "400.00 copy")
		payRowByRow(w, fuzhou, list)
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		w.Work(five...)
		w.Work(five...)
		w.WantState(fuzhou, beijing, "confirmed 400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("B", stranger, -400_00, "批量代付")))
		wantOpen(w, fuzhou, "B no_reference")
	})
}

// TestCopyOfTwoListsThatIsPaidAgainIsOpen: a copy has the unpaid orders of all lists, and shows their total.
func TestCopyOfTwoListsThatIsPaidAgainIsOpen(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, _ string) {
		w.WantList(fuzhou, "400.00")
		settleJanuary(w, fuzhou, chengdu, 250_00)
		w.WantList(fuzhou, "250.00")
		copied := w.TakeList(fuzhou)
		wantText(w, copied.Total, "650.00")
		payRowByRow(w, fuzhou, copied.Payments)
		w.Must(w.Match(fuzhou, fuzhou, entry("B", beijing, -650_00, "批量代付")))
		wantOpen(w, fuzhou, "B no_reference")
	})
}

// TestTwinOfAReturnedDebitHasACondition: the second export has another column of serial numbers, and comes
// before the next list.
func TestTwinOfAReturnedDebitHasACondition(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		returnFirstOrder(w, reference)
		w.Must(w.Match(fuzhou, fuzhou, entry("B1", beijing, -400_00, reference),
			entry("B2", beijing, 400_00, "退汇"+reference)))
		wantCondition(w, fuzhou, "B1", admin.AsPayment)
	})
}

// TestSecondReturnOfADayIsAdvised: the repayment fails for the same reason. One statement shows both returns.
func TestSecondReturnOfADayIsAdvised(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		returnFirstOrder(w, reference)
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, "退汇"+reference),
			entry("3", beijing, -400_00, reference), entry("4", beijing, 400_00, "退汇"+reference)))
		takeAdvice(w, fuzhou, "3", admin.AsPayment)
		takeAdvice(w, fuzhou, "4", admin.AsReturn)
		w.WantList(fuzhou, "400.00")
	})
}

// TestReturnFromTheBanksAccountIsAdvised: the credit quotes the reference, and says that it is a return.
func TestReturnFromTheBanksAccountIsAdvised(t *testing.T) {
	t.Parallel()
	for _, remark := range []string{"汇款退回 户名不符 ", "退汇 退汇手续费另收 "} {
		t.Run(strings.Fields(remark)[0], func(t *testing.T) {
			t.Parallel()
			withDebt(t, func(w *countrytest.Country, reference string) {
				w.WantList(fuzhou, "400.00")
				w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference),
					entry("2", stranger, 400_00, remark+reference)))
				takeAdvice(w, fuzhou, "2", admin.AsReturn)
				w.WantList(fuzhou, "400.00")
			})
		})
	}
}
