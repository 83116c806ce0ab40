package bank_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

// withMadeUpFee lets a bank keep 2.00 of Fuzhou's transfer. Fuzhou has paid the difference, and that debit is open.
func withMadeUpFee(t *testing.T, test func(m *month, reference string)) {
	t.Helper()
	withDebt(t, func(w *countrytest.Country, reference string) {
		m := &month{Country: w}
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 398_00, reference)))
		m.book(entry("1", beijing, -400_00, reference))
		w.Work(five...)
		m.book(entry("2", beijing, -2_00, reference))
		test(m, reference)
	})
}

// TestFeeIsMadeUpOnce: the payee may take days to match the difference.
func TestFeeIsMadeUpOnce(t *testing.T) {
	t.Parallel()
	withMadeUpFee(t, func(m *month, _ string) {
		takeAdvice(m.Country, fuzhou, "2", admin.AsOther)
		m.Work(five...)
		if next := clearing.FindNextStep(m.ReadStatement(fuzhou)).EN; strings.Contains(next, "pay the difference") {
			t.Errorf("the difference is paid and recorded, and the next step is: %s", next)
		}
	})
}

// TestMadeUpFeeIsNoExcess: the money has really moved between the regions, so a clerk may call it a payment.
func TestMadeUpFeeIsNoExcess(t *testing.T) {
	t.Parallel()
	withMadeUpFee(t, func(m *month, reference string) {
		m.Must(m.Match(beijing, beijing, entry("2", fuzhou, 2_00, reference)))
		m.Work(five...)
		help := fmt.Sprint(clearing.FindNextStep(m.ReadStatement(fuzhou)), *findOpenEntry(m.Country, fuzhou, "2").Help)
		takeAdvice(m.Country, fuzhou, "2", admin.AsPayment)
		next := clearing.FindNextStep(m.ReadStatement(fuzhou)).EN
		if all := help + next; !strings.Contains(all, "deducted") && !strings.Contains(all, "difference") {
			t.Errorf("the payee has exactly %s.\nhelp: %s\nnext: %s", m.FindTransfer(beijing, fuzhou).Settled, help, next)
		}
	})
}

// TestReturnAfterAMadeUpFee: the payee sends the short payment back, and still has the difference.
func TestReturnAfterAMadeUpFee(t *testing.T) {
	t.Parallel()
	withMadeUpFee(t, func(m *month, reference string) {
		takeAdvice(m.Country, fuzhou, "2", admin.AsOther)
		m.Must(m.Match(beijing, beijing, entry("2", fuzhou, 2_00, reference), entry("3", fuzhou, -398_00, reference)))
		takeAdvice(m.Country, beijing, "3", admin.AsReturn)
		m.book(entry("3", beijing, 398_00, reference))
		m.Must(m.Decide(fuzhou, "3", admin.AsReturn, reference+"-1:2.00"))
		m.Work(five...)
		list := m.TakeList(fuzhou)
		if list.Total != "398.00" && len(list.Warnings) == 0 {
			t.Errorf("the payee has %s of 400.00, and the list orders %s without a warning",
				m.FindTransfer(beijing, fuzhou).Settled, list.Total)
		}
	})
}

// TestSecondDifferenceComesBack: the payee returns a difference that was paid twice, and keeps exactly its due.
func TestSecondDifferenceComesBack(t *testing.T) {
	t.Parallel()
	withMadeUpFee(t, func(m *month, reference string) {
		takeAdvice(m.Country, fuzhou, "2", admin.AsOther)
		m.book(entry("3", beijing, -2_00, reference))
		takeAdvice(m.Country, fuzhou, "3", admin.AsOther)
		m.Must(m.Match(beijing, beijing, entry("2", fuzhou, 2_00, reference)))
		m.Work(five...)
		m.book(entry("4", beijing, 2_00, "退回 "+reference))
		help := fmt.Sprint(*findOpenEntry(m.Country, fuzhou, "4").Help)
		m.Must(m.Decide(fuzhou, "4", admin.AsReturn, reference+"-1:0"))
		if x := m.FindTransfer(fuzhou, beijing); x.Settled != "400.00" && !strings.Contains(help, "difference") {
			t.Errorf("the payer has %s, %s, and the step %q.\nhelp: %s", x.State, x.Settled,
				clearing.FindNextStep(m.ReadStatement(fuzhou)).EN, help)
		}
	})
}
