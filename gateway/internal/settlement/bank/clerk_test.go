package bank_test

import (
	"bytes"
	"io"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/clearing"
	"gongji/gateway/internal/simtest/countrytest"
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
