package spreadsheet

// This file writes tables as files.

import (
	"cmp"
	"io"
	"slices"

	"github.com/xuri/excelize/v2"
)

// Page is one sheet of a workbook that is written.
type Page struct {
	Name    string
	Rows    [][]string // the headings first; all of one length, at most 26
	Amounts int        // so many last columns are yuan; all else is text, whatever it looks like
	Texts   int        // so many further columns follow the amounts
}

func (p Page) isAmount(column int) bool {
	end := len(p.Rows[0]) - p.Texts
	return end-p.Amounts <= column && column < end
}

// WriteWorkbook writes an XLSX file.
func WriteWorkbook(w io.Writer, pages []Page) error {
	book := excelize.NewFile()
	var err error
	for i, page := range pages {
		if i == 0 {
			err = book.SetSheetName(book.GetSheetName(0), page.Name)
		}
		_, failed := book.NewSheet(page.Name)
		err = cmp.Or(err, failed, writePage(book, page))
	}
	return cmp.Or(err, book.Write(w), book.Close())
}

// PageWriter writes one table as a file.
type PageWriter func(io.Writer, Page) error

// WriteSheet writes an XLSX file with one sheet.
func WriteSheet(w io.Writer, page Page) error { return WriteWorkbook(w, []Page{page}) }

// WriteCSV writes a CSV file in which only the amounts can be taken for numbers.
func WriteCSV(w io.Writer, page Page) error {
	out, err := NewCSVWriter(w, page.Rows[0]...)
	if err != nil {
		return err
	}
	for _, row := range page.Rows[1:] {
		cells := slices.Clone(row)
		for i := range row {
			if !page.isAmount(i) {
				cells[i] = EscapeText(row[i])
			}
		}
		err = cmp.Or(err, out.Write(cells...))
	}
	return cmp.Or(err, out.Flush())
}

func writePage(book *excelize.File, page Page) error {
	const yuanFormat, textFormat, widthMax = 4, 49, 100 // the built-in #,##0.00 and @
	err := book.SetPanes(page.Name, &excelize.Panes{Freeze: true, YSplit: 1, TopLeftCell: "A2", ActivePane: "bottomLeft"})
	for x := range page.Rows[0] {
		column, width, format, set := string(rune('A'+x)), 0, textFormat, book.SetCellStr
		if page.isAmount(x) {
			format, set = yuanFormat, book.SetCellDefault // stores the digits as they are
		}
		style, failed := book.NewStyle(&excelize.Style{NumFmt: format})
		err = cmp.Or(err, failed, book.SetColStyle(page.Name, column, style))
		for y, row := range page.Rows {
			cell, wrong := excelize.CoordinatesToCellName(x+1, y+1)
			err, width = cmp.Or(err, wrong, set(page.Name, cell, row[x])), max(width, len(row[x]))
		}
		err = cmp.Or(err, book.SetColWidth(page.Name, column, column, float64(min(width+4, widthMax))))
	}
	return err
}
