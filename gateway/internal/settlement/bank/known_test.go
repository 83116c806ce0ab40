package bank_test

// This file has second downloads in other formats, and a whole month with one.

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
)

// dropSerial returns a row as package bankfile reads it from an export without serial numbers.
func dropSerial(row bankfile.Entry, balance string) bankfile.Entry {
	row.Serial = row.Day.String() + "T/" + balance
	return row
}

// TestAnotherExportIsNoOverpayment: a row is known only if nothing shows it to be a second payment.
func TestAnotherExportIsNoOverpayment(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		type rows = []bankfile.Entry
		first, second := entry("1", fuzhou, 400_00, reference), entry("2", fuzhou, 400_00, reference)
		bare, secondBare := dropSerial(first, "400.00"), dropSerial(second, "800.00")
		timed, early, foreign := bare, first, dropSerial(entry("", xiamen, 400_00, reference), "400.00")
		timed.Serial = first.Day.String() + "T10:00:00/400.00"
		early.Day--
		backup := w.Regions[beijing].Group.Backup()
		for name, c := range map[string]struct {
			statements []rows
			open       int
		}{
			"no serial":         {[]rows{{first}, {bare}, {timed}}, 0},
			"serial added":      {[]rows{{bare}, {first}, {timed}}, 0},
			"two stored":        {[]rows{{first, second}, {bare, secondBare}}, 1},
			"two serials":       {[]rows{{first}, {second}}, 1},
			"two balances":      {[]rows{{bare}, {secondBare}}, 1},
			"another day":       {[]rows{{early}, {bare}}, 1},
			"another sender":    {[]rows{{first}, {foreign}}, 1},
			"another reference": {[]rows{{first}, {dropSerial(entry("", fuzhou, 400_00, ""), "400.00")}}, 1},
			"more rows":         {[]rows{{first}, {bare, secondBare}}, 2},
			"a third payment":   {[]rows{{first}, {bare, secondBare}, {bare, secondBare, dropSerial(first, "1200.00")}}, 3},
		} {
			w.Start(beijing, backup)
			for _, s := range c.statements {
				w.Must(w.Match(beijing, beijing, s...))
			}
			w.WantState(beijing, fuzhou, "confirmed 400.00")
			open, alarms := w.ReadStatement(beijing).Unidentified, w.ReadBook(beijing).ListAlarms(time.Now())
			if len(open) != c.open || len(alarms) != c.open {
				w.T.Errorf("%s: open entries %+v, alarms %+v, want %d", name, open, alarms, c.open)
			}
		}
	})
}

// TestAnotherAccountHasAnotherRow: Fuzhou pays from both its accounts, which even use the same serial number.
func TestAnotherAccountHasAnotherRow(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		const second = "888888"
		w.AddAlias(fuzhou, federation.FurtherAccountPrefix(fuzhou)+countrytest.AccountOf(second))
		w.PublishDirectory()
		row := entry("1", beijing, -400_00, reference)
		w.Must(w.Match(fuzhou, fuzhou, row))
		w.Must(w.Match(fuzhou, fuzhou, dropSerial(row, "0.00")))
		wantOpen(w, fuzhou)
		backup := w.Regions[fuzhou].Group.Backup()
		for _, again := range []bankfile.Entry{row, dropSerial(row, "0.00")} {
			w.Start(fuzhou, backup)
			w.Must(w.Match(fuzhou, second, again))
			w.Must(w.Match(fuzhou, second, again))
			wantOpen(w, fuzhou, again.Serial+" repeated")
		}
	})
}

// month is Fuzhou's bank account, with a clerk who takes the first advice for each open entry.
type month struct {
	*countrytest.Country

	rows []bankfile.Entry
}

// match keeps some rows, and returns what the approver has seen.
func (m *month) match(s *bankfile.Statement, keep ...int) *admin.ActSummary {
	c, err := m.Regions[fuzhou].Bank().PlanMatch(m.T.Context(), s, keep...)
	m.Must(err)
	shown := summarize(m.Country, c)
	m.Put(fuzhou, c)
	return shown
}

