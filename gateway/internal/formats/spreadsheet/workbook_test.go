package spreadsheet_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/internal/formats/spreadsheet"
)

// saveWorkbook saves rows in sheets of a workbook; the first sheet holds notes.
func saveWorkbook(t *testing.T, change func(*excelize.File), sheets map[string][][]any) string {
	t.Helper()
	book := excelize.NewFile()
	defer func() {
		if err := book.Close(); err != nil {
			t.Error(err)
		}
	}()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	must(book.SetCellValue("Sheet1", "A1", "填表说明：姓名须与身份证一致"))
	for name, rows := range sheets {
		_, err := book.NewSheet(name)
		must(err)
		for i, row := range rows {
			at, err := excelize.CoordinatesToCellName(1, i+1)
			must(err)
			must(book.SetSheetRow(name, at, &row))
		}
	}
	if change != nil {
		change(book)
	}
	path := filepath.Join(t.TempDir(), "list.xlsx")
	must(book.SaveAs(path))
	return path
}

func listSheet() [][]any {
	return [][]any{
		{"某市医疗保障局参保人员名单"},
		{},
		{"姓名", "身份证号", "账户余额（元）", "参保日期"},
		{"买买提·吐尔逊", "110101199003070011", 4084.1, time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)},
		{},
		{"张三", "11010519491231002X", 0, "2026-01-05"},
	}
}

func TestWorkbook(t *testing.T) {
	t.Parallel()
	o := spreadsheet.Options{Columns: listColumns()}
	rows, about, err := readRows(t, saveWorkbook(t, nil, map[string][][]any{"名单": listSheet()}), o)
	if err != nil || !slices.Equal(rows, wantList()) {
		t.Errorf("%q, %v", rows, err)
	}
	if about.Sheet != "名单" || about.Format != "XLSX" || about.HeaderRow != 3 {
		t.Errorf("%q, %+v, %v", rows, about, err)
	}
	two := map[string][][]any{"一月": listSheet(), "二月": listSheet()}
	path := saveWorkbook(t, nil, two)
	_, _, err = readRows(t, path, o)
	if !errors.Is(err, spreadsheet.ErrFile) || !strings.Contains(err.Error(), "several sheets") {
		t.Errorf("one of two sheets was chosen: %v", err)
	}
	o.Sheet = "二月"
	if rows, _, err = readRows(t, path, o); err != nil || !slices.Equal(rows, wantList()) {
		t.Errorf("%q, %v", rows, err)
	}
	o.Sheet = "三月"
	_, _, err = readRows(t, path, o)
	if !errors.Is(err, spreadsheet.ErrFile) || !strings.Contains(err.Error(), "no such sheet") {
		t.Errorf("%v", err)
	}
	hidden := saveWorkbook(t, func(f *excelize.File) {
		if err := f.SetSheetVisible("一月", false); err != nil {
			t.Error(err)
		}
	}, two)
	if rows, _, err = readRows(t, hidden, spreadsheet.Options{Columns: listColumns()}); err != nil || len(rows) != 2 {
		t.Errorf("%q, %v", rows, err)
	}
}

// An identity number that became a number has lost its last digits; it is named as such.
func TestNumberBecomesScientific(t *testing.T) {
	t.Parallel()
	rows := listSheet()
	rows[3][1] = 1.10101199003070e+17
	table, err := spreadsheet.Open(saveWorkbook(t, nil, map[string][][]any{"名单": rows}),
		spreadsheet.Options{Columns: listColumns()})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := table.Next(); err == nil || !strings.Contains(err.Error(), "last digits are lost") {
		t.Errorf("%q, %v", r.Cell("id_number").Text, err)
	}
	if err = table.Close(); err != nil {
		t.Error(err)
	}
}

// A damaged workbook, or one that is made to unpack without end, is refused as a whole: no shorter list comes out.
func TestDamagedWorkbook(t *testing.T) {
	t.Parallel()
	good, err := os.ReadFile(saveWorkbook(t, nil, map[string][][]any{"名单": listSheet()}))
	if err != nil {
		t.Fatal(err)
	}
	spoiled := bytes.Clone(good)
	spoiled[len(spoiled)/2] ^= 1
	for name, data := range map[string][]byte{
		"half": good[:len(good)/2], "one bit": spoiled,
		"bomb": zipFile(t, "xl/worksheets/sheet1.xml", strings.Repeat(" ", 64<<20)),
		"ods":  zipFile(t, "mimetype", "application/vnd.oasis.opendocument.spreadsheet"), "zip": zipFile(t, "a.txt", "a"),
	} {
		_, _, err := readRows(t, saveFile(t, "list.xlsx", string(data)), spreadsheet.Options{Columns: listColumns()})
		if !errors.Is(err, spreadsheet.ErrFile) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSheetXML: every way to write a cell in XML gives its value, and a text that was not escaped is rejected.
func TestSheetXML(t *testing.T) {
	t.Parallel()
	for cells, want := range map[string]string{
		`<c/><x:c t="inlineStr"><x:is><x:t>a&amp;&#x5f20;<![CDATA[<]]>` + "\r\nb</x:t></x:is></x:c>": "[S]\n1 |a&张<\nb~t",
		`<c r="B1" t="str"><f/><v/></c><c><f>1</f></c><c t='n' ><v>8<!-- -->0</v></c >`:              "[S]\n1 ||~f|80~n",
		`<c t="str"><v>80<a</v></c>`: "error: corrupted",
	} {
		expectBook(t, string(zipFile(t,
			"xl/workbook.xml", `<workbook><sheets><sheet name="S" id="1"/></sheets></workbook>`,
			"xl/_rels/workbook.xml.rels", `<Relationships><Relationship Id="1" Target="s.xml"/></Relationships>`,
			"xl/s.xml", "<worksheet><sheetData><row>"+cells+"</row></sheetData></worksheet>")), want)
	}
}

// zipFile takes the name and the text of each part.
func zipFile(t *testing.T, parts ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for part := range slices.Chunk(parts, 2) {
		w, err := z.Create(part[0])
		if err != nil {
			t.Fatal(err)
		}
		if _, err = w.Write([]byte(part[1])); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
