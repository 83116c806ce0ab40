package bank_test

// This file has ordinary events on the bank account of a medical-insurance fund.

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

func settleJanuary(w *countrytest.Country, from, to federation.Region, amount money.Amount) {
	w.Owe(ledger.FindMonth(date.Of(time.Now())), from, to, amount)
	countrytest.PassTime(31 * 24 * time.Hour)
	w.Settle(five...)
}

// TestOrdinaryMonthNeedsOneApproval: 500 rows of other business, half of them with members, need no decision.
func TestOrdinaryMonthNeedsOneApproval(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		var rows []bankfile.Entry
		for i := range 500 {
			amount := money.Amount(987_654_32 - i*3_951_07)
			other := []federation.Region{beijing, stranger, xiamen, stranger}[i%4]
			rows = append(rows, entry(strconv.Itoa(i), other, amount, "异地就医清算资金 GJ20000105"))
		}
		w.Must(w.Match(fuzhou, fuzhou, rows...))
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, append(rows, entry("paid", beijing, -400_00, reference))...))
		wantOpen(w, fuzhou)
		w.WantAlarms(fuzhou)
		w.WantState(fuzhou, beijing, "paid 400.00")
	})
}

// TestFundingIsNoReturn: the finance bureau quotes the reference, and so does the fee.
func TestFundingIsNoReturn(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", stranger, 400_00, "财政拨款 "+reference),
			entry("2", beijing, -5_00, reference), entry("3", beijing, -400_00, reference)))
		w.WantState(fuzhou, beijing, "paid 400.00")
		wantOpen(w, fuzhou, "1 wrong_account", "2 wrong_amount")
		wantText(w, clearing.FindNextStep(w.ReadStatement(fuzhou)), "Ask the bank what each")
		wantText(w, w.Decide(fuzhou, "1", admin.AsReturn, reference+"-1"), "precedes this entry")
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "")
	})
}

// TestUnnoticedReturnAlarmsBothRegions: operators take the return for other business, and correct that later.
func TestUnnoticedReturnAlarmsBothRegions(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", stranger, 400_00, "退汇 户名不符")))
		w.Must(w.Decide(fuzhou, "2", admin.AsOther))
		w.WantAlarms(fuzhou)
		countrytest.PassTime(bank.PayWithin)
		w.WantAlarms(fuzhou, ledger.AlarmTransferLate)
		w.WantAlarms(beijing, ledger.AlarmTransferLate)
		w.Reverse(fuzhou, w.ReadStatement(fuzhou).OtherBusiness[0].ID)
		wantText(w, w.ReadStatement(fuzhou).Returnable, reference+"-1 400.00")
		wantText(w, previewReversal(w, reference), countrytest.AccountOf(beijing), "has not confirmed",
			countrytest.AccountOf(stranger)+`", which does not belong`)
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, reference+"-1"))
		w.WantList(fuzhou, "400.00")
	})
}

// TestOneEntryPaysTwoMonths: the payer confirms each transfer, and the payee has a cut second reference.
func TestOneEntryPaysTwoMonths(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, _ string) {
		settleJanuary(w, fuzhou, chengdu, 250_00)
		rows := w.TakeList(fuzhou).Payments
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -650_00, rows[0].Reference+" "+rows[1].Reference)))
		for i, p := range rows {
			wantOpen(w, fuzhou, []string{"1 several_references", "1 rest"}[i])
			c, err := w.Regions[fuzhou].PlanConfirmation(w.T.Context(), p.Round, beijing, w.ParseAmount(p.Amount), "1")
			w.Must(err)
			w.Put(fuzhou, c)
		}
		w.WantList(fuzhou, "")
		w.Must(w.Match(beijing, beijing, entry("7", fuzhou, 650_00, rows[0].Reference+rows[1].Reference[:9])))
		wantText(w, w.Decide(beijing, "7", admin.AsPayment, rows[0].Reference+":500", rows[1].Reference), "has 150.00 left")
		w.Must(w.Decide(beijing, "7", admin.AsPayment, rows[0].Reference, rows[1].Reference))
		wantText(w, w.TakeList(beijing).Total, "650.00")
		w.Work(beijing)
		w.WantAlarms(fuzhou)
	})
}