func (m *month) book(rows ...bankfile.Entry) *admin.ActSummary {
	m.rows = append(m.rows, rows...)
	return m.match(countrytest.NewStatement(fuzhou, m.rows...))
}

func (m *month) followAdvice(serial, want string, explanation ...string) {
	m.T.Helper()
	open := m.ReadStatement(fuzhou).Unidentified
	e := open[slices.IndexFunc(open, func(e admin.BankEntry) bool { return e.Serial == serial })]
	wantText(m.Country, e.Help.Explanation, explanation...)
	advice := findAdvice(m.Country, fuzhou, serial, want)
	targets := slices.DeleteFunc([]string{advice.Of}, func(of string) bool { return of == "" })
	m.Must(m.Decide(fuzhou, serial, want, targets...))
}

// downloadAgain returns the account as a file without serial numbers, and with the newest row first.
func (m *month) downloadAgain() *bankfile.Statement {
	text, balance := "", m.ParseAmount("10000.00")
	for _, row := range m.rows {
		change := row.Amount
		if !row.Incoming {
			change = -change
		}
		balance += change
		text = row.Day.String() + "," + change.String() + "," + balance.String() + "," + row.Account + "," + row.Remark +
			"\n" + text
	}
	s, _, err := bankfile.Parse(m.T.Context(), []byte("记账日期,交易金额,余额,对方账号,摘要\n"+text), mapping.Mapping{})
	m.Must(err)
	return &s
}

// TestMonthPaysEachTransferOnce: funding, a batch, two fees, a copy, a return and a second download.
func TestMonthPaysEachTransferOnce(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, december string) {
		settleJanuary(w, fuzhou, chengdu, 250_00)
		m := &month{Country: w}
		wantText(w, clearing.DescribeTotals(w.ReadStatement(fuzhou)), "。 To pay: ¥400.00. Paid: ¥0.00",
			"other months. To pay: ¥250.00. Paid: ¥0.00")
		wantText(w, w.TakeList(fuzhou).Total+" "+strconv.FormatBool(w.TakeList(fuzhou).Copy), "650.00 true")
		shown := m.book(entry("1", stranger, 400_00, "财政拨款 "+december), entry("2", stranger, -650_00, "批量代付"),
			entry("3", stranger, -5_00, "手续费 "+december), entry("4", stranger, -5_00, "手续费"))
		wantText(w, shown.Title, "list as open ¥1055.00 (count 3)")
		wantText(w, shown.Facts, "the number of the row to keep")
		m.followAdvice("1", admin.AsOther, "拨款", "belongs to no member")
		m.followAdvice("2", admin.AsPayment, "没有完整的参考码")
		m.followAdvice("3", admin.AsOther, "手续费")
		m.book(entry("5", beijing, 400_00, "退汇 户名不符 "+december))
		m.followAdvice("5", admin.AsReturn, "银行注明“退汇”", "of 110000")
		w.WantList(fuzhou, "")
		wantText(w, w.ReadStatement(fuzhou).NextStep, "copied")
		w.Must(w.Decide(fuzhou, december+"-0", admin.AsCancel))
		w.WantList(fuzhou, "400.00")
		m.book(entry("6", beijing, -400_00, december))
		m.followAdvice("6", admin.AsPayment, "has had this amount before")
		wantText(w, m.match(m.downloadAgain()).Facts, "nothing new", "5 were matched before")
		wantOpen(w, fuzhou)
		w.WantList(fuzhou, "")
		wantText(w, clearing.DescribeTotals(w.ReadStatement(fuzhou)), "Paid: ¥400.00. Still to pay: ¥0.00",
			"other months. To pay: ¥250.00. Paid: ¥250.00. Still to pay: ¥0.00")
		w.WantAlarms(fuzhou, ledger.AlarmTransferLate) // Beijing has not matched December's transfer
	})
}
