package spreadsheet_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
)

func TestStatementWithStoredDatesAndNumbers(t *testing.T) {
	t.Parallel()
	day := time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)
	read := func(account any) (string, error) {
		book := excelize.NewFile()
		var err error
		for i, row := range [][]any{
			{"账号", account, "起始日期", day, "截止日期", day.AddDate(0, 0, 1)},
			{"交易时间", "发生额", nil, "余额"},
			{nil, "借方", "贷方"},
			{day.Add(9*time.Hour + 30*time.Minute), 84.1, nil, 512.34},
		} {
			err = errors.Join(err, book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &row))
		}
		var content bytes.Buffer
		if err = errors.Join(err, book.Write(&content), book.Close()); err != nil {
			t.Fatal(err)
		}
		s, _, err := bankfile.Parse(t.Context(), content.Bytes(), mapping.Mapping{})
		return fmt.Sprint(s), err
	}
	const want = "{9900000000000000011 1 2027-01-05 2027-01-06 [{4 2027-01-05T093000/512.34 2027-01-05 false 84.10  }]}"
	if got, err := read("9900000000000000011"); err != nil || got != want {
		t.Errorf("%v\n%s", err, got)
	}
	if _, err := read(6.22202e18); err == nil || !strings.Contains(err.Error(), "last digits are lost") {
		t.Errorf("an account that is stored as a number: %v", err)
	}
}
