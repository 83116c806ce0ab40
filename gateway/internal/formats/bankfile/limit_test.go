//go:build integration

package bankfile_test

import (
	"errors"
	"strings"
	"testing"

	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
)

func TestLimitOfRows(t *testing.T) {
	t.Parallel()
	text := "日期,流水号,金额\n" + strings.Repeat("20270105,1,0\n", bankfile.RowsMax+1)
	if _, err := parse(t, text, mapping.Mapping{}); !errors.Is(err, spreadsheet.ErrFile) ||
		!strings.Contains(err.Error(), "more than 200000 rows") {
		t.Error(err)
	}
}

func TestLimitOfAllRemarks(t *testing.T) {
	t.Parallel()
	text := "日期,流水号,收入,支出,附言\n" + strings.Repeat("20270105,1,1,,"+strings.Repeat("x", bankfile.RemarkMax)+"\n", 17_000)
	if _, err := parse(t, text, mapping.Mapping{}); !errors.Is(err, spreadsheet.ErrFile) ||
		!strings.Contains(err.Error(), "more than 32 MiB") {
		t.Error(err)
	}
}
