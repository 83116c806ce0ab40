package bankfile_test

import (
	"archive/zip"
	"bytes"
	"testing"

	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
)

// TestRepeatedPaymentIsNoFee has the payee in its own column.
func TestRepeatedPaymentIsNoFee(t *testing.T) {
	t.Parallel()
	const row = "2027-02-03,P1,95645.00,,990035,990031,GJ2701A7 手续费外扣\n"
	if got, err := parse(t, "记账日期,交易流水号,支出,收入,付款人账号,收款人账号,附言\n"+row+row, mapping.Mapping{}); err == nil {
		t.Errorf("a repeated payment is accepted twice:\n%s", got)
	}
}

// TestMonthToDateBelowTheRows: earlier days can only add to a total.
func TestMonthToDateBelowTheRows(t *testing.T) {
	t.Parallel()
	text := "起止日期:20270211-20270220\n记账日期,交易流水号,支出,收入,对方账号,附言\n" +
		"2027-02-12,P7,9564.50,,990031,A\n本月累计借方发生额:,956.45,本月累计贷方发生额:,0.00\n"
	if got, err := parse(t, text, mapping.Mapping{}); err == nil {
		t.Errorf("the rows exceed the month's total:\n%s", got)
	}
}

func makeWorkbook(heading string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	text := func(s string) string { return `<c t="inlineStr"><is><t>` + s + `</t></is></c>` }
	const ns = `xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"`
	const rel = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	const rels = `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">`
	link := func(id, kind, target string) string {
		return `<Relationship Id="` + id + `" Type="` + rel + "/" + kind + `" Target="` + target + `"/>`
	}
	for name, body := range map[string]string{
		"[Content_Types].xml": `<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"/>`,
		"_rels/.rels":         rels + link("r1", "officeDocument", "xl/workbook.xml") + `</Relationships>`,
		"xl/workbook.xml": `<workbook ` + ns + ` xmlns:r="` + rel + `"><sheets><sheet name="S" sheetId="1" r:id="r1"/>` +
			`</sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": rels + link("r1", "worksheet", "worksheets/sheet1.xml") +
			link("r2", "styles", "styles.xml") + `</Relationships>`,
		"xl/styles.xml": `<styleSheet ` + ns + `><cellXfs count="2"><xf numFmtId="0"/><xf numFmtId="14"/></cellXfs>` +
			`</styleSheet>`,
		"xl/worksheets/sheet1.xml": `<worksheet ` + ns + `><sheetData><row r="1">` + text(heading) + text("交易流水号") +
			text("支出") + text("收入") + text("附言") + `</row><row r="2"><c s="1"><v>46421</v></c>` + text("P1") +
			`<c><v>956.45</v></c><c><v>0</v></c>` + text("A") + `</row></sheetData></worksheet>`,
	} {
		w, _ := z.Create(name)
		_, _ = w.Write([]byte(body))
	}
	_ = z.Close()
	return b.String()
}

// TestWorkbookWithDateCells: a statement with an unknown heading gets a question.
func TestWorkbookWithDateCells(t *testing.T) {
	t.Parallel()
	if got, err := parse(t, makeWorkbook("记账日期"), mapping.Mapping{}); err != nil {
		t.Fatal("control:", got, err)
	}
	_, err := parse(t, makeWorkbook("核心簿记日"), mapping.Mapping{})
	if len(bankfile.Questions(err)) == 0 {
		t.Errorf("%d questions: %v", len(bankfile.Questions(err)), err)
	}
}

// TestSecondMonthToDate: each total covers all rows of the month above it.
func TestSecondMonthToDate(t *testing.T) {
	t.Parallel()
	text := "起止日期:20270211-20270220\n记账日期,交易流水号,支出,收入,对方账号,附言\n" +
		"2027-02-12,P7,900.00,,990031,A\n本月累计借方发生额:,1000.00,本月累计贷方发生额:,0.00\n" +
		"2027-02-13,P8,800.00,,990031,B\n本月累计借方发生额:,1080.00,本月累计贷方发生额:,0.00\n"
	if got, err := parse(t, text, mapping.Mapping{}); err == nil {
		t.Errorf("rows of 1700 exceed the month's 1080:\n%s", got)
	}
}

// TestMonthToDateAcrossMonths: only the first month has earlier days.
func TestMonthToDateAcrossMonths(t *testing.T) {
	t.Parallel()
	text := "起止日期:20270125-20270205\n记账日期,交易流水号,支出,收入,对方账号,附言\n" +
		"2027-02-03,P8,5000.00,,990031,B\n本月累计借方发生额:,5000.00,本月累计贷方发生额:,0.00\n" +
		"2027-01-26,P7,900.00,,990031,A\n本月累计借方发生额:,1000.00,本月累计贷方发生额:,0.00\n"
	if _, err := parse(t, text, mapping.Mapping{}); err != nil {
		t.Error(err)
	}
}
