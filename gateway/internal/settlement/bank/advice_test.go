package bank_test

// This file has a clerk who follows the advice and the next step, and whose downloads resemble each other.

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

func findOpenEntry(w *countrytest.Country, at federation.Region, serial string) admin.BankEntry {
	w.T.Helper()
	open := w.ReadStatement(at).Unidentified
	i := slices.IndexFunc(open, func(e admin.BankEntry) bool { return e.Serial == serial })
	if i < 0 {
		w.T.Fatalf("%s is not open: %+v", serial, open)
	}
	return open[i]
}

func findAdvice(w *countrytest.Country, at federation.Region, serial, as string) admin.BankAdvice {
	w.T.Helper()
	all := findOpenEntry(w, at, serial).Help.Advice
	i := slices.IndexFunc(all, func(a admin.BankAdvice) bool { return a.As == as })
	if i < 0 {
		w.T.Fatalf("%s lacks the advice %s: %+v", serial, as, all)
	}
	return all[i]
}

// takeAdvice runs the command that clearing show prints for what the bank says about an entry.
func takeAdvice(w *countrytest.Country, at federation.Region, serial, as string) {
	w.T.Helper()
	w.Must(w.Decide(at, serial, as, strings.FieldsFunc(findAdvice(w, at, serial, as).Of, func(r rune) bool {
		return r == ','
	})...))
}

// wantCondition checks that a decision is offered only for a row beyond those that already count.
func wantCondition(w *countrytest.Country, at federation.Region, serial, as string) {
	w.T.Helper()
	wantText(w, findAdvice(w, at, serial, as).Effect, "ONLY if the bank has booked more such rows than the 1", "已计入的 1 笔")
}

func matchAndKeep(w *countrytest.Country, s *bankfile.Statement, keep ...int) *ledger.BookBank {
	w.T.Helper()
	c, err := w.Regions[fuzhou].Bank().PlanMatch(w.T.Context(), s, keep...)
	w.Must(err)
	w.Put(fuzhou, c)
	return c
}

// parseTimed reads an export without serial numbers. Each row has its time, amount, balance and remark.
func parseTimed(w *countrytest.Country, rows ...[4]string) *bankfile.Statement {
	text := "交易日期,交易时间,交易金额,余额,对方账号,摘要\n"
	for _, r := range rows {
		text += fmt.Sprintf("%s,%s,%s,%s,%s,%s\n",
			date.Of(time.Now()), r[0], r[1], r[2], countrytest.AccountOf(beijing), r[3])
	}
	s, _, err := bankfile.Parse(w.T.Context(), []byte(text), mapping.Mapping{})
	w.Must(err)
	return &s
}

// TestRepaymentWithTheSameBalanceIsNew: a return and its repayment leave the balance of the first debit. Both
// statements have the same format, and each covers a part of the day.
func TestRepaymentWithTheSameBalanceIsNew(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.WantList(fuzhou, "400.00 copy")
		matchAndKeep(w, parseTimed(w, [4]string{"09:00:00", "-400.00", "600.00", reference},
			[4]string{"10:00:00", "400.00", "1000.00", "退汇 " + reference}))
		takeAdvice(w, fuzhou, w.ReadStatement(fuzhou).Unidentified[0].Serial, admin.AsReturn)
		afternoon := parseTimed(w, [4]string{"15:00:00", "-400.00", "600.00", reference}, // the copy
			[4]string{"16:00:00", "50.00", "650.00", "利息"})
		c := matchAndKeep(w, afternoon, afternoon.Entries[0].Row)
		if w.Decide(fuzhou, reference+"-0", admin.AsCancel) == nil {
			w.T.Errorf("the debit of 15:00 is taken for that of 09:00 (known %d), even with --keep. The next list has %s, "+
				"with the alarms %v", c.Known, w.TakeList(fuzhou).Total, w.ReadBook(fuzhou).ListAlarms(time.Now()))
		}
	})
}

