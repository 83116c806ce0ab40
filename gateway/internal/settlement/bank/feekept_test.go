package bank_test

// This file has what follows when a debit keeps the fee that was deducted from it.

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestReturnOfWhatHasArrivedIsKept: the payee sends back the 398.00 that it has, without the reference.
func TestReturnOfWhatHasArrivedIsKept(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "2.00", func(m *month, reference string) {
		m.WantList(fuzhou, "2.00")
		m.book(entry("2", beijing, -2_00, reference))
		m.book(entry("3", beijing, 398_00, "往来款"))
		if len(m.ReadStatement(fuzhou).Unidentified) == 0 {
			x := m.FindTransfer(fuzhou, beijing)
			m.T.Errorf("the return is skipped, and the transfer is %s with %s", x.State, x.Settled)
		}
	})
}

// TestRefundedFeeReturnsNoOtherOrder: the bank returns all 400.00, while the payee keeps the second payment.
func TestRefundedFeeReturnsNoOtherOrder(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "2.00", func(m *month, reference string) {
		m.WantList(fuzhou, "2.00")
		m.book(entry("2", beijing, -2_00, reference))
		m.book(entry("3", beijing, 400_00, "退汇"+reference))
		m.Must(m.Decide(fuzhou, "3", admin.AsReturn, reference+"-1"))
		if open := m.ReadStatement(fuzhou).Unidentified; len(open) > 0 && open[0].Help.Advice[0].As == admin.AsReturn {
			m.T.Errorf("the refunded fee has the advice %+v", *open[0].Help)
		}
	})
}

// TestFeeOfAnEarlierDebitIsCorrected: the order's other debit has been matched after the fee was recorded.
func TestFeeOfAnEarlierDebitIsCorrected(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		m, order := &month{Country: w}, reference+"-1"
		w.WantList(fuzhou, "400.00")
		m.book(entry("1", beijing, -250_00, reference))
		takeAdvice(w, fuzhou, "1", admin.AsPayment)
		w.Must(w.Decide(fuzhou, order, admin.AsCancel))
		w.Must(w.Decide(fuzhou, order, admin.AsArrived, "230.00"))
		w.Reverse(fuzhou, order)
		m.book(entry("2", beijing, -150_00, reference))
		if err := w.Decide(fuzhou, order, admin.AsArrived, "398.00"); err != nil {
			w.T.Errorf("%v\nthe next list orders %s", err, w.TakeList(fuzhou).Total)
		}
	})
}

// TestReversalNamesTheFeeThatItDrops: matching the debit again does not bring the fee back.
func TestReversalNamesTheFeeThatItDrops(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "2.00", func(m *month, _ string) {
		shown := fmt.Sprint(previewReversal(m.Country, m.FindTransfer(fuzhou, beijing).Entries[0].ID))
		if !strings.Contains(shown, "¥2.00") {
			m.T.Errorf("the approver sees %s", shown)
		}
	})
}
