package bank_test

// This file has what follows after an order has been lowered to the amount that has arrived.

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/simtest/countrytest"
)

func previewArrival(w *countrytest.Country, order, amount string) string {
	w.T.Helper()
	c, err := w.Regions[fuzhou].Bank().PlanDecisions(w.T.Context(),
		[]admin.BankDecision{{ID: order, As: admin.AsArrived, Amount: amount}})
	w.Must(err)
	return fmt.Sprint(*summarize(w, c))
}

// TestRepeatedBatchAfterAFee: the bank has paid a list row by row, and then pays it again as one batch.
func TestRepeatedBatchAfterAFee(t *testing.T) {
	t.Parallel()
	for _, fee := range []money.Amount{0, 2_00} {
		t.Run(fee.String(), func(t *testing.T) {
			t.Parallel()
			withThreeOrders(t, func(w *countrytest.Country, list *admin.PaymentList) {
				var rows []bankfile.Entry
				for _, p := range list.Payments {
					row := entry(p.Payee, stranger, -w.ParseAmount(p.Amount), p.Reference)
					row.Account = p.Account
					rows = append(rows, row)
				}
				w.Must(w.Match(beijing, beijing, rows...))
				if first := list.Payments[0]; fee > 0 {
					w.Must(w.Decide(beijing, first.Order, admin.AsArrived, (w.ParseAmount(first.Amount) - fee).String()))
				}
				w.Must(w.Match(beijing, beijing, entry("again", stranger, -w.ParseAmount(list.Total), "批量")))
				if len(w.ReadStatement(beijing).Unidentified) == 0 {
					w.T.Errorf("the list's %s is paid twice, and the second debit is skipped", list.Total)
				}
			})
		})
	}
}

// TestRowOfABatchAfterAFee: one export has the batch, and a later one has its rows.
func TestRowOfABatchAfterAFee(t *testing.T) {
	t.Parallel()
	for _, fee := range []money.Amount{0, 2_00} {
		t.Run(fee.String(), func(t *testing.T) {
			t.Parallel()
			withThreeOrders(t, func(w *countrytest.Country, list *admin.PaymentList) {
				first := list.Payments[0]
				row := entry("1-01", stranger, -w.ParseAmount(first.Amount), first.Reference)
				row.Account = first.Account
				w.Must(w.Match(beijing, beijing, entry("1", stranger, -w.ParseAmount(list.Total), "批量")))
				w.Must(w.Decide(beijing, "1", admin.AsPayment, list.Number))
				if fee > 0 {
					w.Must(w.Decide(beijing, first.Order, admin.AsArrived, (row.Amount - fee).String()))
				}
				w.Must(w.Match(beijing, beijing, row))
				wantOpen(w, beijing, "1-01 repeated")
			})
		})
	}
}

// TestFeeThatWasTooHighIsLowered: the clerk has typed 380.00 and then 390.00 for 398.00, and starts again.
func TestFeeThatWasTooHighIsLowered(t *testing.T) {
	t.Parallel()
	withRecordedFee(t, "20.00", func(m *month, reference string) {
		m.Must(m.Decide(fuzhou, reference+"-1", admin.AsArrived, "390.00"))
		m.WantState(fuzhou, beijing, "due 390.00 partial")
		m.Reverse(fuzhou, m.FindTransfer(fuzhou, beijing).Entries[0].ID)
		for len(m.ReadStatement(fuzhou).Unidentified) > 0 {
			takeAdvice(m.Country, fuzhou, "1", admin.AsPayment)
		}
		if err := m.Decide(fuzhou, reference+"-1", admin.AsArrived, "398.00"); err != nil {
			m.T.Errorf("%v\norders: %+v", err, m.FindTransfer(fuzhou, beijing).Orders)
		}
	})
}

// TestFeeSummaryWarnsOfAConfirmation: the payee has matched all 400.00, so the clerk has chosen a wrong order.
func TestFeeSummaryWarnsOfAConfirmation(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		w.Work(five...)
		w.WantState(fuzhou, beijing, "confirmed 400.00")
		if shown := previewArrival(w, reference+"-1", "398.00"); !strings.Contains(shown, "has confirmed the transfer") {
			w.T.Errorf("the approver sees %s", shown)
		}
	})
}

// TestSummaryOfAMadeUpFeePromisesNoPayment: an excess has made up the fee, so nothing becomes payable.
func TestSummaryOfAMadeUpFeePromisesNoPayment(t *testing.T) {
	t.Parallel()
	withMadeUpFee(t, func(m *month, reference string) {
		takeAdvice(m.Country, fuzhou, "2", admin.AsPayment)
		shown := previewArrival(m.Country, reference+"-1", "398.00")
		m.Must(m.Decide(fuzhou, reference+"-1", admin.AsArrived, "398.00"))
		if m.WantList(fuzhou, ""); strings.Contains(shown, "can be paid again") {
			m.T.Errorf("the approver sees %s", shown)
		}
	})
}
