package bank_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestBatchOfTwoOrdersThatWasRepeatedBeforeAMergerIsOpen: Fuzhou has paid two months with one debit, and
// the bank has executed it again. The successor has the transfers, but not the list with its total.
func TestBatchOfTwoOrdersThatWasRepeatedBeforeAMergerIsOpen(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]federation.Region{"own": fuzhou, "merged": xiamen} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDebt(t, func(w *countrytest.Country, _ string) {
				settleJanuary(w, fuzhou, chengdu, 250_00)
				list := w.WantList(fuzhou, "400.00 250.00").Payments
				w.Must(w.Match(fuzhou, fuzhou, entry("A", fuzhou, -650_00, "批量代付")))
				takeAdvice(w, fuzhou, "A", admin.AsPayment)
				for i, p := range list {
					w.Must(w.Match(beijing, beijing, entry(strconv.Itoa(i), fuzhou, w.ParseAmount(p.Amount), p.Reference)))
				}
				w.Work(five...)
				w.Work(five...)
				if at != fuzhou {
					w.Leave(at, fuzhou)
					w.Settle(beijing, fujian, xiamen, chengdu)
				}
				w.Must(w.Match(at, fuzhou, entry("B", fuzhou, -650_00, "批量代付")))
				wantOpen(w, at, "B no_reference")
			})
		})
	}
}

// TestAdvisedReturnIsAmongTheChoices: Chengdu's bank has kept a fee. Earlier months have more than 20 payments
// to other regions whose amounts are nearer, although the entry's account rules them out.
func TestAdvisedReturnIsAmongTheChoices(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		var month date.Date
		for i := range 8 {
			month = ledger.FindMonth(date.Of(time.Now()))
			if i == 7 {
				w.Owe(month, beijing, chengdu, 400_00)
			} else {
				for _, payee := range []federation.Region{fujian, fuzhou, xiamen} {
					w.Owe(month, beijing, payee, 390_00)
				}
			}
			countrytest.PassTime(time.Until(ledger.NextMonth(month).AddDays(10).Start()))
			w.Settle(five...)
			for _, p := range w.TakeList(beijing).Payments {
				payee, amount := federation.Region(p.Payee), w.ParseAmount(p.Amount)
				w.Must(w.Match(beijing, beijing, entry(p.Payee+strconv.Itoa(i), payee, -amount, p.Reference)))
				if payee != chengdu {
					w.Must(w.Match(payee, payee, entry(strconv.Itoa(i), beijing, amount, p.Reference)))
				}
			}
			w.Settle(five...)
		}
		w.Must(w.Match(beijing, beijing, entry("R", chengdu, 385_00, "退汇")))
		var shown admin.Clearing
		w.ReadBook(beijing).DescribeEntries(month, &shown)
		e := shown.Unidentified[0]
		if !slices.ContainsFunc(shown.Returnable[e.ID], func(s admin.BankShare) bool { return s.Peer == string(chengdu) }) {
			w.T.Errorf("the advice is %s, but the page offers only %v", e.Help.Advice[0].Of, shown.Returnable[e.ID])
		}
	})
}
