package bank_test

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
	"gongji/internal/bilingual"
)

// TestOwnExportsAreNoStatements: no answer about columns can turn an export into payments.
func TestOwnExportsAreNoStatements(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, _ string) {
		list, again, report := w.TakeList(fuzhou), w.TakeList(fuzhou), w.ReadStatement(fuzhou)
		exports := []func(io.Writer) error{func(out io.Writer) error { return clearing.WriteCSV(out, report) }}
		for _, page := range append(clearing.MakeTables(report), bank.MakeListTable(list), bank.MakeListTable(again),
			clearing.MakeClaimTable(&admin.Claim{Total: admin.ClaimRow{Captured: "1.00", Refunded: "0.00", Net: "1.00"}})) {
			for _, write := range []spreadsheet.PageWriter{spreadsheet.WriteCSV, spreadsheet.WriteSheet} {
				exports = append(exports, func(out io.Writer) error { return write(out, page) })
			}
		}
		for _, export := range exports {
			var file bytes.Buffer
			w.Must(export(&file))
			_, _, err := bankfile.Parse(w.T.Context(), file.Bytes(), mapping.Mapping{})
			wantText(w, err, "the gateway exported this file")
		}
	})
}

// TestReturnFromAStrangerIsShown: a bank may return a payment from its own account, and keep a fee.
func TestReturnFromAStrangerIsShown(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		m := &month{Country: w}
		w.WantList(fuzhou, "400.00")
		m.book(entry("1", beijing, -400_00, reference), entry("2", stranger, 393_00, "退汇 户名不符"))
		wantText(w, findOpenEntry(w, fuzhou, "2").Amount, "393.00")
	})
}

// TestRestThatIsOtherBusinessIsListed: every fen that operators have decided on appears in the report.
func TestRestThatIsOtherBusinessIsListed(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		m := &month{Country: w}
		w.WantList(fuzhou, "400.00")
		m.book(entry("1", beijing, -403_00, reference))
		takeAdvice(w, fuzhou, "1", admin.AsPayment)
		if other := w.ReadStatement(fuzhou).OtherBusiness; len(other) != 0 {
			t.Errorf("the open rest is listed as decided: %+v", other)
		}
		w.Must(w.Decide(fuzhou, findOpenEntry(w, fuzhou, "1").ID, admin.AsOther))
		if other := w.ReadStatement(fuzhou).OtherBusiness; len(other) != 1 || other[0].Amount != "3.00" {
			t.Errorf("%+v", other)
		}
	})
}

// TestFeeOnTheWayIsMadeUp: a bank keeps 2.00 of a transfer. Both regions follow their next steps, and then have
// nothing open.
func TestFeeOnTheWayIsMadeUp(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		m := &month{Country: w}
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 398_00, reference)))
		m.book(entry("1", beijing, -400_00, reference))
		w.Work(five...)
		w.WantList(beijing, "398.00")
		wantText(w, clearing.FindNextStep(w.ReadStatement(beijing)), "ask the payer to record it")
		wantText(w, clearing.FindNextStep(w.ReadStatement(fuzhou)), "ORDER=arrived:AMOUNT")

		for _, wrong := range []string{"2.00", "200.00", "0", "-398.00", "400.01", ""} {
			wantText(w, w.Decide(fuzhou, reference+"-1", admin.AsArrived, wrong), "and not the fee")
		}
		w.Must(w.Decide(fuzhou, reference+"-1", admin.AsArrived, "398.00"))
		wantText(w, w.Decide(fuzhou, reference+"-1", admin.AsArrived, "398.00"), "already counts with 398.00")
		w.WantList(fuzhou, "2.00")
		wantText(w, w.Decide(fuzhou, reference+"-2", admin.AsArrived, "1.90"), "no paid order")
		m.book(entry("2", beijing, -2_00, reference))
		w.Must(w.Match(beijing, beijing, entry("2", fuzhou, 2_00, reference)))
		w.Work(five...)
		w.WantState(fuzhou, beijing, "confirmed 400.00")
		w.WantList(fuzhou, "")
		w.WantList(beijing, "2.00")
		paid := w.ReadStatement(fuzhou)
		if debits := w.FindTransfer(fuzhou, beijing).Entries; paid.NextStep != "none" || debits[0].Fee != "2.00" ||
			paid.Balances[0].Closing != "0.00" {
			t.Errorf("next step %s, debits %+v, balances %+v", paid.NextStep, debits, paid.Balances)
		}
		if x := w.FindTransfer(beijing, fuzhou); x.Issue != "" || x.Settled != "400.00" {
			t.Errorf("the payee has %+v", x)
		}
	})
}

// TestFeeAfterADifferenceWithoutAList: the difference has been paid already, so nothing is ordered.
func TestFeeAfterADifferenceWithoutAList(t *testing.T) {
	t.Parallel()
	withMadeUpFee(t, func(m *month, reference string) {
		m.Must(m.Decide(fuzhou, reference+"-1", admin.AsArrived, "398.00"))
		wantText(m.Country, m.WantList(fuzhou, "").LeftOut, "may be its payment")
		takeAdvice(m.Country, fuzhou, "2", admin.AsPayment)
		m.WantList(fuzhou, "")
		m.WantState(fuzhou, beijing, "paid 400.00")
	})
}

var commandWords = regexp.MustCompile(`gateway [a-z]|--[a-z]|\bb-[0-9a-f]{16}`)

// wantPageWords fails if a message names a command or an entry's ID, which the Money page does not show.
func wantPageWords(w *countrytest.Country, messages ...any) {
	w.T.Helper()
	if text := fmt.Sprint(messages...); commandWords.MatchString(text) || strings.Contains(text, "%!") {
		w.T.Fatalf("a message names %q: %s", commandWords.FindString(text), text)
	}
}

// TestMessagesUseThePagesWords: a clerk reads the names of regions and the bank's serial numbers.
func TestMessagesUseThePagesWords(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.FindMember(beijing).Name = "北京"
		w.PublishDirectory()
		m := &month{Country: w}
		w.WantList(fuzhou, "400.00")
		matched := m.book(entry("S1", beijing, -403_00, reference), entry("S2", stranger, -7_00, ""))
		open, leftOut := findOpenEntry(w, fuzhou, "S1"), w.TakeList(fuzhou).LeftOut
		wantText(w, leftOut, "收款方北京", `待处理流水 "S1"`)
		wantText(w, open.Help.Explanation, "北京的账户")
		refusals := []error{
			w.Decide(fuzhou, reference+"-1", admin.AsCancel), w.Decide(fuzhou, "S1", admin.AsReturn, reference+"-1"),
			w.Decide(fuzhou, "S1", admin.AsPayment, reference+":500.00"),
		}
		w.Must(w.Decide(fuzhou, "S1", admin.AsOther))
		for _, err := range append(refusals, w.Decide(fuzhou, open.ID, admin.AsOther)) {
			wantText(w, err, `"S1"`)
			wantPageWords(w, bilingual.Describe(err))
		}
		wantPageWords(w, matched.Facts, leftOut, open.Help.Explanation)
		wantText(w, previewReversal(w, reference), "收款方北京尚未确认")
	})
}