// TestSecondSerialGoesToAPerson: the row 1 was recognized, so the row 2 cannot be the same stored entry.
func TestSecondSerialGoesToAPerson(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		first := entry("1", fuzhou, 400_00, reference)
		w.Must(w.Match(beijing, beijing, dropSerial(first, "400.00")))
		w.Must(w.Match(beijing, beijing, first))
		w.Must(w.Match(beijing, beijing, entry("2", fuzhou, 400_00, reference)))
		wantOpen(w, beijing, "2 repeated")
	})
}

// withTwoPayees lets the center owe Chengdu and Xiamen 400.00 each, and list both.
func withTwoPayees(t *testing.T, test func(w *countrytest.Country, list []admin.ListedPayment)) {
	t.Helper()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 400_00)
		w.Owe(w.Day, beijing, xiamen, 400_00)
		w.Settle(five...)
		test(w, w.WantList(beijing, "400.00 400.00").Payments)
	})
}

// TestAdvisedReturnIsTheSendersPayment: the bank's 退汇 row has the payee's account, but no reference.
func TestAdvisedReturnIsTheSendersPayment(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		for i, p := range list {
			w.Must(w.Match(beijing, beijing, entry(strconv.Itoa(i), federation.Region(p.Payee), -400_00, p.Reference)))
		}
		back := list[1]
		w.Must(w.Match(beijing, beijing, entry("R", federation.Region(back.Payee), 400_00, "退汇 户名不符")))
		takeAdvice(w, beijing, "R", admin.AsReturn)
		if again := w.TakeList(beijing).Payments; len(again) != 1 || again[0].Payee != back.Payee {
			w.T.Errorf("%s has returned its money. The list pays %+v, with the alarms %v", back.Payee, again,
				w.ReadBook(beijing).ListAlarms(time.Now()))
		}
	})
}

// TestStrangersRefundIsNoAdvisedReturn: a hospital refunds the amount of a transfer that has arrived.
func TestStrangersRefundIsNoAdvisedReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		matchAndKeep(w, countrytest.NewStatement(fuzhou, entry("1", beijing, -400_00, reference),
			entry("2", stranger, 400_00, "医院违规费用退款")))
		if advice := findAdvice(w, fuzhou, "2", admin.AsReturn); advice.Of != "ORDER" {
			w.T.Errorf("the advice names a payment: %+v", advice)
		}
	})
}

// TestAdviceNamesNoOtherSendersTransfer: Xiamen pays 400.00 of its 500.00, and the bank drops the remark.
func TestAdviceNamesNoOtherSendersTransfer(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, beijing, 400_00)
		w.Owe(w.Day, xiamen, beijing, 500_00)
		w.Settle(five...)
		w.Must(w.Match(beijing, beijing, entry("1", xiamen, 400_00, "")))
		wantText(w, findAdvice(w, beijing, "1", admin.AsPayment).Of, "TARGET")
	})
}

// TestReturnFeeIsCalledAFee: the bank charges 5.00 for the return, and quotes the reference.
func TestReturnFeeIsCalledAFee(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		returnFirstOrder(w, reference)
		w.Must(w.Match(fuzhou, fuzhou, entry("3", stranger, -5_00, "退汇手续费 "+reference)))
		wantText(w, findOpenEntry(w, fuzhou, "3").Help.Explanation, "fee for a return")
		takeAdvice(w, fuzhou, "3", admin.AsOther)
		w.WantList(fuzhou, "400.00")
	})
}

// TestPaymentWithItsFeeIsNoAdvisedOtherBusiness (R-34, M-8): one debit to the payee has the order and its fee.
func TestPaymentWithItsFeeIsNoAdvisedOtherBusiness(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -405_00, reference+" 含手续费5.00")))
		takeAdvice(w, fuzhou, "1", admin.AsPayment)
		w.WantList(fuzhou, "")
	})
}