// TestListIsDebitedAsABatch: the debit includes a fee, and one of its orders comes back.
func TestListIsDebitedAsABatch(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 400_00)
		w.Owe(w.Day, beijing, xiamen, 300_00)
		w.Settle(five...)
		list := w.WantList(beijing, "300.00 400.00")
		s := countrytest.NewStatement(beijing, entry("1", stranger, -702_00, "批量"), entry("2", stranger, 300_00, "退汇"))
		c, err := w.Regions[beijing].Bank().PlanMatch(w.T.Context(), s, 2)
		w.Must(err)
		w.Put(beijing, c)
		wantText(w, w.Decide(beijing, "2", admin.AsReturn, list.Payments[0].Order), "first keep that row")
		w.Must(w.Decide(beijing, "1", admin.AsPayment, list.Number))
		w.Must(w.Decide(beijing, "1", admin.AsOther))
		w.Must(w.Decide(beijing, "2", admin.AsReturn, list.Payments[0].Order))
		w.WantState(beijing, chengdu, "paid 400.00")
		w.Reverse(beijing, c.Entries[0].ID)
		wantText(w, w.ReadStatement(beijing).Unidentified, "402.00")
		w.WantState(beijing, xiamen, "due 0.00")
		w.WantList(beijing, "300.00")
	})
}

// TestMemberHasSeveralAccounts: Fuzhou funds a second account from its first, and pays from there.
func TestMemberHasSeveralAccounts(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		const second = "888888"
		w.AddAlias(fuzhou, federation.FurtherAccountPrefix(fuzhou)+countrytest.AccountOf(second))
		w.PublishDirectory()
		w.Must(w.Match(fuzhou, fuzhou, entry("1", second, -400_00, reference)))
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, second, entry("1", fuzhou, 400_00, reference), entry("2", beijing, -400_00, reference)))
		w.WantState(fuzhou, beijing, "paid 400.00")
		wantOpen(w, fuzhou)
		m := w.FindMember(fuzhou)
		m.Aliases = slices.DeleteFunc(m.Aliases, func(a string) bool { return strings.HasSuffix(a, second) })
		w.PublishDirectory()
		w.Must(w.Match(beijing, beijing, entry("1", second, 400_00, reference)))
		w.WantState(beijing, fuzhou, "confirmed 400.00")
	})
}

// TestListedPartRaisesNoAlarm: the center passes on what it has, exactly as its list says.
func TestListedPartRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Owe(w.Day, beijing, chengdu, 100_00)
		w.Settle(five...)
		p := w.WantList(beijing, "100.00").Payments[0]
		_, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), p.Round, chengdu, 500_00, "1")
		wantText(w, err, "Only 100.00")
		w.Must(w.Match(chengdu, chengdu, entry("1", beijing, 100_00, p.Reference)))
		w.WantAlarms(chengdu)
		countrytest.PassTime(bank.PayWithin)
		w.WantAlarms(chengdu, ledger.AlarmBankDiffers, ledger.AlarmTransferLate)
	})
}

// TestListNamesOlderDebt: the file has a number, a date, a total and December's unpaid order.
func TestListNamesOlderDebt(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		old := w.WantList(fuzhou, "400.00")
		settleJanuary(w, fuzhou, chengdu, 250_00)
		list := w.WantList(fuzhou, "250.00")
		wantText(w, bank.MakeListTable(list).Rows[1][7:], "[250.00 250.00 "+list.Number+" "+date.Of(time.Now()).String(),
			"order "+reference+"-1 of "+old.Payments[0].Day)
		wantText(w, bank.MakeListTable(w.TakeList(fuzhou)), "COPY", old.Number, list.Number, "650.00")
	})
}

// TestListWarnsOfThePayeesDebt: Fuzhou has not paid for December, and is owed money for January.
func TestListWarnsOfThePayeesDebt(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		settleJanuary(w, beijing, fuzhou, 500_00)
		wantText(w, bank.MakeListTable(w.WantList(beijing, "500.00")), "still owes this region 400.00", reference)
	})
}

// TestRemovedMemberStillPays: its account is recognized after it has left the directory.
func TestRemovedMemberStillPays(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Data.Members = slices.DeleteFunc(w.Data.Members, func(m federation.Member) bool { return m.Code == fuzhou })
		w.Data.Pairs, w.Codes = nil, []federation.Region{beijing}
		w.PublishDirectory()
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		w.WantState(beijing, fuzhou, "confirmed 400.00")
	})
}
