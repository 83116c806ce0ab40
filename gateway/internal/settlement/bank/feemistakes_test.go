package bank_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

// withRecordedFee lets Fuzhou pay its order of 400.00, and record a fee for it.
func withRecordedFee(t *testing.T, fee string, test func(m *month, reference string)) {
	t.Helper()
	withDebt(t, func(w *countrytest.Country, reference string) {
		m := &month{Country: w}
		w.WantList(fuzhou, "400.00")
		m.book(entry("1", beijing, -400_00, reference))
		w.Must(w.Decide(fuzhou, reference+"-1", admin.AsArrived, (debt - w.ParseAmount(fee)).String()))
		test(m, reference)
	})
}

// TestWrongReturnAfterAFeeIsReversed: the order of the fee has not replaced the returned amount.
func TestWrongReturnAfterAFeeIsReversed(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "2.00", func(m *month, reference string) {
		m.WantList(fuzhou, "2.00")
		m.book(entry("2", beijing, -2_00, reference), entry("3", stranger, 398_00, "财政拨款"+reference))
		funding := findOpenEntry(m.Country, fuzhou, "3").ID
		m.Must(m.Decide(fuzhou, "3", admin.AsReturn, reference+"-1"))
		for _, id := range []string{funding, reference + "-1"} {
			if _, err := m.Regions[fuzhou].Bank().PlanReversal(m.T.Context(), id); err != nil {
				m.T.Errorf("no list has followed the wrong return, but it cannot be reversed: %v", err)
			}
		}
		if m.T.Failed() {
			m.T.Logf("the payee has all 400.00, and the next list orders %s", m.TakeList(fuzhou).Total)
		}
	})
}

// TestReversedFeeIsUndone: the bank has debited the whole order, so nothing of it is unpaid afterwards.
func TestReversedFeeIsUndone(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "20.00", func(m *month, reference string) {
		wantText(m.Country, previewReversal(m.Country, reference+"-1"), "Nothing can be reversed")
		m.Reverse(fuzhou, m.FindTransfer(fuzhou, beijing).Entries[0].ID)
		m.WantList(fuzhou, "")
		m.Must(m.Decide(fuzhou, "1", admin.AsPayment, reference+":400.00"))
		s, x := m.ReadStatement(fuzhou), m.FindTransfer(fuzhou, beijing)
		if x.Settled != "400.00" || x.Issue != "" || len(s.Unidentified)+len(s.OtherBusiness) > 0 {
			m.T.Errorf("%+v, open %+v, other business %+v", x, s.Unidentified, s.OtherBusiness)
		}
		m.WantList(fuzhou, "")
	})
}

// TestFeeThatWasTooLowIsRaised: the clerk has typed 0.20 for 2.00, which shows only after that is paid.
func TestFeeThatWasTooLowIsRaised(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "0.20", func(m *month, reference string) {
		m.WantList(fuzhou, "0.20")
		m.book(entry("2", beijing, -20, reference))
		m.Must(m.Match(beijing, beijing, entry("1", fuzhou, 398_00, reference), entry("2", fuzhou, 20, reference)))
		m.Work(five...)
		if err := m.Decide(fuzhou, reference+"-1", admin.AsArrived, "398.00"); err != nil {
			m.T.Errorf("the payee lacks 1.80: %v\nsecond order: %v\nreversal: %v\nnext: %s", err,
				m.Decide(fuzhou, reference+"-2", admin.AsArrived, "0.15"), previewReversal(m.Country, reference+"-1"),
				clearing.FindNextStep(m.ReadStatement(fuzhou)).EN)
		}
	})
}

// TestFeeFromTheDifference: a bank that has a minimum fee also deducts it from the small second payment.
func TestFeeFromTheDifference(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "4.00", func(m *month, reference string) {
		m.WantList(fuzhou, "4.00")
		m.book(entry("2", beijing, -4_00, reference))
		m.Must(m.Match(beijing, beijing, entry("1", fuzhou, 396_00, reference), entry("2", fuzhou, 3_00, reference)))
		m.Work(five...)
		if err := m.Decide(fuzhou, reference+"-2", admin.AsArrived, "3.00"); err != nil {
			m.T.Errorf("the payee lacks 1.00: %v\nnext: %s", err, clearing.FindNextStep(m.ReadStatement(fuzhou)).EN)
		}
	})
}

// TestFeeSummarySaysWhatHappened: the bank has debited the whole order, and the money has moved.
func TestFeeSummarySaysWhatHappened(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		c, err := w.Regions[fuzhou].Bank().PlanDecisions(w.T.Context(),
			[]admin.BankDecision{{ID: reference + "-1", As: admin.AsArrived, Amount: "398.00"}})
		w.Must(err)
		shown := fmt.Sprint(*summarize(w, c))
		if strings.Contains(shown, "未扣款") || strings.Contains(shown, "the money has not moved") {
			w.T.Errorf("the approver sees %s", shown)
		}
	})
}

// TestFeeOfAPartlyCanceledOrder: the bank has executed a part of an order, and has deducted a fee from it.
func TestFeeOfAPartlyCanceledOrder(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		m := &month{Country: w}
		w.WantList(fuzhou, "400.00")
		m.book(entry("1", beijing, -250_00, reference))
		takeAdvice(w, fuzhou, "1", admin.AsPayment)
		w.Must(w.Decide(fuzhou, reference+"-1", admin.AsCancel))
		w.WantList(fuzhou, "150.00")
		m.book(entry("2", beijing, -150_00, reference))
		if err := w.Decide(fuzhou, reference+"-1", admin.AsArrived, "248.00"); err != nil {
			w.T.Errorf("the debit of 250.00 is matched and has had no fee: %v", err)
		}
	})
}