// TestTwinIsOfAnotherDownload: the bank has two payments, and the first was matched with its serial. Asked about
// two rows of one file, the bank rightly says that they are different, and the clerk then counts three payments.
func TestTwinIsOfAnotherDownload(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		backup := w.Regions[beijing].Group.Backup()
		for n := range 8 { // the choice depends on the entries' IDs
			w.Start(beijing, backup)
			first := entry("A"+strconv.Itoa(n), fuzhou, 400_00, reference)
			x, y := dropSerial(first, fmt.Sprintf("%d400.00", n+1)), dropSerial(first, fmt.Sprintf("%d800.00", n+1))
			w.Must(w.Match(beijing, beijing, first))
			w.Must(w.Match(beijing, beijing, x, y))
			wantText(w, findOpenEntry(w, beijing, x.Serial).Help.Explanation, "3 entries have", first.Serial)
			wantCondition(w, beijing, x.Serial, admin.AsPayment)
		}
	})
}

// TestOpenDebitToThePayeeComesBeforeTheList (R-34, M-8): two months were paid in one row, which the clerk has kept.
func TestOpenDebitToThePayeeComesBeforeTheList(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, _ string) {
		settleJanuary(w, fuzhou, chengdu, 250_00)
		matchAndKeep(w, countrytest.NewStatement(fuzhou, entry("1", beijing, -650_00, "批量代付")), 2)
		if step := w.ReadStatement(fuzhou).NextStep; step != "decide" {
			w.T.Errorf("the next step is %s, and the list has %s", step, w.TakeList(fuzhou).Total)
		}
	})
}

// TestPaidCopyOfAPartFreesTheRest: the approvers confirm only that no other copy was paid.
func TestPaidCopyOfAPartFreesTheRest(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Owe(w.Day, xiamen, chengdu, 300_00)
		w.Settle(five...)
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, w.FindTransfer(beijing, fuzhou).Reference)))
		p := w.WantList(beijing, "400.00").Payments[0]
		w.WantList(beijing, "400.00 copy")
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -400_00, p.Reference),
			entry("3", chengdu, 400_00, "退汇"+p.Reference), entry("4", chengdu, -400_00, p.Reference)))
		w.Must(w.Decide(beijing, "3", admin.AsReturn, p.Order))
		w.Must(w.Decide(beijing, "4", admin.AsPayment, p.Reference))
		w.Must(w.Match(beijing, beijing, entry("5", xiamen, 300_00, w.FindTransfer(beijing, xiamen).Reference)))
		w.WantList(beijing, "")
		w.Must(w.Decide(beijing, p.Reference+"-0", admin.AsCancel))
		w.WantList(beijing, "300.00")
	})
}

// TestAdviceForACutReferenceCanBeFollowed: the cut fits both transfers, but the account only one.
func TestAdviceForACutReferenceCanBeFollowed(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		w.Must(w.Match(beijing, beijing, entry("1", federation.Region(list[1].Payee), -400_00, list[1].Reference[:12])))
		takeAdvice(w, beijing, "1", admin.AsPayment)
	})
}

// TestLaterExportAddsTheBanksWord: the first export lacked the column with 退汇, or release 0.5.0 has stored it.
func TestLaterExportAddsTheBanksWord(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		debit := entry("1", beijing, -400_00, reference)
		w.Must(w.Match(fuzhou, fuzhou, debit, entry("2", beijing, 400_00, reference)))
		w.Must(w.Match(fuzhou, fuzhou, debit, entry("2", beijing, 400_00, "退汇 "+reference)))
		wantText(w, findOpenEntry(w, fuzhou, "2").Label, "退汇")
	})
}

// TestOlderEntryOfSeveralAccountsIsKnown: entries from before the upgrade never get their account.
func TestOlderEntryOfSeveralAccountsIsKnown(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		startAtFormat(w, ledger.FormatBills-1)
		w.AddAlias(fuzhou, federation.FurtherAccountPrefix(fuzhou)+countrytest.AccountOf("888888"))
		w.PublishDirectory()
		row := entry("1", beijing, -400_00, w.WantList(fuzhou, "400.00").Payments[0].Reference)
		w.Must(w.Match(fuzhou, fuzhou, row))
		w.Put(fuzhou, &ledger.Upgrade{Format: ledger.FormatNewest})
		w.Must(w.Match(fuzhou, fuzhou, row))
		w.Must(w.Match(fuzhou, fuzhou, dropSerial(row, "0.00")))
		wantOpen(w, fuzhou)
	})
}

