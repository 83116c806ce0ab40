package spreadsheet_test

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/internal/formats/spreadsheet"
)

func TestDateCellsOfBothEpochs(t *testing.T) {
	t.Parallel()
	for _, from1904 := range []bool{false, true} {
		book, path := excelize.NewFile(), filepath.Join(t.TempDir(), "dates.xlsx")
		err := errors.Join(book.SetWorkbookProps(&excelize.WorkbookPropsOptions{Date1904: &from1904}),
			book.SetCellValue("Sheet1", "A1", "day"),
			book.SetCellValue("Sheet1", "A2", time.Date(2027, time.January, 31, 23, 59, 0, 0, time.UTC)),
			book.SaveAs(path), book.Close())
		if err != nil {
			t.Fatal(err)
		}
		var refusals spreadsheet.Refusals
		got, options := "", spreadsheet.Options{Columns: []spreadsheet.Column{{Name: "day", Kind: spreadsheet.Dates}}}
		_, err = spreadsheet.Each(path, options, &refusals, func(r spreadsheet.Row) error {
			day, invalid := r.Cell("day").Date()
			got = day.String()
			return invalid
		})
		if err != nil || got != "2027-01-31" {
			t.Errorf("from 1904 %v: %q, %v, %v", from1904, got, refusals.Kept, err)
		}
	}
}