// TestTwinOfADecidedReturnHasACondition (R-34, M-7): a return and its repayment share a day, and the second export
// has another column of serial numbers.
func TestTwinOfADecidedReturnHasACondition(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		returnFirstOrder(w, reference)
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference)))
		takeAdvice(w, fuzhou, "3", admin.AsPayment)
		w.Must(w.Match(fuzhou, fuzhou, entry("B1", beijing, -400_00, reference),
			entry("B2", beijing, 400_00, "退汇"+reference), entry("B3", beijing, -400_00, reference)))
		wantCondition(w, fuzhou, "B2", admin.AsReturn)
		takeAdvice(w, fuzhou, "B2", admin.AsOther)
		w.Must(w.Decide(fuzhou, "B1", admin.AsOther))
		w.Must(w.Decide(fuzhou, "B3", admin.AsOther))
		w.WantList(fuzhou, "")
	})
}

// TestTwoWaitingDownloadsStoreOneRow: the second format is uploaded while the first waits for its approval.
func TestTwoWaitingDownloadsStoreOneRow(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		back := entry("2", beijing, 400_00, "退汇"+reference)
		waiting, err := w.Regions[fuzhou].Bank().PlanMatch(w.T.Context(),
			countrytest.NewStatement(fuzhou, dropSerial(back, "1000.00")))
		w.Must(err)
		w.Must(w.Match(fuzhou, fuzhou, back))
		_ = w.Try(fuzhou, waiting) // a refusal would be right
		wantOpen(w, fuzhou, "2 opposite")
	})
}

// TestReturnOfAnOlderNodeAlsoWaits (R-34, M-4): a node of release 0.5.0 has planned the decision, and so set no doubt.
func TestReturnOfAnOlderNodeAlsoWaits(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		startAtFormat(w, ledger.FormatBills-1)
		p := w.WantList(fuzhou, "400.00").Payments[0]
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, p.Reference), entry("2", beijing, 400_00, p.Reference)))
		c, err := w.Regions[fuzhou].Bank().PlanDecisions(w.T.Context(), []admin.BankDecision{{
			ID: findOpenEntry(w, fuzhou, "2").ID, As: admin.AsReturn, Of: []admin.BankShare{{ID: p.Order}},
		}})
		w.Must(err)
		c.Transfers[0].Doubt, c.Steps[0].Assumed = false, false
		w.Put(fuzhou, &ledger.Upgrade{Format: ledger.FormatNewest})
		_ = w.Try(fuzhou, c) // a refusal would be right
		w.WantList(fuzhou, "")
	})
}

// TestBatchThatIsPaidAgainIsOpen: both orders count as paid, and the bank then also executes them as a batch.
func TestBatchThatIsPaidAgainIsOpen(t *testing.T) {
	t.Parallel()
	withTwoPayees(t, func(w *countrytest.Country, list []admin.ListedPayment) {
		w.WantList(beijing, "400.00 400.00 copy")
		for i, p := range list {
			w.Must(w.Match(beijing, beijing, entry(strconv.Itoa(i), federation.Region(p.Payee), -400_00, p.Reference)))
		}
		w.Must(w.Match(beijing, beijing, entry("B", stranger, -800_00, "批量代付"), entry("C", stranger, -799_00, "批量代付")))
		wantOpen(w, beijing, "B no_reference")
	})
}

// TestKnownReturnIsNotShownAsReceived: a second download only shows that a further debit precedes the return.
func TestKnownReturnIsNotShownAsReceived(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		returnFirstOrder(w, reference)
		c, err := w.Regions[fuzhou].Bank().PlanMatch(w.T.Context(), countrytest.NewStatement(fuzhou,
			entry("9", beijing, -7_00, reference), entry("2", beijing, 400_00, "退汇"+reference)))
		w.Must(err)
		if title := summarize(w, c).Title.EN; c.Known != 1 || strings.Contains(title, "count as received") {
			w.T.Errorf("%d rows are known: %s", c.Known, title)
		}
	})
}
